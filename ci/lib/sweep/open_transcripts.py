"""Plays the transcripts of known limits, which must fail: python3 -m lib.sweep.open_transcripts SIMULATOR FOLDER

Each has the replies that the server should give. A comment `# fails with: REPLY` stands above the request that gets
another one. Any other failure is a mistake, since the transcript then no longer shows the limit.
"""

import re
import subprocess
import sys
from pathlib import Path

MARK = "# fails with: "


def problem_of(path: Path, status: int, output: str) -> str | None:
    marks = [(number, line) for number, line in enumerate(path.read_text().splitlines(), 1) if line.startswith(MARK)]
    if len(marks) != 1:
        return f"it needs one line `{MARK}REPLY`, above the request that fails"
    line, reply = marks[0][0] + 1, marks[0][1].removeprefix(MARK).strip()
    if status == 0:
        return f"it passes. Move it to sim/transcripts/{path.parent.name}/, and remove its limit from the manual"
    failure = re.search(rf"^{re.escape(str(path))}:(\d+): .*\n(?:.+\n)*? *got: +(.*)$", output, re.MULTILINE)
    if status != 1 or not failure or (int(failure[1]), failure[2]) != (line, reply):
        return f"line {line} should get {reply}, but it fails in another way:\n{output}"
    return None


def main(simulator: str, folder: Path) -> int:
    problems = 0
    for path in sorted(folder.glob("*/*.txt")):
        words = [simulator, "transcript", "--quiet-world", str(path)]
        ended = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
        problem = problem_of(path, ended.returncode, ended.stdout)
        print(f"{path}: {problem or 'fails as expected'}", flush=True)
        problems += bool(problem)
    return int(problems > 0)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], Path(sys.argv[2])))
