//! Faults of the processes, links, clocks and disks of sentinels.

use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use super::strike::{Kind, Severity, Striker, Target};
use crate::environment::{NodeId, Status};
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::workload::replicated::Shared;

/// The faults that it injects.
const KINDS: [Kind; 14] = [
    Kind::HeldOperation,
    Kind::FailedOperation,
    Kind::Repeat,
    Kind::Links(None),
    Kind::Links(Some(Harm::Slow)),
    Kind::HeldConnection,
    Kind::TornSave("sentinel.conf"),
    Kind::Pause,
    Kind::End(Harm::Kill),
    Kind::End(Harm::Kill),
    Kind::End(Harm::PowerLoss),
    Kind::Jump,
    Kind::Drift,
    Kind::Disk(Harm::SlowDisk),
];

/// Breaks one sentinel after the other.
#[derive(Debug)]
pub struct SentinelInjector {
    /// State shared with the clients.
    pub shared: Shared,
    /// The machines of the sentinels.
    pub machines: Vec<NodeId>,
    /// Its own random numbers.
    pub random: Random,
    /// The longest pause between faults.
    pub pause_max: Duration,
}

impl SentinelInjector {
    /// Injects faults until this time. The last one is undone before this returns.
    pub async fn run(self, until: Duration) {
        let striker = Striker::new(self.shared.deployment.sim(), self.random, Severity::USUAL);
        loop {
            SimRuntime::sleep(Duration::from_micros(striker.below(self.pause_max.as_micros() as u64))).await;
            if self.shared.now() > until || crate::variation::has_ended() {
                return;
            }
            let (all, victim) = (
                [self.shared.deployment.ids(), self.machines.clone()].concat(),
                striker.pick(&self.machines),
            );
            let (victims, peers) = all.into_iter().partition(|machine| *machine == victim);
            let (kind, target) = (striker.pick(&KINDS), Target { victims, peers });
            // A second fault of the same kind strikes the recovery from the first.
            for _ in 0..striker.pick(&[1, 1, 2]) {
                inflict(&striker, kind, &target).await;
                SimRuntime::sleep(striker.millis(1, 300)).await;
            }
        }
    }
}

async fn inflict(striker: &Striker, kind: Kind, target: &Target) {
    if striker.sim.status(target.victims[0]) == Status::Running {
        striker.sim.count(&format!("sentinel struck by {}", kind.name()));
        let restart = |machine| striker.restart_if_down(machine);
        striker.strike(kind, target, striker.millis(100, 5100), &restart).await;
    }
}
