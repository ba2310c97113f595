"""A cluster client that repeats a request only if it is certain that the request had no effect."""
import random, time

from lib import resp
from lib.clusters.nodes import PATIENCE, slot_of
from lib.waiting import Failed


class Router:
    def __init__(self, cluster):
        self.cluster, self.links, self.owners = cluster, {}, {}

    def close(self):
        """Forgets all connections and owners. The router can be used again."""
        for link in self.links.values():
            link.close()
        self.links, self.owners = {}, {}

    def link(self, port):
        if port not in self.links:
            self.links[port] = resp.Connection(port, PATIENCE)
        return self.links[port]

    def call(self, command, key, *arguments):
        return self.send(key, [command, key, *arguments])

    def send(self, key, *requests):
        """Sends one request or one transaction to the node that serves the key. Returns the last reply."""
        slot, asked, end = slot_of(key), None, time.monotonic() + PATIENCE
        while time.monotonic() < end:
            port = asked or self.owners.setdefault(slot, random.choice(self.cluster.running()).port)
            replies = self.link(port).pipeline([["ASKING"], *requests] if asked else requests)
            error = next((reply for reply in replies if isinstance(reply, resp.Refused)), None)
            if error is None:
                return replies[-1]
            asked = self.follow(str(error), slot, port)
        raise Failed(f"{requests!r:.200} is refused for {PATIENCE} s: {error}")

    def follow(self, error, slot, port):
        """Prepares the next attempt. Returns the port that an ASK names."""
        code = error.split()[0]
        if code == "ASK":
            return int(error.rpartition(":")[2])
        if code == "MOVED":
            self.owners[slot] = int(error.rpartition(":")[2])
        elif code == "UNBLOCKED":
            # Redis closes the connection after it.
            self.links.pop(port).close()
        elif code in ("TRYAGAIN", "CLUSTERDOWN", "LOADING"):
            time.sleep(0.01)
        else:
            raise Failed(f"port {port} answers a request for slot {slot} with: {error}")
