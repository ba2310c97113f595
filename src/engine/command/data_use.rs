//! Which commands may show or change data: keys and functions.
//!
//! Redis's flags do not tell. A function with `no-writes` has none of those for reads and writes, and reads keys. So
//! this lists the commands that use no data, and a new command counts as using them until it is listed.

use super::command_flags::{Flag, Group, Intent};

/// Beside those for administration, connections, publish/subscribe and transactions. A name covers its subcommands.
const WITHOUT_DATA: &[&str] = &[
    "acl",
    "asking",
    "backup",
    "cluster",
    "command",
    "commandlog",
    "config",
    "function|kill",
    "function|stats",
    "group",
    "himport|discard",
    "himport|discardall",
    "himport|prepare",
    "hotkeys",
    "info",
    "lastsave",
    "latency",
    "memory",
    "module",
    "readonly",
    "readwrite",
    "role",
    "script",
    "sentinel",
    "shard",
    "slowlog",
    "time",
];

/// Whether a command with these bits of flags may show or change data.
pub(super) fn uses_data(name: &str, group: Group, flags: u32) -> bool {
    let (intent, parent) = (Intent::of(flags), name.split('|').next().unwrap_or(name));
    let is_listed = intent.has_any(Flag::Admin)
        || matches!(group, Group::Connection | Group::PubSub | Group::Transactions)
        || name.ends_with("|help")
        || [name, parent].iter().any(|name| WITHOUT_DATA.contains(name));
    intent.touches_data() || !is_listed
}
