"""The programs that tested_programs.rs runs under `seawall-sim test`. The argument names one."""

import contextlib
import hashlib
import os
import signal
import socket
import sys
import time
import uuid
from pathlib import Path


class Client:
    def __init__(self, address=None, options=()):
        host, port = (address or f"{os.environ['REDIS_HOST']}:{os.environ['REDIS_PORT']}").split(":")
        self.socket = socket.socket()
        for option in options:
            self.socket.setsockopt(*option)
        self.socket.connect((host, int(port)))
        self.file = self.socket.makefile("rb")

    def pipeline(self, *commands):
        encoded = [[str(word).encode() for word in words] for words in commands]
        self.socket.sendall(b"".join(b"*%d\r\n" % len(it) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in it) for it in encoded))
        return [self.reply() for _ in commands]

    def __call__(self, *words):
        return self.pipeline(words)[0]

    def reply(self):
        line = self.file.readline().decode().strip()
        if not line:
            raise ConnectionResetError
        if line[0] == "*":
            return [self.reply() for _ in range(int(line[1:]))]
        if line[0] == "$":
            return None if line == "$-1" else self.file.read(int(line[1:]) + 2)[:-2].decode()
        return line


def control(*words):
    return Client(os.environ["SEAWALL_CONTROL"])(*words)


def node(number):
    return Client(os.environ["REDIS_NODES"].split(",")[number - 1])


def retried(*commands):
    try:
        Client().pipeline(*commands)
    except OSError:
        Client().pipeline(*commands)


def pushes():
    client = Client()
    for number in range(1, 11):
        client("RPUSH", "<b>jobs</b>", f"job-{number}")


def confirmed_pushes():
    client = Client()
    for number in range(1, 11):
        client.pipeline(("RPUSH", "jobs", number), ("WAIT", 2, 1))


def saved_pushes():
    client = Client()
    client.pipeline(("RPUSH", "jobs", 1), ("RPUSH", "jobs", 2), ("SAVE",), ("RPUSH", "jobs", 3))


def retries():
    for number in range(1, 9):
        retried(("RPUSH", "jobs", f"job-{number}"))


def messages(events):
    """Each message has a new tag. An `attempt` that succeeds is the last message of its job."""
    for _ in range(5):
        job = uuid.uuid4()
        for event in events:
            with contextlib.suppress(OSError):
                Client()("RPUSH", "jobs", f"{job} {event} {uuid.uuid4()}")
                if event == "attempt":
                    break


def retries_with_new_tags():
    messages(["attempt", "attempt"])


def two_events_for_each_job():
    messages(["begun", "done"])


def retried_transaction():
    retried(("MULTI",), ("RPUSH", "jobs", 1), ("INCR", "count"), ("EXEC",))


def retried_pipeline():
    retried(("INCR", "count"), ("RPUSH", "jobs", 1))


def retried_script():
    script = "return redis.call('RPUSH', KEYS[1], 1)"
    try:
        Client()("EVAL", script, 1, "jobs")
    except OSError:
        Client()("EVALSHA", hashlib.sha1(script.encode()).hexdigest(), 1, "jobs")


def retried_replacement():
    retried(("DEL", "jobs"), ("RPUSH", "jobs", 1))


def retried_script_with_id():
    retried(("EVAL", "if redis.call('SADD', 'seen', 1) == 1 then redis.call('RPUSH', KEYS[1], 1) end", 1, "jobs"))


def retried_script_that_computes():
    retried(("EVAL", "redis.call('SET', KEYS[1], (redis.call('GET', KEYS[1]) or 0) + 5)", 1, "balance"))


def computes_around_a_wipe():
    """Only the heartbeat is written again. The other two are increments that look alike."""
    for order in (("FAULT", "wipe 1"), ("PING",)):
        client = Client()
        client("SET", "heartbeat", "alive")
        client("SET", "stock", int(client("GET", "stock") or 0) + 1)
        client("EVAL", "redis.call('SET', KEYS[1], (redis.call('GET', KEYS[1]) or 0) + 5)", 1, "balance")
        control(*order)
        control("HEAL")


def wants_no_replies():
    client = Client()
    for request in (b"CLIENT REPLY OFF", b"INCR count", b"INCR count"):
        client.socket.sendall(request + b"\r\n")
        control("JUMP", 1)
    client("CLIENT", "REPLY", "ON")
    client("GET", "count")


def waits_at_a_dead_primary():
    client = Client()
    client("SUBSCRIBE", "news")
    control("FAULT", "power-loss primary")
    control("JUMP", 60)


def equal_on_purpose():
    for _ in range(2):
        with contextlib.suppress(OSError):
            Client()("RPUSH", "jobs", "tick")


def lock_through_a_failover():
    """The second client asks when the failover is over. The first has not released the lock by then."""
    first = Client()
    if os.environ["SEAWALL_TOPOLOGY"] != "group":
        control("FAULT", "partition primary")
    first("SET", "lock", "a", "NX", "EX", 3600)
    control("FAULT", "pause primary")
    control("JUMP", 60)
    Client()("SET", "lock", "b", "NX", "EX", 3600)


