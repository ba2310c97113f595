"""Three sentinels and three servers over mutual TLS. The sentinels' user has the least rights on the servers."""
from lib import servers
from lib.clusters.nodes import HOST, PATIENCE, expect, wait_for
from lib.failovers import group
from lib.failovers.group import NAME
from lib.secured import replicas, users
from lib.secured.deployment import Server

# Milliseconds. The first is so long that a busy machine causes no failover. The second is set while the primary is dead.
DOWN_AFTER, SHORT_DOWN_AFTER = 30000, 1500
FAILOVER_TIMEOUT = 4000
# Seawall's fence and handover need rights that Redis's sentinels do not. Failovers must work without them.
OPTIONAL = ["client|pause", "client|unpause", "failover"]


class Sentinel(Server, group.Sentinel):
    LINES = users.OF_SENTINEL
    words = group.Sentinel.words


class Group(group.Group):
    def __init__(self, deployment, server, sentinels):
        self.deployment = deployment
        super().__init__(deployment.home, None, {program: program for program in (server, *sentinels)}, server, sentinels, DOWN_AFTER)

    def server(self, program, name, number):
        server = self.deployment.start_with_users(program)
        if number:
            server.follow(self.servers[0].port)
            servers.all_up(server, patience=PATIENCE)
        return server

    def sentinel(self, program, name, number, count):
        settings = {"monitor": f"{HOST} {self.servers[0].port} 2", "auth-user": users.SENTINEL[0], "auth-pass": users.SENTINEL[1],
            "down-after-milliseconds": DOWN_AFTER, "failover-timeout": FAILOVER_TIMEOUT, "parallel-syncs": 2}
        return Sentinel(self.deployment, program, *(f"sentinel {word} {NAME} {value}" for word, value in settings.items()), auth=users.ADMIN)

    def grant(self, commands):
        for server in self.servers:
            server.call("ACL", "SETUSER", users.SENTINEL[0], *(f"+{command}" for command in commands))
            server.call("CONFIG", "REWRITE")

    def set_down_after(self, milliseconds):
        for sentinel in self.sentinels:
            sentinel.call("SENTINEL", "SET", NAME, "down-after-milliseconds", milliseconds)

    def write_and_compare(self, prefix):
        primary = self.primary()
        replicas.write(primary, prefix, 0)
        replicas.expect_same_data(primary, *(server for server in self.servers if server is not primary))


def kill_primary(watched):
    """The old primary returns as a replica, which saves the 12 s after which sentinels would convert it."""
    old = watched.primary()
    old.kill()
    watched.set_down_after(SHORT_DOWN_AFTER)
    wait_for("all sentinels name another primary", lambda: all(sentinel.primary() != old.port for sentinel in watched.sentinels))
    watched.set_down_after(DOWN_AFTER)
    old.start("--replicaof", HOST, str(watched.primary().port))


def sentinel_failover(watched):
    """Repeats the command if it is refused or the attempt times out."""
    old, leader = watched.primary(), watched.sentinels[0]

    def replaced():
        if leader.fails_over():
            return False
        return leader.primary() != old.port or leader.call("SENTINEL", "FAILOVER", NAME)

    wait_for(f"{leader.name} names another primary", replaced)


def run(deployment, server, sentinels, granted=()):
    watched = Group(deployment, server, sentinels)
    watched.grant(granted)
    watched.write_and_compare("start")
    for step in (kill_primary, sentinel_failover):
        deployment.step(step.__name__)
        keys = watched.primary().call("DBSIZE")
        step(watched)
        watched.settle("one primary that all follow")
        expect("keys at the new primary", watched.primary().call("DBSIZE"), keys)
        watched.write_and_compare(step.__name__)
    for sentinel in watched.sentinels:
        wait_for(f"both peers are logged in at {sentinel.name}", lambda: sentinel.call("CLIENT", "LIST").count(b" user=peer ") >= 2)
    denied = users.denials(*deployment.started)
    expect("denied requests", denied - {f"{users.SENTINEL[0]} {command}" for command in OPTIONAL if command not in granted}, set())
    return denied and f"denied: {', '.join(sorted(denied))}"
