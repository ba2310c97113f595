//! The kinds of records, and which commands get one.

use crate::command::{Command, Flag};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Event {
    Login,
    Denied,
    Admin,
    Write,
    Read,
}

/// Where a command runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Context {
    Toplevel,
    Multi,
    Script,
    Trigger,
}

/// The administrative commands that only report and show no secret, or that servers send each other all the time. Any other
/// is recorded.
const ROUTINE: &str = "acl|dryrun acl|users audit|recent backup|list backup|status client|list client|no-evict \
    cluster|count-failure-reports cluster|getslotmigrations cluster|replicas cluster|slaves commandlog|get commandlog|len \
    ft._export ft._list group|info hotkeys|get lastsave latency|doctor latency|graph \
    latency|histogram latency|history latency|latest module|list pfselftest proxy|attach proxy|renew proxy|slots proxy|watch replconf role sentinel|ckquorum \
    sentinel|get-master-addr-by-name sentinel|get-primary-addr-by-name sentinel|info-cache \
    sentinel|is-master-down-by-addr sentinel|is-primary-down-by-addr sentinel|master sentinel|masters sentinel|myid \
    sentinel|pending-scripts sentinel|primaries sentinel|primary sentinel|replicas sentinel|report sentinel|sentinels \
    sentinel|slaves shard|data shard|info shard|publish shard|state shard|watch slowlog|get slowlog|len";

/// They have neither the flag for administration nor that for writes.
const ALSO_ADMIN: [&str; 3] = ["function|kill", "script|flush", "script|kill"];

impl Event {
    /// Its name in `audit-events` and in records.
    pub fn name(self) -> &'static str {
        ["login", "denied", "admin", "write", "read"][self as usize]
    }

    /// A write without keys changes a whole database, functions or an index. A script is recorded by its commands.
    pub fn of(command: &Command) -> Option<Event> {
        let is_admin = command.has(Flag::Admin)
            || command.has(Flag::Migrates)
            || command.has(Flag::Write) && command.keys.is_empty()
            || ALSO_ADMIN.contains(&command.name);
        match command.name {
            name if ROUTINE.split(' ').any(|it| it.eq_ignore_ascii_case(name)) || name.ends_with("|help") => {
                None
            }
            _ if command.has(Flag::RunsScript) || !command.subcommands.is_empty() => None,
            _ if is_admin => Some(Event::Admin),
            _ if command.has(Flag::Write) => Some(Event::Write),
            _ => command.has(Flag::ReadOnly).then_some(Event::Read),
        }
    }
}

impl Context {
    pub(super) fn name(self) -> &'static str {
        ["toplevel", "multi", "script", "trigger"][self as usize]
    }
}
