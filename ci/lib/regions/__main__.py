"""Tries active-active regions with real processes.

  PYTHONPATH=ci python3 -m lib.regions [--ours PROGRAM] [--old PROGRAM] [--seed N] [--rounds N] [CASE...]

  faults       Three regions (a server, Sentinel, a group) take writes under partitions, one-way cuts, delay, kill -9, SIGSTOP,
               failovers, and old or lost files. After each round all seven servers must be equal, counters must be exact, no
               write that `REGION WAIT 1` confirmed may be lost, and no deleted key may return.
                 /default-backlog, /small-backlog
  control      Without REGION WAIT, and with writes that the ledger does not know, those checks must fail.
  conflicts    Concurrent writes have the documented outcome.  /resume, /merge
  application  Django and `limits` in two regions, through partitions.  /sessions, /rate-limits
  links          /login, /tls, /wrong-peer, /second-data
  damage       A proxy damages bytes on a link.  /stream, /merge, /oversized
  mid-merge    A merge is interrupted half way, while clients write at both ends.  /kill-reader, /kill-sender, /cut, /rewrite
  maxmemory      /merge, /stream, /eviction
  churn        Keys that come and go while a peer is down leave at most 5 % more memory.  /del, /ttl
  rdb          A server without `region` loads a region's RDB file.  /redis7, /redis88, /valkey9, /ours, /old
  plain-files  A server without `region` writes the same files as the old program.

A CASE is a name such as `links` or `links/tls`. Each has network namespaces of its own. The seed chooses faults and
commands, but does not repeat a run's timing. Without --old, the release 2441bd49 is built from this repository when a case
needs it. Needs root, /dev/net/tun, openssl and the servers of `ci/install peers`. A failed case keeps its logs.
"""

from functools import partial

from lib.access.upgrade import RELEASE
from lib.arguments import count
from lib.cases import Case, Runner, case_parser
from lib.regions import application, files, links, memory
from lib.regions.conflicts import run_conflicts
from lib.regions.damage import DamagedLink, run_damage, run_oversized
from lib.regions.interruptions import INTERRUPTIONS, run_interruption
from lib.regions.servers import SMALL_BACKLOG
from lib.regions.trial import run_control, run_faults


def all_cases(seed: int, rounds: int | None) -> dict[str, Case]:
    return {
        "faults/default-backlog": partial(run_faults, seed=seed, rounds=rounds),
        "faults/small-backlog": partial(run_faults, seed=seed, rounds=rounds, options=SMALL_BACKLOG),
        "control": partial(run_control, seed=seed),
        "conflicts/resume": partial(run_conflicts, needs_merge=False),
        "conflicts/merge": partial(run_conflicts, needs_merge=True),
        "application/sessions": application.run_sessions,
        "application/rate-limits": application.run_rate_limits,
        "links/login": links.login,
        "links/tls": links.tls,
        "links/wrong-peer": links.wrong_peer,
        "links/second-data": links.second_data,
        "damage/stream": partial(run_damage, seed=seed, step=DamagedLink.damage_batch, repeats=8),
        "damage/merge": partial(run_damage, seed=seed, step=DamagedLink.damage_merge, repeats=2),
        "damage/oversized": run_oversized,
        **{f"mid-merge/{name}": partial(run_interruption, seed=seed, interrupt=it) for name, it in INTERRUPTIONS.items()},
        "maxmemory/merge": memory.oversized_merge,
        "maxmemory/stream": memory.oversized_stream,
        "maxmemory/eviction": memory.evicting_merge,
        **{f"churn/{removal}": partial(memory.run_churn, removal=removal) for removal in memory.REMOVALS},
        **{f"rdb/{loader}": partial(files.load_elsewhere, loader=loader) for loader in files.LOADERS},
        "plain-files": files.without_region,
    }


def main() -> None:
    parser = case_parser("python3 -m lib.regions", __doc__, RELEASE)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=count, help="of `faults`; by default one for each fault")
    options = parser.parse_args()
    runner = Runner(parser, all_cases(options.seed, options.rounds))
    runner.run(needs_old=runner.has("rdb/old", "plain-files"), install=application.install if runner.has("application") else None)


main()
