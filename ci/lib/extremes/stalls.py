"""Decides whether a read holds up other clients for too long."""

from lib.extremes.cases import Case
from lib.extremes.exchange import End
from lib.extremes.target import Outcome, Target

STALL_MAX_S = 0.050
ATTEMPTS = 3


def confirmed_s(target: Target, case: Case, first: Outcome, above_s: float = STALL_MAX_S) -> float:
    """Repeats a suspect. The result was reached in one run for certain, and no run is known to have stayed below it."""
    runs = [first]
    while len(runs) < ATTEMPTS and runs[-1].stall_at_most_s > above_s and runs[-1].stall_at_least_s < 10 * STALL_MAX_S:
        runs.append(target.run(case, pings=True))
    return min(min(it.stall_at_most_s for it in runs), max(it.stall_at_least_s for it in runs))


def compare(ours: Target, redis: Target, case: Case, stall_s: float) -> tuple[bool, str]:
    """Whether Redis does no better with a command of its core, and what it does."""
    names = [case.command.name, *(it.head[0] for it in case.setup)]
    redis.server.disconnect()
    known = all(redis.server.call("COMMAND", "INFO", *names)) and ours.keys_of(case) == redis.keys_of(case)
    if "module" in case.command.flags or not known:
        return False, "not in the core of Redis"
    outcome = redis.run(case, pings=True)
    if outcome.end is End.DIED:
        return True, "Redis ends"
    if outcome.end is End.ABANDONED and outcome.stall_at_least_s > 0.8 * redis.limit_cpu_s:
        return True, "Redis is held up until the case is abandoned"
    theirs_s = confirmed_s(redis, case, outcome, stall_s)
    return theirs_s >= stall_s, f"Redis: {theirs_s * 1000:.0f} ms"
