//! The checks after the faults: each request has its reply, and the groups remember none.

use std::cell::Cell;
use std::time::Duration;

use super::connection::Connection;
use super::load::{Entry, Load};
use super::worker;
use crate::events::Rule;
use crate::proxies;
use crate::variation::HeldClients;

const RELEASED: Rule =
    Rule::new("replies-released", "After a quiet period a group remembers no reply of a proxy.").of("P22");

/// Proxies acknowledge within `group-timeout`. A group forgets a dead one after twice its `proxy-timeout`.
const QUIET_MAX: Duration = Duration::from_secs(20);
/// A proxy that runs is heard more often.
const SILENCE_MAX: Duration = Duration::from_secs(3);
/// A proxy that a fault has left without a primary may refuse the first connections.
const READINGS_MAX: usize = 50;

/// Holds the clients, whose connections stay open.
pub(super) async fn check_with_idle_clients(load: &Load) -> Result<(), String> {
    load.run.heal();
    load.run.recover().await?;
    let _held = HeldClients::new();
    let are_answered = || match load.unanswered.get() {
        0 => Ok(()),
        count => Err(format!("{count} requests at proxies have no reply")),
    };
    load.run.await_recovery("after the last fault", are_answered).await?;
    await_release(load).await?;
    read_all(load).await
}

async fn read_all(load: &Load) -> Result<(), String> {
    let (mut random, answers) = (load.run.sim.random("proxy reader", 0), Cell::new(0));
    for _ in 0..READINGS_MAX {
        if let Some(connection) =
            Connection::open(load, load.choose(Entry::Sidecar, &mut random), &answers).await
            && worker::read_all(connection, &mut random).await.is_ok()
        {
            return Ok(());
        }
        load.run.pass(Duration::from_millis(200)).await?;
    }
    Err("no sidecar answers in the end".into())
}

/// Waits until no primary remembers a reply.
pub(super) async fn await_release(load: &Load) -> Result<(), String> {
    let until = load.run.now() + QUIET_MAX;
    while let Some((node, bytes)) = remembered(load) {
        if load.run.now() > until {
            let text =
                format!("node {node} remembers {bytes} bytes of replies after {QUIET_MAX:?} without a write");
            return Err(RELEASED.broken(text).servers([node]).into());
        }
        load.run.pass(Duration::from_millis(100)).await?;
    }
    Ok(())
}

/// A primary that remembers replies, and their bytes. With an endless timeout, those of dead proxies stay.
fn remembered(load: &Load) -> Option<(usize, usize)> {
    let within = if load.plan.may_time_out() { Duration::MAX } else { SILENCE_MAX };
    let bytes_at = |node| {
        let machine = load.run.machine(node);
        Some((node, proxies::reply_bytes(machine, load.run.sim.monotonic_clock_of(machine), within)?))
    };
    load.run.topology.primaries().into_iter().filter_map(bytes_at).find(|(_, bytes)| *bytes > 0)
}
