"""Tries shared users, the audit log and the exclusions of triggers with real processes.

  PYTHONPATH=ci python3 -m lib.access [--ours PROGRAM] [--old PROGRAM] [CASE...]

  rotation   A password is rotated across failovers while four clients keep logging in. None may get WRONGPASS, no primary
             may accept a revoked password, and no file may have a password. Attempts that find no primary are repeated.
               /group, /sentinel, /cluster, /strong-cluster
  revocation A revocation acts at once, and holds after kill -9.
               /full-disk, /no-primary, /no-majority, /shards, /no-aof, /acl-file, /default
  previous   A server of the release 50f10e08 is the primary, and then the replica. It runs only by name, and alone.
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

from lib.access import audit_files, audit_records, peers, revocations, upgrade
from lib.access.deployments import DEPLOYMENTS
from lib.access.rotation import run_rotation
from lib.cases import Case, Runner, case_parser
from lib.programs import ROOT

CASES: dict[str, Case] = {
    **{f"rotation/{name}": partial(run_rotation, start=start) for name, start in DEPLOYMENTS.items()},
    "revocation/full-disk": revocations.full_disk,
    "revocation/no-primary": revocations.without_primary,
    "revocation/no-majority": revocations.without_majority,
    "revocation/shards": revocations.shards_that_were_down,
    "revocation/no-aof": revocations.crash_without_aof,
    "revocation/acl-file": revocations.edited_files,
    "revocation/default": revocations.default_user,
    "previous": revocations.with_previous_release,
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
    runner = Runner(parser, CASES, only_by_name=["previous"])
    if runner.has("previous"):
        runner.options.old_release = revocations.PREVIOUS
    runner.run(needs_old=runner.has("upgrade", "previous"))


main()
