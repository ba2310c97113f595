"""A client for the control port, whose replies are simple strings, errors, or arrays of simple strings."""

from __future__ import annotations

import socket
from typing import BinaryIO

from ._errors import SeawallError

# HEAL may wait for 120 s, and so may the verdict.
TIMEOUT_S = 300


def split_address(address: str) -> tuple[str, int]:
    host, _, port = address.rpartition(":")
    return host.strip("[]"), int(port)


def split_addresses(addresses: str) -> list[tuple[str, int]]:
    return [split_address(address) for address in addresses.split(",") if address]


def encode(*words: str) -> bytes:
    return (f"*{len(words)}\r\n" + "".join(f"${len(word.encode())}\r\n{word}\r\n" for word in words)).encode()


def read_variables(address: str) -> dict[str, str]:
    """The variables that `seawall-sim test` gives to a program."""
    return dict(line.split("=", 1) for line in call(address, "ENV"))


def call(address: str, *words: str) -> list[str]:
    """Each call has its own connection, so that threads and forked processes can share a deployment."""
    try:
        with socket.create_connection(split_address(address), TIMEOUT_S) as connection, connection.makefile("rb") as replies:
            connection.sendall(encode(*words))
            return read_reply(replies)
    except (OSError, ValueError) as error:
        raise SeawallError(f"the control port {address} does not answer {words[0]}: {error}") from None


def read_reply(replies: BinaryIO) -> list[str]:
    line = replies.readline().decode(errors="replace")
    if not line.endswith("\r\n"):
        raise ConnectionError("the connection was closed")
    kind, text = line[0], line[1:-2]
    if kind == "-":
        raise SeawallError(text)
    return [read_reply(replies)[0] for _ in range(int(text))] if kind == "*" else [text]
