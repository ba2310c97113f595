"""Load from redis-benchmark processes, on this machine or behind a command prefix.

The processes are single-threaded, and the server counts the requests. With --threads, redis-benchmark would round its
duration to 250 ms.

Commands go to the stdin of `PREFIX sh`. As arguments they would need different quoting for ssh and for `ip netns exec`.
"""
import contextlib, re, shlex, subprocess, tempfile

from lib.waiting import Failed, wait_for

# Close to the largest number of requests that redis-benchmark accepts.
ENDLESS = 2_000_000_000
# Runs a command until it exits or stdin closes. Killing ssh would leave the remote command running.
SUPERVISED = "exec 3<&0; {} & load=$!; (read _ <&3; kill $load) >/dev/null 2>&1 & wait $load; status=$?; kill $! 2>&-; exit $status\n"


def output_of(options, script):
    """Runs a shell script on the machine that makes the load."""
    done = subprocess.run([*options.load_from, "sh"], input=script, text=True, capture_output=True, timeout=60)
    if done.returncode or not done.stdout:
        raise Failed(f"`{script}` failed on the machine that makes the load: {done.stderr.strip()}")
    return done.stdout.strip()


def percentiles(output):
    """Latencies in microseconds from redis-benchmark's report. Its nearest step to p99.9 is usually 99.902%."""
    summary = re.search(r"avg +min +p50 +p95 +p99 +max\s+(.+)", output)
    steps = re.findall(r"([\d.]+)% <= ([\d.]+) milliseconds", output)
    if not (summary and steps):
        raise Failed("redis-benchmark printed no latency summary")
    _, _, p50, _, p99, _ = map(float, summary[1].split())
    p999 = min(float(milliseconds) for percent, milliseconds in steps if float(percent) >= 99.9)
    return {"p50_us": round(p50 * 1000), "p99_us": round(p99 * 1000), "p999_us": round(p999 * 1000)}


class Generator:
    """One redis-benchmark process."""

    def __init__(self, prefix, words):
        self.file = tempfile.TemporaryFile("w+", errors="replace")
        self.process = subprocess.Popen([*prefix, "sh"], bufsize=0, stdin=subprocess.PIPE, stdout=self.file, stderr=self.file)
        self.process.stdin.write(SUPERVISED.format(shlex.join(map(str, words))).encode())

    def output(self):
        self.file.seek(0)
        return self.file.read()

    def has_finished(self):
        """Raises Failed if the process failed. An error reply makes it fail."""
        if status := self.process.poll():
            lines = [line for line in self.output().splitlines() if line.strip() and "rps=" not in line]
            raise Failed(f"redis-benchmark exited with status {status}: {' '.join(lines)[-300:]}")
        return status == 0

    def stop(self):
        self.process.stdin.close()
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(5)
        self.process.kill()
        self.process.wait()
        self.file.close()


class Load:
    """Uninterrupted load on a server during a `with` block."""

    def __init__(self, server, options, command, pipeline):
        self.server, self.options, self.command, self.pipeline = server, options, command, pipeline
        self.clients = [(options.clients + n) // options.processes for n in range(options.processes)]
        self.timeout = 4 * options.seconds + 10
        self.generators = []

    def __enter__(self):
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            for clients in self.clients:
                self.start(clients, ENDLESS)
            on_failure.pop_all()
        return self

    def __exit__(self, *_):
        for generator in self.generators:
            generator.stop()

    def words(self, clients, requests):
        options, server = self.options, self.server
        # Ends a remote process even if the connection to its machine is lost.
        lifetime = round(5 * options.processes + options.warm_up + self.timeout + 60)
        return ["timeout", lifetime, options.benchmark, "-h", server.machine.address, "-p", server.port,
            *(["-a", *server.auth] if server.auth else []), "-t", self.command, "-c", clients, "-n", requests,
            "-P", self.pipeline, "-d", options.bytes, "-r", options.keys, "--precision", 3]

    def start(self, clients, requests):
        """Starts a process and waits for its connections. By default, sshd refuses some logins if ten are pending."""
        goal = self.server.number("total_connections_received") + clients
        generator = Generator(self.options.load_from, self.words(clients, requests))
        self.generators.append(generator)
        wait_for("the load connects", lambda: generator.has_finished() or self.server.number("total_connections_received") >= goal)
        return generator

    def start_sampler(self, rate):
        """Replaces one process with one that ends after about --seconds, given the requests per second of the whole load.

        redis-benchmark reports latencies only when it ends, and they must not include the warm-up. The new process
        starts before the old one stops, because a server may park its threads in a pause.
        """
        clients = self.clients[0]
        requests = int(rate * self.options.seconds * clients / self.options.clients)
        sampler = self.start(clients, min(ENDLESS, max(requests, 10 * clients * self.pipeline)))
        self.generators.pop(0).stop()
        return sampler

    def finished(self):
        """The processes that have sent all their requests. Raises Failed if any process failed."""
        return [generator for generator in self.generators if generator.has_finished()]
