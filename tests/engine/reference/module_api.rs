//! The page of the module API.

use std::collections::BTreeSet;

use seawall_loadable::{function_names, server_events};

use super::{code, table};

const HEAD: &str = "\
# Module API

These are the functions and server events that a [loadable module](../modules/README.md) finds in Seawall. Each function exists
with the prefixes `RedisModule_` and `ValkeyModule_`. Build with the header of Redis or Valkey, whose manuals describe the arguments.

Before you load a module, see whether it needs a [refused](#refused-functions) or [absent](#absent-functions) function, or a
[server event](#server-events) that never comes.
";

/// Where Seawall differs from Redis. A note stands below the family of its function.
const NOTES: &[(&str, &str)] = &[
    ("CreateCommand", "ignores the flag `allow-busy`, and fails with `internal`."),
    ("Call", "ignores `rename-command`, and takes keys of several slots if the node serves them all."),
    ("SetCommandInfo", "and `GetCommand` work only while the module is being loaded."),
    (
        "Call",
        "never blocks and returns no promise. With `K`, a blocking command answers as it does in a transaction.",
    ),
    (
        "Call",
        "returns an error in place of the reply of a command that goes on in the background, such as MIGRATE. A thread cannot call scripts, and a script obeys `maxmemory` even without `M`.",
    ),
    (
        "Replicate",
        "is ignored in a group, which logs the effects of calls and of operations on keys, unless `group-trust-module` names the module.",
    ),
    (
        "OpenKey",
        "returns NULL in a thread without the lock, and in a type's callbacks that save, copy or measure a value.",
    ),
    (
        "OpenKey",
        "also succeeds where the node may not write, as for a foreign slot or at a follower of a group. The write then fails, and the command's client gets that error, or is disconnected if something else has changed.",
    ),
    (
        "CreateDataType",
        "accepts `aof_rewrite`, `free_effort` and `defrag`, which are never called. `unlink` and `free` run after the key has gone, and never in the background. `unlink` also comes for a value that RESTORE drops because it has expired.",
    ),
    (
        "CreateDataType",
        "makes snapshots fork. `rdb_save` and `aux_save` run in a child for every snapshot, also for SAVE and DEBUG RELOAD. `rdb_save` also runs in the server for DUMP, and for a key that is propagated.",
    ),
    (
        "SubscribeToKeyspaceEvents",
        "gets other events than in Redis in two cases. `type_changed` also comes when a value of one module type replaces that of another. A command that stores an empty result in an expired key causes `expired`, where Redis has `del`.",
    ),
    (
        "GetClientId",
        "gives no ID of its own to a script. In a script, `GetClientId` and `CommandFilterGetClientId` give the ID of the client that runs the script.",
    ),
    (
        "SubscribeToKeyspaceEvents",
        "gets its events when the command that caused them has ended, within the same atomic batch. So what its callback writes is replicated after that command. Keys that go with their slot get no events.",
    ),
    (
        "SubscribeToKeyspaceEvents",
        "passes a name that keeps its address for good. The key lives until the atomic batch ends, or until 1,024 further events have come. During a load it lives only until the callback returns.",
    ),
    (
        "Replicate",
        "is followed by the keys and expiry times that the module has [not replicated](../modules/README.md#replicas-and-the-aof).",
    ),
    (
        "BlockClient",
        "in a command from a primary or an AOF makes all clients wait until the module unblocks it, for at most 60 seconds. `BlockClientOnKeys` fails there.",
    ),
    (
        "ThreadSafeContextLock",
        "waits while writes are paused, unless its context is that of a blocked command without the flags `write` and `may-replicate`. The writes of such a thread then fail.",
    ),
    (
        "Fork",
        "leaves the child the module's descriptors, but neither the server's sockets nor its locks on files.",
    ),
    ("Call", "deletes the expired keys of its command before the command runs."),
    (
        "BlockClient",
        "ends a wait sooner than Redis in some cases. `free_privdata`, and the timeout callback that `UnblockClient` causes, can come before the next command of a pipeline or transaction.",
    ),
    ("Yield", "returns at once. Other clients wait, and get no BUSY error."),
    ("SetExpire", "and `SetAbsExpire` replace a time that has come by the next millisecond."),
    (
        "StringDMA",
        "gives the address of a string of 1 KB or more. That is valid until the callback ends or the lock is released, unless the string is replaced, resized or deleted before.",
    ),
    (
        "StringDMA",
        "gives a copy of a shorter string. It also does to a thread if `enable-flex` or `value-compression` is set, and for writing if the server must know the changed bytes: in a group that does not trust the module, and while slots are exported. Its cost then grows with the string, but only the changed ranges are logged.",
    ),
    (
        "StringDMA",
        "writes the changes of a copy to the key at the latest with `CloseKey`, the next `Call`, or the end of the callback. A copy can still be read after `CloseKey`, until the callback ends or it has closed 64 MB of copies.",
    ),
    (
        "ListGet",
        "and the other functions with an index look for it at each call. Away from the ends, `ListInsert` and `ListDelete` visit all elements before it.",
    ),
    (
        "StringTruncate",
        "sets a shortened string again as a whole where `StringDMA` gives a copy for writing. A group then logs all of it.",
    ),
    ("StreamAdd", "needs at least one field."),
    ("Scan", "leaves out expired keys."),
    ("BlockClient", "fails in the callback of a keyspace event, where Valkey allows it."),
    (
        "BlockClientOnKeys",
        "tries its callback after each write to a key. An attempt that goes on waiting does not count as a change for WATCH or tracking.",
    ),
    (
        "GetContextFlags",
        "never has `DEBUG_ENABLED` or the flags for slot migrations. It has no `MULTI` for commands from a primary or an AOF. Commands from a primary or an AOF always have `DENY_BLOCKING`. During a server event, the flags about the link to the primary can already be those after the change.",
    ),
    (
        "RegisterCommandFilter",
        "sees the requests of clients, scripts, triggers and `Call`, but not those from a primary or an AOF.",
    ),
    (
        "RegisterAuthCallback",
        "is asked by AUTH and HELLO, but not for certificates or the HTTP port. `auth-failure-delay` applies to its refusals.",
    ),
    ("GetServerInfo", "gives only `redis_version` and `role` to a thread without the lock."),
    ("RegisterInfoFunc", "is not called for a crash report or for metrics."),
    ("SetModuleUserACL", "fails without the lock, and for a shared user."),
    (
        "RegisterDefragFunc",
        "and its relatives succeed, but no callback is ever called. The memory of modules is not moved.",
    ),
];

const REFUSED: (&str, &str) = (
    "Refused functions",
    "\nThese do nothing, set `errno` to ENOTSUP, and fail if they have a result. The log names the module and the function once.\n",
);

/// The functions of Redis 8.8 and Valkey 9.1 that stay null.
const ABSENT: &[(&str, &str)] = &[
    (
        "slot migration",
        "ClusterCanAccessKeysInSlot ClusterDisableTrim ClusterEnableTrim ClusterFreeSlotRanges ClusterGetLocalSlotRanges ClusterPropagateForSlotMigration",
    ),
    (
        "the server's parameters",
        "ConfigGet ConfigGetBool ConfigGetEnum ConfigGetNumeric ConfigGetType ConfigIteratorCreate ConfigIteratorNext ConfigIteratorRelease ConfigSet ConfigSetBool ConfigSetEnum ConfigSetNumeric",
    ),
    ("metadata of keys", "CreateKeyMetaClass GetKeyMeta ReleaseKeyMetaClass SetKeyMeta"),
    (
        "events of fields",
        "NotifyKeyspaceEventWithSubkeys SubscribeToKeyspaceEventsWithSubkeys UnsubscribeFromKeyspaceEventsWithSubkeys",
    ),
    (
        "scripting engines",
        "GetFunctionExecutionState RegisterScriptingEngine UnregisterScriptingEngine ScriptingEngineDebuggerFlushLogs ScriptingEngineDebuggerLog ScriptingEngineDebuggerLogRespReply ScriptingEngineDebuggerLogRespReplyStr ScriptingEngineDebuggerProcessCommands",
    ),
    ("fields in a module's memory", "HashHasStringRef HashSetStringRef"),
    ("names of users", "GetContextUser GetUserUsername"),
    ("internal connections", "GetInternalSecret"),
];

/// The server events of Redis 7.2, in the order of their numbers.
const EVENTS: &str = "ReplicationRoleChanged Persistence FlushDB Loading ClientChange Shutdown ReplicaChange \
    MasterLinkChange CronLoop ModuleChange LoadingProgress SwapDB ReplBackup ForkChild ReplAsyncLoad EventLoop Config Key";

const EVENT_NOTES: &str = "
- `ClientChange` reports a disconnect when the connection has closed, which is after the other callbacks that its end causes. That includes the client of SHUTDOWN.
- `Config` gives the main name of a parameter, also if CONFIG SET has used an alias.
- `FlushDB` reports a flush as asynchronous only if ASYNC or a `lazyfree` parameter asks for that. DEBUG RELOAD ends its flush with the flag `LOADING`.
- `MasterLinkChange` reports the end of a link once, where Redis reports it twice at a promotion.
";

pub fn page() -> String {
    let families: String = function_names().map(|(title, names)| family(title, names)).collect();
    format!("{HEAD}{families}{}{}", absent(), events())
}

fn family(title: &str, names: Vec<&str>) -> String {
    // A function whose arguments differ in Redis and Valkey is in the table with both prefixes.
    let names: BTreeSet<&str> = names.iter().filter_map(|name| name.rsplit("Module_").next()).collect();
    let notes = NOTES.iter().filter(|(name, _)| names.contains(name));
    let notes: String = notes.map(|(name, note)| format!("- `{name}` {note}\n")).collect();
    let (lead, gap) =
        (if title == REFUSED.0 { REFUSED.1 } else { "" }, if notes.is_empty() { "" } else { "\n" });
    format!("\n## {title}\n{lead}\n{}\n{gap}{notes}", code(names))
}

fn absent() -> String {
    let rows = ABSENT.iter().map(|(purpose, names)| [purpose.to_string(), code(names.split(' '))]);
    let lead = "These functions of Redis 8.8 and Valkey 9.1 stay NULL, as in an older server. A module that calls one without a test crashes the server.";
    format!("\n## Absent functions\n\n{lead}\n{}", table(["for", "functions"], rows))
}

fn events() -> String {
    let names = |comes| {
        code(
            (0..)
                .zip(EVENTS.split(' '))
                .filter(|(id, _)| server_events().any(|it| it == *id) == comes)
                .map(|(_, name)| name),
        )
    };
    let rows = [
        [names(true), "They come. Every save is reported as one in the background.".into()],
        [names(false), "They never come. A subscription succeeds, with a warning in the log.".into()],
        ["those that are newer than Redis 7.2".into(), "A subscription fails.".into()],
    ];
    format!("\n## Server events\n{}{EVENT_NOTES}", table(["events", "in Seawall"], rows))
}

#[test]
fn notes_and_absent_functions_agree_with_the_table() {
    let all: Vec<&str> = function_names().flat_map(|(_, names)| names).collect();
    let count = |name: &str| all.iter().filter(|it| **it == name).count();
    for name in NOTES.iter().map(|(name, _)| name).chain(&all) {
        assert_eq!(count(name), 1, "{name}");
    }
    for name in ABSENT.iter().flat_map(|(_, names)| names.split(' ')) {
        assert_eq!(count(name), 0, "{name}");
    }
}
