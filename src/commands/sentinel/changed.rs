//! Commands that change what is monitored, and how. They reply when the change is on disk.

use seawall_base::text::number::parse_i64;
use seawall_engine::command::Command;
use seawall_engine::{Call, Failure, Flow, Job};
use seawall_ha::sentinel::{Address, Change, has_control_characters};

use super::asked::sentinel;
use super::shared::{NO_SUCH_GROUP, SUBCOMMAND};

pub(super) const FLUSHCONFIG: Command = Command {
    name: "sentinel|flushconfig",
    arity: 2,
    summary: "Saves the sentinel's state to its file now.",
    handler: flush_config,
    ..SUBCOMMAND
};

pub(super) const MONITOR: Command = Command {
    name: "sentinel|monitor",
    arity: 6,
    summary: "Adds a group, with the address of its primary and its quorum.",
    syntax: "name ip port quorum",
    handler: monitor,
    ..SUBCOMMAND
};

pub(super) const REMOVE: Command = Command {
    name: "sentinel|remove",
    arity: 3,
    summary: "Removes a group from this sentinel.",
    syntax: "master-name",
    handler: remove,
    ..SUBCOMMAND
};

pub(super) const RESET: Command = Command {
    name: "sentinel|reset",
    arity: 3,
    summary: "Forgets the replicas and sentinels of the matching groups, and discovers them again.",
    complexity: "O(N) where N is the number of monitored masters",
    syntax: "pattern",
    handler: reset,
    ..SUBCOMMAND
};

pub(super) const SET: Command = Command {
    name: "sentinel|set",
    arity: -5,
    summary: "Sets options of a group.",
    syntax: "master-name option value [option value ...]",
    handler: set,
    ..SUBCOMMAND
};

/// The error if the configuration file cannot be written.
pub(super) const NOT_SAVED: &[u8] = b"-ERR Failed to save config file. Check server logs.\r\n";

/// Replies `+OK` as soon as the change is on disk.
pub(super) fn confirm(call: &mut Call<'_>, change: Change) {
    call.then(Flow::Job(Job::SentinelSaved(change, [b"+OK\r\n".to_vec(), NOT_SAVED.to_vec()])));
}

fn flush_config(call: &mut Call<'_>) -> Result<(), Failure> {
    let change = sentinel(call)?.request_save();
    confirm(call, change);
    Ok(())
}

fn monitor(call: &mut Call<'_>) -> Result<(), Failure> {
    let quorum = parse_i64(call.arg(5)).ok_or(Failure::fixed("ERR Invalid quorum"))?;
    let port = parse_i64(call.arg(4)).ok_or(Failure::fixed("ERR Invalid port"))?;
    if quorum <= 0 {
        return Err(Failure::fixed("ERR Quorum must be 1 or greater."));
    }
    if has_control_characters(call.arg(2)) || call.arg(2).contains(&b',') {
        // Hello messages separate their fields by commas.
        return Err(Failure::fixed("ERR The name must not contain control characters or commas"));
    }
    let [name, host] = [2, 3].map(|at| String::from_utf8_lossy(call.arg(at)).into_owned());
    let at = call.now.mono;
    let sentinel = sentinel(call)?;
    let address = Address::new(&host, u16::try_from(port).unwrap_or(0));
    let is_name = sentinel.settings().resolve_hostnames && is_host_name(&host);
    if address.ip.is_none() && !is_name {
        return Err(Failure::fixed("ERR Invalid IP address or hostname specified"));
    }
    if u16::try_from(port).is_err() {
        return Err(Failure::fixed("ERR Invalid port number."));
    }
    if sentinel.group(&name).is_some() {
        return Err(Failure::fixed("ERR Duplicate master name."));
    }
    let change = sentinel.monitor(&name, address, u32::try_from(quorum).unwrap_or(u32::MAX), at);
    confirm(call, change);
    Ok(())
}

/// Whether a text can be a host name. It is looked up later, since that takes time.
fn is_host_name(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(&byte))
}

fn remove(call: &mut Call<'_>) -> Result<(), Failure> {
    let name = String::from_utf8_lossy(call.arg(2)).into_owned();
    let change = sentinel(call)?.remove(&name).ok_or(NO_SUCH_GROUP)?;
    confirm(call, change);
    Ok(())
}

fn reset(call: &mut Call<'_>) -> Result<(), Failure> {
    let pattern = call.arg(2);
    let at = call.now.mono;
    let sentinel = sentinel(call)?;
    let count = sentinel.reset(pattern, at);
    let change = sentinel.saves().last();
    let reply = format!(":{count}\r\n").into_bytes();
    // As in Redis, a file that cannot be written is no error here.
    call.then(Flow::Job(Job::SentinelSaved(change, [reply.clone(), reply])));
    Ok(())
}

fn set(call: &mut Call<'_>) -> Result<(), Failure> {
    let name = String::from_utf8_lossy(call.arg(2)).into_owned();
    let words: Vec<&[u8]> = call.request.iter_from(3).collect();
    let at = call.now.mono;
    let result = sentinel(call)?.set(&name, &words, at).ok_or(NO_SUCH_GROUP)?;
    let change = result.map_err(|refusal| Failure::new(format!("ERR {refusal}")))?;
    confirm(call, change);
    Ok(())
}
