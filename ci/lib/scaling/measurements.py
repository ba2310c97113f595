"""The measurements of ci/threads. Each takes a filled server, and yields the title and the figures of its cases."""
import contextlib, itertools, math, random, time

from lib import resp
from lib.scaling import generators
from lib.scaling.measured import Interval, key
from lib.waiting import Failed, wait_for

# Seconds that a server gets to park its threads after the load has ended.
SETTLING = 1


def warm_up(load, seconds):
    """Returns the Interval of the last third, when the server has started most of its threads."""
    time.sleep(seconds * 2 / 3)
    load.finished()
    with Interval(load.server) as interval:
        time.sleep(seconds / 3)
        load.finished()
    return interval


def throughput(server, options):
    for command, pipeline in itertools.product([options.command] if options.command else ["GET", "SET"], options.pipeline):
        with generators.Load(server, options, command, pipeline) as load:
            figures = under_load(load, options)
        yield f"{command}, pipeline {pipeline}", figures


def under_load(load, options):
    sampler = load.start_sampler(warm_up(load, options.warm_up).rate)
    with Interval(load.server) as interval:
        wait_for("redis-benchmark finishes", load.finished, load.timeout, pause=0.005)
    threads = {"busy_threads": interval.busy_threads(), "busiest_percent": max(interval.cores.values()) * 100}
    return interval.request_figures() | generators.percentiles(sampler.output()) | threads


def model(server, options):
    """With few cores none is idle, so our server has to be told to use its I/O threads. Redis always does, and refuses this."""
    with contextlib.suppress(resp.Refused):
        server.call("CONFIG", "SET", "io-threads-always-active", "yes")
    for title, figures in throughput(server, options):
        yield title, figures | {"io_cpu_us": figures["all_cpu_us"] - figures["main_cpu_us"]}


def idle(server, options):
    with silent_connections(server, options.silent):
        with generators.Load(server, options, "SET", options.pipeline[0]) as load:
            burst = warm_up(load, options.warm_up)
        time.sleep(SETTLING)
        with Interval(server) as interval:
            time.sleep(options.seconds)
    yield f"idle, {options.silent} silent connections", {
        "main_cpu_ms_per_s": interval.main_cores * 1000, "all_cpu_ms_per_s": interval.all_cores * 1000,
        "switches_per_s": interval.switches_per_s, "burst_threads": burst.busy_threads()}


@contextlib.contextmanager
def silent_connections(server, count):
    """Each connection sends one PING, which shows that the server has accepted it."""
    with contextlib.ExitStack() as connections:
        for _ in range(count):
            connections.enter_context(contextlib.closing(server.connect())).call("PING")
        yield


def latency(server, options):
    for title, period in [("closed loop", 0), (f"{options.rate} requests/s", 1 / options.rate)]:
        with contextlib.closing(server.connect()) as connection:
            round_trips(connection, options.keys, period, options.warm_up)
            with Interval(server) as interval:
                times = round_trips(connection, options.keys, period, options.seconds)
        figures = interval.request_figures() | percentiles(times)
        yield f"GET, one client, {title}", figures | {"switches_per_request": interval.switches_per_s / interval.rate}


def round_trips(connection, keys, period, seconds):
    """Sends a GET every `period` seconds. A late reply delays the later requests, so that they never come in a burst."""
    times, due = [], time.monotonic()
    end = due + seconds
    while due < end:
        times.append(round_trip(connection, resp.encode([b"GET", key(random.randrange(keys))])))
        now = time.monotonic()
        due = max(due + period, now)
        if due > now:
            time.sleep(due - now)
    return times


def round_trip(connection, request):
    """Microseconds until the reply is read. This includes Python's overhead, which is the same for all servers."""
    began = time.perf_counter()
    connection.socket.sendall(request)
    reply = connection.reply()
    took = time.perf_counter() - began
    if not isinstance(reply, bytes):
        raise Failed(f"GET returned {reply}")
    return took * 1e6


def percentiles(times):
    ordered, shares = sorted(times), {"p50_us": 0.5, "p99_us": 0.99, "p999_us": 0.999}
    return {name: ordered[math.ceil(share * len(ordered)) - 1] for name, share in shares.items()}


MEASUREMENTS = {"throughput": throughput, "model": model, "idle": idle, "latency": latency}
