//! SENTINEL FORGET.

use seawall_base::text::number::parse_i64;
use seawall_engine::command::Command;
use seawall_engine::{Call, Failure, Flow, Job};
use seawall_ha::sentinel::Address;

use super::asked::sentinel;
use super::shared::{NO_SUCH_GROUP, SUBCOMMAND};

pub(super) const FORGET: Command = Command {
    name: "sentinel|forget",
    arity: 5,
    summary: "Forgets the replica or sentinel of a group that has this address.",
    complexity: "O(N) where N is the number of replicas and sentinels of the group",
    syntax: "master-name ip port",
    handler: forget,
    ..SUBCOMMAND
};

fn forget(call: &mut Call<'_>) -> Result<(), Failure> {
    let port = parse_i64(call.arg(4)).and_then(|port| u16::try_from(port).ok());
    let port = port.ok_or(Failure::fixed("ERR Invalid port number"))?;
    let [name, host] = [2, 3].map(|i| String::from_utf8_lossy(call.arg(i)).into_owned());
    let sentinel = sentinel(call)?;
    let forgotten = sentinel.forget(&name, &Address::new(&host, port)).ok_or(NO_SUCH_GROUP)?;
    let change = sentinel.saves().last();
    let reply = format!(":{forgotten}\r\n").into_bytes();
    call.then(Flow::Job(Job::SentinelSaved(change, [reply, super::changed::NOT_SAVED.to_vec()])));
    Ok(())
}
