"""What a process on this machine has used: CPU time and memory."""

import os
import time
from pathlib import Path


def cpu_s(pid: int) -> float:
    """All threads, in user mode and in the kernel, and the children that the process has waited for."""
    # What clock_getcpuclockid returns on Linux. Unlike /proc, this clock has nanoseconds and counts threads that have ended.
    own_s = time.clock_gettime(~pid << 3 | 2)
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return own_s + (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")


def main_thread_cpu_s(pid: int) -> float:
    return int(Path(f"/proc/{pid}/task/{pid}/schedstat").read_text().split()[0]) / 1e9


def resident_bytes(pid: int) -> int:
    return int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")


def peak_resident_bytes(pid: int) -> int:
    """It is 0 for a process that has ended, and that its parent has not waited for yet."""
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    return next((int(line.split()[1]) * 1024 for line in lines if line.startswith("VmHWM:")), 0)


def anonymous_bytes(pid: int) -> int:
    """The resident set without pages of files, such as the program's code."""
    _, resident, of_files, *_ = map(int, Path(f"/proc/{pid}/statm").read_text().split())
    return (resident - of_files) * os.sysconf("SC_PAGE_SIZE")


def address_space_bytes(pid: int) -> int:
    return int(Path(f"/proc/{pid}/statm").read_text().split()[0]) * os.sysconf("SC_PAGE_SIZE")


def two_cores() -> tuple[int, int]:
    """A core for a server and one for its load. They are the same if this process may use only one."""
    cores = sorted(os.sched_getaffinity(0))
    return cores[0], cores[-1]
