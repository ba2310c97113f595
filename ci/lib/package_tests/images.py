"""The images under runc, always with a read-only root."""

from lib.checks import expect, expect_in
from lib.namespaces import add_loopback_address
from lib.package_tests.case import Case, call, eventually
from lib.package_tests.containers import Container, Image, Options, unpack
from lib.package_tests.entry_point import STARTS, check_start
from lib.packages.debian import USER_ID
from lib.probes import probe
from lib.resp import Connection

# The kinds of probes that public charts and operators run in the redis image, and what each prints.
PROBES = {
    'timeout -s 15 5 redis-cli -h localhost -p 6379 -a "$PASSWORD" --no-auth-warning ping': "PONG",
    'REDISCLI_AUTH=$PASSWORD redis-cli -h "$(hostname)" ping': "PONG",
    "REDISCLI_AUTH=$PASSWORD redis-cli role | sed -n 1p": "master",
    "REDISCLI_AUTH=$PASSWORD redis-cli info replication | grep role: | tr -d '\\r' | cut -d: -f2": "master",
    "getent hosts \"$(hostname)\" | awk '{ print $1 }'": "127.0.0.2",
    "bash -c 'exec 3<>/dev/tcp/127.0.0.1/6379' && redis-cli --cluster help 2>&1 | grep -c '^  create'": "1",
}


def slim(case: Case) -> str:
    image = unpack(case, "*-image-slim.tar")
    user = int(image.settings["User"].partition(":")[0])
    (hosts := case.home / "hosts").write_text("127.0.0.1 primary.test\n")
    primary = Container(case, "primary", image, image.command(), Options(user, mounts={"/data": case.folder("a", user)}))
    for path in ["/livez", "/readyz", "/primary", "/metrics"]:
        wait_for_probe(path)
    expect("the user", primary.user(), USER_ID)
    call(6379, "SET", "greeting", "hello")
    expect("what its client reads", primary.attempt("redis-cli", "GET", "greeting").stdout, "hello\n")
    following = image.command("--port", "6380", "--replicaof", "primary.test", "6379")
    Container(case, "replica", image, following, Options(user, mounts={"/data": case.folder("b", user), "/etc/hosts": hosts}))
    eventually("a replica finds its primary by name", lambda: call(6380, "GET", "greeting") == b"hello")
    expect("the status after SIGTERM", primary.stop(), 0)
    expect("whether it has saved", (case.home / "a/dump.rdb").exists(), True)
    return f"user {user}, HTTP probes, its client, a host name, a save at SIGTERM"


def wait_for_probe(path: str) -> None:
    eventually(f"{path} answers 200", lambda: probe("127.0.0.1", 9121, path))


def default(case: Case) -> str:
    image = unpack(case, "*-image.tar")
    for name, start in STARTS.items():
        check_start(case, image, name, start)
    as_redis_stack(case, image)
    as_with_docker(case, image)
    as_in_a_chart(case, image)
    as_a_sentinel(case, image)
    return f"{len(STARTS)} ways to start it, user {USER_ID} and any other, {len(PROBES)} probes of charts, the names of Redis's programs"


def as_redis_stack(case: Case, image: Image) -> None:
    """Also shows that it starts as a user that cannot write /data."""
    (config := case.home / "stack.conf").write_text("requirepass secret\n")
    stack = Container(case, "stack", image, image.command(), Options(1000, mounts={"/redis-stack.conf:ro": config}))
    eventually("it has the file's password", lambda: call(6379, "AUTH", "secret") == "OK")
    stack.kill()
    # runc has made this mount point.
    (image.root / "redis-stack.conf").unlink()


def as_with_docker(case: Case, image: Image) -> None:
    """Root starts it, on a new volume. The second start has options, and loads what the first has saved."""
    options = Options(mounts={"/data": case.folder("volume")})
    first = Container(case, "docker", image, image.command(), options)
    eventually("it serves", lambda: call(6379, "PING") == "PONG")
    expect("the user", first.user(), USER_ID)
    elsewhere = Connection(6379, host=add_loopback_address())
    expect("a write from another address", elsewhere.call("SET", "greeting", "hello"), "OK")
    expect("the status after SIGTERM", first.stop(), 0)
    second = Container(case, "docker", image, image.command("--appendonly", "yes"), options)
    eventually("it has its data", lambda: call(6379, "GET", "greeting") == b"hello")
    eventually("it has an AOF", lambda: list(case.home.glob("volume/appendonlydir/*.manifest")))
    expect_in("redis-check-rdb", second.shell("redis-check-rdb dump.rdb"), "RDB looks OK")
    expect_in("redis-check-aof", second.shell("redis-check-aof appendonlydir/appendonly.aof.manifest"), "valid")
    expect("the status after SIGTERM", second.stop(), 0)
    case.folder("volume/of-root").chmod(0o700)
    tool = Container(case, "tool", image, image.command("seawall", "restore", "dump.rdb", "--to", "of-root/new"), options)
    expect("the status of a tool that writes to a directory of root", tool.wait(), 0)


def as_in_a_chart(case: Case, image: Image) -> None:
    """Charts skip the entry point, and choose a user that the image does not know."""
    (config := case.folder("config") / "redis.conf").write_text("dir /data\nrequirepass secret\n")
    (hosts := case.home / "hosts").write_text("127.0.0.1 localhost\n127.0.0.2 container\n")
    mounts = {"/data": case.folder("claim", 1000), "/config:ro": config.parent, "/etc/hosts": hosts}
    pod = Container(case, "pod", image, ["redis-server", "/config/redis.conf"], Options(1000, {"PASSWORD": "secret"}, mounts))
    eventually("it serves", lambda: Connection(6379, auth=["secret"]).call("PING") == "PONG")
    for script, output in PROBES.items():
        expect(script, pod.shell(script), output)
    expect("whether the root can be written", pod.attempt("touch", "/tmp/file").returncode, 1)


def as_a_sentinel(case: Case, image: Image) -> None:
    data = case.folder("sentinel", 1000)
    script = "echo 'sentinel monitor main 127.0.0.1 6379 1' > sentinel.conf; exec redis-sentinel sentinel.conf"
    sentinel = Container(case, "sentinel", image, image.command("sh", "-c", script), Options(1000, mounts={"/data": data}))
    eventually("the sentinel answers", lambda: call(26379, "PING") == "PONG")
    named = sentinel.shell("redis-cli -p 26379 sentinel get-master-addr-by-name main")
    expect("the primary that it names", named.split(), ["127.0.0.1", "6379"])
