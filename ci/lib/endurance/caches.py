"""The production caches in cache-workloads.tsv, whose first lines name their source."""

import csv
import functools
from dataclasses import dataclass
from pathlib import Path

TABLE = Path(__file__).with_name("cache-workloads.tsv")
UNITS_S = {"s": 1, "h": 3600, "d": 86400}


@dataclass(frozen=True)
class CacheShape:
    """`ttls_s` and `operations` come with their shares, which need not add up to 1. The operations are memcached's."""

    source: str
    key_bytes: int
    value_bytes: int
    zipf_alpha: float
    ttls_s: tuple[tuple[float, float], ...]
    operations: tuple[tuple[str, float], ...]


def parse_shares(cell: str) -> tuple[tuple[str, float], ...]:
    pairs = (word.split(":") for word in cell.split())
    return tuple((name, float(share)) for name, share in pairs)


def parse_row(row: dict[str, str]) -> CacheShape:
    return CacheShape(
        source=f"production cache {row['cluster']}",
        key_bytes=int(row["key_bytes"]),
        value_bytes=int(row["value_bytes"]),
        # A cache whose skew is unknown gets uniform requests.
        zipf_alpha=0 if row["zipf_alpha"] == "NA" else float(row["zipf_alpha"]),
        ttls_s=tuple((float(ttl[:-1]) * UNITS_S[ttl[-1]], share) for ttl, share in parse_shares(row["ttls"])),
        operations=parse_shares(row["operations"]),
    )


@functools.cache
def production_caches() -> tuple[CacheShape, ...]:
    lines = [line for line in TABLE.read_text().splitlines() if not line.startswith("#")]
    return tuple(map(parse_row, csv.DictReader(lines, delimiter="\t")))
