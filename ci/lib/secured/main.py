"""Tests TLS and ACL users from outside, with real processes on this machine. Needs redis-server and the openssl command.

  ci/secured [--quick] [--ours PROGRAM] [--with KIND] [--only TEXT] [--jobs N] [CHECK...]

Together with each other server, over mutual TLS, with the default user off and the least rights for replicas and sentinels:
  sentinel       Our sentinels over their servers, theirs over ours, and mixed. A killed primary, and SENTINEL FAILOVER.
  cluster        A mixed cluster: created and resharded by redis-cli, failed over in both directions, and restarted.
  ports          Cluster nodes with both port and tls-port tell each client the ports of its kind. Replicas obey tls-replication.
  replication    In both directions: full resync on disk and diskless, partial resync, FAILOVER.

First against a reference server, which shows that the expectation is right, and then against Seawall:
  certificates   Forms of keys and certificates that must be accepted, and certificates that must be refused.
  verdicts       Chains and trust settings, each judged as `openssl verify` judges it.
  operation      Chains completed from the CA file, missing files, pipes, INFO, causes in the log.
  settings       Client authentication, protocols, ciphers, resumption.
  rotation       Certificates replaced by CONFIG SET.
  traffic        Large values, long pipelines, slow readers, blocked clients, pub/sub.
  examples       The rules for applications, read from docs/security.md.

Only against Seawall, which differs from Redis here:
  transactions   Wrong passwords and ACL LOAD inside MULTI.

Measurements, which run one at a time:
  stalled        10,000 connections that never finish their handshake.
  pools          1,000 connections from one address at once, which must be served before a flood from another.
  cost           CPU time for TLS beside redis-server or the first of --with, and for a restricted user. Runs only if named.
                 Give it a release build.

A failed case keeps its folder, with certificates, configuration files and logs.

--quick uses Redis 7.0 only. It leaves out the reference runs, the measurements, RSA 4096, mixed sentinels and the
kills in the cluster.
"""
import argparse, concurrent.futures, os, re, shutil, signal, sys, tempfile, time, traceback

from lib import programs
from lib.secured import certificates, cost, examples, operation, pools, ports, replicas, rotation, sentinels, settings, shards
from lib.secured import stalled, traffic, transactions, verdicts
from lib.secured.deployment import Deployment


# Each of these yields the cases of a check: title, function, and its arguments after the deployment.
def sentinel_cases(options):
    ours = options.ours
    yield "ours over ours, with the optional rights", sentinels.run, [ours, [ours] * 3, sentinels.OPTIONAL]
    for kind, other in options.others.items():
        yield f"ours over {kind}", sentinels.run, [other, [ours] * 3]
        yield f"{kind} over ours", sentinels.run, [ours, [other] * 3]
        if not options.quick:
            yield f"one of ours among {kind}", sentinels.run, [other, [ours, other, other]]
            yield f"one of {kind} among ours", sentinels.run, [ours, [other, ours, ours]]


def cluster_cases(options):
    for kind, other in options.others.items():
        yield kind, shards.run, [options.ours, other, not options.quick]


def ports_cases(options):
    for kind, other in options.others.items():
        # Redis 7.0 announces a second port only with tls-cluster yes.
        for tls_cluster in ["yes"] if kind == "redis7" else ["yes", "no"]:
            yield f"{kind}, tls-cluster {tls_cluster}", ports.run, [options.ours, other, tls_cluster]
    yield "ours, tls-cluster no", ports.run, [options.ours, options.ours, "no"]
    for link in ["no", "yes"]:
        yield f"strong cluster, tls-replication {link}", ports.strong, [options.ours, link]
    for bus, link in [("yes", "no"), ("no", "yes")]:
        for program in compared(options.others.get("redis8"), options):
            kind = "ours" if program == options.ours else "redis8"
            yield f"{kind}, tls-cluster {bus}, tls-replication {link}", ports.replicate, [program, bus, link]


def replication_cases(options):
    for kind, other in options.others.items():
        for name, transfer in [("disk", replicas.DISK), ("diskless", replicas.DISKLESS)]:
            yield f"ours to {kind}, {name}", replicas.run, [[options.ours, other], transfer]
            yield f"{kind} to ours, {name}", replicas.run, [[other, options.ours], transfer]
    yield "AOF with the default user off", replicas.reload_aof, [options.ours]


def compared(reference, options):
    return [reference, options.ours] if reference and not options.quick else [options.ours]


def certificates_cases(options):
    for function, forms in [(certificates.accepted, certificates.ACCEPTED), (certificates.refused, certificates.REFUSED),
            (certificates.in_ca_file, certificates.IN_CA_FILE), (certificates.one_purpose, certificates.ONE_PURPOSE)]:
        for name, form in forms.items():
            if not (options.quick and name == "rsa4096"):
                yield f"{function.__name__}: {name}", function, [compared(options.reference, options), form]


def verdicts_cases(options):
    for title, makers, admitted in [("admitted", verdicts.ADMITTED, True), ("refused", verdicts.REFUSED, False)]:
        yield title, verdicts.compare, [compared(options.reference, options), makers, admitted]


def in_turn(deployment, function, programs):
    for program in programs:
        deployment.step(program)
        function(deployment, program)


