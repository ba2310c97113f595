"""Drives `seawall console` and the status page in Chromium, with real servers.

  PYTHONPATH=ci python3 -m lib.console [--ours PROGRAM] [--pictures DIR] [OPTION OF PYTEST...]

Any error in the browser's log, and any request to another origin, fails a test. It installs pytest, Playwright and
the libraries that write values, and needs Chromium, nginx, Java, PHP and the servers of `ci/install peers`.
"""

import os
from pathlib import Path

from lib.arguments import tool_parser
from lib.installers import python_with
from lib.programs import TARGET, ours

PACKAGES = ["pytest==9.2.0", "playwright==1.66.1", "msgpack==1.2.4", "zstandard==0.25.0", "lz4==4.4.5"]


def main() -> None:
    parser = tool_parser("python3 -m lib.console", __doc__)
    parser.add_argument("--ours", help="the program to test (default: SERVER, or else it is built)")
    parser.add_argument("--pictures", default="", metavar="DIR", help="save pictures of the pages, narrow and wide")
    options, rest = parser.parse_known_args()
    os.environ.update(SERVER=options.ours or ours(), SEAWALL_PICTURES=options.pictures)
    python, tests = str(python_with(TARGET / "console", *PACKAGES)), str(Path(__file__).parent / "tests")
    os.execv(python, [python, "-m", "pytest", "-p", "no:cacheprovider", "--tb=short", tests, *rest])


main()
