"""Runs clusters of real processes on this machine: of Seawall alone, and mixed with Redis and Valkey.

  ci/clusters [--quick] [--ours PROGRAM] [--with KIND] [--only TEXT] [--jobs N] [CASE...]

  mixed      Each shard has a node of Seawall and one of another server. The cluster is resharded, failed over by command and
             by kill in both directions, and restarted as a whole. Runs once without host names and once with them.
  tools      The subcommands of redis-cli --cluster, and redis-benchmark --cluster. Then the same tools of Valkey.
  handover   Repeated CLUSTER FAILOVER under commands, transactions, scripts, functions, blocking pops and expiring keys.
  migration  Atomic slot migrations between primaries of Valkey 9, or of Redis 8.6 and later, whose replicas are Seawall: finished,
             cancelled, with a full resync in the middle, and with a promotion in the middle and afterwards.
  slots      Slots move under load from Valkey 9 (with several databases) or Redis 8.8 to Seawall and back, by both sets of commands.
             A job is cancelled, and others fail for a type that the target lacks. Then again with replicas of the other kind.
  losses     Counts the acknowledged writes that an atomic migration loses: if its last message is late or lost, and if the target dies
             while its replicas lag. For Redis 8.8, Valkey 9, Seawall with the bus and as a strong cluster, and mixed pairs.
  shutdown   SIGTERM with shutdown-on-sigterm failover, under load: from Seawall to each server, and from Valkey to Seawall.
  sentinels  The same signal to a primary outside a cluster, which three sentinels of Seawall watch.
  upgrade    A rolling upgrade from Redis 7.0 and back, with RDB files and with AOFs. redis-py must show its user no error.

Every case compares the data with the acknowledged writes, and each replica with its primary. A failed case keeps its
folder, with the nodes' logs and files, and with the steps and the tools' output in steps.log.

--quick runs one variant of each case, with Redis 7.0 only. It leaves out upgrade, in which the library's timeouts could
fail on a busy machine.
"""
import argparse, concurrent.futures, os, shutil, signal, subprocess, sys, tempfile, time, traceback

from lib import programs
from lib.clusters import handover, losses, migration, mixed, nodes, secret, shutdown, slots, tools, upgrade
from lib.programs import ROOT


def shell(command):
    """Runs a command that uses the functions of ci/peers, and returns its output."""
    return subprocess.check_output(["bash", "-c", f"source ci/common; source ci/peers; {command}"], cwd=ROOT, text=True).strip()


def cli_for(kind, program):
    return program.removesuffix("server") + "cli" if kind == "valkey9" else "redis-cli"


# Each of these yields the variants of a case: title, command line tool, function, and the arguments after cluster and ours.
def mixed_variants(options):
    for kind, program in options.others.items():
        if not options.quick:
            yield f"mixed {kind}", cli_for(kind, program), mixed.run, [program]
        yield f"mixed {kind} hostnames", cli_for(kind, program), mixed.run, [program, True]


def tools_variants(options):
    for cli in dict.fromkeys(cli_for(*other) for other in options.others.items()):
        yield f"tools {os.path.basename(cli)}", cli, tools.run, []


def handover_variants(options):
    yield "handover", "redis-cli", handover.run, [6 if options.quick else 60, options.quick]


def migration_variants(options):
    for kind, program in options.others.items():
        if kind not in ("redis7", "redis8"):
            yield f"migration {kind}", cli_for(kind, program), migration.run, [program, kind == "valkey9"]


def with_atomic_migration(options):
    return {kind: program for kind, program in options.others.items() if kind in ("redis88", "valkey9")}


def slots_variants(options):
    yield "slots secret", "redis-cli", secret.run, []
    for kind, program in with_atomic_migration(options).items():
        for title, is_crossed in ((f"slots {kind}", False), (f"slots {kind} crossed", True)):
            yield title, cli_for(kind, program), slots.run, [program, kind == "valkey9", is_crossed]


def losses_variants(options):
    others = with_atomic_migration(options)
    pairs = [[kind, kind] for kind in [*others, "bus", "strong"]] + [pair for kind in others for pair in ([kind, "bus"], ["bus", kind])]
    for name, schedule in losses.SCHEDULES.items():
        for kinds in pairs:
            yield f"losses {name} {' to '.join(dict.fromkeys(kinds))}", "redis-cli", losses.run, [kinds, others, schedule]


