//! What a primary tells clients must still hold at its successor.

use std::time::Duration;

use seawall_base::protocol::client::Value;

use super::operator::{reconnect, replace, timeout};
use crate::client::Client;
use crate::deployment::{Number, address};
use crate::events::Rule;
use crate::replies::NO_LEAK;
use crate::run::Run;
use crate::session::words;
use crate::topology::{Group, ask};

const STAYS_EXPIRED: Rule =
    Rule::new("stays-expired", "A key is not seen again after a nil, whatever the clocks do.").of("P14");

/// It ends only when its server is deposed.
const LONG_SCRIPT: &str = "redis.call('PUBLISH', 'leak', 'early') while true do end";

/// A primary without a majority must not confirm a write by any way around its gate, nor deliver a message.
pub(super) async fn try_leaks(run: &Run<Group>) -> Result<(), String> {
    let old = run.shared.primary.get();
    let Some((mut writer, mut other)) = connect_both(old, 3 * timeout(run)).await else { return Ok(()) };
    let write = words(&["SET", "unnoted:leak", "1"]);
    let (written, asked) = match run.below(6) {
        0 => (vec![write, words(&["PSYNC", "?", "-1"])], None),
        1 => (vec![write, words(&["SHUTDOWN", "NOSAVE", "NOW"])], None),
        2 | 5 => (vec![write], Some(words(&["LLEN", "unnoted:leak"]))),
        _ => (vec![words(&["EVAL", LONG_SCRIPT, "0"])], None),
    };
    if asked.is_none() && other.call(&["SUBSCRIBE", "leak"]).await.is_err() {
        return Ok(());
    }
    let others: Vec<_> = run.deployment.ids().into_iter().filter(|id| *id != run.machine(old)).collect();
    run.sim.partition(&[run.machine(old)], &others);
    let _ = writer.send(&written).await;
    run.pass(Duration::from_millis(20)).await?;
    let _ = other.send(asked.as_slice()).await;
    let leak =
        [other.receive().await, writer.receive().await].into_iter().flatten().find(|it| !is_refusal(it));
    run.sim.join(&[run.machine(old)], &others);
    run.sim.count("requests at a primary without a majority");
    run.pass(Duration::from_secs(1)).await?;
    let broken =
        |it| NO_LEAK.broken(format!("node {old} has no majority, and sends {it:?}")).servers([old]).into();
    leak.map_or(Ok(()), |output| Err(broken(output)))
}

fn is_refusal(reply: &Value) -> bool {
    reply.as_error().is_some_and(|text| text.starts_with(b"READONLY") || text.starts_with(b"CLUSTERDOWN"))
}

async fn connect_both(node: Number, patience: Duration) -> Option<(Client, Client)> {
    let connect = || Client::connect(address(node), patience);
    connect().await.ok().zip(connect().await.ok())
}

/// A key expires at a primary whose clock is ahead. Right after the nil, a member with a right clock takes over.
pub(super) async fn read_expired(run: &Run<Group>) -> Result<(), String> {
    const AHEAD_US: i64 = 4_800_000;
    let (old, get) = (run.shared.primary.get(), ["GET", "unnoted:expiring"]);
    ask(old, &["SET", "unnoted:expiring", "1", "PX", "4700"]).await;
    run.sim.jump_wall_clock(run.machine(old), AHEAD_US);
    let is_gone = ask(old, &get).await == Some(Value::Null);
    let new = replace(run, old, async {}).await?;
    run.sim.jump_wall_clock(run.machine(old), -AHEAD_US);
    reconnect(run, old);
    match new.filter(|_| is_gone) {
        Some(new) if ask(new, &get).await.is_some_and(|reply| reply.as_bytes() == Some(b"1")) => {
            Err(STAYS_EXPIRED
                .broken(format!("an expired key is back at node {new}"))
                .servers([old, new])
                .into())
        }
        _ => Ok(()),
    }
}
