"""FalkorDB's module in the default image, and within the sandbox of the systemd unit."""

from lib.checks import expect
from lib.modules.catalog import FALKORDB, install
from lib.package_tests.case import Case, call, eventually
from lib.package_tests.containers import Container, Options, unpack
from lib.package_tests.machine import SYSTEMD, boot, root_with
from lib.package_tests.systemd import MAIN, property_of
from lib.packages.debian import FALKORDB_LIBRARIES

PACKAGES = [*SYSTEMD, *FALKORDB_LIBRARIES.split()]
MODULE = "/usr/local/lib/falkordb.so"
ROADS = 100_000
COUNT = "MATCH (:Stop)-[r]->() RETURN count(r)"


def install_module() -> None:
    install("falkordb-4.16")


def prepare_machine() -> None:
    install_module()
    root_with(PACKAGES)


def use_graphs() -> None:
    """Uses what a sandbox might forbid: threads of OpenMP, JavaScript, child processes and a temporary file."""
    call(MAIN, "GRAPH.QUERY", "map", "CREATE INDEX FOR (s:Stop) ON (s.id)")
    call(MAIN, "GRAPH.QUERY", "map", f"UNWIND range(1, {ROADS}) AS i CREATE (:Stop {{id: i}})-[:ROAD]->()")
    call(MAIN, "GRAPH.RO_QUERY", "map", "CALL algo.pageRank(null, null) YIELD score RETURN max(score)")
    call(MAIN, "GRAPH.UDF", "LOAD", "tools", "falkor.register('twice', function (x) { return 2 * x; });")
    expect("a function's result", call(MAIN, "GRAPH.RO_QUERY", "map", "RETURN tools.twice(21)")[1], [[42]])
    call(MAIN, "GRAPH.COPY", "map", "copy")


def expect_graphs() -> None:
    eventually("it has loaded its file", lambda: call(MAIN, "PING") == "PONG")
    for graph in ("map", "copy"):
        expect(f"the edges of {graph}", call(MAIN, "GRAPH.RO_QUERY", graph, COUNT)[1], [[ROADS]])


def in_image(case: Case) -> str:
    image = unpack(case, "*-image.tar")
    options = Options(mounts={"/data": case.folder("volume"), f"{MODULE}:ro": FALKORDB.path}, is_read_only=False)
    for step in (use_graphs, expect_graphs):
        container = Container(case, "graphs", image, image.command("--loadmodule", MODULE), options)
        eventually("it serves", lambda: call(MAIN, "PING") == "PONG")
        step()
        expect("the status after SIGTERM", container.stop(), 0)
    return "queries, GRAPH.COPY, a save at SIGTERM and a load"


def under_systemd(case: Case) -> str:
    machine = boot(case, PACKAGES, {"/seawall.deb:ro": case.package("*.deb"), f"{MODULE}:ro": FALKORDB.path})
    machine.shell(f"apt-get install -y /seawall.deb; echo loadmodule {MODULE} >>/etc/seawall/main.conf; systemctl start seawall@main")
    use_graphs()
    expect("the restarts", property_of(machine, "seawall@main", "NRestarts"), "0")
    machine.shell("systemctl restart seawall@main")
    expect_graphs()
    return "queries, GRAPH.COPY, a save and a load, with the unit as it is packaged"
