//! Provokes the harm of a mistake, at the moment when a server does something new.
//!
//! A wrong state often does harm only after a second fault, and a later write covers it up. So the clients are held, one
//! or two general faults strike the server or a peer, and then everything is asked. A fault at a random time hardly
//! ever falls between two steps that are a millisecond apart.
//!
//! A run does that at some points by itself, and goes on afterwards. A [variation](crate::variation) names one point,
//! and ends the run's faults there.

use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use super::strike::{Kind, Target};
use super::{Fault, FaultInjector};
use crate::environment::NodeId;
use crate::probe::Met;
use crate::runtime::SimRuntime;
use crate::variation::{self, HeldClients};
use crate::{progress, server};

/// Each kind of fault, with the fault of the injector's list that allows it.
const KINDS: [(Kind, Fault); 10] = [
    (Kind::End(Harm::Kill), Fault::Crash),
    (Kind::End(Harm::PowerLoss), Fault::PowerLoss),
    (Kind::Partition, Fault::Partition),
    (Kind::Pause, Fault::Pause),
    (Kind::Reset, Fault::Reset),
    (Kind::Links(None), Fault::Cut),
    (Kind::DelayedConnection, Fault::Slow),
    (Kind::HeldOperation, Fault::SlowDisk),
    (Kind::Repeat, Fault::Reset),
    (Kind::SlowCpu, Fault::Pause),
];
/// The longest times from the point to the fault. One is drawn each time.
const DELAYS_US: [u64; 5] = [0, 0, 500, 5_000, 100_000];
/// The shortest and the longest duration of a fault. One pair is drawn each time.
const DURATIONS_MS: [(u64, u64); 3] = [(1, 50), (50, 1000), (1000, 4000)];
/// The first time that a point is met, it counts as new with a chance of one in this. The chance falls each time, so rare
/// points are hit about as often as common ones.
const FIRST_ONE_IN: u64 = 6;
/// The injector looks this often whether it has to stop. A second fault follows a recovery within this time.
const WAIT_MAX: Duration = Duration::from_secs(2);
const PAUSE_MAX: Duration = Duration::from_secs(3);
/// After the last fault, servers have this time to act on their state before clients change it.
const SETTLING: Duration = Duration::from_millis(200);

/// Who is struck, beside the server that has met the point.
#[derive(Clone, Copy)]
enum Aim {
    Itself,
    Peer,
    All,
}

impl FaultInjector {
    /// Provokes until `stop` is set, with the kinds of faults that its list allows.
    #[doc(hidden)]
    pub async fn provoke(mut self) {
        self.pause_max = PAUSE_MAX;
        if !self.allowed_kinds().is_empty() {
            tokio::join!(biased; self.provoke_at_new_points(), self.end_at_varied_point());
        }
    }

    /// A quarter of the runs has none of this, and keeps the quiet times that slow effects need.
    async fn provoke_at_new_points(&self) {
        let is_on = self.below(4) > 0;
        while is_on && self.wait_for_turn().await {
            let Some(met) = self.wait_for_point(None).await else { continue };
            match self.below(4) {
                0 => self.act_at(met).await,
                1 => self.strike_once_or_twice(met).await,
                _ => self.with_held_clients(met, self.strike_once_or_twice(met)).await,
            }
        }
    }

    /// The first endings have one fault each, of every kind at the server and at a peer. Later ones are drawn.
    async fn end_at_varied_point(&self) {
        let mut point = std::pin::pin!(self.sim().next_event(|_| variation::begin_ending()));
        while !self.stop.get() {
            if let Ok(met) = SimRuntime::timeout(WAIT_MAX / 4, &mut point).await {
                let (number, kinds) = (variation::ending_number() as usize, self.allowed_kinds());
                let strikes = async {
                    match [Aim::Itself, Aim::Peer].get(number / kinds.len()) {
                        Some(aim) => _ = self.strike_at(met, kinds[number % kinds.len()], *aim).await,
                        None => self.strike_once_or_twice(met).await,
                    }
                };
                self.with_held_clients(met, variation::as_ending(strikes)).await;
                return;
            }
        }
    }

    /// When the clients go on, each reads and writes through the connection that it has had.
    async fn with_held_clients(&self, met: Met, strikes: impl Future<Output = ()>) {
        let _held = HeldClients::new();
        self.sim().count("provocations with held clients");
        self.ask_about_data(met.node);
        strikes.await;
        SimRuntime::sleep(SETTLING).await;
        self.ask_about_data(met.node);
    }

