"""The report of ci/threads: the machines, the settings and the medians, as text or JSON."""
import dataclasses, json, os, re, shlex, statistics, subprocess, sys, time

from lib.scaling import generators, model
from lib.waiting import Failed

# Heading and format of each figure, in the order of the columns.
COLUMNS = {
    "server": ("server", ""), "threads": ("threads", "d"),
    "requests_per_s": ("requests/s", ",.0f"), "ratio": ("ratio", ".2f"), "spread_percent": ("spread %", ".0f"),
    "p50_us": ("p50 us", ",.1f"), "p99_us": ("p99 us", ",.0f"), "p999_us": ("p99.9 us", ",.0f"),
    "main_cpu_us": ("main us", ".2f"), "io_cpu_us": ("I/O us", ".2f"), "all_cpu_us": ("all us", ".2f"),
    "busy_threads": ("busy", "g"), "busiest_percent": ("busiest %", ".0f"), "switches_per_request": ("switches/request", ".2f"),
    "main_cpu_ms_per_s": ("main CPU ms/s", ".2f"), "all_cpu_ms_per_s": ("all CPU ms/s", ".2f"),
    "switches_per_s": ("switches/s", ".0f"), "burst_threads": ("busy in burst", "g"),
}
LEGEND = {
    "ratio": "requests/s relative to the same server with one thread",
    "spread_percent": "range of requests/s over the rounds, relative to the median",
    "main_cpu_us": "CPU time of the main thread per request",
    "io_cpu_us": "CPU time of the other threads per request",
    "all_cpu_us": "CPU time of all threads per request",
    "busy_threads": "threads that used more than 5% of a core",
    "busiest_percent": "CPU use of the busiest thread. Far below 100, the limit is the load, the disk or a lack of cores",
    "burst_threads": "threads that used more than 5% of a core under the preceding load",
}
SETTINGS = ["rounds", "seconds", "warm_up", "keys", "bytes", "server_options"]
LOAD_SETTINGS = ["clients", "processes"]
DESCRIBE_MACHINE = "nproc; uname -srm; cut -d' ' -f1 /proc/loadavg; LC_ALL=C lscpu 2>/dev/null || cat /proc/cpuinfo"


def machine(description):
    """Parses the output of DESCRIBE_MACHINE. `cores` counts the logical CPUs that a process may use."""
    cores, kernel, load_average, details = description.split("\n", 3)
    fields = {name.lower(): value for name, value in re.findall(r"(?m)^ *(.+?)[ \t]*: +(.+)$", details)}
    return {"cpu": fields.get("model name", "unknown"), "cores": int(cores),
        "threads_per_core": fields.get("thread(s) per core", "unknown"), "kernel": kernel, "load_average": float(load_average)}


def version(name, command):
    """Leaves out the command's own --options, because servers accept --version only as their first argument."""
    program = shlex.split(os.path.expanduser(command.split(" --")[0]))
    if not program:
        raise Failed(f"{name} has no command")
    done = subprocess.run([*program, "--version"], stdin=subprocess.DEVNULL, text=True, capture_output=True, timeout=30)
    return done.stdout.strip().split("\n")[0] or "unknown version"


def load_description(options):
    if options.measurement == "latency":
        return {"from": "this machine"}
    load = {"from": shlex.join(options.load_from) or "this machine (shares the server's cores)",
        "version": generators.output_of(options, shlex.join([options.benchmark, "--version"]))}
    load |= {name: getattr(options, name) for name in LOAD_SETTINGS}
    return load | (machine(generators.output_of(options, DESCRIBE_MACHINE)) if options.load_from else {})


def header(options):
    return {
        "date": time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime()),
        "machine": machine(subprocess.check_output(DESCRIBE_MACHINE, shell=True, text=True)),
        "load": load_description(options),
        "settings": {name: getattr(options, name) for name in SETTINGS},
        "versions": {name: version(name, command) for name, command in options.servers.items()},
    }


