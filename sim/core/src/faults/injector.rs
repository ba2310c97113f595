//! Chooses when which fault strikes which server of a deployment.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;

use super::strike::{Kind, Severity, Striker, Target};
use super::{Fault, Persistence};
use crate::deployment::Number;
use crate::environment::{NodeId, Status};
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::simulation::Simulation;
use crate::workload::replicated::Shared;

/// One fault injector. Several of them can run on the same deployment.
#[derive(Clone, Debug)]
pub struct FaultInjector {
    /// State shared with the clients and the operator.
    pub shared: Shared,
    /// The machines of the clients and of the operator, which partitions cut off as well.
    pub others: Vec<NodeId>,
    /// The faults that it may inject.
    pub faults: &'static [Fault],
    /// Its own random numbers.
    pub random: Rc<RefCell<Random>>,
    /// Nodes that are never the target of a fault.
    pub spared: Vec<Number>,
    /// Which data nodes come back with.
    pub persistence: Persistence,
    /// Set while a FAILOVER, or an orderly stop of the primary, is under way.
    pub busy: Rc<Cell<bool>>,
    /// Set to make it stop.
    pub stop: Rc<Cell<bool>>,
    /// The longest pause between faults.
    pub pause_max: Duration,
}

impl FaultInjector {
    /// Injects one of these faults into the primary, for long enough to be noticed.
    pub async fn strike_primary(&self, faults: &[Fault]) {
        let (fault, victim) = (self.random.borrow_mut().pick(faults), self.shared.primary.get());
        if self.is_running(self.shared.deployment.id(victim)) {
            self.sim().count(&format!("primary struck by {}", fault.name()));
            self.record(fault.name(), self.inflict_on_primary(fault, victim)).await;
        }
    }

    /// Starts a node again after its process has ended.
    pub fn come_back(&self, node: Number, was_primary: bool) {
        self.shared.restart(node, self.persistence.kept(was_primary));
    }

    /// Waits for the pause between two faults. Returns whether another one follows.
    pub(super) async fn wait_for_turn(&self) -> bool {
        if !self.stop.get() {
            let pause = Duration::from_micros(self.below(self.pause_max.as_micros() as u64));
            SimRuntime::sleep(pause / self.tempo()).await;
        }
        !self.stop.get()
    }

    /// By this factor the faults of a run are shorter and more frequent. Long ones let timeouts pass, and short ones
    /// strike the recovery from the one before.
    fn tempo(&self) -> u32 {
        self.sim().random("tempo", 0).fixed().pick(&[1, 1, 3, 3, 8])
    }

    /// Notes in the ledger when a fault begins and ends.
    pub(super) async fn record(&self, name: &str, fault: impl Future<Output = ()>) {
        let window = self.shared.ledger.borrow_mut().fault_begins(name, self.shared.now());
        fault.await;
        self.shared.ledger.borrow_mut().fault_ends(window, self.shared.now());
    }

    pub(super) async fn inflict(&self, kind: Kind, victim: Number) {
        let lasting =
            if matches!(kind, Kind::End(_)) { self.millis(1, 6000) } else { self.millis(100, 5000) };
        let severity = Severity { ends_at_points: self.below(3) == 0, ..Severity::USUAL };
        let lasting = if severity.ends_at_points { lasting } else { lasting / self.tempo() };
        self.strike_by(Striker { severity, ..self.striker() }, kind, &self.target(kind, victim), lasting)
            .await
    }

    async fn inflict_on_primary(&self, fault: Fault, victim: Number) {
        let (id, lasting) = (self.shared.deployment.id(victim), self.millis(3000, 7000));
        match (fault, fault.kind()) {
            (_, Some(kind @ (Kind::End(_) | Kind::Pause))) => {
                self.strike(kind, &Target::of(id), lasting).await
            }
            (Fault::Failover, _) => self.failover().await,
            (Fault::Stop, _) => self.stop(victim).await,
            _ => {
                // The primary is cut off together with some of its clients.
                let operator = self.others.last().copied();
                let clients = self.some_others().into_iter().filter(|machine| Some(*machine) != operator);
                self.strike(Kind::Partition, &self.apart(clients.chain([id]).collect()), lasting).await;
            }
        }
    }

