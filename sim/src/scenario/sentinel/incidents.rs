//! Failovers in a calm deployment. No fault strikes at a random time: all are provoked by what a server or a sentinel
//! does, so that over many seeds each step of a failover meets each fault.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use super::SentinelRun;
use crate::deployment::Number;
use crate::environment::Status;
use crate::faults::{Fault, apply};
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::topology::{Topology, ask};

/// How many incidents follow each other in a run, and how long faults are provoked in each.
const PER_RUN: u64 = 3;
const PROVOKING_LASTS: Duration = Duration::from_secs(6);
/// How long a script waits for a failover.
const FAILOVER_MAX: Duration = Duration::from_secs(20);

impl SentinelRun {
    /// After each incident, everything has to be in order again.
    pub(super) async fn incidents(&self) -> Result<(), String> {
        for number in 0..PER_RUN {
            let stop = Rc::new(Cell::new(false));
            self.sim.count("incidents");
            (0..2).for_each(|it| {
                self.inject(self.injector(2 * number + it, Fault::ALL_BUT_FAILOVER, &stop).provoke())
            });
            self.change_primary().await;
            self.pass_with_writes(PROVOKING_LASTS, 0).await?;
            stop.set(true);
            self.finish_faults(Duration::ZERO).await?;
            self.repair_a_part_first().await?;
            self.recover().await?;
        }
        Ok(())
    }

    async fn change_primary(&self) {
        match self.below(4) {
            0 => {
                _ = tokio::join!(
                    self.topology.hand_over(self.any_node()),
                    self.topology.hand_over(self.any_node())
                )
            }
            1 => _ = ask(self.any_node(), &["REPLICAOF", "NO", "ONE"]).await,
            _ => _ = self.kill_primary(),
        }
    }

    pub(super) fn revive_sentinels(&self) {
        for id in self.topology.sentinels.ids() {
            self.sim.resume_if_paused(id);
            if self.sim.status(id) != Status::Running {
                self.sim.restart(id);
            }
        }
    }

    /// The primary ends, and stays down until the incident is over.
    pub(super) fn kill_primary(&self) -> Number {
        let primary = self.shared.primary.get();
        apply::end_process(&self.sim, self.deployment.id(primary), Harm::Kill);
        primary
    }

    /// Waits until the sentinels have another primary than this one.
    pub(super) async fn replaced(&self, old: Number) -> Result<(), String> {
        let is_replaced = || match self.shared.primary.get() == old {
            true => Err(format!("node {old} is dead, and no other has become the primary")),
            false => Ok(()),
        };
        self.shared.wait(FAILOVER_MAX, "after the end of the primary", is_replaced).await
    }
}

/// Waits for a random time below this many milliseconds.
pub(super) async fn pause(random: &mut Random, millis_max: u64) {
    SimRuntime::sleep(Duration::from_micros(random.below(millis_max * 1000))).await;
}
