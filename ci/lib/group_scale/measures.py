"""The measurements. Each begins and ends with a group whose members have all caught up."""

import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from statistics import median

from lib.checks import expect
from lib.flex.setup import seconds_of
from lib.group_costs.load import KEYS
from lib.group_costs.seawall import count_keys
from lib.group_scale.load import BULK_VALUE_BYTES, light_load, write_bulk
from lib.performance.restart import write_snapshot
from lib.performance.rows import Row, noted
from lib.ports import free_port
from lib.topologies.group import Group, Member, start_group
from lib.topologies.site import Launch, Site
from lib.writers import Load

MB = 1_000_000
# The timeout for anything that copies or loads all data.
TIMEOUT_S = 600
MEMORY_FIELDS = {"`used_memory`": "used_memory", "`mem_not_counted_for_evict`": "mem_not_counted_for_evict", "RSS": "used_memory_rss"}


def measure(site: Site, keys: int, rounds: int, megabytes: int) -> Iterator[Row]:
    group = start_with_keys(site, keys)
    with light_load(group, keys) as load:
        yield from failovers(group, load, rounds)
        # Each key of the heavy load is written once, so that the data do not grow during a measurement.
        list(write_bulk(group.primary(), len(KEYS) * BULK_VALUE_BYTES))
        group.settle()
        yield from absence(group, load, megabytes * MB, "killed", Member.kill)
        yield from absence(group, load, megabytes * MB, "stopped", Member.pause)
        yield from joining(group, load, group.start_outsider(site))
    for member in group.servers:
        expect(f"the keys of {member.name}", count_keys(member), keys + len(KEYS))


def start_with_keys(site: Site, keys: int) -> Group:
    """A member refuses DEBUG POPULATE, so the first starts from the RDB file of a single server."""
    launches = [Launch(port=free_port()) for _ in range(3)]
    file = write_snapshot(site.command, site.home / f"member-{launches[0].port}", keys)
    group = start_group(site, launches=launches, timeout_s=TIMEOUT_S)
    # The file would count as a part of the AOF.
    file.unlink(missing_ok=True)
    return group


def longest_pause_ms(load: Load) -> float:
    """The longest pause since the last mark."""
    load.advance(2)
    return load.longest_gap_s() * 1000


def pause_row(title: str, load: Load, elections: int) -> Row:
    """An election would explain a long pause."""
    pause = longest_pause_ms(load)
    return Row(f"ms of the longest pause {title}", [noted(pause, f"{elections} UNPLANNED ELECTIONS") if elections else pause])


# ---- Failovers.


def pause_at(group: Group, load: Load, end_role: Callable[[Member], object]) -> float:
    old = group.primary()
    load.mark()
    end_role(old)
    group.primary(other_than=old)
    pause = longest_pause_ms(load)
    old.resume()
    group.settle()
    return pause


def failovers(group: Group, load: Load, rounds: int) -> Iterator[Row]:
    yield spread_row("ms of pause at `FAILOVER`", [pause_at(group, load, lambda it: it.call("FAILOVER")) for _ in range(rounds)])
    # The kernel closes the sockets of a killed process only when it has freed its memory.
    ends_ms: list[float] = []
    pauses = [pause_at(group, load, lambda it: ends_ms.append(seconds_of(it.kill) * 1000)) for _ in range(rounds)]
    yield spread_row("ms of pause at `kill -9` of the primary", pauses)
    yield spread_row("ms until the killed process is gone", ends_ms)


def spread_row(title: str, figures: list[float]) -> Row:
    return Row(f"{title}, median", [noted(median(figures), f"{min(figures):,.0f} to {max(figures):,.0f}")])


# ---- A member that is away.


def usage_of(member: Member) -> dict[str, int]:
    """In bytes. The AOF counts with the files that a rewrite has not finished."""
    fields, aof = member.fields("memory"), 0
    for path in Path(member.home).rglob("*"):
        with suppress(FileNotFoundError):
            aof += path.stat().st_size if path.is_file() else 0
    return {title: int(fields[field]) for title, field in MEMORY_FIELDS.items()} | {"AOF": aof}


def growth_rows(samples: list[dict[str, int]], state: str) -> Iterator[Row]:
    for name in samples[0]:
        sizes = [sample[name] / MB for sample in samples]
        growth = noted(max(sizes) - sizes[0], f"from {sizes[0]:,.1f}, and {sizes[-1]:,.1f} at the end")
        yield Row(f"MB that the primary's {name} grows while a follower is {state}", [growth])


def absence(group: Group, load: Load, size: int, state: str, take_away: Callable[[Member], None]) -> Iterator[Row]:
    primary, away, *_ = group.primary_first()
    before, offset, epoch = usage_of(primary), away.figure("log_end_offset"), primary.figure("epoch")
    load.mark()
    take_away(away)
    yield from growth_rows([before, *(usage_of(primary) for _ in write_bulk(primary, size))], state)
    yield pause_row(f"while a follower is {state}", load, primary.figure("epoch") - epoch)
    source, epoch = "a snapshot" if primary.figure("log_base_offset") > offset else "the log", primary.figure("epoch")
    load.mark()
    seconds = seconds_of(away.resume) + seconds_of(group.settle)
    yield Row(f"seconds until the {state} follower has caught up", [noted(seconds, f"from {source}")])
    yield pause_row(f"while the {state} follower catches up", load, primary.figure("epoch") - epoch)


# ---- A new member.


def joining(group: Group, load: Load, outsider: Member) -> Iterator[Row]:
    primary = group.primary()
    epoch = primary.figure("epoch")
    load.mark()
    start = time.monotonic()
    group.join(outsider)
    yield Row("seconds until an empty server is a voter", [time.monotonic() - start])
    group.settle()
    yield Row("seconds until it has all data in memory", [time.monotonic() - start])
    yield pause_row("while it joins", load, primary.figure("epoch") - epoch)
