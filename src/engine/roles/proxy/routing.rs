//! At the proxy of a strong cluster: finds out where a request belongs.
//!
//! A wrong slot only costs a redirection. So a sidecar needs no module, and a request with a mistake may go anywhere.

use std::collections::BTreeMap;

use seawall_base::hash_slot::{SLOT_COUNT, hash_slot};
use seawall_base::protocol::client::encode;
use seawall_base::protocol::request::Request;
use seawall_ha::proxy::{Merge, Piece, Route, Rule, ScriptUse, Target};

use crate::Sha;
use crate::command::Flag;
use crate::command::table::{CommandTable, Row};
use crate::request::lookup::resolve;

/// Where a request belongs.
pub fn route(table: &CommandTable, request: Request<'_>) -> Route {
    let row = table.find(request.name()).map(|id| table.row(resolve(table, id, &request).0));
    match row.filter(|row| row.arguments.contains(&request.len())) {
        Some(row) => Route { target: target(row, request), script: script_use(row, request) },
        None => Route { target: Target::Home, script: None },
    }
}

fn target(row: &Row, request: Request<'_>) -> Target {
    let merge = |rule| Merge { rule, writes: row.has(Flag::Write) };
    let Some(slot) = first_slot(row, request) else { return keyless_target(row.command.name, merge) };
    match row.command.name {
        "mget" => split(request, 1, merge(Rule::Values)),
        "del" | "unlink" | "exists" | "touch" => split(request, 1, merge(Rule::Sum)),
        "mset" if request.len() % 2 == 1 => split(request, 2, merge(Rule::Same)),
        "watch" => Some(Target::Watch(slot)),
        _ => row.has(Flag::Blocking).then_some(Target::Blocking(slot)),
    }
    .unwrap_or(Target::Slot(slot))
}

fn first_slot(row: &Row, request: Request<'_>) -> Option<u16> {
    if row.command.name == "scan" {
        let cursor = std::str::from_utf8(request.arg(1)).ok().and_then(|text| text.parse::<u64>().ok());
        return Some((cursor.unwrap_or(0) % u64::from(SLOT_COUNT)) as u16);
    }
    row.command.keys_of(request).next().map(|(key, _)| hash_slot(key))
}

/// Whether a command concerns the data of all shards.
pub(super) fn needs_all_shards(command: &str) -> bool {
    let is_for_all =
        || matches!(keyless_target(command, |rule| Merge { rule, writes: false }), Target::All(_));
    command == "scan" || !command.starts_with("script|") && is_for_all()
}

fn keyless_target(command: &str, merge: impl Fn(Rule) -> Merge) -> Target {
    match command {
        "multi" => Target::Multi,
        "exec" | "discard" => Target::EndOfTransaction,
        "unwatch" => Target::Unwatch,
        "reset" => Target::Reset,
        "dbsize" => Target::All(merge(Rule::Sum)),
        "keys" => Target::All(merge(Rule::Joined)),
        "script|exists" => Target::All(merge(Rule::Everywhere)),
        "randomkey" | "script|kill" | "function|kill" => Target::All(merge(Rule::Any)),
        "flushall" | "flushdb" | "script|load" | "script|flush" => Target::All(merge(Rule::Same)),
        "function|load" | "function|delete" | "function|flush" | "function|restore" => {
            Target::All(merge(Rule::Same))
        }
        _ => Target::Home,
    }
}

/// Each key comes with `step` arguments, itself included. `None` if all keys are in one slot.
fn split(request: Request<'_>, step: usize, merge: Merge) -> Option<Target> {
    let slots = || request.iter_from(1).step_by(step).map(hash_slot);
    let first = slots().next()?;
    slots().find(|slot| *slot != first)?;
    let mut places = BTreeMap::<u16, Vec<usize>>::new();
    slots().enumerate().for_each(|(place, slot)| places.entry(slot).or_default().push(place));
    let piece = |(slot, places): (u16, Vec<usize>)| {
        let arguments = places.iter().flat_map(|place| request.iter_from(1 + place * step).take(step));
        let mut encoded = Vec::new();
        encode(&mut encoded, &Vec::from_iter(std::iter::once(request.name()).chain(arguments)));
        Piece { slot, request: encoded, places }
    };
    Some(Target::Split(merge, places.into_iter().map(piece).collect()))
}

fn script_use(row: &Row, request: Request<'_>) -> Option<ScriptUse> {
    match row.command.name {
        "eval" | "eval_ro" => Some(ScriptUse::Sends(Sha::of(request.arg(1)).to_hex().into_bytes())),
        "script|load" => Some(ScriptUse::Sends(Sha::of(request.arg(2)).to_hex().into_bytes())),
        "evalsha" | "evalsha_ro" => Some(ScriptUse::Names(request.arg(1).to_ascii_lowercase())),
        "script|flush" => Some(ScriptUse::Flushes),
        _ => None,
    }
}