    fn ask_about_data(&self, machine: NodeId) {
        let finding =
            self.number_of(machine).and_then(|node| progress::check_data(&self.shared.deployment, node));
        finding.into_iter().for_each(|finding| self.shared.onlooker.accuse(finding.into()));
    }

    /// The second fault overlaps with the first, or strikes the recovery from it.
    async fn strike_once_or_twice(&self, met: Met) {
        match self.below(6) {
            0 => _ = tokio::join!(biased; self.strike_by_chance(met), self.strike_by_chance(met)),
            1 | 2 => {
                let Some(victim) = self.strike_by_chance(met).await else { return };
                let Some(met) = self.wait_for_point(Some(victim)).await else { return };
                self.sim().count("fault after a recovery");
                self.strike_by_chance(met).await;
            }
            _ => _ = self.strike_by_chance(met).await,
        }
    }

    fn allowed_kinds(&self) -> Vec<Kind> {
        KINDS.iter().filter(|(_, fault)| self.faults.contains(fault)).map(|(kind, _)| *kind).collect()
    }

    /// Waits for a point of any server, or for one of the next points of this one.
    async fn wait_for_point(&self, at: Option<NodeId>) -> Option<Met> {
        let random = self.random.clone();
        let next = self.sim().next_event(move |met| match at {
            Some(node) => met.node == node && random.borrow_mut().below(3) == 0,
            None => random.borrow_mut().below(FIRST_ONE_IN * met.times * met.times) == 0,
        });
        SimRuntime::timeout(WAIT_MAX, next)
            .await
            .ok()
            .filter(|_| !self.stop.get() || variation::is_within_ending())
    }

    /// Any row of the table of actions meets the server that has met a point.
    async fn act_at(&self, met: Met) {
        let row = self.allowed_rows().nth(self.below(self.allowed_rows().count() as u64) as usize);
        let victim = self.number_of(met.node).filter(|node| !self.spared.contains(node));
        self.with_own_stream().act(row.zip(victim)).await;
    }

    async fn strike_by_chance(&self, met: Met) -> Option<NodeId> {
        let kind = self.striker().pick(&self.allowed_kinds());
        let aim = match self.below(12) {
            0 if matches!(kind, Kind::End(_) | Kind::Pause) => Aim::All,
            0..8 => Aim::Itself,
            _ => Aim::Peer,
        };
        if let longest @ 1.. = self.striker().pick(&DELAYS_US) {
            SimRuntime::sleep(Duration::from_micros(self.below(longest))).await;
        }
        self.strike_at(met, kind, aim).await
    }

    /// Returns one of the victims.
    async fn strike_at(&self, met: Met, kind: Kind, aim: Aim) -> Option<NodeId> {
        let (target, (least, most)) =
            (self.apart(self.victims(met.node, aim)), self.striker().pick(&DURATIONS_MS));
        let victim = *target.victims.first()?;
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

    fn victims(&self, machine: NodeId, aim: Aim) -> Vec<NodeId> {
        let unspared =
            Vec::from_iter(self.unspared().into_iter().map(|node| self.shared.deployment.id(node)));
        let may_be_struck = |id: &NodeId| unspared.contains(id) || self.others.contains(id);
        match aim {
            Aim::Itself => Some(machine).filter(may_be_struck).into_iter().collect(),
            Aim::Peer => self.peer_of(machine).filter(may_be_struck).into_iter().collect(),
            Aim::All => unspared,
        }
    }

    /// The primary of a replica, one of a primary's replicas, or else any other server or sentinel.
    fn peer_of(&self, machine: NodeId) -> Option<NodeId> {
        let deployment = &self.shared.deployment;
        let primary_of = |machine| {
            let primary = deployment.look(self.number_of(machine)?)?.upstream?.0;
            (primary < deployment.len()).then(|| deployment.id(primary))
        };
        let others = Vec::from_iter(server::machines().into_iter().filter(|other| *other != machine));
        let replicas =
            Vec::from_iter(others.iter().copied().filter(|other| primary_of(*other) == Some(machine)));
        let any = |all: &[NodeId]| all.get(self.below(all.len() as u64) as usize).copied();
        primary_of(machine).or_else(|| any(&replicas)).or_else(|| any(&others))
    }
}
