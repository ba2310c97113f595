"""The deb under a real systemd: its units as they are packaged, with the changes that the manual tells of."""

from lib.checks import expect, expect_in
from lib.commands import run
from lib.package_tests.case import Case, call, eventually
from lib.package_tests.containers import Container
from lib.package_tests.installing import make_newer
from lib.package_tests.machine import SYSTEMD, boot

MAIN, REPLICA, COLD, SENTINEL = 6379, 6380, 6381, 26379
UNITS = "seawall@main seawall@replica seawall-sentinel@main"
ADD_REPLICA_AND_SENTINEL = f"""cd /etc/seawall
printf 'port {REPLICA}\\nbind 127.0.0.1\\nreplicaof 127.0.0.1 {MAIN}\\nshutdown-on-sigterm failover\\n' >replica.conf
printf 'sentinel monitor main 127.0.0.1 {MAIN} 1\\nsentinel down-after-milliseconds main 5000\\n' >>sentinel-main.conf
systemctl enable --now {UNITS}"""
ADD_COLD = f"""install -d -o seawall -g seawall -m 750 /mnt/ssd/cold
printf 'port {COLD}\\nbind 127.0.0.1\\nio-threads 2\\nmaxmemory 32mb\\n' >/etc/seawall/cold.conf
printf 'enable-flex yes\\nflex-storage-path /mnt/ssd/cold\\n' >>/etc/seawall/cold.conf"""
ALLOW_DISK = """mkdir /etc/systemd/system/seawall@cold.service.d
printf '[Unit]\\nRequiresMountsFor=/mnt/ssd/%%i\\n[Service]\\nReadWritePaths=/mnt/ssd/%%i\\n' \\
    >/etc/systemd/system/seawall@cold.service.d/override.conf
systemctl daemon-reload
systemctl reset-failed
systemctl restart seawall@cold"""


def systemd(case: Case) -> str:
    packages = case.folder("packages")
    run("cp", case.package("*.deb"), packages / "old.deb")
    make_newer(case, packages / "old.deb", packages / "new.deb")
    machine = boot(case, SYSTEMD, {"/packages:ro": packages})
    for check in [install, stop_saves, restart_after_kill, audit_log, cold_values, failover, upgrade, power_off]:
        check(machine)
    machine = boot(case, SYSTEMD, {})
    eventually("the data is back after a boot", lambda: call(primary(), "GET", "last") == b"power off")
    remove_and_purge(machine)
    return "the sandbox, CONFIG REWRITE, saves, kill -9, the audit log, cold values, a failover, an upgrade, a reboot, remove, purge"


def property_of(machine: Container, unit: str, name: str) -> str:
    return machine.shell(f"systemctl show --value --property {name} {unit}")


def primary() -> int:
    return int(call(SENTINEL, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "main")[1])


def install(machine: Container) -> None:
    """`systemctl start` returns when the server has notified it, so no request after it has to wait."""
    machine.shell("apt-get install -y /packages/old.deb")
    expect("the units that the package starts", machine.shell("systemctl list-units --quiet 'seawall*'"), "")
    machine.shell("systemctl enable --now seawall@main seawall-sentinel@main")
    expect("the first replies", [call(port, "PING") for port in (MAIN, SENTINEL)], ["PONG"] * 2)
    for unit in ["seawall@main", "seawall-sentinel@main"]:
        status = machine.shell(f"cat /proc/{property_of(machine, unit, 'MainPID')}/status")
        for line in ["Seccomp:\t2", "CapBnd:\t0000000000000000"]:
            expect_in(f"the status of {unit}", status, line)
    machine.shell("systemctl stop seawall-sentinel@main")


def stop_saves(machine: Container) -> None:
    for request in ["CONFIG SET maxmemory 123456789", "CONFIG REWRITE", "SAVE", "SET last stop"]:
        call(MAIN, *request.split())
    machine.shell("systemctl restart seawall@main")
    expect("a write after the last snapshot", call(MAIN, "GET", "last"), b"stop")
    expect("a rewritten parameter", call(MAIN, "CONFIG", "GET", "maxmemory")[1], b"123456789")


def restart_after_kill(machine: Container) -> None:
    machine.shell("echo appendonly yes >>/etc/seawall/main.conf; systemctl restart seawall@main")
    call(MAIN, "SET", "last", "kill")
    machine.shell("systemctl kill --signal KILL seawall@main")
    eventually("systemd restarts it", lambda: property_of(machine, "seawall@main", "NRestarts") == "1")
    eventually("it has the last write", lambda: call(MAIN, "GET", "last") == b"kill")


