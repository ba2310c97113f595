"""Links between Markdown files: each must name a file that exists, and a heading that it has."""

import re
from collections import Counter
from collections.abc import Iterator
from pathlib import Path


def broken_links(page: Path) -> Iterator[str]:
    for number, line in prose_lines(page):
        for target in re.findall(r"\]\(([^)\s]+)\)", re.sub(r"`[^`]*`", "", line)):
            if problem := problem_of(page, target):
                yield f"{page}:{number}: {target}: {problem}"


def problem_of(page: Path, target: str) -> str | None:
    if re.match(r"[a-z]+:", target):
        return None
    name, _, anchor = target.partition("#")
    file = page.parent / name if name else page
    if not file.exists():
        return "no such file"
    if anchor and file.suffix == ".md" and anchor not in anchors(file):
        return "no such heading"
    return None


def anchors(page: Path) -> set[str]:
    """The anchors that GitHub gives to the page's headings. Repeated ones are numbered."""
    headings = (line.lstrip("#").strip() for _, line in prose_lines(page) if re.match(r"#+ ", line))
    texts = (re.sub(r"\]\([^)]*\)", "", heading).lower() for heading in headings)
    counts = Counter(re.sub(r"[^\w\- ]", "", text).replace(" ", "-") for text in texts)
    return {f"{name}-{n}" if n else name for name, count in counts.items() for n in range(count)}


def prose_lines(page: Path) -> Iterator[tuple[int, str]]:
    is_code = False
    for number, line in enumerate(page.read_text().splitlines(), 1):
        if line.lstrip().startswith("```"):
            is_code = not is_code
        elif not is_code:
            yield number, line
