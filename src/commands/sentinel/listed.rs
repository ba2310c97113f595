//! SENTINEL MASTERS, MASTER, REPLICAS and SENTINELS: the state of what is monitored.

use seawall_base::protocol::reply::Reply;
use seawall_base::time::Monotonic;
use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};
use seawall_ha::sentinel::{Group, Sentinel};

use super::asked::sentinel;
use super::fields::Fields;
use super::shared::{NO_SUCH_GROUP, SUBCOMMAND};

pub(super) const MASTERS: Command = Command {
    name: "sentinel|masters",
    arity: 2,
    summary: "Describes the primary of every group.",
    complexity: "O(N) where N is the number of masters",
    handler: masters,
    ..SUBCOMMAND
};

pub(super) const PRIMARIES: Command = Command {
    name: "sentinel|primaries",
    since: "8.0.0",
    summary: "Valkey's name for MASTERS.",
    complexity: "O(N) where N is the number of primaries",
    ..MASTERS
};

pub(super) const MASTER: Command = Command {
    name: "sentinel|master",
    arity: 3,
    summary: "Describes the primary of one group.",
    syntax: "master-name",
    handler: master,
    ..SUBCOMMAND
};

pub(super) const PRIMARY: Command = Command {
    name: "sentinel|primary",
    since: "8.0.0",
    summary: "Valkey's name for MASTER.",
    syntax: "primary-name",
    ..MASTER
};

pub(super) const REPLICAS: Command = Command {
    name: "sentinel|replicas",
    arity: 3,
    since: "5.0.0",
    summary: "Describes the replicas of a group.",
    complexity: "O(N) where N is the number of replicas",
    syntax: "master-name",
    handler: replicas,
    ..SUBCOMMAND
};

pub(super) const SLAVES: Command =
    Command { name: "sentinel|slaves", since: "2.8.0", summary: "The older name for REPLICAS.", ..REPLICAS };

pub(super) const SENTINELS: Command = Command {
    name: "sentinel|sentinels",
    arity: 3,
    summary: "Describes the other sentinels of a group.",
    complexity: "O(N) where N is the number of Sentinels",
    syntax: "master-name",
    handler: sentinels,
    ..SUBCOMMAND
};

fn masters(call: &mut Call<'_>) -> Result<(), Failure> {
    let at = call.now.mono;
    let sentinel = sentinel(call)?;
    let now = sentinel.time(at);
    let all: Vec<Fields> = sentinel.groups().map(|group| Fields::of_primary(sentinel, group, now)).collect();
    write_all(&mut call.reply, &all);
    Ok(())
}

fn master(call: &mut Call<'_>) -> Result<(), Failure> {
    let fields = describe(call, Fields::of_primary)?;
    fields.write(&mut call.reply);
    Ok(())
}

fn replicas(call: &mut Call<'_>) -> Result<(), Failure> {
    let all: Vec<Fields> = describe(call, |sentinel, group, now| {
        let announced = group.listed().filter(|(_, server)| server.info().is_announced);
        announced.map(|(id, server)| Fields::of_replica(sentinel, group, id, server, now)).collect()
    })?;
    write_all(&mut call.reply, &all);
    Ok(())
}

fn sentinels(call: &mut Call<'_>) -> Result<(), Failure> {
    let all: Vec<Fields> = describe(call, |sentinel, group, now| {
        group
            .members()
            .filter_map(|(id, member)| Fields::of_sentinel(sentinel, group, id, member, now))
            .collect()
    })?;
    write_all(&mut call.reply, &all);
    Ok(())
}

/// Reads something of the group that the request names.
fn describe<T>(
    call: &mut Call<'_>,
    read: impl FnOnce(&Sentinel, &Group, Monotonic) -> T,
) -> Result<T, Failure> {
    let name = String::from_utf8_lossy(call.arg(2)).into_owned();
    let at = call.now.mono;
    let sentinel = sentinel(call)?;
    let now = sentinel.time(at);
    let group = sentinel.group(&name).ok_or(NO_SUCH_GROUP)?;
    Ok(read(sentinel, group, now))
}

fn write_all(reply: &mut Reply<'_>, all: &[Fields]) {
    reply.array(all.len());
    all.iter().for_each(|fields| fields.write(reply));
}
