"""The ACL users of a deployment."""
from lib.replication.compare import dict_of

ADMIN, REPLICA, SENTINEL, PEER = ((name, f"password-of-{name}") for name in ("admin", "replica", "sentinel", "peer"))
# The least rights that Redis documents for replicas and for sentinels.
REPLICA_RIGHTS = "+ping +psync +replconf"
# A primary asks a replica of Redis or Valkey for its commands. Those rights do not allow that, and the replica must work anyway.
QUESTION_AT_OTHERS = "replica command|list"
SENTINEL_RIGHTS = ("allchannels +client|kill +client|setname +config|rewrite +exec +info +multi +ping +publish +role +script|kill "
    "+slaveof +subscribe")


def line(user, rights):
    return f"user {user[0]} on >{user[1]} {rights}"


LOCKED = ["user default off", line(ADMIN, "~* &* +@all")]
OF_SERVER = [*LOCKED, line(REPLICA, REPLICA_RIGHTS), line(SENTINEL, SENTINEL_RIGHTS), f"masteruser {REPLICA[0]}", f"masterauth {REPLICA[1]}"]
OF_SENTINEL = [*LOCKED, line(PEER, "&* +@all"), f"sentinel sentinel-user {PEER[0]}", f"sentinel sentinel-pass {PEER[1]}"]


def denials_at(server):
    entries = map(dict_of, server.call("ACL", "LOG", 128))
    denied = {f"{entry[b'username'].decode()} {entry[b'object'].decode()}" for entry in entries}
    return denied if "seawall_version" in server.fields("server") else denied - {QUESTION_AT_OTHERS}


def denials(*servers):
    """The entries of their ACL logs, as "user object"."""
    return set().union(*map(denials_at, servers))
