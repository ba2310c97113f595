"""Runs the examples of the manual as they stand in the Markdown, and checks the links between Markdown files.

  ci/manual [--ours PROGRAM] [--sim PROGRAM] [PAGE...]    by default README.md, and those in docs, docs/types and docs/search
  ci/manual --links                                       only the links
  ci/manual --book [DIR]                                  builds the book, by default in target/book, and checks it
  ci/manual --questions [FILE]                            builds the book, and asks its search what users ask

The pages in docs/modules need modules, so the tools in ci/lib/modules follow them.

--book installs mdBook with micromamba if it is missing. Each page must be in docs/SUMMARY.md, and the links, anchors and
images of the HTML must resolve within the book. It also counts the words of the pages that are not generated.
--questions needs Node.js. One of the first three hits must answer each question of ci/lib/manual/questions.toml, or FILE.

Each page gets a Bash and a temporary directory. It runs the commands of the page's `console` blocks, and what each
prints must be what follows it there. Blocks of other kinds are not run.

  $ COMMAND   a command. It continues on the next lines while Bash finds it incomplete
  ...         any text within a line. Alone on a line: any number of lines
  playground> after `seawall playground`, such lines are its --script, also in later blocks. In what the playground
              itself says, which is indented, any number may differ, and there may be more lines
  ports       7000 to 7099 and 26300 to 26399 are replaced by free ones
  python3     has redis-py, if a page imports that
  cargo       builds nothing. `seawall` is --ours, and `cargo run -q -p seawall-sim` runs --sim. `cargo install` and
              `cargo test` do nothing: ci/test builds the server and runs its tests

Pages must wait for conditions, not for a time. Each run first shows that wrong pages fail. All processes are stopped
at the end; a failed run keeps its folder. Needs redis-server and redis-cli. Takes a few minutes.
"""

import argparse
import functools
import os
import re
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from lib.arguments import program, tool_parser
from lib.cases import exit_on_failure
from lib.manual.book import DEFAULT_OUTPUT, build_book, check_book
from lib.manual.examples import Example, matches, pattern_of, read_examples
from lib.manual.links import broken_links
from lib.manual.questions import QUESTIONS, check_questions
from lib.manual.sessions import is_session, session_pattern_of, with_script
from lib.manual.shell import Shell, adopt_daemons, kill_children
from lib.manual.wrong_book import unnoticed_in_book
from lib.ports import free_port
from lib.programs import ROOT, build, ours, path_of
from lib.servers import exit_on_signals
from lib.sim_test.samples import python_with_libraries
from lib.waiting import Failed

FOLDERS = ["docs", "docs/types", "docs/search"]
PORT = re.compile(r"\b(70|263)\d\d\b")
CARGO = """#!/usr/bin/env bash
case "$*" in
    'install --locked --path .' | test) ;;
    'run -q -p seawall-sim -- '*) exec seawall-sim "${@:6}" ;;
    *) echo "ci/manual does not know: cargo $*" ;;
esac
"""
WRONG_PAGES = {
    "another-reply": "```console\n$ echo one\ntwo\n```",
    "a-line-too-few": "```console\n$ seq 2\n1\n```",
    "a-line-too-many": "```console\n$ seq 1\n...\n2\n```",
    "an-elision-across-lines": "```console\n$ seq 3\n1...3\n```",
    "an-unknown-option": "```console\n$ seawall --no-such-parameter 1\n```",
    "an-unknown-build": "```console\n$ cargo install seawall\n```",
    "another-reply-in-a-session": "```console\n$ seawall playground single\n...\nplayground> INCR a\n(integer) 2\n```",
    "another-report": "```console\n$ seawall playground single\n...\nplayground> wait\n  primary  node1 is down\n```",
    "a-command-that-is-not-run": "```\n$ true\n```",
    "a-missing-file": "[text](missing.md)",
    "a-missing-heading": "# One\n[text](#two)",
}


@dataclass
class Reader:
    """Follows pages, each in a directory of its own below `home`."""

    home: Path
    programs: dict[str, str]

    def problems(self, page: Path) -> list[str]:
        try:
            if examples := read_examples(page):
                self.follow(page, examples)
        except Failed as failure:
            return [str(failure)]
        return []

    def follow(self, page: Path, examples: list[Example]) -> None:
        shell = Shell(self.prepare(page))
        port_for = functools.cache(lambda _shown: str(free_port()))

        def with_free_ports(text: str) -> str:
            return PORT.sub(lambda found: port_for(found[0]), text)

        for example in examples:
            command = with_free_ports(example.command)
            try:
                run_and_compare(shell, command, [with_free_ports(line) for line in example.output])
            except Failed as failure:
                raise Failed(f"{page}:{example.line}: $ {command}\n{failure}") from None
        print(f"{page}: {len(examples)} commands print what it says", flush=True)

    def prepare(self, page: Path) -> Path:
        directory = Path(tempfile.mkdtemp(prefix=f"{page.stem}-", dir=self.home))
        (directory / "bin").mkdir()
        for name, path in self.programs.items():
            (directory / "bin" / name).symlink_to(path)
        return directory