def audit_log(machine: Container) -> None:
    """The sandbox must allow the path that main.conf suggests."""
    machine.shell("sed -i 's/^# audit-log /audit-log /' /etc/seawall/main.conf; systemctl restart seawall@main")
    call(MAIN, "CONFIG", "SET", "maxclients", 1000)
    eventually("the command is recorded", lambda: "maxclients" in machine.shell("cat /var/log/seawall/main/audit.jsonl"))


def cold_values(machine: Container) -> None:
    """The first start shows that the sandbox is in force: in a container, systemd may go without it."""
    machine.shell(ADD_COLD)
    expect("the status of a start without ReadWritePaths", machine.attempt("systemctl", "start", "seawall@cold").returncode, 1)
    eventually("the journal says why", lambda: "ReadWritePaths" in machine.shell("journalctl -u seawall@cold"))
    machine.shell(ALLOW_DISK)
    values = {key: b"%8d" % key * 8192 for key in range(1000)}
    for key, value in values.items():
        call(COLD, "SET", key, value)
    machine.shell("systemctl restart seawall@cold")
    expect("values that differ, of twice maxmemory", [key for key in values if call(COLD, "GET", key) != values[key]], [])
    expect("whether none came from the disk", b"flex_reads:0\r" in call(COLD, "INFO", "flex"), False)
    machine.shell("systemctl stop seawall@cold")


def wait_for_replica(port: int) -> None:
    def is_listed() -> bool:
        replicas = [dict(zip(each[::2], each[1::2], strict=True)) for each in call(SENTINEL, "SENTINEL", "REPLICAS", "main")]
        return (port, b"slave", b"ok") in [(int(each[b"port"]), each[b"flags"], each[b"master-link-status"]) for each in replicas]

    eventually(f"the sentinel knows the replica {port}", is_listed)
    eventually(f"the replica {port} is connected", lambda: b"master_link_status:up" in call(port, "INFO", "replication"))


def failover(machine: Container) -> None:
    """The primary is frozen, since systemd would restart a killed one before the sentinel acts. Root has written the replica's file."""
    machine.shell(ADD_REPLICA_AND_SENTINEL)
    wait_for_replica(REPLICA)
    machine.shell("systemctl kill --signal STOP seawall@main")
    eventually("the replica is promoted", lambda: primary() == REPLICA)
    machine.shell("systemctl kill --signal KILL seawall@main")
    wait_for_replica(MAIN)
    expect("the files with replicaof", machine.shell("cd /etc/seawall; grep -l ^replicaof *.conf"), "main.conf")
    expect("the restarts of the new primary", property_of(machine, "seawall@replica", "NRestarts"), "0")


def upgrade(machine: Container) -> None:
    before = property_of(machine, UNITS, "MainPID")
    machine.shell("apt-get install -y /packages/new.deb")
    expect("the processes after an upgrade", property_of(machine, UNITS, "MainPID"), before)
    machine.shell("systemctl restart seawall-sentinel@main seawall@main")
    expect("the primary that the sentinel remembers", primary(), REPLICA)
    wait_for_replica(MAIN)
    call(REPLICA, "SET", "last", "upgrade")
    machine.shell("systemctl restart seawall@replica")
    expect("the successor after a handover", (call(MAIN, "ROLE")[0], call(MAIN, "GET", "last")), (b"master", b"upgrade"))
    wait_for_replica(REPLICA)


def power_off(machine: Container) -> None:
    call(primary(), "SET", "last", "power off")
    machine.attempt("systemctl", "exit")
    expect("the status of systemd", machine.wait(), 0)


def remove_and_purge(machine: Container) -> None:
    machine.shell("apt-get remove -y seawall")
    expect("the units that still run", machine.shell("systemctl list-units --quiet --state active,failed 'seawall*'"), "")
    machine.shell("test -f /etc/seawall/main.conf; apt-get purge -y seawall")
    expect("the links that a purge leaves", machine.shell("find /etc/systemd -type l -name 'seawall*'"), "")
    expect("the files that a purge leaves", machine.shell("ls -A /etc/seawall").split(), ["cold.conf", "replica.conf"])
    machine.shell("test -s /var/lib/seawall/main/dump.rdb")
