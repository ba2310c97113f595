//! How long a deployment may take to come back into order. It gets the sum of its own timeouts. That time begins again
//! while one of the [`REASONS`] holds, and each of those has a bound.

use std::time::Duration;

use seawall_engine::Engine;
use seawall_engine::regions::Figures;
use seawall_runtime::Runtime;

use crate::runtime::SimRuntime;
use crate::server;
use crate::workload::replicated::Shared;
use crate::workload::shared::{CONVERGES, PERIOD};
use crate::world::World;

/// Links are opened again each second, and clients have pauses and timeouts of their own.
const RECONNECTING_MAX: Duration = Duration::from_secs(12);
/// A sentinel asks for INFO every 10 s, and corrects a role that has been wrong for 8 s.
const CORRECTING_MAX: Duration = Duration::from_secs(18);
/// A cluster waits this long for a primary that has writes which its replicas lack.
const GRACE_PERIOD: Duration = Duration::from_secs(10);
const MINUTE: Duration = Duration::from_secs(60);

/// Why order has not returned yet.
struct Reason {
    name: &'static str,
    holds: fn() -> bool,
    /// It counts only for this time after the faults.
    longest: fn() -> Duration,
}

const REASONS: [Reason; 5] = [
    Reason {
        name: "TCP repeats what a fault has dropped",
        holds: || World::current().on_network(|network, env| network.is_making_up(env)),
        longest: || MINUTE,
    },
    Reason {
        name: "one end of a connection is gone",
        holds: || World::current().on_network(|network, env| network.has_half_open(env)),
        longest: || longest(|it| Duration::from_secs(it.config.repl_timeout_seconds.into())),
    },
    Reason {
        name: "a replica refuses an empty primary",
        holds: || any(Engine::is_refusing),
        longest: || MINUTE,
    },
    Reason {
        name: "a server loads data",
        holds: || any(|engine| engine.persistence.loading().is_some()),
        longest: || MINUTE,
    },
    Reason {
        name: "a region waits for a peer after its start",
        holds: || any(|engine| Figures::of(engine).is_catching_up()),
        longest: || longest(|it| Duration::from_secs(it.config.region.peer_timeout_seconds.into())),
    },
];

/// Waits until a condition holds. `is_disturbed` tells whether faults are still being injected.
pub(crate) async fn await_recovery(
    shared: &Shared,
    when: &str,
    is_disturbed: impl Fn() -> bool,
    check: impl Fn() -> Result<(), String>,
) -> Result<(), String> {
    let began = shared.now();
    let (mut since, mut last_reason) = (began, "the wait began");
    loop {
        shared.onlooker.broken().map_or(Ok(()), Err)?;
        let Err(what) = check() else { return Ok(()) };
        let (now, waited) = (shared.now(), shared.now() - began);
        let holding = REASONS.iter().find(|it| (it.holds)() && waited < (it.longest)()).map(|it| it.name);
        if let Some(reason) = holding.or((is_disturbed() && waited < MINUTE).then_some("faults strike")) {
            (since, last_reason) = (now, reason);
        } else if now - since > RECONNECTING_MAX + longest(timeouts) + longest(sync_delay) {
            let (without, nodes) = (now - since, shared.deployment.describe_all());
            let text = format!(
                "no convergence {when} within {waited:.1?}: {what}\n\
                 The wait has had no reason for {without:.1?}. The last was that {last_reason}.\n{nodes}"
            );
            return Err(CONVERGES.broken(text).since(began).into());
        }
        SimRuntime::sleep(PERIOD).await;
    }
}

/// What a server or sentinel may need to notice a failure and to act on it, by its parameters.
fn timeouts(engine: &Engine) -> Duration {
    let config = &engine.config;
    if let Some(sentinel) = &engine.sentinel {
        let down_after = sentinel.groups().map(|group| group.options().down_after).max();
        return down_after.unwrap_or_default() + CORRECTING_MAX;
    }
    match (config.group.is_enabled(), config.cluster.enabled) {
        (true, _) => 10 * Duration::from_millis(config.group.timeout_ms),
        (false, true) => 3 * Duration::from_millis(config.cluster.node_timeout_ms) + GRACE_PERIOD,
        (false, false) => Duration::ZERO,
    }
}

fn sync_delay(engine: &Engine) -> Duration {
    Duration::from_secs(if engine.sentinel.is_some() {
        0
    } else {
        engine.config.repl_diskless_sync_delay_seconds.into()
    })
}

fn longest(time: fn(&Engine) -> Duration) -> Duration {
    server::machines().into_iter().filter_map(|it| server::inspect(it, time)).max().unwrap_or_default()
}

fn any(holds: fn(&Engine) -> bool) -> bool {
    server::machines().into_iter().any(|machine| server::inspect(machine, holds) == Some(true))
}