def shutdown_variants(options):
    for kind, program in options.others.items():
        yield f"shutdown {kind}", cli_for(kind, program), shutdown.in_cluster, [program, kind == "valkey9"]


def sentinels_variants(options):
    yield "sentinels", "redis-cli", shutdown.with_sentinels, []


def upgrade_variants(options):
    if "redis7" not in options.others:
        return
    shell("python_with target/clusters/python redis")
    python = os.path.join(ROOT, "target/clusters/python/bin/python")
    for files, appendonly in [("rdb", "no"), ("aof", "yes")][:1 if options.quick else 2]:
        yield f"upgrade {files}", "redis-cli", upgrade.run, [options.others["redis7"], python, appendonly]


CASES = {"mixed": mixed_variants, "tools": tools_variants, "handover": handover_variants, "migration": migration_variants,
    "slots": slots_variants, "losses": losses_variants, "shutdown": shutdown_variants, "sentinels": sentinels_variants,
    "upgrade": upgrade_variants}


def parsed():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", metavar="CASE")
    parser.add_argument("--quick", action="store_true", help="the short run for CI")
    parser.add_argument("--ours", metavar="PROGRAM", help="by default $SERVER, or else Seawall is built")
    parser.add_argument("--with", dest="kinds", action="append", choices=programs.PROGRAMS, help="only this other server; repeatable")
    parser.add_argument("--only", metavar="TEXT", default="", help="only the variants whose title contains this text")
    parser.add_argument("--jobs", type=int, default=3, help="clusters at the same time")
    options = parser.parse_args()
    if unknown := set(options.cases) - set(CASES):
        parser.error(f"no such case: {', '.join(unknown)}")
    installed = programs.installed()
    kinds = options.kinds or (["redis7"] if options.quick else installed)
    if missing := set(kinds) - set(installed):
        parser.error(f"not installed: {', '.join(missing)}")
    options.others = {kind: installed[kind] for kind in kinds}
    options.cases = options.cases or [case for case in CASES if not (options.quick and case == "upgrade")]
    options.ours = options.ours or programs.ours()
    return options


def log_views(cluster):
    for node in cluster.running():
        try:
            replies = node.connect(patience=5).pipeline([["CLUSTER", "NODES"], ["CLUSTER", "INFO"]])
            cluster.log(f"{node.name}:\n{b''.join(replies).decode()}")
        except (OSError, TypeError) as e:
            cluster.log(f"{node.name}: {e!r}")


def attempt(title, cluster, function, arguments):
    """Runs one variant, prints its result, and returns whether it passed."""
    start = time.monotonic()
    with cluster:
        try:
            passed, text = True, f"ok: {function(cluster, *arguments)}"
        except Exception as e:
            passed, text = False, f"FAIL at: {cluster.last_step}\n    {type(e).__name__}: {e}\n    logs: {cluster.home}"
            cluster.log(traceback.format_exc())
            log_views(cluster)
    print(f"{title:27} {time.monotonic() - start:4.0f} s  {text}\n", end="", flush=True)
    if passed:
        shutil.rmtree(cluster.home, ignore_errors=True)
    return passed


def end_on_signals(clusters):
    """The nodes have sessions of their own, so a signal to this program does not reach them."""
    def end(number, _):
        for server in [server for cluster in clusters for server in cluster.started]:
            server.process.kill()
        os._exit(128 + number)

    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, end)


def main():
    options, clusters, attempts = parsed(), [], []
    variants = [variant for case in options.cases for variant in CASES[case](options) if options.only in variant[0]]
    folder = tempfile.mkdtemp(prefix="clusters-")
    end_on_signals(clusters)
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        for title, cli, function, arguments in variants:
            clusters.append(nodes.Cluster(os.path.join(folder, title.replace(" ", "-")), cli))
            attempts.append(pool.submit(attempt, title, clusters[-1], function, [options.ours, *arguments]))
    passed = sum(it.result() for it in attempts)
    print(f"{passed} of {len(attempts)} passed")
    if passed == len(attempts):
        shutil.rmtree(folder)
    sys.exit(0 if attempts and passed == len(attempts) else 1)
