"""Machines with addresses of their own, and partitions between them. `seawall-network` makes them, and runs the harness on
the last one."""
import os, socket, threading

from lib import servers, waiting

# Environment variable with the machines, each as ADDRESS=PATH.
MACHINES = "SEAWALL_MACHINES"


class Network:
    """The machines that the harness may use, and its connection to the program that carries their packets."""

    def __init__(self):
        places = [place.split("=") for place in os.environ[MACHINES].split()]
        self.machines = [servers.Machine(address, ("nsenter", f"--net={path}")) for address, path in places[:-1]]
        self.lock, self.requests = threading.Lock(), socket.socket(fileno=0).makefile("rw")

    def ask(self, verb, machines):
        """Requests something for these machines. Returns how many packets their partitions have stopped so far."""
        numbers = ",".join(str(self.machines.index(machine) + 1) for machine in machines)
        with self.lock:
            self.requests.write(f"{verb} {numbers}\n")
            self.requests.flush()
            return int(self.requests.readline())

    def cut_off(self, machines):
        """Stops all packets between these machines and others, the harness included. Returns what ends it."""
        before = self.ask("cut", machines)

        def join():
            if self.ask("join", machines) == before:
                raise waiting.Failed("the partition has stopped no packet")

        return join
