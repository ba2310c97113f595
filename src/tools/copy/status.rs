//! What the INFO of a primary says about a copy, and what two of them say about the time between. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use seawall_engine::command::Flag;

use crate::deployment::coverage::Gone;
use crate::regions;
use crate::replies::{Fields, KeyCount};
use crate::restore::room::bytes_until_eviction;

/// A server has a buffer of this size for the replies to each client anyway.
const REPLY_BUFFER_BYTES: usize = 16 << 10;
/// What a server needs for a request and its reply, beside the name and the value.
const REPLY_OVERHEAD_BYTES: usize = 64;
/// The commands with which a copy writes keys.
const OWN_COMMANDS: [&str; 2] = ["restore", "unlink"];
/// They change whole databases, and name no keys.
const DATABASE_COMMANDS: [&str; 3] = ["flushall", "flushdb", "swapdb"];
/// They move keys between the nodes of a cluster.
const MIGRATION_COMMANDS: [&str; 2] = ["migrate", "restore-asking"];
/// Frequent writes that remove no key. Any other write counts as one that may.
const ADDING_COMMANDS: &str = "append decr decrby geoadd getset hincrby hincrbyfloat hmset hset hsetnx incr incrby \
    incrbyfloat json.set lpush lset mset msetnx pfadd psetex restore rpush sadd set setbit setex setnx setrange \
    ts.add xadd zadd zincrby";

/// The commands that write keys, in lower case.
static WRITE_COMMANDS: LazyLock<BTreeSet<String>> = LazyLock::new(|| {
    let table = seawall_commands::table();
    let writing = table.names().filter(|(_, id)| table.row(*id).has(Flag::Write));
    writing
        .map(|(name, _)| String::from_utf8_lossy(name).to_lowercase())
        // BLESS changes no value, and the copy sends it too.
        .filter(|it| !is_definition(it) && !it.starts_with("bless"))
        .collect()
});

/// Whether a writing command is for the definitions of search. A cluster passes the copy's own on to all primaries.
fn is_definition(command: &str) -> bool {
    command.strip_prefix("ft.").is_some_and(|rest| !matches!(rest, "add" | "del" | "sugadd" | "sugdel"))
}

/// INFO with the section `commandstats`, if the server gives that.
#[derive(Clone, Default)]
pub struct Status(pub Fields);

impl Status {
    pub fn count(&self, field: &str) -> u64 {
        self.0.number(field).unwrap_or(0)
    }

    /// How many replies of this size may be requested at once. They count against `maxmemory`, and may take a quarter
    /// of the room of a server that evicts.
    pub fn fitting_replies(&self, bytes: usize) -> usize {
        let room = bytes_until_eviction(&self.0).map_or(usize::MAX, |it| it as usize / 4);
        (room.max(REPLY_BUFFER_BYTES) / (bytes + REPLY_OVERHEAD_BYTES)).max(1)
    }

    pub fn is_primary(&self) -> bool {
        let is_elected = self.0.get("group_state").is_none_or(|state| state == "primary");
        self.0.is("role", "master") && is_elected && !self.0.is("loading", "1")
    }

    pub fn is_region(&self) -> bool {
        regions::name(&self.0).is_some()
    }

    /// Whether clients may have written in other regions. Their commands are not counted here.
    pub fn has_peer_writes_since(&self, before: &Status) -> bool {
        match self.0.number::<u64>("region_received_writes") {
            Some(count) => count > before.count("region_received_writes"),
            None => !regions::present_peers(&self.0).is_empty(),
        }
    }

    /// The databases that have keys.
    pub fn databases(&self) -> BTreeMap<u64, KeyCount> {
        self.0.key_counts().collect()
    }

    fn calls(&self, counts: impl Fn(&str) -> bool) -> u64 {
        let is_counted =
            |name: &str| name.strip_prefix("cmdstat_").is_some_and(|it| counts(&it.to_lowercase()));
        self.0.0.iter().filter(|(name, _)| is_counted(name)).map(|(_, list)| listed(list, "calls=")).sum()
    }

    /// The calls of the commands with which a copy writes, by any client.
    pub fn copy_calls(&self) -> u64 {
        self.calls(|name| OWN_COMMANDS.contains(&name))
    }

    /// The calls of all other commands that change keys.
    pub fn other_write_calls(&self) -> u64 {
        self.calls(|it| {
            WRITE_COMMANDS.contains(it) && !OWN_COMMANDS.contains(&it) && !MIGRATION_COMMANDS.contains(&it)
        })
    }

    /// A proxy may not count expired keys. Then a lower count of keys is all that shows them.
    pub fn gone_since(&self, before: &Status) -> Gone {
        let growth = |field| self.count(field).saturating_sub(before.count(field));
        Gone {
            expired: growth("expired_keys"),
            evicted: growth("evicted_keys"),
            deleted: self.deleted_since(before),
        }
    }

    /// Each deleted key counts as a change. Where that count is missing or was reset, only the keys show writes.
    fn deleted_since(&self, before: &Status) -> u64 {
        let may_delete =
            |it: &str| WRITE_COMMANDS.contains(it) && !ADDING_COMMANDS.split(' ').any(|own| own == it);
        let changes = |status: &Status| status.0.number::<u64>("rdb_changes_since_last_save");
        let counts_all_calls = before.calls(|_| true) > 0 && !self.is_region();
        match changes(self).zip(changes(before)).filter(|_| !self.has_saved_since(before)) {
            _ if counts_all_calls && self.calls(may_delete) == before.calls(may_delete) => 0,
            Some((now, then)) if now >= then => now - then,
            _ if self.databases() == before.databases() => 0,
            _ => u64::MAX,
        }
    }

    fn has_saved_since(&self, before: &Status) -> bool {
        ["rdb_saves", "rdb_last_save_time"].iter().any(|field| self.0.get(field) != before.0.get(field))
    }

    /// Whether CLIENT PAUSE holds up writes. `None` if the server does not tell.
    pub fn is_paused(&self) -> Option<bool> {
        self.0.get("paused_actions").map(|actions| actions != "none")
    }

    pub fn has_replaced_database_since(&self, before: &Status) -> bool {
        let calls = |status: &Status| status.calls(|name| DATABASE_COMMANDS.contains(&name));
        calls(self) > calls(before)
    }

    /// Whether clients have written. `None` if the count of changes does not tell: a save resets it, and an expiry
    /// can raise it.
    fn is_written_since(&self, before: &Status) -> Option<bool> {
        let changes = |status: &Status| status.0.number::<u64>("rdb_changes_since_last_save");
        let are_same = |fields: &[&str]| fields.iter().all(|field| self.0.get(field) == before.0.get(field));
        let has_changes = changes(self)? != changes(before)?;
        let is_unambiguous = !has_changes || are_same(&["expired_keys", "expired_subkeys", "expired_fields"]);
        (is_unambiguous && !self.has_saved_since(before)).then_some(has_changes)
    }
}

/// Whether clients have written to any of these primaries. `None` if that is not known.
pub fn is_written(before: &[Status], now: &[Status]) -> Option<bool> {
    let each: Vec<_> = now.iter().zip(before).map(|(now, before)| now.is_written_since(before)).collect();
    if each.contains(&Some(true)) { Some(true) } else { (!each.contains(&None)).then_some(false) }
}

/// A number in `name=1,other=2`.
fn listed(list: &str, prefix: &str) -> u64 {
    list.split(',').find_map(|pair| pair.strip_prefix(prefix)?.parse().ok()).unwrap_or(0)
}
