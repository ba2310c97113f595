//! What the scenarios of proxies need to know of servers, and the invariants of their notes in a group's log.

use std::cell::Cell;
use std::time::Duration;

use memchr::memmem;
use seawall_base::protocol::request::Request;
use seawall_engine::{Call, Engine};
use seawall_ha::proxy::{Message, Note, Space, Table, is_note};
use seawall_runtime::Monotonic;

use crate::environment::NodeId;
use crate::events::{Finding, Rule, quoted};
use crate::server;

const SAME_BATCH: Rule =
    Rule::new("reply-with-write", "The log has the reply to a proxy's write in the batch of that write.")
        .of("P22");
const SAME_TABLE: Rule =
    Rule::new("same-replies", "A member remembers exactly the replies that its log has not released.")
        .of("P22");

/// A part of the names of keys that only the clients of proxies write.
pub const NOTED: &str = "proxied:";

thread_local!(static IS_FORCED: Cell<bool> = const { Cell::new(false) });
thread_local!(static KILLS: Cell<u64> = const { Cell::new(0) });

/// Call it after each handler of a server.
pub(crate) fn after_command(name: &str, call: &Call<'_>) {
    let kills_clients = name == "client|kill" && call.request.iter().any(|word| word == b"normal");
    KILLS.set(KILLS.get() + u64::from(kills_clients && call.engine.is_serving_group()));
}

/// Notes that an operator has sent GROUP FORCE.
pub(crate) fn note_force() {
    IS_FORCED.set(true);
}

/// Whether an operator has sent GROUP FORCE in this run.
pub fn is_forced() -> bool {
    IS_FORCED.get()
}

/// How often CLIENT KILL has closed the ordinary clients of a primary.
pub fn kills() -> u64 {
    KILLS.get()
}

/// Whether the server of this machine has begun an orderly stop.
pub fn is_stopping(machine: NodeId) -> bool {
    server::inspect(machine, |engine| engine.shutdown.is_under_way()) == Some(true)
}

/// The bytes of the replies that a primary remembers for the proxies that it has heard within a time.
pub fn reply_bytes(primary: NodeId, now: Monotonic, within: Duration) -> Option<usize> {
    server::inspect(primary, |Engine { proxies, .. }| {
        let heard = proxies
            .table()
            .proxies()
            .filter(|(proxy, _)| now - proxies.heard_at(*proxy).unwrap_or(now) <= within);
        heard.map(|(proxy, _)| proxies.table().reply_bytes_of(proxy)).sum()
    })
}

/// Applies a command of a group's log to a table.
pub(crate) fn apply(table: &mut Table, command: Request<'_>) {
    let is = |name: &str| command.arg(0).eq_ignore_ascii_case(name.as_bytes());
    match command.len() {
        2 if is("ping") && is_note(command.arg(1)) => {
            Note::parse(command.arg(1)).into_iter().for_each(|it| table.apply(it))
        }
        3 if is("publish") || is("spublish") => {
            let space = if is("publish") { Space::Channels } else { Space::Shards };
            table.keep_message(Message { space, channel: command.arg(1), text: command.arg(2) })
        }
        _ => {}
    }
}

/// Compares a member's table with the one that the log gives. Members may keep their messages in other chunks.
pub(crate) fn check_table(own: &Table, right: &Table) -> Option<Finding> {
    let is_compared = |text: &Vec<u8>| !matches!(Note::parse(text), Some(Note::Messages { .. }));
    let [own, right] = [own, right].map(|table| Vec::from_iter(table.notes().take_while(is_compared)));
    let at = (0..own.len().max(right.len())).find(|at| own.get(*at) != right.get(*at))?;
    let [own, right] = [own, right].map(|notes| notes.get(at).map_or("nothing".into(), |note| quoted(note)));
    Some(SAME_TABLE.broken(format!("its table of replies has {own} where the log gives {right}")))
}

/// Checks that a batch of the log has a note if it writes a key of the proxies' clients.
pub(crate) fn check_batch<'a>(mut commands: impl Iterator<Item = Request<'a>> + Clone) -> Option<Finding> {
    let key = commands.clone().filter_map(|it| it.iter().nth(1)).find(|key| is_noted(key))?;
    let text = || format!("the batch that writes {} has no note with its reply", quoted(key));
    (!commands.any(|it| it.iter().nth(1).is_some_and(is_note))).then(|| SAME_BATCH.broken(text()).key(key))
}

fn is_noted(key: &[u8]) -> bool {
    key.starts_with(b"unnoted:") && memmem::find(key, NOTED.as_bytes()).is_some()
}
