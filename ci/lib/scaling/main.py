"""Measures throughput and latency against the number of I/O threads, beside Valkey 9.1 and Redis 8.6. Needs Linux.

  ci/threads [throughput|model|idle|latency] [OPTION...] [NAME=COMMAND...]

  throughput   The default. GET and SET from several redis-benchmark processes, after a warm-up under the same load.
               Runs with 1, 2, 4, 8 and 16 threads, up to the number of cores.
  model        The same load with 2 threads, and all clients on the I/O thread. From the CPU time of both for a request, it
               predicts our requests/s on 4 to 32 cores. It leaves Valkey out, whose CPU time includes polling.
  idle         CPU time after a burst of load, with 1,000 silent connections. Runs with 1 and 8 threads.
  latency      GET from one client on this machine, in a closed loop and at 1,000 requests/s. Runs with 1 and 8 threads.

The servers are ours (target/release/seawall, built if it is missing), valkey9 and redis86 (valkey9-server and
redis86-server, from the PATH or ~/.cache/seawall-peers/bin). Missing ones are reported and skipped. NAME=COMMAND adds or
replaces a server. COMMAND must become the server's process, and take Redis's options such as --port and --io-threads.

The servers take turns in each round, and each turn has a new process. Every figure is the median of the rounds. A turn
with an error reply gives no figures and keeps its log, and the exit status is 1. If a requirement is missing, it is 2.

By default, everything runs on loopback, and the load competes with the server for cores. With --load-from, the load
comes from another machine, which needs sh, nproc, timeout and redis-benchmark 6.2 or later. With --bind, the servers
require a random password. Users of both machines can see it in the process list.

Examples:
  ci/threads --pipeline 1,16 --server-options '--appendonly yes --appendfsync everysec'
  ci/threads --load-from 'ssh HOST' --bind ADDRESS --clients 650 --keys 3000000 --json >threads.json
  taskset -c 0-7 ci/threads --load-from 'taskset -c 8-15' --bind 127.0.0.1
  ci/threads model --json >model.json
  ci/threads latency --only ours,before before=./seawall-before
"""
import argparse, contextlib, ipaddress, itertools, os, resource, secrets, shlex, shutil, signal, socket, subprocess, sys, tempfile

from lib import programs, resp
from lib.scaling import generators, report
from lib.scaling.measured import MeasuredServer
from lib.scaling.measurements import MEASUREMENTS
from lib.waiting import Failed

PEERS = ["valkey9", "redis86"]


def count(text):
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


def counts(text):
    return sorted({count(word) for word in text.split(",")})


def seconds(text):
    if not 0 < float(text) <= 600:
        raise argparse.ArgumentTypeError("must be above 0 and at most 600")
    return float(text)


def own_address(text):
    if ipaddress.IPv4Address(text).is_unspecified:
        raise argparse.ArgumentTypeError("must be one address, because the clients connect to it")
    try:
        socket.create_server((text, 0)).close()
    except OSError:
        raise argparse.ArgumentTypeError(f"{text} is not an address of this machine")
    return text


def add_server_arguments(add):
    add("--ours", metavar="PROGRAM", help="instead of target/release/seawall")
    add("--only", metavar="NAME,...", help="only these servers")
    add("--threads", type=counts, metavar="N,...", help="values of --io-threads")
    add("--server-options", type=shlex.split, default=[], metavar="'--NAME VALUE ...'", help="appended for every server")
    add("--dir", default=".", help="directory for logs and AOFs (default: the current directory)")
    add("--bind", type=own_address, metavar="ADDRESS", help="IPv4 address of this machine that the load connects to")


def add_load_arguments(add):
    add("--command", choices=["GET", "SET"], type=str.upper, help="for throughput and model: only this command")
    add("--pipeline", type=counts, default=[1], metavar="N,...", help="pipeline lengths (default: 1)")
    add("--clients", type=count, help="connections of the load (default: 25 for each of the most threads, at least 50)")
    add("--bytes", type=count, default=32, help="size of a value (default: 32)")
    add("--keys", type=count, help="number of keys (default: 1,000,000 for throughput, 100,000 for model, otherwise 10,000)")
    add("--processes", type=count, help="redis-benchmark processes (default: one per core of --load-from, or per two cores here)")
    add("--load-from", type=shlex.split, default=[], metavar="PREFIX", help="runs a command elsewhere and forwards its stdin")
    add("--benchmark", default="redis-benchmark", metavar="PROGRAM", help="instead of redis-benchmark")
    add("--silent", type=int, default=1000, help="for idle: silent connections (default: 1,000)")
    add("--rate", type=count, default=1000, help="for latency: requests per second (default: 1,000)")


