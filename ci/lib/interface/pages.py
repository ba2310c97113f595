"""Writes the workspace's documentation as HTML, and fails for any warning. It reuses what the comparison of names has built."""

import subprocess
import sys

from ..programs import ROOT
from .cargo import BUILD, HOME, cargo_doc

if __name__ == "__main__":
    try:
        cargo_doc(ROOT, HOME / "html", BUILD, [], {"RUSTDOCFLAGS": "--cfg madsim -D warnings"})
    except subprocess.CalledProcessError as error:
        sys.exit(error.returncode)
