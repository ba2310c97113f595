"""Makes the certificates that the tests of redis-py expect: `python3 -m lib.suites.make_certificates FOLDER`."""

import shutil
import sys

from lib.secured.pki import Pki


def main(folder):
    pki = Pki(folder)
    shutil.copy(pki.root.cert, pki.home / "ca.crt")
    for name in ("redis", "client", "test_user"):
        identity = pki.issue(name, "rsa2048")
        shutil.copy(identity.cert, pki.home / f"{name}.crt")
        shutil.copy(identity.key, pki.home / f"{name}.key")


main(*sys.argv[1:])
