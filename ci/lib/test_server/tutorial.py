"""Follows docs/test-server.md with the installed packages, in a copy of its example.

  python3 ci/lib/test_server/tutorial.py docs/test-server.md examples/tests python|node

It imports only the standard library, so that it runs in a new system. `python` needs the wheel, pytest and redis-py on the PATH.
`node` needs the package, Vitest and ioredis in node_modules of the current folder.

It takes the code blocks under the page's heading for that language:

  sh      is run. It must succeed, unless the next block shows FAILED
  text    what the command before it prints. `...` is any text within a line, and other lines may come between these
  diff    the set-up with the mock, which is not run
  others  must stand in a file of the example
"""

import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HEADINGS = {"python": "With pytest", "node": "With Vitest, Jest or node:test"}
TIMEOUT_S = 900


def blocks_of(page: Path, heading: str) -> list[tuple[str, str]]:
    section = page.read_text().partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    return re.findall(r"^```(\w+)\n(.*?)^```$", section, re.MULTILINE | re.DOTALL)


def first_missing(shown: str, printed: str) -> str | None:
    lines = iter(re.sub(r"\x1b\[[0-9;]*m", "", printed).splitlines())
    for line in filter(str.strip, shown.splitlines()):
        pattern = ".*".join(map(re.escape, line.strip().split("...")))
        if not any(re.fullmatch(pattern, candidate.strip()) for candidate in lines):
            return line
    return None


def run_and_compare(command: str, shown: str, folder: Path) -> None:
    done = subprocess.run(
        ["bash", "-ec", command], cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=TIMEOUT_S, check=False
    )
    if done.returncode != (1 if "FAILED" in shown else 0):
        sys.exit(f"{command}has exited with {done.returncode}:\n{done.stdout}")
    if missing := first_missing(shown, done.stdout):
        sys.exit(f"{command}has not printed {missing!r}:\n{done.stdout}")


def follow(blocks: list[tuple[str, str]], folder: Path) -> int:
    """Returns the number of commands."""
    sources = [file.read_text() for file in folder.iterdir() if file.is_file()]
    for (kind, text), (next_kind, next_text) in zip(blocks, [*blocks[1:], ("", "")], strict=True):
        if kind == "sh":
            run_and_compare(text, next_text if next_kind == "text" else "", folder)
        elif kind not in ("text", "diff") and not any(text in source for source in sources):
            sys.exit(f"no file of the example has this:\n{text}")
    return sum(kind == "sh" for kind, _ in blocks)


def main() -> None:
    if len(sys.argv) != 4 or sys.argv[3] not in HEADINGS:
        sys.exit(__doc__)
    page, examples, language = sys.argv[1:]
    with tempfile.TemporaryDirectory() as copy:
        shutil.copytree(Path(examples, language), copy, dirs_exist_ok=True)
        Path(copy, "node_modules").symlink_to(Path.cwd() / "node_modules")
        commands = follow(blocks_of(Path(page), HEADINGS[language]), Path(copy))
    if not commands:
        sys.exit(f"{page} has no command under {HEADINGS[language]!r}")
    print(f"{page}: {commands} commands for {language} print what it says")


if __name__ == "__main__":
    main()