    /// Applies a fault and undoes it. Victims that are no servers are sentinels.
    pub(super) async fn strike(&self, kind: Kind, target: &Target, lasting: Duration) {
        self.strike_by(self.striker(), kind, target, lasting).await
    }

    async fn strike_by(&self, striker: Striker, kind: Kind, target: &Target, lasting: Duration) {
        let primary = self.shared.primary.get();
        let restart = |machine| self.restart(machine, self.number_of(machine) == Some(primary));
        striker.strike(kind, target, lasting, &restart).await;
    }

    pub(super) fn restart(&self, machine: NodeId, was_primary: bool) {
        match self.number_of(machine) {
            Some(node) => self.come_back(node, was_primary),
            None => self.striker().restart_if_down(machine),
        }
    }
}

/// Victims.
impl FaultInjector {
    /// Picks a node that may be the target of a fault.
    pub(super) fn victim(&self) -> Option<Number> {
        let (all, primary) = (self.unspared(), self.shared.primary.get());
        // The primary is chosen as often as all others together.
        if all.contains(&primary) && self.below(2) == 0 {
            return Some(primary);
        }
        all.get(self.below(all.len() as u64) as usize).copied()
    }

    pub(super) fn unspared(&self) -> Vec<Number> {
        self.shared.nodes.clone().filter(|node| !self.spared.contains(node)).collect()
    }

    fn target(&self, kind: Kind, victim: Number) -> Target {
        match kind {
            Kind::Partition => self.apart(self.group_around(victim)),
            Kind::Links(_) | Kind::HeldConnection if self.below(3) == 0 => {
                let (victims, peers) =
                    self.shared.deployment.ids().iter().partition(|it| self.number_of(**it) == Some(victim));
                Target { victims, peers }
            }
            _ => Target {
                peers: self.partner(victim).into_iter().collect(),
                ..Target::of(self.shared.deployment.id(victim))
            },
        }
    }

    /// Picks the other end of a link: another node, or the machine of a client or of the operator.
    fn partner(&self, victim: Number) -> Option<NodeId> {
        let deployment = &self.shared.deployment;
        let nodes: Vec<NodeId> =
            deployment.ids().into_iter().filter(|id| *id != deployment.id(victim)).collect();
        let partners = if self.below(4) == 0 { &self.others } else { &nodes };
        partners.get(self.below(partners.len() as u64) as usize).copied()
    }

    /// A node, some others that are not spared, and some of the other machines.
    fn group_around(&self, victim: Number) -> Vec<NodeId> {
        let deployment = &self.shared.deployment;
        let joins = |node: &Number| *node == victim || deployment.len() > 2 && self.below(3) == 0;
        let inside = self.unspared().into_iter().filter(joins).map(|node| deployment.id(node));
        inside.chain(self.some_others()).collect()
    }

    fn some_others(&self) -> Vec<NodeId> {
        self.others.iter().copied().filter(|_| self.below(2) == 0).collect()
    }

    /// These machines, with all others as their peers.
    pub(super) fn apart(&self, victims: Vec<NodeId>) -> Target {
        let machines = self.shared.deployment.ids().into_iter().chain(self.others.iter().copied());
        Target { peers: machines.filter(|machine| !victims.contains(machine)).collect(), victims }
    }

    pub(super) fn number_of(&self, machine: NodeId) -> Option<Number> {
        self.shared.deployment.ids().iter().position(|id| *id == machine)
    }
}

/// Shorthands.
impl FaultInjector {
    pub(super) fn sim(&self) -> &Simulation {
        self.shared.deployment.sim()
    }

    pub(super) fn striker(&self) -> Striker {
        Striker { sim: self.sim().clone(), random: self.random.clone(), severity: Severity::USUAL }
    }

    pub(super) fn is_running(&self, machine: NodeId) -> bool {
        self.sim().status(machine) == Status::Running
    }

    pub(super) fn below(&self, end: u64) -> u64 {
        self.random.borrow_mut().below(end)
    }

    pub(super) fn millis(&self, least: u64, most: u64) -> Duration {
        self.striker().millis(least, most)
    }
}
