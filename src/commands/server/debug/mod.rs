//! DEBUG: subcommands for the tests of servers and client libraries.
//!
//! As in Redis, the subcommands are not in the command table. They are in the list [`TOOLS`], from which HELP
//! is written.

mod clock;
mod cluster;
mod hooks;
mod samples;
mod values;

use seawall_engine::command::Handler;
use seawall_engine::command::{Command, Flag, Group};
use seawall_engine::{Call, Failure};

use crate::help;

pub(super) const DEBUG: Command = Command {
    name: "debug",
    arity: -2,
    flags: &[Flag::Admin, Flag::NoScript, Flag::Loading, Flag::Stale, Flag::Protected],
    group: Group::Server,
    summary: "Groups commands for testing the server.",
    complexity: "Depends on subcommand.",
    syntax: "subcommand [arg [arg ...]]",
    handler: debug,
    ..Command::DEFAULT
};

/// A subcommand of DEBUG.
struct Tool {
    name: &'static str,
    /// The allowed number of arguments, including DEBUG and the subcommand's name.
    arguments: std::ops::RangeInclusive<usize>,
    usage: &'static str,
    about: &'static str,
    handler: Handler,
}

const TOOLS: &[Tool] = &[
    Tool {
        name: "aof-flush-sleep",
        arguments: 3..=3,
        usage: "AOF-FLUSH-SLEEP <microseconds>",
        about: "Delays each write to the AOF, and the replies that depend on it.",
        handler: hooks::delay_aof,
    },
    Tool {
        name: "change-repl-id",
        arguments: 2..=2,
        usage: "CHANGE-REPL-ID",
        about: "Changes the replication ID, so that replicas need a full resync.",
        handler: hooks::change_replication_id,
    },
    Tool {
        name: "clock",
        arguments: 3..=4,
        usage: "CLOCK <ADVANCE <milliseconds> | RESET>",
        about: "Moves the clock forward, or back to the real time. Only in a server of 'seawall test-server'.",
        handler: clock::clock,
    },
    Tool {
        name: "clusterlink",
        arguments: 5..=5,
        usage: "CLUSTERLINK KILL <to|from|all> <node-id>",
        about: "Closes links of the cluster bus.",
        handler: cluster::kill_links,
    },
    Tool {
        name: "config-rewrite-force-all",
        arguments: 2..=2,
        usage: "CONFIG-REWRITE-FORCE-ALL",
        about: "Rewrites the configuration file with all parameters, including those at their defaults.",
        handler: hooks::rewrite_whole_config,
    },
    Tool {
        name: "digest",
        arguments: 2..=2,
        usage: "DIGEST",
        about: "Returns a checksum of all data, which is the same on every server with the same data.",
        handler: values::digest,
    },
    Tool {
        name: "digest-value",
        arguments: 2..=usize::MAX,
        usage: "DIGEST-VALUE <key> [<key> ...]",
        about: "Returns a checksum of each key's value.",
        handler: values::digest_value,
    },
    Tool {
        name: "drop-cluster-packet-filter",
        arguments: 3..=3,
        usage: "DROP-CLUSTER-PACKET-FILTER <type>",
        about: "Ignores messages of this type on the cluster bus; -1 for none.",
        handler: cluster::drop_messages,
    },
    Tool {
        name: "error",
        arguments: 3..=3,
        usage: "ERROR <string>",
        about: "Returns an error with the given text.",
        handler: error,
    },
    Tool {
        name: "htstats",
        arguments: 3..=4,
        usage: "HTSTATS <dbid> [full]",
        about: "Returns the number of keys in a database, and the number of keys with a TTL.",
        handler: hooks::table_of_database,
    },
    Tool {
        name: "htstats-key",
        arguments: 3..=4,
        usage: "HTSTATS-KEY <key> [full]",
        about: "Returns the number of elements in the hash table of a key's value.",
        handler: hooks::table_of_key,
    },
    Tool {
        name: "jmap",
        arguments: 2..=2,
        usage: "JMAP",
        about: "Always fails, because client access to the allocator is unsafe.",
        handler: hooks::refused,
    },
    Tool {
        name: "listpack",
        arguments: 3..=3,
        usage: "LISTPACK <key>",
        about: "Logs the number of elements of a value with the listpack encoding.",
        handler: |call| values::structure(call, "listpack"),
    },
    Tool {
        name: "loadaof",
        arguments: 2..=2,
        usage: "LOADAOF",
        about: "Flushes the AOF and reloads all data from it. If the AOF cannot be loaded, the data stays as it is.",
        handler: hooks::load_aof,
    },
    Tool {
        name: "log",
        arguments: 3..=3,
        usage: "LOG <message>",
        about: "Writes a message to the server log.",
        handler: hooks::log,
    },
    Tool {
        name: "mallctl",
        arguments: 3..=4,
        usage: "MALLCTL <key> [<value>]",
        about: "Always fails, because client access to the allocator is unsafe.",
        handler: hooks::refused,
    },
    Tool {
        name: "mallctl-str",
        arguments: 3..=4,
        usage: "MALLCTL-STR <key> [<value>]",
        about: "Always fails, because client access to the allocator is unsafe.",
        handler: hooks::refused,
    },
    Tool {
        name: "object",
        arguments: 3..=3,
        usage: "OBJECT <key>",
        about: "Returns the encoding and other internals of a key's value.",
        handler: values::object,
    },
    Tool {
        name: "pause-cron",
        arguments: 3..=3,
        usage: "PAUSE-CRON <0|1>",
        about: "Pauses the periodic tasks of the server, or resumes them.",
        handler: |call| hooks::switch(call, |engine, on| engine.debug.pauses_cron = on),
    },
    Tool {
        name: "populate",
        arguments: 3..=5,
        usage: "POPULATE <count> [<prefix>] [<size>]",
        about: "Creates string keys named <prefix>:<number>, without propagating them to replicas and the AOF.",
        handler: values::populate,
    },
    Tool {
        name: "protocol",
        arguments: 3..=3,
        usage: "PROTOCOL <type>",
        about: "Returns a sample reply of a RESP3 type. An unknown type returns the list of types.",
        handler: samples::protocol,
    },
    Tool {
        name: "quicklist",
        arguments: 3..=4,
        usage: "QUICKLIST <key> [<0|1>]",
        about: "Logs the number of elements of a list with the quicklist encoding.",
        handler: |call| values::structure(call, "quicklist"),
    },
    Tool {
        name: "quicklist-packed-threshold",
        arguments: 3..=3,
        usage: "QUICKLIST-PACKED-THRESHOLD <size>",
        about: "Has no effect, and exists for test suites of Redis.",
        handler: values::packed_threshold,
    },
    Tool {
        name: "reload",
        arguments: 2..=5,
        usage: "RELOAD [NOSAVE] [NOFLUSH] [MERGE]",
        about: "Saves an RDB file and reloads all data from it. NOSAVE loads the existing RDB file. NOFLUSH keeps the \
                data in memory. MERGE lets keys from the file replace existing ones.",
        handler: hooks::reload,
    },
    Tool {
        name: "replicate",
        arguments: 3..=usize::MAX,
        usage: "REPLICATE <arg> [<arg> ...]",
        about: "Sends a command only to the replicas, whose data then differs from this server's.",
        handler: hooks::replicate,
    },
    Tool {
        name: "replybuffer",
        arguments: 4..=4,
        usage: "REPLYBUFFER <PEAK-RESET-TIME <NEVER|RESET|milliseconds> | RESIZING <0|1>>",
        about: "Has no effect, and exists for test suites of Redis.",
        handler: hooks::reply_buffer,
    },
    Tool {
        name: "set-active-expire",
        arguments: 3..=3,
        usage: "SET-ACTIVE-EXPIRE <0|1>",
        about: "Turns the active expiry of keys on or off.",
        handler: |call| hooks::switch(call, |engine, on| engine.active_expire = on),
    },
    Tool {
        name: "set-disable-deny-scripts",
        arguments: 3..=3,
        usage: "SET-DISABLE-DENY-SCRIPTS <0|1>",
        about: "Allows scripts to call commands that are normally denied in scripts.",
        handler: |call| hooks::switch(call, |engine, on| engine.debug.allows_all_in_scripts = on),
    },
    Tool {
        name: "set-skip-checksum-validation",
        arguments: 3..=3,
        usage: "SET-SKIP-CHECKSUM-VALIDATION <0|1>",
        about: "Turns the checksum validation of RDB files and RESTORE payloads off or on.",
        handler: |call| hooks::switch(call, |engine, on| engine.debug.skips_checksums = on),
    },
    Tool {
        name: "sleep",
        arguments: 3..=3,
        usage: "SLEEP <seconds>",
        about: "Blocks the whole server for a number of seconds.",
        handler: hooks::sleep,
    },
    Tool {
        name: "slotmigration",
        arguments: 4..=4,
        usage: "SLOTMIGRATION <PREVENT-PAUSE|PREVENT-FAILOVER> <0|1>",
        about: "Holds atomic slot migrations before the source pauses, or before the target takes the slots.",
        handler: cluster::hold_migrations,
    },
    Tool {
        name: "stringmatch-len",
        arguments: 4..=4,
        usage: "STRINGMATCH-LEN <pattern> <string>",
        about: "Returns 1 if a glob-style pattern matches a string, otherwise 0.",
        handler: hooks::match_pattern,
    },
    Tool { name: "help", arguments: 2..=2, usage: "HELP", about: "Prints this help.", handler: show_help },
];

fn debug(call: &mut Call<'_>) -> Result<(), Failure> {
    let fits = |tool: &&Tool| call.arg_is(1, tool.name) && tool.arguments.contains(&call.len());
    match TOOLS.iter().find(fits) {
        Some(tool) => (tool.handler)(call),
        None => Err(Failure::subcommand("debug", call.arg(1))),
    }
}

fn show_help(call: &mut Call<'_>) -> Result<(), Failure> {
    help::write(call, "DEBUG", TOOLS.iter().map(|tool| (tool.usage, tool.about)));
    Ok(())
}

fn error(call: &mut Call<'_>) -> Result<(), Failure> {
    Err(Failure::new(call.arg(2)))
}

/// Whether a word is a number other than 0, parsed like C's `atoi`: a word that is not a number counts as 0.
/// Test suites rely on this.
fn is_nonzero(word: &[u8]) -> bool {
    word.iter()
        .skip_while(|byte| b" +-".contains(byte))
        .take_while(|b| b.is_ascii_digit())
        .any(|b| *b != b'0')
}
