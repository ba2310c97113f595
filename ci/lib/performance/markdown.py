"""Figures as Markdown."""

from collections.abc import Iterable, Mapping, Sequence

from lib.performance.figures import MEAN, ROUNDS, Result, Table, transposed
from lib.performance.headline import Headline

# docs/performance.md names it once, at its top.
USUAL_MACHINE = "2 cores (Intel(R) Xeon(R) Processor @ 2.00GHz)"


def number(value: float) -> str:
    """With three significant digits, or as an integer."""
    decimals = sum(abs(value) < limit for limit in (99.95, 9.995, 0.9995)) if value != int(value) else 0
    return f"{value:,.{decimals}f}"


def ratios(row: Mapping[str, float], ours: Sequence[str], other: str) -> str:
    """That of the first build, and those of the others in parentheses."""
    if not row.get(other):
        return ""
    first, *more = (f"{row[build] / row[other]:.2f}" if build in row else "-" for build in ours)
    return f"{first} ({', '.join(more)})" if more else first


def line(cells: Sequence[str]) -> str:
    return "| " + " | ".join(cell.replace("|", r"\|") for cell in cells) + " |"


def grid(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    return "\n".join([line(head), "|---|" + "--:|" * (len(head) - 1), *map(line, rows)])


def table_text(table: Table) -> str:
    columns = list(dict.fromkeys(column for row in table["rows"].values() for column in row))
    others = [column for column in columns if column not in table["ours"]] if table["ours"] else []

    def cells(title: str, row: Mapping[str, float]) -> list[str]:
        texts = [title, *(number(row[column]) if column in row else "" for column in columns)]
        texts += [ratios(row, table["ours"], other) for other in others]
        return [f"**{text}**" for text in texts] if title == MEAN else texts

    head = [table["title"], *columns, *(f"of {other}" for other in others)]
    return grid(head, (cells(title, row) for title, row in table["rows"].items()))


def print_comparison(title: str, by_server: Mapping[str, Mapping[str, float]]) -> None:
    """The table also has the ratios of the first server to the others."""
    print("\n" + table_text(Table(title=title, ours=list(by_server)[:1], rows=transposed(by_server))), flush=True)


def origin_text(part: str, result: Result) -> str:
    scale = "" if result["scale"] == 1 else f" --scale {result['scale']:g}"
    rounds = "" if result["rounds"] == ROUNDS else f" --rounds {result['rounds']}"
    machine = "" if result["machine"] == USUAL_MACHINE else f", on {result['machine']}"
    build = f", with `{result['build']}`" if result["build"] else ""
    commit = f" at commit {result['commit']}" if result["commit"] else ""
    return f"By `ci/performance {part}{scale}{rounds}`{machine}{build}{commit}."


def comparison(headline: Headline) -> str:
    """Seawall against the best other server. A loss is bold."""
    best = min((value for name, value in headline.by_server.items() if name != headline.ours), default=0)
    if not best:
        return ""
    percent = round(100 * (headline.by_server[headline.ours] / best - 1))
    if percent == 0:
        return "the same"
    return f"**{percent} % worse**" if percent > 0 else f"{-percent} % better"


def headlines_text(headlines: Sequence[Headline]) -> str:
    servers = dict.fromkeys(name for headline in headlines for name in headline.by_server)

    def cells(headline: Headline) -> list[str]:
        figures = {name: f"{number(value)} {headline.unit}" for name, value in headline.by_server.items()}
        return [headline.title, *(figures.get(name, "") for name in servers), comparison(headline)]

    return grid(["lower is better", *servers, "against the best other"], map(cells, headlines))
