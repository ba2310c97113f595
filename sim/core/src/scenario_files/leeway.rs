//! What a user's settings excuse. The checks of time assume a sound configuration, and must not accuse a server that
//! does what it was told. The checks of data get no leeway.

use std::time::Duration;

use seawall_scenario::conf::Settings;
use seawall_scenario::{Arrangement, Scenario};

use crate::run::Run;
use crate::topology::Topology;

/// The limits of a topology for its start and its recovery hold for timeouts up to these.
const USUAL_DOWN_AFTER: Duration = Duration::from_secs(5);
const USUAL_FAILOVER_TIMEOUT: Duration = Duration::from_secs(20);
/// The longest wait for a snapshot, or for the end of a refusal in a cluster (promise P15).
const WAIT_MAX: Duration = Duration::from_secs(60);
/// No run lasts as long.
const NEVER: Duration = Duration::from_secs(7 * 24 * 3600);

/// The leeway that a scenario's settings need.
#[derive(Clone, Copy, Debug, Default)]
pub struct Leeway {
    /// Why the deployment may never become healthy.
    pub hindrance: Option<&'static str>,
    /// How much longer than usual the way back into order may take.
    longer: Duration,
    /// Whether the user has configured the servers.
    pub has_own_lines: bool,
}

impl Leeway {
    pub fn of(scenario: &Scenario) -> Leeway {
        let Ok(settings) = Settings::of(scenario) else { return Leeway::default() };
        let hindrance = settings.hindrance(scenario);
        let longer = longer(&settings, scenario) + hindrance.map_or(Duration::ZERO, |_| WAIT_MAX);
        Leeway { hindrance, longer, has_own_lines: !scenario.lines.is_empty() && !scenario.has_requests() }
    }

    /// The time after which sentinels have to replace a primary that has failed.
    pub fn down_after(self, scenario: &Scenario) -> Duration {
        self.hindrance.map_or(Duration::from_millis(scenario.down_after_ms), |_| NEVER)
    }

    /// Gives the deployment the time that long timeouts take. The usual limit begins after that.
    pub async fn wait(self, run: &Run<dyn Topology>) {
        if !self.longer.is_zero() {
            run.heal();
            // What is still wrong then is reported by the usual check.
            let _ = run.shared.wait(self.longer, "", || run.topology.check_order()).await;
        }
    }
}

fn longer(settings: &Settings, scenario: &Scenario) -> Duration {
    let has_delay = scenario.lines.iter().any(|line| line.starts_with("repl-diskless-sync-delay "));
    let delay = Duration::from_secs(settings.server.repl_diskless_sync_delay_seconds.into());
    let of_sentinels = settings.group.down_after.saturating_sub(USUAL_DOWN_AFTER)
        + 2 * settings.group.failover_timeout.saturating_sub(USUAL_FAILOVER_TIMEOUT);
    // With `parallel-syncs 1` each replica may wait for a snapshot of its own.
    delay.min(WAIT_MAX) * u32::from(has_delay) * scenario.replica_count() as u32
        + of_sentinels * u32::from(scenario.topology == Arrangement::Sentinel)
}
