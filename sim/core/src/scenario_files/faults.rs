//! Injects the faults of a written scenario into simulated nodes, at the times that it names.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use seawall_checker::loss::Kept;
use seawall_runtime::Runtime;
use seawall_scenario::{
    BadLink, Fault, Harm, Procedure, SLOW_SYNC, Scenario, Shape, Strike, Victim, clock_error,
};

use crate::NodeId;
use crate::deployment::Number;
use crate::environment::Status;
use crate::faults::apply::{self, LinkFault, SlowDisk};
use crate::random::Random;
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::topology::{Topology, pods};

/// A part of the line about a fault that has found no node.
pub const NO_VICTIM: &str = "nobody to strike";

/// The files that a node still has when it has lost its data.
const NO_DATA: [&str; 2] = ["/redis.conf", "nodes.conf"];

/// The fault injector for written scenarios.
#[derive(Clone)]
pub struct FaultInjector {
    pub run: Run<dyn Topology>,
    pub scenario: Arc<Scenario>,
    /// A line for each fault that is over.
    pub told: Rc<RefCell<Vec<String>>>,
}

impl FaultInjector {
    /// Starts all faults of a schedule. They may overlap, since some last for a while.
    pub fn start(&self, strikes: &[Strike]) {
        let began = self.run.now();
        for (number, strike) in (0..).zip(strikes.iter().cloned()) {
            let (injector, mut random) = (self.clone(), self.run.sim.random("strike", number));
            self.run.inject(async move {
                SimRuntime::sleep((began + strike.at).saturating_sub(injector.run.now())).await;
                if crate::variation::takes_place(|| strike.fault.to_string()) {
                    injector.strike(&strike, began, &mut random).await;
                }
            });
        }
    }

    /// Injects one fault now, and returns when it is over. Its line in `told` counts times from `began`.
    pub async fn strike(&self, strike: &Strike, began: Duration, random: &mut Random) {
        let from = self.run.shared.now();
        let window = self.run.shared.ledger.borrow_mut().fault_begins(&strike.fault.to_string(), from);
        let whom = match &strike.fault {
            Fault::Partition(shape) => self.in_effect(true, self.part(shape, strike.lasting, random)).await,
            Fault::To(victim, harm @ (Harm::Operator(_) | Harm::Leave)) => {
                self.operate(*harm, victim, strike.lasting, random).await
            }
            Fault::To(_, Harm::MoveSlots) => {
                format!("{} jobs", self.run.topology.move_slots(strike.lasting).await)
            }
            Fault::To(victim, harm) => match self.victims(victim, *harm, random) {
                victims if victims.is_empty() => NO_VICTIM.into(),
                victims => {
                    self.in_effect(delays_messages(*harm), self.harm(*harm, &victims, strike.lasting, random))
                        .await
                }
            },
        };
        let until = self.run.shared.now();
        self.run.shared.ledger.borrow_mut().fault_ends(window, until);
        let seconds = |at: Duration| (at - began).as_secs_f64();
        let text = format!("{} from {:.1} to {:.1} s: {whom}", strike.fault, seconds(from), seconds(until));
        self.told.borrow_mut().push(text);
    }

    /// The nodes that a fault is aimed at. Where the scenario leaves a choice, a running one is picked.
    pub fn victims(&self, victim: &Victim, harm: Harm, random: &mut Random) -> Vec<Number> {
        let (primaries, mut all) = (self.run.topology.primaries(), self.run.topology.members());
        let is_for_replicas =
            matches!(harm, Harm::Failover | Harm::Leave | Harm::Operator(Procedure::SwapRoles));
        let is_for_primaries = matches!(harm, Harm::Operator(Procedure::Flush | Procedure::RestartInMove));
        match victim {
            Victim::All if is_for_primaries => return primaries,
            Victim::All => return all,
            Victim::Node(node) => return all.into_iter().filter(|member| member == node).collect(),
            Victim::Any if is_for_primaries => all.retain(|node| primaries.contains(node)),
            Victim::Any if !is_for_replicas => {}
            _ => all.retain(|node| primaries.contains(node) == (*victim == Victim::Primary)),
        }
        random.shuffle(&mut all);
        all.retain(|node| self.run.sim.status(self.run.machine(*node)) == Status::Running);
        all.truncate(1);
        all
    }

    /// A node's machine, and those of the clients, sentinels and the operator that share its partitions.
    fn machines(&self, node: Number) -> Vec<NodeId> {
        // The clients of pods are outside, as in the harness.
        let others =
            if self.scenario.has_pods() { self.run.topology.machines() } else { self.run.machines() };
        let there = others.into_iter().filter(|machine| machine.seat == Some(node)).map(|machine| machine.id);
        there.chain([self.run.machine(node)]).collect()
    }

    /// A named shape is laid over the members. Nodes that join later are not cut off.
    fn cuts(&self, shape: &Shape, random: &mut Random) -> Vec<(Number, Number)> {
        let (members, primaries) = (self.run.topology.members(), self.run.topology.primaries());
        if members.is_empty() || matches!(shape, Shape::Group(_)) {
            return if members.is_empty() {
                Vec::new()
            } else {
                shape.cuts(self.run.deployment.len(), &[], random)
            };
        }
        let places: Vec<usize> =
            primaries.iter().filter_map(|node| members.binary_search(node).ok()).collect();
        shape
            .cuts(members.len(), &places, random)
            .into_iter()
            .map(|(from, to)| (members[from], members[to]))
            .collect()
    }

