//! The data of a run of `pairs`, and what must be left of them. All keys with `{b}` are in the first shard.

use std::cell::Cell;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::ops::RangeInclusive;

use seawall_base::protocol::client::Value;
use seawall_engine::Engine;

use super::servers::{Servers, ask, pass};
use crate::loadable;

/// The server to which MIGRATE sends. It is no part of the deployment.
pub(super) const TARGET: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(10, 1, 0, 1)), 6379);
/// The number of keys that no action may remove.
const KEPT: usize = 25;

/// Their values do not compress, so that a snapshot has several pieces.
pub(super) async fn fill(servers: &Servers) -> Result<(), String> {
    let run = &servers.commands.run;
    let value = || (0..12).map(|_| format!("{:x}", run.below(u64::MAX))).collect::<String>();
    let kept: String = (0..KEPT).map(|i| format!(" {{b}}kept{i} {}", value())).collect();
    servers
        .tell(0, &format!("SET {{f}}lost 1\nSET {{b}}evictable 1 EX 3600\nMSET {{b}}moved 1{kept}"))
        .await?;
    if loadable::is_on() {
        push_by_module(servers, 0).await?;
    }
    // A replica reconnects at once only if its link has lasted for a while.
    pass(1500).await;
    servers.commands.await_copies().await
}

/// A module's thread commits after this time.
pub(super) async fn push_by_module(servers: &Servers, delay_ms: u64) -> Result<(), String> {
    let command = if loadable::has_type() { "TYPED.PUSH" } else { "CARELESS.RPUSH" };
    let reply = servers.ask(servers.primary(), &format!("{command} {{b}}pushed 1 {delay_ms}")).await?;
    let (is_done, (least, most)) = (reply.map(|it| it.as_error().is_none()), servers.pushed.get());
    servers.pushed.set((least + i64::from(is_done == Some(true)), most + i64::from(is_done != Some(false))));
    Ok(())
}

async fn check_pushed(servers: &Servers) -> Result<(), String> {
    let (least, most) = servers.pushed.get();
    let request = match loadable::has_type() {
        true => "EVAL `return #redis.call('TYPED.RANGE', KEYS[1])` 1 {b}pushed",
        false => "LLEN {b}pushed",
    };
    expect(servers, request, if servers.may_lose_writes.get() { 1 } else { least }..=most).await
}

/// Increments a counter until the actions have ended. Returns the values that it may have.
pub(super) async fn count_during(
    servers: &Servers,
    actions: impl Future<Output = Result<(), String>>,
) -> Result<RangeInclusive<i64>, String> {
    let have_ended = Cell::new(false);
    let acting = async { actions.await.map(|()| have_ended.set(true)) };
    tokio::try_join!(biased; acting, count(servers, &have_ended)).map(|((), counted)| counted)
}

async fn count(servers: &Servers, stop: &Cell<bool>) -> Result<RangeInclusive<i64>, String> {
    let (mut acknowledged, mut unknown) = (0, 0);
    while !stop.get() {
        let peer = servers.peer().filter(|_| servers.commands.run.below(2) == 0);
        let reply = servers.ask(peer.unwrap_or(servers.primary()), "INCR {b}counter").await?;
        unknown += i64::from(reply.is_none());
        acknowledged += i64::from(reply.is_some_and(|it| it.as_integer().is_some()));
        pass(40).await;
    }
    Ok(if servers.may_lose_writes.get() { 0 } else { acknowledged }..=acknowledged + unknown)
}

/// Waits until all work has ended. Then the primary must have all data, and its replicas the same.
pub(super) async fn check(servers: &Servers, counted: &RangeInclusive<i64>) -> Result<(), String> {
    servers.commands.await_order().await?;
    if servers.peer().is_some() {
        servers.commands.await_copies().await?;
    }
    for node in servers.shard() {
        servers.wait_while(node, "has work that does not end, or no AOF", is_busy).await?;
    }
    let kept: String = (0..KEPT).map(|i| format!(" {{b}}kept{i}")).collect();
    expect(servers, &format!("EXISTS{kept}"), KEPT as i64..=KEPT as i64).await?;
    expect(servers, "INCRBY {b}counter 0", counted.clone()).await?;
    expect(servers, "INCRBY {b}unfinished-scripts 0", 0..=0).await?;
    expect(servers, "EXISTS {b}moved", i64::from(!is_at_target(servers).await?)..=1).await?;
    if loadable::is_on() {
        check_pushed(servers).await?;
    }
    servers.commands.await_copies().await
}

fn is_busy(engine: &Engine) -> bool {
    let (files, aof) = (&engine.persistence, &engine.aof);
    let writes_files =
        files.is_saving() || aof.scheduled || aof.rewriting().is_some() || aof.policy.has_unsynced();
    writes_files || files.loading().is_some() || !aof.policy.is_in_force() || !engine.waiters.is_empty()
}

async fn is_at_target(servers: &Servers) -> Result<bool, String> {
    Ok(servers.has_target.get() && ask(TARGET, "EXISTS {b}moved").await? == Some(Value::Integer(1)))
}

async fn expect(servers: &Servers, request: &str, range: RangeInclusive<i64>) -> Result<(), String> {
    let reply = servers.ask(servers.primary(), request).await?;
    match reply.as_ref().and_then(Value::as_integer) {
        Some(number) if range.contains(&number) => Ok(()),
        _ => Err(format!("{request:.40} gives {reply:?}, and not {range:?}")),
    }
}
