//! Faults at the moments that matter: when a server reaches a named point, such as a promotion, or the end of a
//! snapshot. A fault at a random time hardly ever falls between two steps that are a millisecond apart.

use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use super::strike::{Kind, Target};
use super::{Fault, FaultInjector};
use crate::environment::NodeId;
use crate::probe::Met;
use crate::runtime::SimRuntime;

/// Each kind of aimed fault, with the fault of the injector's list that allows it.
const KINDS: [(Kind, Fault); 9] = [
    (Kind::HeldOperation, Fault::SlowDisk),
    (Kind::Repeat, Fault::Reset),
    (Kind::Pause, Fault::Pause),
    (Kind::End(Harm::Kill), Fault::Crash),
    (Kind::End(Harm::PowerLoss), Fault::PowerLoss),
    (Kind::Partition, Fault::Partition),
    (Kind::Reset, Fault::Reset),
    (Kind::DelayedConnection, Fault::Slow),
    (Kind::SlowCpu, Fault::Pause),
];
/// The longest times from the point to the fault. One is drawn each time.
const DELAYS_US: [u64; 5] = [0, 0, 500, 5_000, 100_000];
/// The shortest and the longest duration of a fault. One pair is drawn each time.
const DURATIONS_MS: [(u64, u64); 3] = [(1, 50), (50, 1000), (1000, 4000)];
/// The first time that a point is met, it is the aim with a chance of one in this. The chance falls each time, so rare
/// points are hit about as often as common ones.
const FIRST_ONE_IN: u64 = 6;
/// The injector looks this often whether it has to stop. A second fault follows a recovery within this time.
const WAIT_MAX: Duration = Duration::from_secs(2);
const PAUSE_MAX: Duration = Duration::from_secs(3);

impl FaultInjector {
    /// Injects aimed faults until `stop` is set, of the kinds that its list allows. A quarter of the runs has none, and
    /// keeps the quiet times that slow effects need.
    #[doc(hidden)]
    pub async fn run_aimed(mut self) {
        if self.below(4) == 0 {
            return;
        }
        self.pause_max = PAUSE_MAX;
        let allowed = KINDS.iter().filter(|(_, fault)| self.faults.contains(fault));
        let kinds: Vec<Kind> = allowed.map(|(kind, _)| *kind).collect();
        while !kinds.is_empty() && self.wait_for_turn().await {
            let Some(met) = self.wait_for_point(None).await else { continue };
            if self.below(4) == 0 {
                self.act_at(met).await;
                continue;
            }
            let victim = self.strike_at(met, &kinds).await;
            if let Some(victim) = victim.filter(|_| self.below(3) == 0)
                && let Some(met) = self.wait_for_point(Some(victim)).await
            {
                self.sim().count("fault after a recovery");
                self.strike_at(met, &kinds).await;
            }
        }
    }

    /// Waits for a point of any server, or for one of the next points of this one.
    async fn wait_for_point(&self, at: Option<NodeId>) -> Option<Met> {
        let random = self.random.clone();
        let next = self.sim().next_event(move |met| match at {
            Some(node) => met.node == node && random.borrow_mut().below(3) == 0,
            None => random.borrow_mut().below(FIRST_ONE_IN * met.times * met.times) == 0,
        });
        SimRuntime::timeout(WAIT_MAX, next).await.ok().filter(|_| !self.stop.get())
    }

    /// Any row of the table of actions meets the server that has met a point.
    async fn act_at(&self, met: Met) {
        let row = self.allowed_rows().nth(self.below(self.allowed_rows().count() as u64) as usize);
        let victim = self.number_of(met.node).filter(|node| !self.spared.contains(node));
        self.with_own_stream().act(row.zip(victim)).await;
    }

    /// Strikes the server that has met a point, its peer, or all servers. Returns one of the victims.
    async fn strike_at(&self, met: Met, kinds: &[Kind]) -> Option<NodeId> {
        let striker = self.striker();
        let (kind, (least, most)) = (striker.pick(kinds), striker.pick(&DURATIONS_MS));
        let target = self.apart(self.victims_of(met.node, kind));
        let victim = *target.victims.first()?;
        if let longest @ 1.. = striker.pick(&DELAYS_US) {
            SimRuntime::sleep(Duration::from_micros(self.below(longest))).await;
        }
        self.count(kind, &target, met);
        self.record(kind.name(), self.strike(kind, &target, self.millis(least, most))).await;
        Some(victim)
    }

    fn count(&self, kind: Kind, target: &Target, met: Met) {
        tracing::info!("the next fault is aimed at \"{}\"", met.name);
        self.sim().count(&format!("aimed {}", kind.name()));
        if target.victims.len() > 1 {
            self.sim().count("fault of all servers");
        }
    }

    fn victims_of(&self, machine: NodeId, kind: Kind) -> Vec<NodeId> {
        let unspared: Vec<NodeId> =
            self.unspared().into_iter().map(|node| self.shared.deployment.id(node)).collect();
        let may_be_struck = |id: &NodeId| unspared.contains(id) || self.others.contains(id);
        match self.below(12) {
            0 if matches!(kind, Kind::End(_) | Kind::Pause) => unspared,
            0..8 => Some(machine).filter(may_be_struck).into_iter().collect(),
            _ => self.peer_of(machine).filter(may_be_struck).into_iter().collect(),
        }
    }

    /// The primary of a replica or of a sentinel, or one of a primary's replicas.
    fn peer_of(&self, machine: NodeId) -> Option<NodeId> {
        let deployment = &self.shared.deployment;
        let Some(node) = self.number_of(machine) else {
            return Some(deployment.id(self.shared.primary.get()));
        };
        let primary_of =
            |node| Some(deployment.look(node)?.upstream?.0).filter(|primary| *primary < deployment.len());
        let replicas: Vec<_> =
            (0..deployment.len()).filter(|other| primary_of(*other) == Some(node)).collect();
        let replica = || replicas.get(self.below(replicas.len() as u64) as usize).copied();
        primary_of(node).or_else(replica).map(|peer| deployment.id(peer))
    }
}
