"""What the internal secret of Redis permits at a Seawall with a password. A mock node sends it on the bus."""

import socket
import struct
from contextlib import closing
from pathlib import Path

from lib.cluster_size import messages
from lib.clusters.nodes import HOST, Cluster, expect
from lib.ports import BUS_OFFSET, free_port
from lib.resp import Connection
from lib.servers import Server

SECRET = b"5" * 40
LOGIN = ["AUTH", "internal connection", SECRET]


def answer_to_secret(mock: messages.Node, bus_port: int) -> bytes:
    extension = struct.pack(">IHH40s", 48, 4, 0, SECRET)
    *head, _, unused, tls_port, port, flags, state, _ = messages.HEADER.unpack_from(mock.message(messages.PING, 2, extension))
    with socket.create_connection((HOST, bus_port), 60) as bus, bus.makefile("rb") as answers:
        bus.sendall(messages.HEADER.pack(*head, 1, unused, tls_port, port, flags, state, b"\4") + extension)
        return answers.read(int.from_bytes(answers.read(8)[4:]) - 8)


def expect_last(server: Server, part: str, *requests: list[object]) -> None:
    with closing(Connection(server.port)) as link:
        reply = str(link.pipeline(requests)[-1])
    expect(f"{part!r} in {reply!r}", part in reply, True)


def run(cluster: Cluster, ours: str) -> str:
    port = free_port()
    nodes = messages.cluster_of((port, port + BUS_OFFSET), [free_port(), free_port()])
    (home := Path(cluster.home, "node")).mkdir()
    (home / "nodes.conf").write_text(messages.nodes_conf(nodes))
    server = Server("node", ours, str(home), "--cluster-enabled", "yes", "--requirepass", "word", auth=["word"], port=port)
    cluster.started.append(server)
    expect("the secret is passed on", SECRET in answer_to_secret(nodes[1], port + BUS_OFFSET), False)
    expect_last(server, "cluster-accept-internal-secret", LOGIN)
    server.set("cluster-accept-internal-secret", "yes")
    expect_last(server, "OK", LOGIN)
    expect_last(server, "WRONGPASS", [*LOGIN[:2], "6" * 40])
    expect_last(server, "WRONGPASS", ["HELLO", 2, *LOGIN])
    expect_last(server, "WRONGPASS", ["AUTH", "word"], ["MULTI"], LOGIN, ["EXEC"])
    for request in (["DBSIZE"], ["CLUSTER", "NODES"], ["CLUSTER", "SYNCSLOTS", "ESTABLISH"]):
        expect_last(server, "permits only", LOGIN, request)
    expect_last(server, "not a known node", LOGIN, ["CLUSTER", "SYNCSLOTS", "SYNC", "a" * 40, 0, 0])
    expect_last(server, "No slot migration", LOGIN, ["CLUSTER", "SYNCSLOTS", "RDBCHANNEL", "a" * 40])
    return "it permits only imports"
