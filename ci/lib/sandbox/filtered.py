"""filtered.py [--without CALL] PROGRAM ARGUMENTS...

Runs a program that is killed by any system call outside allowed.txt, as systemd does it. Needs libseccomp.
"""

import ctypes
import os
import resource
import sys
from pathlib import Path

KILL_PROCESS, ALLOW = 0x80000000, 0x7FFF0000


def allowed() -> set[str]:
    lines = Path(__file__).with_name("allowed.txt").read_text().splitlines()
    return {name for line in lines if not line.startswith("#") for name in line.split()}


def allow_only(names: set[str]) -> None:
    seccomp = ctypes.CDLL("libseccomp.so.2")
    seccomp.seccomp_init.restype = ctypes.c_void_p
    rules = ctypes.c_void_p(seccomp.seccomp_init(ctypes.c_uint32(KILL_PROCESS)))
    for name in names:
        # A negative number means that this architecture has no such call.
        number = seccomp.seccomp_syscall_resolve_name(name.encode())
        if number >= 0 and seccomp.seccomp_rule_add(rules, ctypes.c_uint32(ALLOW), number, 0):
            sys.exit(f"can't allow {name}")
    if seccomp.seccomp_load(rules):
        sys.exit("can't load the filter")


def main() -> None:
    names, words = allowed(), sys.argv[1:]
    if words[0] == "--without":
        names, words = names - {words[1]}, words[2:]
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    # So low that the server has to raise it.
    resource.setrlimit(resource.RLIMIT_NOFILE, (256, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
    allow_only(names)
    os.execvp(words[0], words)


if __name__ == "__main__":
    main()
