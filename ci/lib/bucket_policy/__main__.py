"""Runs `seawall backup` and `restore` against a store on loopback that has a policy, and checks each signature with botocore.

  PYTHONPATH=ci python3 -m lib.bucket_policy [--ours PROGRAM] [OPTION OF PYTEST...]

It installs pytest and botocore.
"""

import os
from pathlib import Path

from lib.arguments import tool_parser
from lib.installers import python_with
from lib.programs import TARGET, ours

PACKAGES = ["pytest==9.2.0", "botocore==1.43.11"]


def main() -> None:
    parser = tool_parser("python3 -m lib.bucket_policy", __doc__)
    parser.add_argument("--ours", help="the program to test (default: SERVER, or else it is built)")
    options, rest = parser.parse_known_args()
    os.environ.update(SERVER=options.ours or ours())
    python, tests = str(python_with(TARGET / "bucket-policy", *PACKAGES)), str(Path(__file__).parent / "tests")
    os.execv(python, [python, "-m", "pytest", "-p", "no:cacheprovider", "--tb=short", tests, *rest])


main()
