//! REGION: the peers of an active-active region, and its cells.

use seawall_engine::command::{Category, Command, DataUse, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO};
use seawall_engine::regions::{self, commands};
use seawall_engine::{Call, Failure};

use crate::{help, timeout};

const SUBCOMMAND: Command = Command {
    flags: &[Flag::Admin, Flag::NoScript, Flag::Loading, Flag::Stale],
    group: Group::Server,
    since: "7.2.0",
    ..Command::DEFAULT
};

pub(super) const REGION: Command = Command {
    name: "region",
    arity: -2,
    data_use: DataUse::ByFlags,
    flags: &[],
    summary: "Inspects and changes the active-active region of this server.",
    complexity: "Depends on subcommand.",
    subcommands: &[
        Command {
            name: "region|apply",
            arity: -3,
            flags: &[Flag::Write, Flag::Admin, Flag::NoScript, Flag::NoMulti],
            summary: "Applies a record of the AOF or the primary (internal command).",
            complexity: "O(N) with the size of the record",
            syntax: "part [part ...]",
            handler: commands::apply,
            ..SUBCOMMAND
        },
        Command {
            name: "region|explain",
            arity: -3,
            flags: &[Flag::ReadOnly],
            keys: &[KeySpec::one(2, &[RO, ACCESS])],
            categories: &[Category::Keyspace],
            summary: "Shows up to 1000 cells of a key or an element: which region has written what.",
            syntax: "key [element]",
            handler: |call| if call.len() > 4 { Err(Failure::SYNTAX) } else { regions::explain(call) },
            ..SUBCOMMAND
        },
        Command {
            name: "region|forget",
            arity: 3,
            summary: "Removes a peer of this server. A primary also removes that region from the deployment.",
            syntax: "name",
            handler: forget,
            ..SUBCOMMAND
        },
        Command {
            name: "region|help",
            arity: 2,
            flags: &[Flag::Loading, Flag::Stale],
            summary: "Prints this help.",
            handler: help::of_container,
            ..SUBCOMMAND
        },
        Command {
            name: "region|peer",
            arity: -4,
            summary: "Adds a peer to this server, or replaces its addresses. A primary also admits a removed region again.",
            syntax: "name address [address ...]",
            handler: peer,
            ..SUBCOMMAND
        },
        Command {
            name: "region|sync",
            arity: -6,
            flags: &[Flag::Admin, Flag::NoScript, Flag::Stale, Flag::NoMulti],
            summary: "Sends this region's writes to a peer (internal command).",
            syntax: "version reader sender databases",
            handler: commands::sync,
            ..SUBCOMMAND
        },
        Command {
            name: "region|wait",
            arity: 4,
            flags: &[],
            categories: &[Category::Connection],
            summary: "Waits until peers have applied all that this server has, and returns their number.",
            syntax: "numpeers timeout",
            handler: wait,
            ..SUBCOMMAND
        },
    ],
    ..SUBCOMMAND
};

fn wait(call: &mut Call<'_>) -> Result<(), Failure> {
    commands::check_enabled(call)?;
    let (wanted, timeout) = (call.integer(2)?.max(0) as usize, timeout::millis(call, 3)?);
    commands::wait(call, wanted, timeout)
}

fn peer(call: &mut Call<'_>) -> Result<(), Failure> {
    commands::check_enabled(call)?;
    if call.request.iter_from(2).any(|word| word.is_empty() || word.contains(&b',')) {
        return Err(Failure::SYNTAX);
    }
    let mut peers = other_peers(call);
    peers.push(Vec::from_iter(call.request.iter_from(2)).join(&b' '));
    set_peers(call, &peers)?;
    regions::set_membership(call.engine, &String::from_utf8_lossy(call.arg(2)), true, call.now)?;
    call.reply.ok();
    Ok(())
}

fn forget(call: &mut Call<'_>) -> Result<(), Failure> {
    commands::check_enabled(call)?;
    let (peers, name) = (other_peers(call), String::from_utf8_lossy(call.arg(2)));
    if peers.len() == call.config().region.peers.len() && !commands::is_unlisted_member(call, &name) {
        return Err(Failure::fixed("ERR No such peer"));
    }
    regions::set_membership(call.engine, &name, false, call.now)?;
    set_peers(call, &peers)?;
    call.reply.ok();
    Ok(())
}

/// The lines of the peers that the request does not name.
fn other_peers(call: &Call<'_>) -> Vec<Vec<u8>> {
    let others = call.config().region.peers.iter().filter(|peer| peer.name.as_bytes() != call.arg(2));
    others.map(|peer| peer.to_string().into_bytes()).collect()
}

fn set_peers(call: &mut Call<'_>, peers: &[Vec<u8>]) -> Result<(), Failure> {
    call.set_parameter("region-peer", &peers.join(&b','))?;
    regions::update(call.engine, call.now);
    Ok(())
}
