"""What a test sees of a deployment."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from ._control import call, read_variables, split_addresses
from ._errors import SeawallError, VerdictError
from ._process import Simulator

if TYPE_CHECKING:
    from typing_extensions import Self


class Deployment:
    """Starts a deployment. Options are those of `seawall-sim test`: `max_lost=3` is `--max-lost 3`, and a list repeats a flag.

    Under `seawall-sim test` it attaches to the deployment of that command, whose options and verdict count instead.
    """

    def __init__(self, **options: object) -> None:
        outer = os.environ.get("SEAWALL_CONTROL", "")
        self._simulator = None if outer else Simulator(options)
        self._control = self._simulator.control if self._simulator else outer
        self._has_faults = False
        #: The variables that `seawall-sim test` gives to a program.
        self.env: dict[str, str] = read_variables(self._control)
        #: Leads each new connection to the present primary.
        self.url: str = self.env["REDIS_URL"]
        self.nodes: list[tuple[str, int]] = split_addresses(self.env.get("REDIS_NODES", ""))
        #: Empty unless the topology is `sentinel` or `group`.
        self.sentinels: list[tuple[str, int]] = split_addresses(self.env.get("REDIS_SENTINELS", ""))
        self.primary_name: str = self.env.get("REDIS_MASTER_NAME", "")
        self.is_attached: bool = bool(outer)

    def fault(self, text: str) -> str:
        """Injects a fault, such as `kill primary for 2`, or arms one, such as `lose-reply on LPUSH #1`. Returns its description."""
        (description,) = call(self._control, "FAULT", text)
        self._has_faults = True
        return description

    def heal(self) -> None:
        """Ends all faults, and returns when the deployment is healthy."""
        call(self._control, "HEAL")
        self._has_faults = False

    def jump(self, seconds: float) -> None:
        """Advances the simulated time."""
        call(self._control, "JUMP", str(seconds))

    def side(self, side: int | str) -> None:
        """Puts this process's new connections on a side of partitions: a server's number, `primary`, `other` or `outside`."""
        call(self._control, "SIDE", str(side))

    def status(self) -> list[str]:
        """A line for each server, each sentinel and each fault in force."""
        return call(self._control, "STATUS")

    def finish(self) -> str:
        """Ends the deployment, and returns its verdict or raises VerdictError. A second call does nothing.

        An attached deployment goes on. If this test has left faults in it, it is healed for the next one.
        """
        if self.is_attached and self._has_faults:
            self.heal()
        simulator, self._simulator = self._simulator, None
        return simulator.finish() if simulator else ""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        """An exception of the block is not replaced. The verdict may explain it, so that is printed."""
        try:
            self.finish()
        except (SeawallError, VerdictError) as error:
            if kind is None:
                raise
            print(error)