def lock_with_a_ttl():
    first, second = Client(), Client()
    first("SET", "billing", "first-token", "NX", "EX", 1000)
    second("SET", "billing", "second-token", "NX", "EX", 1000)
    first("DELEX", "billing", "IFEQ", "first-token")


def lock_taken_in_turn():
    for client, token in (Client(), "first-token"), (Client(), "second-token"):
        client("SET", "billing", token, "NX", "EX", 1000)
        client("DELEX", "billing", "IFEQ", token)


def leader_that_renews_late():
    first, second = Client(), Client()
    first("SET", "leader", 1, "NX", "EX", 1000)
    first("GET", "leader")
    second("SET", "leader", 1, "NX", "EX", 1000)
    first("EXPIRE", "leader", 1000)


def cache_with_a_ttl():
    client = Client()
    client("SET", "price", "first-value", "NX", "EX", 1000)
    client("SET", "price", "second-value", "NX", "EX", 1000)
    client("DEL", "price")


def stays_with_the_old_primary():
    node(1).pipeline(("SET", "a", 1), ("WAIT", 2, 0))
    control("FAULT", "kill primary for 30")
    control("JUMP", 60)
    node(1)("SET", "a", 2)


def on_both_sides():
    """Only a process on the primary's side is still led to it."""
    Client()("SET", "a", 1)
    control("FAULT", "partition primary")
    control("JUMP", 30)
    if os.fork():
        os.wait()
    print("old" if os.environ["REDIS_NODES"].split(",")[0].split(":")[1] + "\r" in Client()("INFO", "server") else "new")


def transaction():
    print(Client().pipeline(("MULTI",), ("SET", "a", 1), ("SET", "b", 1), ("EXEC",), ("GET", "a")))


def logs_in():
    client, password = Client(), os.environ["REDIS_PASSWORD"]
    replies = client.pipeline(("GET", "a"), ("AUTH", "wrong-one"), ("AUTH", password), ("SET", password, os.environ["REDIS_URL"]))
    sys.exit(f"{[reply.split()[0] for reply in replies]} {os.environ['REDIS_URL']} {password} {password.encode()}")


def leaves_a_daemon():
    Client()("SET", "a", 1)
    reader, writer = os.pipe()
    if not os.fork():
        os.setsid()
        print("daemon", os.getpid(), flush=True)
        os.write(writer, b".")
        time.sleep(600)
    os.read(reader, 1)


def floods():
    client = Client()
    for _ in range(400):
        client("PUBLISH", "channel", "x" * 2**20)


def pushes_to_a_region() -> None:
    client = Client()
    client.pipeline(("RPUSH", "jobs", "confirmed"), ("REGION", "WAIT", 1, 0))
    client.pipeline(("RPUSH", "jobs", "unconfirmed"), ("REGION", "WAIT", 1, 1))
    client("RPUSH", "jobs", "acknowledged")


def works_in_regions(*, is_cut: bool) -> None:
    regions = [Client(url.removeprefix("redis://")) for url in os.environ["REDIS_REGIONS"].split(",")]
    regions[0].pipeline(("RPUSH", "jobs", "job-1", "job-2"), ("REGION", "WAIT", 1, 0))
    if is_cut:
        control("FAULT", "partition 1")
    for number, client in enumerate(regions):
        client.pipeline(("SET", "lock", number, "NX", "EX", 900), ("LPOP", "jobs"), ("SET", "cart", number), ("INCR", "visits"))
        if not is_cut:
            client("REGION", "WAIT", 1, 0)
    for client in regions:
        client("DEL", "lock")


def works_in_cut_regions() -> None:
    works_in_regions(is_cut=True)


def works_in_linked_regions() -> None:
    works_in_regions(is_cut=False)


def writes_without_a_timeout():
    client = Client()
    while True:
        client("SET", "beat", 1)
        time.sleep(0.05)


def ignores_errors():
    for number in range(50):
        with contextlib.suppress(OSError):
            node(1)("SET", f"key:{number}", 1)


def subscribes_again_when_stopped():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(Client()("SUBSCRIBE", "news") and 0))
    subscriber = Client()
    subscriber("SUBSCRIBE", "news")
    while True:
        with contextlib.suppress(OSError):
            Client()("PUBLISH", "news", "hello")
        time.sleep(0.1)


def loses_its_subscriber():
    if not os.fork():
        subscriber = Client()
        subscriber("SUBSCRIBE", "news")
        control("FAULT", "restart primary for 1")
        control("JUMP", 2)
        os._exit(1)
    os.wait()
    Client()("PUBLISH", "news", "hello")
    control("JUMP", 60)


def replaces_its_subscriber():
    loses_its_subscriber()
    subscriber = Client()
    subscriber("SUBSCRIBE", "news")
    control("JUMP", 60)
    os._exit(0)


def keeps_a_bad_connection():
    good, bad = Client(), Client()
    control("FAULT", "delay on SET #4 for 0.001")
    good.pipeline(*[("SET", "a", 1)] * 4)
    for _ in range(12):
        bad("SET", "a", 1, "EX", 0)
        good("SET", "a", 1)
        control("JUMP", 0.4)


