"""Tries active-active regions with real processes.

  PYTHONPATH=ci python3 -m lib.regions [--ours PROGRAM] [--old PROGRAM] [--old-regions PROGRAM] [--seed N] [--rounds N] [CASE...]

  faults       Three regions (a server, Sentinel, a group) take writes under partitions, one-way cuts, delay, kill -9, SIGSTOP,
               failovers, and old or lost files. After each round all seven servers must be equal, counters must be exact, no
               write that `REGION WAIT 1` confirmed may be lost, and no deleted key may return.
                 /default-backlog, /small-backlog
  control      Without REGION WAIT, and with writes that the ledger does not know, those checks must fail.
  conflicts    Concurrent writes have the documented outcome.  /resume, /merge
  application  Django and `limits` in two regions, through partitions.  /sessions, /rate-limits
  queues       Jobs that are added in two regions during a cut each run once.  /bullmq, /rq, each with /resume and /merge
  balancer     Two regions without persistence, behind the manual's HAProxy, are killed in turn. No client may read nil.
  restart      A region with old files answers LOADING until it has caught up.  /resume, /merge, /alone
  members      Which servers count.  /backup, /unlinked, /staging, /removed
  upgrade      A rolling upgrade of three regions under load, which must end in format 2.
  links          /login, /tls, /wrong-peer, /second-data
  traffic      Each write crosses each link once.  /3-regions, /5-regions, /hyperloglog, /relay
  messages     Pub/Sub across regions.  /sentinels, /at-most-once
  expiry       Keys expire although a peer cannot be read.  /dead-region, /one-direction
  damage       A proxy damages bytes on a link.  /stream, /merge, /oversized
  mid-merge    A merge is interrupted half way, while clients write at both ends.  /kill-reader, /kill-sender, /cut, /rewrite
  maxmemory    Data that do not fit.  /merge, /stream, /eviction, /start, /promotion
  heal         Two caches at 90 % heal a cut in which half of the keys were overwritten, and evict none.
                 /allkeys-lru, /volatile-lru, /noeviction; if both regions write, /other-keys, /same-keys
  join         An empty region joins one at 80 % under writes, over a slow link.  /allkeys-lru, /noeviction
  hot-keys     The keys that one region reads are not evicted by the other.  /allkeys-lru, /allkeys-lfu
  churn        Keys that come and go while a peer is down leave at most 5 % more memory.  /del, /ttl
  rdb          A server without `region` loads a region's RDB file.  /redis7, /redis88, /valkey9, /ours, /old
  plain-files  A server without `region` writes the same files as the old program.

A CASE is a name such as `links` or `links/tls`. Each has network namespaces of its own. The seed chooses faults and
commands, but does not repeat a run's timing. The old releases are built from this repository when a case needs them and no
option names them. Needs root, /dev/net/tun, openssl, npm, and HAProxy and the servers of `ci/install peers`. A failed case
keeps its logs.
"""

import argparse
from functools import partial

from lib.access.upgrade import RELEASE
from lib.arguments import count
from lib.cases import Case, Runner, absolute, case_parser
from lib.history import build_release
from lib.regions import (
    application,
    caches,
    expiry,
    files,
    links,
    members,
    memory,
    messages,
    queues,
    restarts,
    traffic,
    upgrade,
)
from lib.regions.balancer import run_balancer
from lib.regions.conflicts import run_conflicts
from lib.regions.damage import DamagedLink, run_damage, run_oversized
from lib.regions.interruptions import INTERRUPTIONS, run_interruption
from lib.regions.servers import SMALL_BACKLOG
from lib.regions.trial import run_control, run_faults

# The two ways in which a region gets the writes that it has missed, and whether each is a merge.
RETURNS = {"resume": False, "merge": True}


def fault_cases(seed: int, rounds: int | None) -> dict[str, Case]:
    return {
        "faults/default-backlog": partial(run_faults, seed=seed, rounds=rounds),
        "faults/small-backlog": partial(run_faults, seed=seed, rounds=rounds, options=SMALL_BACKLOG),
        "control": partial(run_control, seed=seed),
    }