def beside(reference, options, functions):
    return [(function.__name__, in_turn, [function, compared(reference, options)]) for function in functions]


def settings_cases(options):
    yield from beside(options.reference, options, settings.CASES)
    yield from beside(options.others.get("valkey9"), options, settings.VALKEY_CASES)
    yield from beside(None, options, settings.OWN_CASES)


def operation_cases(options):
    yield from beside(options.reference, options, operation.CASES)
    yield from beside(options.others.get("valkey9"), options, operation.VALKEY_CASES)
    yield from beside(None, options, operation.OWN_CASES)


def rotation_cases(options):
    return beside(options.reference, options, rotation.CASES)


def traffic_cases(options):
    return beside(options.reference, options, traffic.CASES)


def examples_cases(options):
    # Redis 7.0 refuses a rule for CLIENT SETINFO.
    return beside(options.others.get("redis8"), options, examples.CASES)


def transactions_cases(options):
    return beside(None, options, transactions.CASES)


def stalled_cases(options):
    yield "silent", stalled.run, [options.ours, False]
    yield "after a ClientHello", stalled.run, [options.ours, True]


def pools_cases(options):
    yield "resumed", pools.run, [options.ours, True]
    yield "full handshakes", pools.run, [options.ours, False]


def cost_cases(options):
    other = options.others[options.kinds[0]] if options.kinds else options.reference
    for case in cost.CASES:
        yield case.__name__, cost.run, [case, [options.ours, other], options.rounds, options.scale]


TESTS = {"sentinel": sentinel_cases, "cluster": cluster_cases, "ports": ports_cases, "replication": replication_cases,
    "certificates": certificates_cases, "settings": settings_cases, "rotation": rotation_cases, "traffic": traffic_cases,
    "verdicts": verdicts_cases, "operation": operation_cases, "examples": examples_cases, "transactions": transactions_cases}
MEASUREMENTS = {"stalled": stalled_cases, "pools": pools_cases, "cost": cost_cases}


def parsed():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("checks", nargs="*", metavar="CHECK")
    parser.add_argument("--quick", action="store_true", help="the short run for CI")
    parser.add_argument("--ours", metavar="PROGRAM", help="by default $SERVER, or else Seawall is built")
    parser.add_argument("--with", dest="kinds", action="append", choices=programs.PROGRAMS, help="only this other server; repeatable")
    parser.add_argument("--only", default="", metavar="TEXT", help="only the cases with this text in their title")
    parser.add_argument("--jobs", type=int, default=6, help="cases at the same time")
    parser.add_argument("--rounds", type=int, default=5, help="for cost: measurements behind each median")
    parser.add_argument("--scale", type=float, default=1, help="for cost: factor for the length of a measurement")
    options = parser.parse_args()
    if unknown := set(options.checks) - {*TESTS, *MEASUREMENTS}:
        parser.error(f"no such check: {', '.join(unknown)}")
    installed = programs.installed()
    kinds = options.kinds or (["redis7"] if options.quick else installed)
    if missing := {"redis7", *kinds} - set(installed):
        parser.error(f"not installed: {', '.join(missing)}")
    if not shutil.which("openssl"):
        parser.error("not installed: openssl")
    options.others, options.reference = {kind: installed[kind] for kind in kinds}, installed["redis7"]
    options.checks = options.checks or [*TESTS, *([] if options.quick else ["stalled", "pools"])]
    options.ours = options.ours or programs.ours()
    return options


def chosen(options, checks):
    cases = ((f"{check} {title}", *rest) for check in checks if check in options.checks for title, *rest in checks[check](options))
    return [case for case in cases if options.only in case[0]]


def attempt(title, deployment, function, arguments):
    """Runs one case, prints its result, and returns whether it passed."""
    start = time.monotonic()
    with deployment:
        try:
            remark = function(deployment, *arguments)
            passed, text = True, f"ok: {remark}" if remark else "ok"
        except Exception as e:
            passed, text = False, f"FAIL at: {deployment.last_step}\n    {type(e).__name__}: {e}\n    logs: {deployment.home}"
            deployment.log(traceback.format_exc())
    print(f"{title:54} {time.monotonic() - start:4.0f} s  {text}\n", end="", flush=True)
    if passed:
        shutil.rmtree(deployment.home, ignore_errors=True)
    return passed


def end_on_signals(deployments):
    """The servers have sessions of their own, so a signal to this program does not reach them."""
    def end(number, _):
        for server in [server for deployment in deployments for server in deployment.started if server.process]:
            server.process.kill()
        os._exit(128 + number)

    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, end)


def main():
    options, deployments, attempts = parsed(), [], []
    folder = tempfile.mkdtemp(prefix="secured-")
    end_on_signals(deployments)
    for checks, jobs in [(TESTS, options.jobs), (MEASUREMENTS, 1)]:
        with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
            for title, function, arguments in chosen(options, checks):
                deployments.append(Deployment(os.path.join(folder, re.sub(r"\W+", "-", title))))
                attempts.append(pool.submit(attempt, title, deployments[-1], function, arguments))
    passed = sum(it.result() for it in attempts)
    print(f"{passed} of {len(attempts)} passed")
    if passed == len(attempts):
        shutil.rmtree(folder)
    sys.exit(0 if attempts and passed == len(attempts) else 1)
