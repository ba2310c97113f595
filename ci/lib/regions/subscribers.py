"""A client that subscribes, and whose messages are read only when a case asks for them."""

from lib.cases import Setup
from lib.regions.servers import TIMEOUT_S
from lib.servers import Server
from lib.waiting import Failed

REPLY_TIMEOUT_S = TIMEOUT_S / 4


class Subscriber:
    def __init__(self, setup: Setup, server: Server, channel: str, command: str = "SUBSCRIBE") -> None:
        self.name, self.connection = f"the subscriber of {channel} at {server.endpoint}", server.connect(REPLY_TIMEOUT_S)
        setup.stack.callback(self.connection.close)
        self.connection.call(command, channel)

    def take(self, count: int) -> list[str]:
        messages: list[str] = []
        try:
            while len(messages) < count:
                messages.append(self.connection.reply()[-1].decode())
        except TimeoutError:
            raise Failed(f"{self.name} has got {len(messages)} of {count} messages") from None
        return messages
