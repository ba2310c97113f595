"""The generator of extreme arguments, against servers in cgroups whose memory is full."""

from contextlib import closing

from lib.extremes import data
from lib.extremes.cases import Case, Generator
from lib.extremes.commands import LASTING, discover
from lib.extremes.exchange import End
from lib.extremes.target import DATA_DB, REQUEST_MAX_TIME_MS, SCRIPTS, Target
from lib.flex.confined import Confined
from lib.servers import Server

CASE_CPU_S = 2
# These would leave the later cases without their data, or change the members.
LEFT_OUT = ("flushall", "swapdb", "group|", *LASTING)


class ConfinedTarget(Target):
    """The primary of a deployment. Its AOF keeps the data."""

    def __init__(self, servers: Confined) -> None:
        self.servers, self.server, self.limit_cpu_s = servers, servers.primary(), CASE_CPU_S
        self.creators, self.used_bytes, self.key_count = {}, 0, 0
        self.case: Case | None = None
        self.faults: list[str] = []

    def fill(self, has_all_types: bool = True) -> None:
        self.server.call("SELECT", DATA_DB)
        self._send(data.requests(), has_all_types)
        self._send(data.background(), has_all_types)
        self._restart()

    def play_round(self, seed: int) -> None:
        with closing(self.server.connect()) as connection:
            generator = Generator(seed, discover(connection), self.creators, only_alone=False)
        for number, (name, command) in enumerate(generator.commands.items(), seed):
            if not name.startswith(LEFT_OUT):
                self._judge(generator.case(command, number % 4))

    def _judge(self, case: Case) -> None:
        self.case = case
        for server in self.servers.topology.servers:
            server.disconnect()
        self.server = self.servers.primary()
        if fault := self.run(case).fault:
            self.faults.append(f"{case}: {fault}")
        if not all(map(Server.alive, self.servers.topology.servers)):
            self._restart()

    def _clean(self, case: Case, writes: bool) -> tuple[End, bool]:
        end, _ = super()._clean(case, writes)
        return end, end is End.DONE

    def _restart(self) -> None:
        self.server.kill()
        for server in self.servers.topology.servers:
            if not server.alive():
                if server is not self.server:
                    self.faults.append(f"{self.case}: {server.name} has ended with {server.process.returncode}")
                server.start()
            server.disconnect()
            server.set("request-max-time", REQUEST_MAX_TIME_MS)
        self.server = self.servers.primary()
        for words in SCRIPTS:
            self.server.call(*words)
