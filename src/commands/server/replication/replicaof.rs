//! REPLICAOF and SLAVEOF: make this node a replica, or a primary.

use seawall_base::text::number::parse_i64;
use seawall_engine::command::{Category, Command, Flag, Group};
use seawall_engine::{Call, Failure, Flow, Job};

pub(in crate::server) const REPLICAOF: Command = Command {
    name: "replicaof",
    arity: 3,
    flags: &[Flag::Admin, Flag::NoScript, Flag::Stale, Flag::NoAsyncLoading],
    categories: &[Category::Admin, Category::Dangerous],
    group: Group::Server,
    since: "5.0.0",
    summary: "Makes this server a replica of another, or promotes it to primary.",
    syntax: "<<host port> | <NO ONE>>",
    handler: replicaof,
    ..Command::DEFAULT
};

pub(in crate::server) const SLAVEOF: Command = Command {
    name: "slaveof",
    since: "1.0.0",
    summary: "Makes this server a replica of another, or promotes it to primary (old name of REPLICAOF).",
    ..REPLICAOF
};

fn replicaof(call: &mut Call<'_>) -> Result<(), Failure> {
    call.refuse_in_cluster("ERR REPLICAOF not allowed in cluster mode.")?;
    if call.engine.replication.failover.is_under_way() {
        return Err(Failure::fixed("ERR REPLICAOF not allowed while failing over."));
    }
    if call.arg_is(1, "no") && call.arg_is(2, "one") {
        call.engine.may_be_promoted()?;
        call.mark_users_before_replicaof(true);
        call.then(Flow::Job(Job::Follow(None)));
        return Ok(());
    }
    let port = parse_i64(call.arg(2)).and_then(|port| u16::try_from(port).ok());
    let port = port.ok_or(Failure::fixed("ERR Invalid master port"))?;
    let host = String::from_utf8_lossy(call.arg(1)).into_owned();
    if let Some(upstream) = &call.engine.replication.upstream
        && upstream.host.eq_ignore_ascii_case(&host)
        && upstream.port == port
    {
        call.engine.following.holds_back_resync = false;
        call.reply.simple("OK Already connected to specified master");
        return Ok(());
    }
    call.mark_users_before_replicaof(false);
    call.then(Flow::Job(Job::Follow(Some((host, port)))));
    Ok(())
}
