//! FAILOVER: hands the role of primary over to a replica that has received all data.

use std::time::Duration;

use seawall_base::text::number::parse_i64;
use seawall_engine::command::{Category, Command, Flag, Group};
use seawall_engine::{Call, Failure};
use seawall_ha::group::Address;
use seawall_ha::replication::{Failover, Replica};

pub(in crate::server) const FAILOVER: Command = Command {
    name: "failover",
    arity: -1,
    flags: &[Flag::Admin, Flag::NoScript, Flag::Stale],
    categories: &[Category::Admin, Category::Dangerous],
    group: Group::Server,
    since: "6.2.0",
    summary: "Promotes a replica and makes this primary its replica.",
    complexity: "O(1)",
    syntax: "[TO host port [FORCE]] [ABORT] [TIMEOUT milliseconds]",
    handler: failover,
    ..Command::DEFAULT
};

/// The options of FAILOVER.
#[derive(Default)]
struct Wish {
    target: Option<(String, u16)>,
    timeout: Option<Duration>,
    force: bool,
    abort: bool,
}

fn failover(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.engine.group.is_none() {
        call.refuse_in_cluster(
            "ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.",
        )?;
    }
    let wish = parse(call)?;
    if call.engine.group.is_some() && !wish.abort {
        let target = wish.target.map(|(host, port)| Address { host: host.to_ascii_lowercase(), port });
        call.engine.begin_handover(target.as_ref(), wish.timeout, call.now)?;
        call.reply.ok();
        return Ok(());
    }
    let replication = &call.engine.replication;
    if wish.abort {
        if !replication.failover.is_under_way() {
            return Err(Failure::fixed("ERR No failover in progress."));
        }
        call.engine.abort_failover("manually aborted", call.now);
        call.reply.ok();
        return Ok(());
    }
    if replication.failover.is_under_way() {
        return Err(Failure::fixed("ERR FAILOVER already in progress."));
    }
    if replication.is_replica() {
        return Err(Failure::fixed("ERR FAILOVER is not valid when server is a replica."));
    }
    if !replication.replicas.values().any(|replica| replica.has_asked()) {
        return Err(Failure::fixed("ERR FAILOVER requires connected replicas."));
    }
    if wish.force && (wish.timeout.is_none() || wish.target.is_none()) {
        return Err(Failure::fixed(
            "ERR FAILOVER with force option requires both a timeout and target HOST and IP.",
        ));
    }
    if let Some((host, port)) = &wish.target {
        let target = replication.replicas.values().find(|replica| replica.is_at(host, *port));
        match target {
            None => return Err(Failure::fixed("ERR FAILOVER target HOST and PORT is not a replica.")),
            Some(replica) if !replica.is_online() => {
                return Err(Failure::fixed("ERR FAILOVER target replica is not online."));
            }
            Some(_) => {}
        }
    }
    if !wish.force {
        // Such a replica would never count as caught up, and writes would wait for it.
        let is_target =
            |replica: &Replica| wish.target.as_ref().is_none_or(|(host, port)| replica.is_at(host, *port));
        let targets = replication.served().filter(|(_, replica)| is_target(replica));
        targets
            .map(|(client, _)| call.engine.replication.check_replica_is_whole(client))
            .reduce(Result::or)
            .transpose()?;
    }
    let deadline = wish.timeout.map(|timeout| call.now.mono + timeout);
    let Wish { target, force, .. } = wish;
    call.engine.begin_failover(Failover::WaitingForSync { target, deadline, force }, call.now);
    call.reply.ok();
    Ok(())
}

fn parse(call: &Call<'_>) -> Result<Wish, Failure> {
    let (mut wish, mut at) = (Wish::default(), 1);
    while at < call.len() {
        let left = call.len() - at - 1;
        if call.arg_is(at, "timeout") && left >= 1 && wish.timeout.is_none() {
            let millis = parse_i64(call.arg(at + 1)).ok_or(Failure::NOT_INTEGER)?;
            let millis = u64::try_from(millis).ok().filter(|millis| *millis > 0);
            let millis = millis.ok_or(Failure::fixed("ERR FAILOVER timeout must be greater than 0"))?;
            wish.timeout = Some(Duration::from_millis(millis));
            at += 2;
        } else if call.arg_is(at, "abort") && call.len() == 2 {
            wish.abort = true;
            at += 1;
        } else if call.arg_is(at, "to") && left >= 2 && wish.target.is_none() {
            let port = parse_i64(call.arg(at + 2)).ok_or(Failure::NOT_INTEGER)?;
            let host = String::from_utf8_lossy(call.arg(at + 1)).into_owned();
            // An invalid port becomes 0, which no replica has. So the request fails like one for an unknown
            // replica.
            wish.target = Some((host, u16::try_from(port).unwrap_or(0)));
            at += 3;
        } else if call.arg_is(at, "force") && !wish.force {
            wish.force = true;
            at += 1;
        } else {
            return Err(Failure::SYNTAX);
        }
    }
    Ok(wish)
}
