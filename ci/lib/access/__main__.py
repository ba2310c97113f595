"""Tries shared users, the audit log and the exclusions of triggers with real processes.

  PYTHONPATH=ci python3 -m lib.access [--ours PROGRAM] [--old PROGRAM] [CASE...]

  rotation   A password is rotated across failovers while four clients keep logging in. None may get WRONGPASS, no primary
             may accept a revoked password, and no file may have a password. Attempts that find no primary are repeated.
               /group, /sentinel, /cluster, /strong-cluster
  users      Redis and Valkey follow a primary with shared users, and load its RDB file and AOF.
  triggers   Triggers and a replica of Redis or Valkey exclude each other, whichever comes first.
               /redis7, /redis88, /valkey9   for both
  audit        /full-disk, /rename, /copytruncate, /kill, /shutdown, /names, /secrets, /failed-logins, /certificate, /http,
               /check-config, /long-transaction, /stall, /socket, /kill-after-reply
  upgrade    A group of the old program is upgraded under load, and gets acl-shared.
             Triggers and shared users are refused until the last old member has gone.
               /primary-last, /primary-first

A CASE is a name such as `audit` or `audit/kill`. Each has a network namespace of its own. Without --old, `upgrade` builds
the release 2441bd49 from this repository, unoptimised and only once. Needs root, logrotate, openssl, redis-cli and the
servers of `ci/install peers`. A failed case keeps its logs.
"""

from functools import partial

from lib.access import audit_files, audit_records, peers, upgrade
from lib.access.deployments import DEPLOYMENTS
from lib.access.rotation import run_rotation
from lib.cases import Case, Runner, case_parser
from lib.programs import ROOT

CASES: dict[str, Case] = {
    **{f"rotation/{name}": partial(run_rotation, start=start) for name, start in DEPLOYMENTS.items()},
    **{f"users/{peer}": partial(peers.follow_and_load, peer=peer) for peer in peers.PEERS},
    **{f"triggers/{peer}": partial(peers.exclude_triggers, peer=peer) for peer in peers.PEERS},
    "audit/full-disk": audit_files.full_disk,
    "audit/long-transaction": audit_files.long_transaction,
    "audit/stall": audit_files.stall,
    "audit/socket": audit_files.socket_as_output,
    "audit/kill-after-reply": audit_files.kill_after_reply,
    "audit/rename": audit_files.rename,
    "audit/copytruncate": audit_files.copytruncate,
    "audit/kill": audit_files.kill,
    "audit/shutdown": audit_files.shutdown,
    "audit/check-config": audit_files.check_config,
    "audit/names": audit_records.names,
    "audit/secrets": audit_records.secrets,
    "audit/failed-logins": audit_records.failed_logins,
    "audit/certificate": audit_records.certificate,
    "audit/http": audit_records.http,
    "upgrade/primary-last": partial(upgrade.run_upgrade, is_primary_first=False),
    "upgrade/primary-first": partial(upgrade.run_upgrade, is_primary_first=True),
}


def main() -> None:
    parser = case_parser("python3 -m lib.access", __doc__, upgrade.RELEASE)
    parser.set_defaults(manual=ROOT / "docs/audit-log.md")
    runner = Runner(parser, CASES)
    runner.run(needs_old=runner.has("upgrade"))


main()
