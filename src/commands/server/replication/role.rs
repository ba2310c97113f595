//! ROLE: the node's role in replication.

use seawall_engine::command::{Category, Command, DataUse, Flag, Group};
use seawall_engine::{Call, Failure};
use seawall_ha::replication::{Replica, Upstream};

pub(in crate::server) const ROLE: Command = Command {
    name: "role",
    arity: 1,
    data_use: DataUse::ByFlags,
    flags: &[Flag::NoScript, Flag::Loading, Flag::Stale, Flag::Fast],
    categories: &[Category::Admin, Category::Dangerous],
    group: Group::Server,
    since: "2.8.12",
    summary: "Returns whether the server is a primary or a replica, and its replication offset.",
    handler: role,
    ..Command::DEFAULT
};

fn role(call: &mut Call<'_>) -> Result<(), Failure> {
    if let Some(directory) = call.engine.directory.as_ref().filter(|_| call.engine.config.sentinel.is_some())
    {
        // This is the port on which a member of a group answers as a sentinel.
        call.reply.array(2);
        call.reply.bulk(b"sentinel");
        call.reply.array(1);
        call.reply.bulk(directory.name.as_bytes());
        return Ok(());
    }
    let offset = call.engine.replication_offset();
    match call.engine.replication.upstream.clone() {
        Some(upstream) => replica(call, &upstream, offset),
        None => primary(call, offset),
    }
    Ok(())
}

fn primary(call: &mut Call<'_>, offset: u64) {
    // A library must not learn of other nodes through a proxy.
    let is_shown = !call.session().is_forwarded();
    let online = call.engine.replication.replicas.values().filter(|replica| is_shown && replica.is_online());
    let online: Vec<Replica> = online.cloned().collect();
    call.reply.array(3);
    call.reply.bulk(b"master");
    call.reply.integer(offset as i64);
    call.reply.array(online.len());
    for replica in online {
        call.reply.array(3);
        call.reply.bulk(replica.address().as_bytes());
        call.reply.bulk(replica.port.to_string().as_bytes());
        call.reply.bulk(replica.acked().to_string().as_bytes());
    }
}

fn replica(call: &mut Call<'_>, upstream: &Upstream, offset: u64) {
    call.reply.array(5);
    call.reply.bulk(b"slave");
    call.reply.bulk(upstream.host.as_bytes());
    call.reply.integer(upstream.port.into());
    // The primary has refused this replica, which keeps trying. Redis has no word for this state.
    let word = if upstream.refused.is_some() { "refused" } else { upstream.link.role_word() };
    call.reply.bulk(word.as_bytes());
    call.reply.integer(if upstream.has_position { offset as i64 } else { -1 });
}