def application_cases() -> dict[str, Case]:
    return {
        **{f"conflicts/{name}": partial(run_conflicts, needs_merge=it) for name, it in RETURNS.items()},
        "application/sessions": application.run_sessions,
        "application/rate-limits": application.run_rate_limits,
        **{
            f"queues/{name}/{way}": partial(queues.run_jobs, library=library, needs_merge=needs_merge)
            for name, library in queues.LIBRARIES.items()
            for way, needs_merge in RETURNS.items()
        },
        "messages/sentinels": messages.run_with_sentinels,
        "messages/at-most-once": messages.run_at_most_once,
    }


def member_cases(options: argparse.Namespace) -> dict[str, Case]:
    return {
        "balancer": partial(run_balancer, seed=options.seed),
        **{f"restart/{name}": partial(restarts.catch_up_first, needs_merge=it) for name, it in RETURNS.items()},
        "restart/alone": restarts.serve_without_peer,
        "members/backup": members.refuse_backup,
        "members/unlinked": members.count_unlinked_member,
        "members/staging": members.ignore_staging_copy,
        "members/removed": members.remove_and_admit,
        "expiry/dead-region": expiry.notify_with_dead_region,
        "expiry/one-direction": expiry.expire_with_one_direction,
        # `install` finds the program after this table is made.
        "upgrade": lambda setup: upgrade.run_upgrade(setup, options.seed, options.old_regions),
    }


def link_cases(seed: int) -> dict[str, Case]:
    return {
        "links/login": links.login,
        "links/tls": links.tls,
        "links/wrong-peer": links.wrong_peer,
        "links/second-data": links.second_data,
        **{f"traffic/{regions}-regions": partial(traffic.run_writes, count=regions) for regions in (3, 5)},
        "traffic/hyperloglog": traffic.run_hyperloglog,
        "traffic/relay": traffic.run_relay,
        "damage/stream": partial(run_damage, seed=seed, step=DamagedLink.damage_batch, repeats=8),
        "damage/merge": partial(run_damage, seed=seed, step=DamagedLink.damage_merge, repeats=2),
        "damage/oversized": run_oversized,
        **{f"mid-merge/{name}": partial(run_interruption, seed=seed, interrupt=it) for name, it in INTERRUPTIONS.items()},
    }


def storage_cases() -> dict[str, Case]:
    return {
        "maxmemory/merge": memory.oversized_merge,
        "maxmemory/stream": memory.oversized_stream,
        "maxmemory/eviction": memory.evicting_merge,
        "maxmemory/start": caches.refuse_to_start,
        "maxmemory/promotion": caches.stay_plain,
        **{f"heal/{policy}": partial(caches.heal_full_caches, policy=policy) for policy in caches.POLICIES},
        **{f"heal/{name}": partial(caches.heal_full_caches, policy="allkeys-lru", shares=it) for name, it in caches.TWO_WRITERS.items()},
        **{f"join/{policy}": partial(caches.join_busy_region, policy=policy) for policy in ("allkeys-lru", "noeviction")},
        **{f"hot-keys/{policy}": partial(caches.keep_hot_keys, policy=policy) for policy in ("allkeys-lru", "allkeys-lfu")},
        **{f"churn/{removal}": partial(memory.run_churn, removal=removal) for removal in memory.REMOVALS},
        **{f"rdb/{loader}": partial(files.load_elsewhere, loader=loader) for loader in files.LOADERS},
        "plain-files": files.without_region,
    }


def all_cases(options: argparse.Namespace) -> dict[str, Case]:
    return fault_cases(options.seed, options.rounds) | application_cases() | member_cases(options) | link_cases(options.seed) | storage_cases()


def install(runner: Runner, options: argparse.Namespace) -> None:
    if runner.has("application"):
        application.install()
    if runner.has("queues"):
        queues.install()
    if runner.has("upgrade"):
        options.old_regions = absolute(options.old_regions or build_release(upgrade.RELEASE))


def main() -> None:
    parser = case_parser("python3 -m lib.regions", __doc__, RELEASE)
    parser.add_argument("--old-regions", metavar="PROGRAM", help=f"from which `upgrade` starts; by default the release {upgrade.RELEASE}")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=count, help="of `faults`; by default one for each fault")
    options = parser.parse_args()
    runner = Runner(parser, all_cases(options))
    runner.run(needs_old=runner.has("rdb/old", "plain-files"), install=partial(install, runner, options))


main()