def run_and_compare(shell: Shell, command: str, shown: list[str]) -> None:
    plays = is_session(command, shown)
    printed = shell.run(with_script(command, shown) if plays else command)
    if not matches(shown, printed, session_pattern_of if plays else pattern_of):
        raise Failed("\n".join(["--- the page shows", *shown, "--- it printed", *printed]))


def unnoticed_mistakes(reader: Reader) -> list[str]:
    """Proves that the checks can fail."""
    unnoticed = []
    for name, text in WRONG_PAGES.items():
        page = reader.home / f"{name}.md"
        page.write_text(text)
        if not any(broken_links(page)) and not reader.problems(page):
            unnoticed.append(f"{page} is wrong, and has passed")
    return unnoticed


def python_with_redis_py(home: Path) -> str:
    """A script, because Python does not find its virtual environment through a link."""
    script = home / "python3"
    script.write_text(f'#!/bin/sh\nexec "{python_with_libraries()}" "$@"\n')
    script.chmod(0o755)
    return str(script)


def check_examples(pages: list[Path], server: str, simulator: str) -> list[str]:
    home = Path(tempfile.mkdtemp(prefix="seawall-manual-"))
    cargo = home / "cargo"
    cargo.write_text(CARGO)
    cargo.chmod(0o755)
    reader = Reader(home, {"seawall": server, "seawall-sim": simulator, "cargo": str(cargo)})
    if any("from redis import" in example.command for page in pages for example in read_examples(page)):
        reader.programs["python3"] = python_with_redis_py(home)
    adopt_daemons()
    pool = ThreadPoolExecutor(len(pages))
    try:
        problems = unnoticed_mistakes(reader)
        problems += [problem for found in pool.map(reader.problems, pages) for problem in found]
    finally:
        kill_children()
        # After an interrupt, a page may only now have started its shell.
        pool.shutdown()
        kill_children()
    if problems:
        return [*problems, f"The files and logs are in {home}"]
    shutil.rmtree(home)
    return []


def check_links() -> list[str]:
    words = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", "*.md"]
    pages = [Path(name) for name in subprocess.check_output(words, text=True).split("\0") if os.path.isfile(name)]
    problems = [problem for page in pages for problem in broken_links(page)]
    print(f"{len(pages)} Markdown files, {len(problems)} broken links", flush=True)
    return problems


def built_simulator() -> str:
    build("seawall-sim")
    return path_of("seawall-sim")


def absolute(name: str) -> Path:
    return Path(name).resolve()


def read_options() -> argparse.Namespace:
    parser = tool_parser("ci/manual", __doc__)
    parser.add_argument("--ours", type=program, metavar="PROGRAM", help="the server (default: it is built)")
    parser.add_argument("--sim", type=program, metavar="PROGRAM", help="the simulator (default: it is built)")
    parser.add_argument("--links", action="store_true", help="check only the links")
    parser.add_argument("--book", nargs="?", type=absolute, const=DEFAULT_OUTPUT, metavar="DIR", help="build and check the book")
    parser.add_argument("--questions", nargs="?", type=absolute, const=QUESTIONS, metavar="FILE", help="check the book's search")
    parser.add_argument("pages", nargs="*", type=absolute, metavar="PAGE")
    options = parser.parse_args()
    if (options.book or options.questions) and (options.pages or options.links):
        parser.error("--book and --questions take neither a page nor --links")
    return options


def check_markdown(options: argparse.Namespace) -> list[str]:
    problems = check_links()
    if not options.links:
        pages = options.pages or [Path("README.md"), *(page for folder in FOLDERS for page in sorted(Path(folder).glob("*.md")))]
        problems += check_examples(pages, options.ours or program(ours()), options.sim or built_simulator())
    return problems


def check_html(options: argparse.Namespace) -> list[str]:
    problems = unnoticed_in_book(with_search=bool(options.questions))
    problems += check_book(options.book) if options.book else build_book(ROOT, DEFAULT_OUTPUT)
    if options.questions:
        problems += check_questions(options.book or DEFAULT_OUTPUT, options.questions)
    return problems


def main() -> None:
    options = read_options()
    exit_on_signals()
    os.chdir(ROOT)
    check = check_html if options.book or options.questions else check_markdown
    with exit_on_failure("ci/manual", 1):
        sys.exit("\n".join(check(options)) or 0)
