"""The chart of docs/performance.md: a panel of bars for each headline, as SVG."""

from collections.abc import Iterator, Sequence
from html import escape

from lib.performance.headline import Headline
from lib.performance.markdown import number

COLUMNS = 2
MARGIN = 20
LEAST_NAME_WIDTH = 100
# Of an average letter, with some room. The font is the reader's.
LETTER_WIDTH = 8
LONGEST_BAR = 220
FIGURE_WIDTH = 100
LINE = 22
# The chart has a background of its own, because a page's theme may differ from the one that the browser reports.
STYLE = """
text { font: 13px -apple-system, "Segoe UI", Helvetica, Arial, sans-serif; fill: #1f2328 }
.title { font-weight: 600; font-size: 14px }
.background { fill: #ffffff; stroke: #d0d7de }
.ours { fill: #1f7ae0 }
.other { fill: #8c959f }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3 }
  .background { fill: #0d1117; stroke: #3d444d }
}
"""


def draw(headlines: Sequence[Headline]) -> str:
    name_width = max(LEAST_NAME_WIDTH, *(LETTER_WIDTH * len(name) for headline in headlines for name in headline.by_server))
    panel_width = name_width + LONGEST_BAR + FIGURE_WIDTH
    panel_height = LINE * (max(len(headline.by_server) for headline in headlines) + 2)
    bottom = MARGIN + panel_height * -(-len(headlines) // COLUMNS)
    width, height = 2 * MARGIN + COLUMNS * panel_width, bottom + MARGIN + 4
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}" role="img">',
        "<title>CPU time, latency and memory of Seawall and other servers</title>",
        f"<style>{STYLE}</style>",
        f'<rect class="background" x="0.5" y="0.5" width="{width - 1}" height="{height - 1}" rx="6"/>',
    ]
    for index, headline in enumerate(headlines):
        row, column = divmod(index, COLUMNS)
        lines += panel(headline, MARGIN + column * panel_width, MARGIN + row * panel_height, name_width)
    lines.append(f'<text x="{MARGIN}" y="{bottom + 6}">Shorter is better. Each panel has its own scale, from zero.</text>')
    return "\n".join([*lines, "</svg>\n"])


def panel(headline: Headline, left: int, top: int, name_width: int) -> Iterator[str]:
    yield f'<text class="title" x="{left}" y="{top + 13}">{escape(headline.title)}</text>'
    largest = max(headline.by_server.values()) or 1
    for line, (name, value) in enumerate(headline.by_server.items(), 1):
        x, y, length = left + name_width, top + line * LINE, max(round(value / largest * LONGEST_BAR), 1)
        yield f'<text x="{left}" y="{y + 13}">{escape(name)}</text>'
        yield f'<rect class="{"ours" if name == headline.ours else "other"}" x="{x}" y="{y}" width="{length}" height="17" rx="2"/>'
        yield f'<text x="{x + length + 6}" y="{y + 13}">{number(value)} {headline.unit}</text>'