def stops_fetching():
    client = Client()
    enqueue, fetch = (("EVAL", "return 1", 1, "queue", word) for word in ("enqueue", "fetch"))
    control("FAULT", "delay on EVAL #7 for 0.001")
    client.pipeline(*[enqueue, fetch] * 3, enqueue)
    control("JUMP", 60)
    client(*enqueue)


def ends_at_an_error():
    with contextlib.suppress(OSError):
        writes_without_a_timeout()


def reads_a_lost_group():
    def read():
        Client()("XREADGROUP", "GROUP", "workers", "one", "STREAMS", "orders", ">")

    Client()("XGROUP", "CREATE", "orders", "workers", "$", "MKSTREAM")
    read()
    # The fault comes with the next request, so that the reads go on until then however slow the machine is.
    control("FAULT", "delay on XREADGROUP #3 for 0.001")
    Client().pipeline(*[("XREADGROUP", "GROUP", "workers", "one", "STREAMS", "orders", ">")] * 3)
    Client()("DEL", "orders")
    control("JUMP", 60)
    read()


def stays_with_a_former_shard_primary():
    """The key b belongs to the first shard, and c to the second."""
    for order in (("FAULT", "kill 1 for 30"), ("PING",)):
        node(1).pipeline(("SET", "b", 1), ("WAIT", 1, 0))
        node(2)("SET", "c", 1)
        control(*order)
        control("JUMP", 60 if order[0] == "FAULT" else 0)


def selects(*, is_careful: bool):
    client = Client()
    client("SELECT", 5)
    for number in range(5):
        try:
            client("SET", f"reading:{number}", 1)
        except OSError:
            client = Client()
            client(*(("SELECT", 5) if is_careful else ("PING",)))


def selects_once():
    selects(is_careful=False)


def selects_on_each_connection():
    selects(is_careful=True)


def retries_late():
    Client()("SET", "a", 1)
    control("FAULT", "error LOADING on SET")
    Client()("SET", "a", 2)
    control("JUMP", 110)
    Client()("SET", "a", 2)


def subscribes_with_keepalive():
    options = [(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 20), (socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)]
    client = Client(options=options)
    # The simulator reads the option only while the socket has nothing to send.
    client("BLPOP", "nothing", 0.3)
    client("SUBSCRIBE", "news")
    control("FAULT", "power-loss primary for 1")
    control("JUMP", 30)
    with contextlib.suppress(OSError):
        client.reply()
    Client().pipeline(("BLPOP", "nothing", 0.001), ("SUBSCRIBE", "news"))


def meets_closed_connections():
    def outcome(client):
        try:
            return client("SET", "a", 1)
        except OSError:
            return "closed"

    client = Client()
    client("SET", "a", 1)
    control("FAULT", "close-connections for 100")
    during = [outcome(client), outcome(Client())]
    control("JUMP", 100)
    print(*during, outcome(Client()))


def starts_its_worker_late():
    """Without a fault the worker begins after the first job, and with one after the 31st."""
    client = Client()
    for number in range(40):
        if number == (1 if os.environ["SEAWALL_CASE"] == "no-fault" else 31):
            if not os.fork():
                Client()("BLPOP", "other", 0.001)
                os._exit(0)
            os.wait()
        client("RPUSH", "jobs", number)


def fails_after_a_stall():
    supervisor = Path(f"/proc/{os.getppid()}/stat").read_text()
    simulator, client = int(supervisor.rpartition(")")[2].split()[1]), Client()
    os.kill(simulator, signal.SIGSTOP)
    time.sleep(0.5)
    os.kill(simulator, signal.SIGCONT)
    client("BLPOP", "jobs", 0.1)
    sys.exit(1)


def confirms_only_its_hash():
    producer, careful = Client(), Client()
    for number in range(1, 4):
        careful.pipeline(("HSET", "status", number, "new"), ("WAIT", 1, 0))
        producer("RPUSH", "jobs", number)
    # The connection has to break before the program closes it.
    control("JUMP", 100)
    with contextlib.suppress(OSError):
        producer("PING")


def caches_and_orders():
    client = Client()
    for number in range(3):
        client("SET", f"cache:{number}", 1)
        client("SET", f"order:{number}", 1)


def pushes_and_notes():
    pushes()
    Path(os.environ["SEAWALL_FOLDER"], "count").write_text("10")


def pushes_and_stays():
    client = Client()
    for number in range(5):
        client("RPUSH", "jobs", number)
    control("JUMP", 10)


def audits():
    sent, kept = Path(os.environ["SEAWALL_FOLDER"], "count").read_text(), Client()("LLEN", "<b>jobs</b>")[1:]
    sys.exit(0 if sent == kept else f"{kept} of {sent} jobs")


def fills_many_queues():
    for number in range(4):
        for letter in "abcdefghijklmn":
            retried(("RPUSH", f"queue:{letter}", number))


globals()[sys.argv[1]]()