def header_text(header):
    lines = [f"date: {header['date']}"]
    for part in ("machine", "load", "settings"):
        values = {name: shlex.join(value) if isinstance(value, list) else value for name, value in header[part].items()}
        lines.append(f"{part}: " + ", ".join(f"{name.replace('_', ' ')} {value}" for name, value in values.items() if value != ""))
    return "\n".join(lines + [f"{name}: {text}" for name, text in header["versions"].items()])


def table(title, rows):
    columns = []
    for name, (heading, form) in COLUMNS.items():
        if any(name in row for row in rows):
            cells = [heading, *(format(row[name], form) if name in row else "-" for row in rows)]
            align = str.ljust if name == "server" else str.rjust
            columns.append([align(cell, max(map(len, cells))) for cell in cells])
    return "\n".join([title, *("  ".join(line) for line in zip(*columns)), *remarks(rows)])


def remarks(rows):
    for row in rows:
        if row["threads"] > 1 and row.get("busy_threads", 2) <= 1 and row.get("io_cpu_us", 0) <= row["main_cpu_us"]:
            yield f"{row['server']} used only one of its {row['threads']} threads, so that row says nothing about I/O threads."


def medians(rounds):
    return {name: statistics.median(figures[name] for figures in rounds) for name in rounds[0]}


def rate_comparisons(rounds, one_thread_rounds):
    rates = [figures["requests_per_s"] for figures in rounds]
    rate = statistics.median(rates)
    spread = {"spread_percent": (max(rates) - min(rates)) / rate * 100} if len(rates) > 1 else {}
    return spread | ({"ratio": rate / medians(one_thread_rounds)["requests_per_s"]} if one_thread_rounds else {})


class Results:
    """The figures of all rounds, by case and then by server name and number of threads."""

    def __init__(self, options):
        self.options, self.header, self.cases, self.failures = options, header(options), {}, []

    def add(self, name, threads, cases):
        for title, figures in cases.items():
            self.cases.setdefault(title, {}).setdefault((name, threads), []).append(figures)

    def add_failure(self, text):
        self.failures.append(text)
        print(f"FAIL {text}", file=sys.stderr)

    def row(self, case, name, threads):
        rounds = case[name, threads]
        comparisons = rate_comparisons(rounds, case.get((name, 1))) if self.options.measurement == "throughput" else {}
        return {"server": name, "threads": threads, **medians(rounds), **comparisons, "rounds": rounds}

    def tables(self):
        order = [(name, threads) for name in self.options.servers for threads in self.options.threads]
        return {title: [self.row(case, *turn) for turn in order if turn in case] for title, case in self.cases.items()}

    def predictions(self):
        """By case, from our row with the most threads. Empty unless the measurement is `model`."""
        rows = {title: row for title, rows in self.tables().items() for row in rows
            if row["server"] == "ours" and row["threads"] > 1 and row.get("io_cpu_us")}
        return {title: [model.predict(cores, row["main_cpu_us"], row["io_cpu_us"]) for cores in model.CORES] for title, row in rows.items()}

    def as_json(self):
        figures = {"cases": self.tables(), "predictions": self.predictions(), "failures": self.failures}
        return json.dumps(self.header | figures, indent=2, default=dataclasses.asdict)

    def as_text(self):
        tables = self.tables()
        shown = {name for rows in tables.values() for row in rows for name in row}
        legend = "\n".join(f"{COLUMNS[name][0]}: {text}" for name, text in LEGEND.items() if name in shown)
        failures = "\n".join(f"FAIL {text}" for text in self.failures)
        predictions = [model.as_text(title, rows) for title, rows in self.predictions().items()]
        parts = [header_text(self.header), *(table(title, rows) for title, rows in tables.items()), legend,
            *predictions, "\n".join(model.ASSUMPTIONS if predictions else []), failures]
        return "\n\n".join(filter(None, parts))