    async fn part(&self, shape: &Shape, lasting: Duration, random: &mut Random) -> String {
        let count = self.run.shared.deployment.len();
        let cuts = self.cuts(shape, random);
        let between = |(from, to): &(Number, Number)| {
            let (from, to) = (self.machines(*from), self.machines(*to));
            from.into_iter().flat_map(move |from| to.clone().into_iter().map(move |to| (from, to)))
        };
        let cut = LinkFault::cut(cuts.iter().flat_map(between).collect());
        cut.begin(&self.run.sim);
        SimRuntime::sleep(lasting).await;
        cut.end(&self.run.sim);
        let sides = seawall_scenario::sides(&cuts, count);
        if sides.is_empty() { "in force".into() } else { sides.trim().to_owned() }
    }

    async fn harm(&self, harm: Harm, nodes: &[Number], lasting: Duration, random: &mut Random) -> String {
        match harm {
            Harm::Slow | Harm::Lossy | Harm::Thin => self.worsen_links(harm, nodes[0], lasting, random).await,
            Harm::Clock => {
                let micros = 1_000_000 * clock_error(random);
                self.run.sim.jump_wall_clock(self.run.machine(nodes[0]), micros);
                SimRuntime::sleep(lasting).await;
                self.run.sim.jump_wall_clock(self.run.machine(nodes[0]), -micros);
            }
            Harm::SlowDisk | Harm::FullDisk | Harm::SyncErrors => {
                self.worsen_disks(harm, nodes, lasting).await
            }
            Harm::Failover => {
                let new = self.run.topology.hand_over(nodes[0]).await;
                return new.map_or("given up".into(), |new| format!("n{} took over", new + 1));
            }
            Harm::Rot => return self.rot(nodes[0], lasting, random).await,
            Harm::Pause => {
                let all: Vec<NodeId> = nodes.iter().map(|node| self.run.machine(*node)).collect();
                apply::pause(&self.run.sim, &all, lasting).await;
            }
            _ => {
                nodes.iter().for_each(|node| self.end(harm, *node));
                let lives: Vec<_> =
                    nodes.iter().map(|node| pods::life(&self.run.deployment, *node)).collect();
                SimRuntime::sleep(lasting).await;
                for (node, life) in nodes.iter().zip(lives) {
                    pods::await_end(&self.run.deployment, *node, life).await;
                    self.restart(*node, harm == Harm::Wipe);
                }
            }
        }
        names(nodes)
    }

    fn end(&self, harm: Harm, node: Number) {
        match harm {
            Harm::Restart => self.run.shared.deployment.terminate(node),
            Harm::Wipe => self.wipe(node),
            _ => apply::end_process(&self.run.sim, self.run.machine(node), harm),
        }
    }

    fn wipe(&self, node: Number) {
        let (sim, machine) = (&self.run.sim, self.run.machine(node));
        self.run.before_destroying_disk(node, Harm::Wipe);
        let kept = NO_DATA.map(|path| Some((path, sim.read_file(machine, path.as_ref()).ok()?)));
        apply::end_process(sim, machine, Harm::Wipe);
        self.run.shared.erased.borrow_mut().insert(node);
        for (path, content) in kept.into_iter().flatten() {
            // On a disk that is full the node starts without the file.
            let _ = sim.write_file(machine, path.as_ref(), &content);
        }
    }

    /// Starts a server again, unless the operator has removed it meanwhile.
    pub fn restart(&self, node: Number, is_empty: bool) {
        if self.run.deployment.is_member(node) {
            self.run.shared.restart(node, if is_empty { Kept::Nothing } else { self.scenario.kept() });
        }
    }

    /// Degrades a node's links for some time.
    async fn worsen_links(&self, harm: Harm, node: Number, lasting: Duration, random: &mut Random) {
        let others = (0..self.run.shared.deployment.len()).filter(|other| *other != node);
        let links = others
            .flat_map(|other| apply::directions(self.run.machine(node), self.run.machine(other), 0b11))
            .collect();
        let worse = LinkFault { links, harm: Some(harm), bad: BadLink::choose(random) };
        worse.begin(&self.run.sim);
        SimRuntime::sleep(lasting).await;
        worse.end(&self.run.sim);
        super::deploy::set_distances(&*self.run.topology);
    }

    /// Injects disk faults for some time. A server may end because of them. It is started again when its disk
    /// works.
    async fn worsen_disks(&self, harm: Harm, nodes: &[Number], lasting: Duration) {
        let slow = SlowDisk { sync: SLOW_SYNC, block: Duration::ZERO..Duration::ZERO };
        nodes.iter().for_each(|node| apply::break_disk(&self.run.sim, self.run.machine(*node), harm, &slow));
        SimRuntime::sleep(lasting).await;
        for node in nodes {
            apply::mend_disk(&self.run.sim, self.run.machine(*node), harm);
            self.restart(*node, false);
        }
    }
}

/// Nodes as scenario files count them.
pub fn names(nodes: &[Number]) -> String {
    nodes.iter().map(|node| format!("n{}", node + 1)).collect::<Vec<_>>().join(" ")
}

/// Whether a fault can keep a server that runs from sending or receiving in time.
fn delays_messages(harm: Harm) -> bool {
    !matches!(harm, Harm::Kill | Harm::Restart | Harm::Wipe | Harm::PowerLoss | Harm::Rot | Harm::Failover)
}
