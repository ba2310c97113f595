"""The pod of the chart's CronJob. What it has stored is restored, and must have each write that was acknowledged before."""

import json
import secrets
from contextlib import closing

from lib.checks import expect
from lib.commands import run
from lib.namespaces import BRIDGE_ADDRESS
from lib.package_tests.api_server import BATCH
from lib.package_tests.case import eventually
from lib.package_tests.containers import Container, Options
from lib.package_tests.kubelet import Pod
from lib.package_tests.release import Release
from lib.probes import probe
from lib.resp import Connection
from lib.writers import KEYS

OLD = ["2001-01-01T00-00-00Z", "2002-01-01T00-00-00Z"]
S3_PORT, FILER_PORT = 8333, 8888


def start_job(release: Release) -> Pod:
    return release.kubelet.run("backup", release.api.get(f"{BATCH}/cronjobs/seawall-backup")["spec"]["jobTemplate"]["spec"]["template"])


def back_up_under_load(release: Release) -> dict[str, set[int]]:
    """Returns what the backup must have."""
    with release.load:
        acknowledged = {writer.key: set(writer.acknowledged) for writer in release.load.writers}
        expect("the status of the backup", start_job(release).containers[0].wait(), 0)
    return acknowledged


def expect_restored(release: Release, source: str, options: Options, acknowledged: dict[str, set[int]]) -> None:
    script = f"seawall restore {source} --to /dev/restored && exec seawall --dir /dev/restored --bind 127.0.0.1"
    server = Container(release.case, "restore", release.kubelet.image, ["sh", "-c", script], options)
    with closing(eventually("the backup is restored", lambda: Connection(6379))) as connection:
        eventually("it is loaded", lambda: connection.call("DBSIZE"))
        for key, numbers in acknowledged.items():
            expect(f"what the backup lacks of {key}", numbers - set(map(int, connection.call("SMEMBERS", key))), set())
    server.kill()


def backups_to_a_volume(release: Release) -> None:
    release.upgrade(backup={"schedule": "0 3 * * *", "existingClaim": "backups", "keep": 2})
    user = release.pods()[0].user
    folder = release.case.folder("claims/backups/seawall", user)
    for name in [*OLD, "by-hand", ".incomplete"]:
        (release.case.folder(f"claims/backups/seawall/{name}", user) / "dump.rdb").touch()
    fail_backups(release)
    expect("the backups after failures", sorted(path.name for path in folder.glob("[!.]*")), [*OLD, "by-hand"])
    acknowledged = back_up_under_load(release)
    new = max(path.name for path in folder.glob("2*"))
    expect("what is on the volume", sorted(path.name for path in folder.iterdir()), [".lock", OLD[1], new, "by-hand"])
    expect_restored(release, f"/mnt/{new}", Options(mounts={"/mnt:ro": folder}), acknowledged)


def fail_backups(release: Release) -> None:
    release.api.set_secret("own", {"password": "wrong"})
    expect("the status with a wrong password", start_job(release).containers[0].wait(), 1)
    release.api.set_secret("own", {"password": release.password})
    set_snapshot_delay(release, 600)
    (job,) = start_job(release).containers
    eventually("the backup has begun", lambda: job.attempt("sh", "-c", "grep -x seawall /proc/*/comm").stdout != "")
    expect("the status of a second backup at the same time", start_job(release).containers[0].wait(), 1)
    expect("the status after SIGTERM", job.stop(), 1)
    set_snapshot_delay(release, 0)


def set_snapshot_delay(release: Release, seconds: int) -> None:
    for pod in release.pods():
        release.ask(pod, "CONFIG", "SET", "repl-diskless-sync-delay", seconds)


def backup_to_s3(release: Release) -> None:
    """The backup is larger than the volume in memory that the scripts have."""
    release.ask(release.primary(), "SET", f"{{{KEYS[0]}}}large", secrets.token_bytes(9 << 20))
    access = start_s3(release)
    release.api.set_secret("s3", access)
    release.upgrade(backup={"schedule": "@daily", "s3": {"url": "s3://backups/shop/", "existingSecret": "s3"}})
    acknowledged = back_up_under_load(release)
    (name,) = [word for word in s3_shell("fs.ls /buckets/backups/shop").split() if word.endswith("Z")]
    expect_restored(release, f"s3://backups/shop/{name}", Options(env=access, mounts={"/tmp": release.case.folder("download")}), acknowledged)


def start_s3(release: Release) -> dict[str, str]:
    """Starts SeaweedFS with one bucket, and returns the variables that give access to it."""
    home, key = release.case.folder("s3"), secrets.token_hex()
    user = {"name": "test", "credentials": [{"accessKey": "test", "secretKey": key}], "actions": ["Read", "Write", "List"]}
    (users := home / "users.json").write_text(json.dumps({"identities": [user]}))
    options = [f"-dir={home}", f"-ip={BRIDGE_ADDRESS}", "-master.volumeSizeLimitMB=16", "-volume.max=32", "-master.telemetry=false"]
    sockets = [f"-{part}.localSocket={home}/{part}.sock" for part in ["filer", "s3"]]
    release.api.start("weed", "server", *options, *sockets, "-s3", f"-s3.config={users}")
    eventually("S3 is served", lambda: probe(BRIDGE_ADDRESS, S3_PORT, "/status"))
    s3_shell("s3.bucket.create -name backups")
    return {"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": key, "AWS_ENDPOINT_URL": f"http://{BRIDGE_ADDRESS}:{S3_PORT}"}


def s3_shell(command: str) -> str:
    return run("weed", "shell", f"-master={BRIDGE_ADDRESS}:9333", f"-filer={BRIDGE_ADDRESS}:{FILER_PORT}", stdin=f"{command}\n")
