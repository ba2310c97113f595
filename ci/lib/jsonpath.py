"""Runs the public compliance suite for JSONPath (RFC 9535) through JSON.GET.

  ci/jsonpath [--accepted] SUITE              builds Seawall if necessary, and starts it on a free port
  ci/jsonpath [--accepted] SUITE HOST:PORT    uses a running server without a password, and only one new key of it
  SERVER=PROGRAM ci/jsonpath SUITE            starts another server program instead of Seawall

SUITE is the file cts.json of github.com/jsonpath-standard/jsonpath-compliance-test-suite.

Exits with status 1 if a valid path does not give the RFC's result, and with status 2 if the run could not be completed.
Invalid paths are only counted, since the extensions of Redis give many of them a meaning.
"""

import argparse
import json
import signal
import sys
import uuid
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from lib.arguments import tool_parser
from lib.cases import exit_on_failure
from lib.programs import ours
from lib.resp import Connection, Refused
from lib.servers import exit_on_signals
from lib.topologies.site import temporary_site
from lib.waiting import Failed

# For invalid paths, which come without a document. A legacy path needs a match to give no error.
ANY_DOCUMENT = {"a": 1}


@dataclass(frozen=True)
class Case:
    """`results` has each order that the RFC allows. It is empty for an invalid path."""

    name: str
    path: str
    document: object
    results: list[object]


def case_of(test: Any) -> Case:
    if test.get("invalid_selector"):
        return Case(test["name"], test["selector"], ANY_DOCUMENT, [])
    return Case(test["name"], test["selector"], test["document"], test.get("results") or [test["result"]])


def read_cases(suite: Path) -> list[Case]:
    try:
        cases = [case_of(test) for test in json.loads(suite.read_bytes())["tests"]]
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise Failed(f"{suite} is not the suite's cts.json: {type(error).__name__}: {error}") from None
    if not any(case.results for case in cases):
        raise Failed(f"{suite} has no valid path")
    return cases


def canonical(value: object) -> str:
    """As text, since Python takes true for 1. The order of an object's members does not count."""
    return json.dumps(value, sort_keys=True)


def answer(connection: Connection, key: str, case: Case) -> object:
    """The matches, or `Refused`."""
    connection.call("JSON.SET", key, "$", json.dumps(case.document))
    [reply] = connection.pipeline([["JSON.GET", key, case.path.encode(errors="surrogatepass")]])
    return json.loads(reply) if isinstance(reply, bytes) else reply


def answers(connection: Connection, cases: list[Case]) -> list[object]:
    key = f"ci-jsonpath:{uuid.uuid4()}"
    try:
        return [answer(connection, key, case) for case in cases]
    finally:
        connection.call("DEL", key)


def is_right(case: Case, reply: object) -> bool:
    return not isinstance(reply, Refused) and canonical(reply) in map(canonical, case.results)


def report(cases: list[Case], replies: list[object], lists_accepted: bool) -> bool:
    """Returns whether all valid paths are answered rightly."""
    pairs = list(zip(cases, replies, strict=True))
    wrong = [(case, reply) for case, reply in pairs if case.results and not is_right(case, reply)]
    accepted = [case for case, reply in pairs if not case.results and not isinstance(reply, Refused)]
    for case, reply in wrong:
        print(f"wrong: {case.name!a}: {case.path!a} gives {reply!a} instead of {case.results[0]!a}")
    for case in accepted if lists_accepted else []:
        print(f"accepted: {case.name!a}: {case.path!a}")
    valid = sum(1 for case in cases if case.results)
    print(f"{valid - len(wrong)} of {valid} valid paths give the RFC's result")
    print(f"{len(cases) - valid - len(accepted)} of {len(cases) - valid} invalid paths are refused")
    return not wrong


@contextmanager
def own_server() -> Iterator[Connection]:
    with temporary_site(ours()) as site:
        yield site.start("server").connect()


def address(text: str) -> tuple[str, int]:
    host, _, port = text.rpartition(":")
    if not host or not port.isdecimal() or not 0 < int(port) < 1 << 16:
        raise argparse.ArgumentTypeError(f"{text!r} is not HOST:PORT")
    return host.strip("[]"), int(port)


def run(options: argparse.Namespace) -> bool:
    cases = read_cases(options.suite)
    with closing(Connection(options.server[1], host=options.server[0])) if options.server else own_server() as connection:
        replies = answers(connection, cases)
    # Not earlier: a closed socket must be an error, and a closed output need not.
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    return report(cases, replies, options.accepted)


def parsed() -> argparse.Namespace:
    parser = tool_parser("ci/jsonpath", __doc__)
    parser.add_argument("suite", metavar="SUITE", type=Path, help="the suite's file")
    parser.add_argument("server", metavar="HOST:PORT", type=address, nargs="?", help="a running server")
    parser.add_argument("--accepted", action="store_true", help="lists the invalid paths that are not refused")
    return parser.parse_args()


def main() -> None:
    options = parsed()
    exit_on_signals()
    with exit_on_failure("ci/jsonpath", 2):
        sys.exit(0 if run(options) else 1)
