"""Writes results into the pages. A block stands between `<!-- ci/performance NAME -->` and `<!-- end -->`."""

import re
from collections.abc import Iterator, Mapping
from pathlib import Path

from lib.performance import markdown
from lib.performance.figures import Result
from lib.performance.headline import headlines
from lib.performance.loss_cases import CASES
from lib.programs import ROOT
from lib.waiting import Failed

README, PERFORMANCE, FAILOVERS = ROOT / "README.md", ROOT / "docs/performance.md", ROOT / "docs/failovers.md"


def write(results: Mapping[str, Result]) -> None:
    """Blocks whose part is not among the results stay as they are."""
    for part, result in results.items():
        replace_block(FAILOVERS if part in CASES else PERFORMANCE, part, part_text(part, result))
    if shown := list(headlines(results)):
        replace_block(README, "headlines", markdown.headlines_text(shown))
    if "losses" in results:
        replace_block(README, "losses", short_losses_text(results["losses"]))


def replace_block(page: Path, name: str, block: str) -> None:
    text = page.read_text()
    if not (found := re.search(f"<!-- ci/performance {name} -->\n(.*?)<!-- end -->", text, re.DOTALL)):
        raise Failed(f"{page} has no place for {name}")
    page.write_text(f"{text[: found.start(1)]}\n{block}\n\n{text[found.end(1) :]}")


def part_text(part: str, result: Result) -> str:
    tables = [losses_text(result)] if part in CASES else map(markdown.table_text, result["tables"])
    return "\n\n".join([*tables, markdown.origin_text(part, result)])


def share_lost(row: Mapping[str, float]) -> str:
    """Two significant digits keep a small loss from looking like none."""
    percent = 100 * row["lost"] / row["acknowledged"]
    return "none" if not percent else f"{percent:.1f} %" if percent >= 1 else f"{float(f'{percent:.2g}'):g} %"


def losses_text(result: Result) -> str:
    def lines() -> Iterator[list[str]]:
        for table in result["tables"]:
            for index, (server, row) in enumerate(table["rows"].items()):
                counts = [f"{row['lost']:,} of {row['acknowledged']:,}", f"{row['fewest lost']:,} to {row['most lost']:,}"]
                yield ["" if index else table["title"], server, share_lost(row), *counts, f"{row['seconds without writes']:.1f}"]

    return markdown.grid(["case", "server", "lost", f"in all {result['rounds']} runs", "in one run", "seconds without writes"], lines())


def short_losses_text(result: Result) -> str:
    servers = dict.fromkeys(server for table in result["tables"] for server in table["rows"])
    lines = (
        [table["title"], *(share_lost(table["rows"][it]) if it in table["rows"] else "" for it in servers)] for table in result["tables"]
    )
    return markdown.grid([f"Acknowledged writes that were lost, in {result['rounds']} runs each", *servers], lines)
