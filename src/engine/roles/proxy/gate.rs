//! The gate for forwarded sessions. It is part of the gate of a group, and comes first there.

use seawall_base::hash_slot::hash_slot;
use seawall_base::sometimes;

use super::channels::subscribes_to_notifications;
use super::forwarded::{Forwarded, Stage};
use super::routing::needs_all_shards;
use super::scripts::brings_script;
use crate::command::table::Row;
use crate::command::{Flag, Group};
use crate::request::gates::Verdict::{Pass, Refuse};
use crate::request::gates::{Admission, Verdict};
use crate::roles::strong::gate::CROSS_SLOT;
use crate::{Engine, Failure};

/// The administrative commands that only report, or that concern clients. A failover makes none of them run where it
/// should not.
const ALLOWED: &str = "acl|dryrun acl|getuser acl|list acl|log acl|users audit|recent backup|list backup|status \
    client|kill client|list client|no-evict client|unblock commandlog|get commandlog|len config|get ft._list group|info \
    hotkeys|get lastsave latency|doctor latency|graph latency|histogram latency|history latency|latest module|list \
    pfselftest role slowlog|get slowlog|len";
/// These would show libraries the members, or hand the connection to another protocol.
const OF_MEMBERS: [&str; 3] = ["proxy", "sentinel", "shard"];
/// These need a session that stays at one shard.
const NOT_IN_CLUSTER: [&str; 4] = ["client|reply", "client|tracking", "himport", "ssubscribe"];
/// A single server has these, and refuses them.
const OF_CLUSTERS: [&str; 4] = ["asking", "cluster", "readonly", "readwrite"];

const NO_CLUSTER: Failure = Failure::fixed("ERR This instance has cluster support disabled");
const FEED_OF_ONE_SHARD: Failure =
    Failure::fixed("ERR Each shard has a change feed of its own. Read it at the data ports");
const NOTIFICATIONS_OF_ONE_SHARD: Failure = Failure::fixed(
    "ERR Each shard sends keyspace notifications of its own. Subscribe to them at the data ports",
);

/// `None` if the gates of the shard and of the group decide.
pub(crate) fn admit(admission: &Admission<'_>, forwarded: &Forwarded) -> Option<Verdict> {
    let &Admission { engine, session, row, now, .. } = admission;
    if let Err(failure) = check_command(engine, row) {
        return Some(Refuse(failure));
    }
    // Without the failover, neither these requests nor one that was blocked already would have got BUSY.
    let is_repeated = matches!(forwarded.stage, Stage::Restoring(_)) || !forwarded.has_blocked_for.is_zero();
    let awaits_script = is_repeated && engine.is_script_suspended();
    if awaits_script
        || admission.intent.may_replicate() && !admission.is_queued() && awaits_proxy(engine, forwarded)
    {
        sometimes!("proxy: write waits for an acknowledgement", !awaits_script);
        return Some(engine.wait_until_woken(now.mono));
    }
    // The log takes no script during a pause, and the next primary would answer EVALSHA with NOSCRIPT.
    if engine.pause.active(now.mono).is_some()
        && !admission.is_queued()
        && brings_script(&engine.proxies.table, row.command.name, admission.request)
    {
        return Some(engine.wait_until_woken(now.mono));
    }
    match engine.strong.is_enabled {
        true if subscribes_to_notifications(row.command.name, admission.request) => {
            Some(Refuse(NOTIFICATIONS_OF_ONE_SHARD))
        }
        // A later gate refuses it, whatever its keys are.
        true if session.is_subscriber() && !row.has(Flag::Subscriber) => Some(Pass),
        true => check_in_cluster(admission).err().map(Refuse),
        false => None,
    }
}

/// Whether the note of a write would lack earlier replies, or would make the table too large.
pub(crate) fn awaits_proxy(engine: &Engine, forwarded: &Forwarded) -> bool {
    forwarded.unlogged.has_gap() || engine.proxies.is_full_for(forwarded.name.proxy)
}

fn check_command(engine: &Engine, row: &Row) -> Result<(), Failure> {
    let command = row.command;
    let is_of_one_server = match command.name {
        _ if !matches!(command.group, Group::Server | Group::Cluster | Group::Sentinel)
            && !row.has(Flag::Admin) =>
        {
            row.has(Flag::Migrates)
        }
        "acl|setuser" | "acl|deluser" => !engine.config.shares_users(),
        _ if OF_CLUSTERS.contains(&command.parent_name()) => return Err(NO_CLUSTER),
        _ if OF_MEMBERS.contains(&command.parent_name()) => true,
        name => row.has(Flag::Admin) && !ALLOWED.split(' ').any(|it| it.eq_ignore_ascii_case(name)),
    };
    if is_of_one_server { Err(for_data_port(engine, row)) } else { Ok(()) }
}

#[cold]
fn for_data_port(engine: &Engine, row: &Row) -> Failure {
    let primary = engine.directory.as_ref().and_then(|directory| directory.primary.as_ref());
    let example = primary.map(|address| format!(", such as {address}")).unwrap_or_default();
    let name = row.command.name;
    Failure::new(format!(
        "ERR '{name}' is not available at a proxy. Send it to the data port of a member{example}"
    ))
}

fn check_in_cluster(admission: &Admission<'_>) -> Result<(), Failure> {
    let &Admission { engine, row, request, .. } = admission;
    let command = row.command;
    if NOT_IN_CLUSTER.iter().any(|name| [command.name, command.parent_name()].contains(name)) {
        return Err(Failure::new(format!(
            "ERR '{}' is not available at the proxy of a cluster",
            command.name
        )));
    }
    // A transaction runs at one shard, where such a command would see or change only a part of the data.
    if admission.is_queued() && needs_all_shards(command.name) {
        return Err(CROSS_SLOT);
    }
    let Some((key, _)) = command.keys_of(request).next() else { return Ok(()) };
    if engine.feed.is_named(&engine.config.feed, command, key) {
        return Err(FEED_OF_ONE_SHARD);
    }
    // A redirection would move the whole transaction back and forth.
    let is_of_transaction = admission.is_queued() || command.name == "watch";
    let differs = |slot: u16| {
        !engine.strong.serves(slot) && slot_of_transaction(admission).is_some_and(|it| it != slot)
    };
    if is_of_transaction && differs(hash_slot(key)) { Err(CROSS_SLOT) } else { Ok(()) }
}

/// The slot of the first key that the session watches, or has queued.
fn slot_of_transaction(&Admission { engine, session, .. }: &Admission<'_>) -> Option<u16> {
    let queued = session.transaction.iter().flat_map(|transaction| &transaction.queue);
    let keys = queued
        .filter_map(|it| engine.table.row(it.prepared.command?).command.keys_of(it.request.request()).next());
    session.watch.keys.iter().map(|(_, key)| &key[..]).chain(keys.map(|(key, _)| key)).next().map(hash_slot)
}