def add_run_arguments(add):
    add("words", nargs="*", metavar="MEASUREMENT | NAME=COMMAND")
    add("--rounds", type=count, default=3, help="turns behind each median (default: 3)")
    add("--seconds", type=seconds, default=5, help="approximate length of one measurement (default: 5)")
    add("--warm-up", type=seconds, help="seconds of load before it (default: 1, plus 0.1 for each of the most threads)")
    add("--json", action="store_true", help="print JSON, with the figures of every round")


def release_build():
    path = programs.path_of(default_profile="release")
    try:
        if not os.path.exists(path):
            programs.build("seawall", default_profile="release")
    except subprocess.CalledProcessError:
        raise Failed("the release build failed")
    return path


def chosen_servers(options):
    """Commands by server name, in the order of their turns."""
    with contextlib.redirect_stdout(sys.stderr):
        installed = programs.installed()
    known = {"ours": options.ours} | {name: shlex.quote(installed[name]) for name in PEERS if name in installed}
    known |= dict(word.split("=", 1) for word in options.words if "=" in word)
    names = options.only.split(",") if options.only else [name for name in known if (options.measurement, name) != ("model", "valkey9")]
    if unknown := set(names) - set(known):
        raise Failed(f"no such server: {', '.join(unknown)}")
    return {name: shlex.quote(release_build()) if known[name] is None else known[name] for name in names}


def chosen_measurement(options):
    names = [word for word in options.words if "=" not in word] or ["throughput"]
    if len(names) > 1 or names[0] not in MEASUREMENTS:
        raise Failed(f"expected one of {', '.join(MEASUREMENTS)}, got: {' '.join(names)}")
    return names[0]


def set_defaults(options):
    """Sets the defaults that depend on the machines. All rows of a run get the same load."""
    cores, throughput = len(os.sched_getaffinity(0)), options.measurement == "throughput"
    others = [2] if options.measurement == "model" else [1, 8]
    options.threads = options.threads or ([n for n in (1, 2, 4, 8, 16) if n <= cores] if throughput else others)
    options.keys = options.keys or {"throughput": 1_000_000, "model": 100_000}.get(options.measurement, 10_000)
    options.clients = options.clients or max(50, 25 * max(options.threads))
    # Under load, Seawall starts one more thread every 100 ms.
    options.warm_up = options.warm_up or (10 + max(options.threads)) / 10
    load_cores = int(generators.output_of(options, "nproc")) if options.load_from else max(1, cores // 2)
    options.processes = min(options.processes or load_cores, options.clients)


def parsed():
    parser = argparse.ArgumentParser(description=__doc__, usage=argparse.SUPPRESS, formatter_class=argparse.RawDescriptionHelpFormatter)
    for add_arguments in (add_run_arguments, add_server_arguments, add_load_arguments):
        add_arguments(parser.add_argument)
    options = parser.parse_intermixed_args()
    if options.load_from and not options.bind:
        parser.error("--load-from needs --bind")
    options.measurement = chosen_measurement(options)
    options.servers = chosen_servers(options)
    options.auth = [secrets.token_hex(16)] if options.bind else []
    set_defaults(options)
    return options


def take_turn(options, name, threads, home):
    """The figures of one server process, by case."""
    with MeasuredServer(name, threads, home, options) as server:
        server.fill(options.keys, options.bytes)
        return dict(MEASUREMENTS[options.measurement](server, options))


def run_rounds(options, folder, results):
    turns = list(itertools.product(range(options.rounds), options.threads, options.servers))
    for number, (_, threads, name) in enumerate(turns, 1):
        title, home = f"{name} with --io-threads {threads}", os.path.join(folder, str(number))
        print(f"{number}/{len(turns)} {title}", file=sys.stderr)
        try:
            results.add(name, threads, take_turn(options, name, threads, home))
        except (Failed, OSError, resp.Refused) as e:
            results.add_failure(f"{title}: {e} (log: {home}.log)")


def prepare_process():
    """Raises the limit of open files. Turns signals into exits, so that the servers and the load are stopped."""
    _, limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda number, _: sys.exit(128 + number))


def measure():
    prepare_process()
    options = parsed()
    results = report.Results(options)
    folder = os.path.abspath(tempfile.mkdtemp(prefix="threads-", dir=options.dir))
    try:
        run_rounds(options, folder, results)
    finally:
        if not results.failures:
            shutil.rmtree(folder)
        print(results.as_json() if options.json else results.as_text())
    return 1 if results.failures else 0


def main():
    try:
        sys.exit(measure())
    except (Failed, OSError, subprocess.SubprocessError) as e:
        print(f"threads: {e}", file=sys.stderr)
        sys.exit(2)
