"""Makes the certificates that the tests of redis-py expect: `make_certificates.py FOLDER`."""

import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "..", "secured"))
from pki import Pki


def main(folder):
    pki = Pki(folder)
    shutil.copy(pki.root.cert, pki.home / "ca.crt")
    for name in ("redis", "client", "test_user"):
        identity = pki.issue(name, "rsa2048")
        shutil.copy(identity.cert, pki.home / f"{name}.crt")
        shutil.copy(identity.key, pki.home / f"{name}.key")


main(*sys.argv[1:])
