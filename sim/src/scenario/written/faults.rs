//! Injects the faults of a written scenario into simulated nodes, at the times that it names.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use seawall::runtime::Runtime;
use seawall_checker::loss::Kept;
use seawall_scenario::{BadLink, Fault, Harm, SLOW_SYNC, Scenario, Shape, Strike, Victim, clock_error};

use super::operator::OperatorTask;
use crate::NodeId;
use crate::deployment::Number;
use crate::environment::Status;
use crate::faults::apply::{self, LinkFault, SlowDisk};
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::simulation::Simulation;
use crate::workload::replicated::Shared;

/// Faults that only the `jepsen` program can inject.
const REAL_ONLY: &[Harm] = &[Harm::Rot, Harm::Leave];

/// Refuses a fault that cannot be simulated.
pub(super) fn check(fault: &Fault) -> Result<(), String> {
    match fault.harm() {
        Some(harm) if REAL_ONLY.contains(&harm) => Err(format!("{:?} cannot be simulated yet", harm.name())),
        Some(harm @ Harm::Operator(_)) => {
            Err(format!("{:?} cannot be simulated: ci/jepsen plays it", harm.name()))
        }
        _ => Ok(()),
    }
}

/// The fault injector for written scenarios.
#[derive(Clone)]
pub(super) struct FaultInjector {
    sim: Simulation,
    scenario: Arc<Scenario>,
    shared: Shared,
    operator: OperatorTask,
    others: Rc<Vec<(NodeId, Option<Number>)>>,
    told: Rc<RefCell<Vec<String>>>,
}

impl FaultInjector {
    pub fn new(
        sim: &Simulation,
        scenario: &Arc<Scenario>,
        shared: &Shared,
        operator: &OperatorTask,
        others: Vec<(NodeId, Option<Number>)>,
        told: &Rc<RefCell<Vec<String>>>,
    ) -> FaultInjector {
        FaultInjector {
            sim: sim.clone(),
            scenario: scenario.clone(),
            shared: shared.clone(),
            operator: operator.clone(),
            others: Rc::new(others),
            told: told.clone(),
        }
    }

    /// Injects all faults of a schedule. They may overlap, since some last for a while. The future completes
    /// when all of them are undone.
    pub fn run(&self, strikes: &[Strike]) -> impl Future<Output = ()> + use<> {
        let (left, began) = (Rc::new(Cell::new(strikes.len())), self.shared.now());
        for (number, strike) in strikes.iter().cloned().enumerate() {
            let (injector, left) = (self.clone(), left.clone());
            let mut random = self.sim.random("strike", number as u64);
            SimRuntime::spawn(async move {
                SimRuntime::sleep((began + strike.at).saturating_sub(injector.shared.now())).await;
                injector.strike(&strike, began, &mut random).await;
                left.set(left.get() - 1);
            });
        }
        async move {
            while left.get() > 0 {
                SimRuntime::sleep(Duration::from_millis(20)).await;
            }
        }
    }

    async fn strike(&self, strike: &Strike, began: Duration, random: &mut Random) {
        let from = self.shared.now();
        let window = self.shared.ledger.borrow_mut().fault_begins(&strike.fault.to_string(), from);
        let whom = match &strike.fault {
            Fault::Partition(shape) => self.part(shape, strike.lasting, random).await,
            Fault::To(victim, harm) => match self.victims(victim, *harm, random) {
                victims if victims.is_empty() => "nobody to strike".into(),
                victims => self.harm(*harm, &victims, strike.lasting, random).await,
            },
        };
        let until = self.shared.now();
        self.shared.ledger.borrow_mut().fault_ends(window, until);
        let seconds = |at: Duration| (at - began).as_secs_f64();
        let text = format!("{} from {:.1} to {:.1} s: {whom}", strike.fault, seconds(from), seconds(until));
        self.told.borrow_mut().push(text);
    }

    /// The nodes that a fault is aimed at. Where the scenario leaves a choice, a running one is picked.
    fn victims(&self, victim: &Victim, harm: Harm, random: &mut Random) -> Vec<Number> {
        let primary = self.shared.primary.get();
        let mut all: Vec<Number> = (0..self.shared.deployment.len()).collect();
        match victim {
            Victim::All => return all,
            Victim::Node(node) => return vec![*node],
            Victim::Any if harm != Harm::Failover => {}
            _ => all.retain(|node| (*node == primary) == (*victim == Victim::Primary)),
        }
        random.shuffle(&mut all);
        all.retain(|node| self.sim.status(self.id(*node)) == Status::Running);
        all.truncate(1);
        all
    }

    fn id(&self, node: Number) -> NodeId {
        self.shared.deployment.id(node)
    }

    /// A node's machine, and those of the clients and the operator that share its partitions.
    fn machines(&self, node: Number) -> Vec<NodeId> {
        let there = self.others.iter().filter(|(_, seat)| *seat == Some(node)).map(|(machine, _)| *machine);
        there.chain([self.id(node)]).collect()
    }

    async fn part(&self, shape: &Shape, lasting: Duration, random: &mut Random) -> String {
        let count = self.shared.deployment.len();
        let cuts = shape.cuts(count, &[self.shared.primary.get()], random);
        let between = |(from, to): &(Number, Number)| {
            let (from, to) = (self.machines(*from), self.machines(*to));
            from.into_iter().flat_map(move |from| to.clone().into_iter().map(move |to| (from, to)))
        };
        let cut = LinkFault::cut(cuts.iter().flat_map(between).collect());
        cut.begin(&self.sim);
        SimRuntime::sleep(lasting).await;
        cut.end(&self.sim);
        let sides = seawall_scenario::sides(&cuts, count);
        if sides.is_empty() { "in force".into() } else { sides.trim().to_owned() }
    }

    async fn harm(&self, harm: Harm, nodes: &[Number], lasting: Duration, random: &mut Random) -> String {
        match harm {
            Harm::Slow | Harm::Lossy | Harm::Thin => self.worsen_links(harm, nodes[0], lasting, random).await,
            Harm::Clock => {
                let micros = 1_000_000 * clock_error(random);
                self.sim.jump_wall_clock(self.id(nodes[0]), micros);
                SimRuntime::sleep(lasting).await;
                self.sim.jump_wall_clock(self.id(nodes[0]), -micros);
            }
            Harm::SlowDisk | Harm::FullDisk | Harm::SyncErrors => {
                self.worsen_disks(harm, nodes, lasting).await
            }
            Harm::Failover => {
                let is_done = self.operator.hand_over(nodes[0]).await;
                return if is_done { format!("n{} took over", nodes[0] + 1) } else { "given up".into() };
            }
            Harm::Pause => {
                let all: Vec<NodeId> = nodes.iter().map(|node| self.id(*node)).collect();
                apply::pause(&self.sim, &all, lasting).await;
            }
            _ => {
                nodes.iter().for_each(|node| self.end(harm, *node));
                SimRuntime::sleep(lasting).await;
                nodes.iter().for_each(|node| self.start(*node, harm == Harm::Wipe));
            }
        }
        nodes.iter().map(|node| format!("n{}", node + 1)).collect::<Vec<_>>().join(" ")
    }

    fn end(&self, harm: Harm, node: Number) {
        match harm {
            Harm::Restart => self.shared.deployment.terminate(node),
            _ => apply::end_process(&self.sim, self.id(node), harm),
        }
    }

    fn start(&self, node: Number, is_empty: bool) {
        self.shared.restart(node, if is_empty { Kept::Nothing } else { self.scenario.kept() });
    }

    /// Starts all nodes that do not run.
    pub fn start_all(&self) {
        (0..self.shared.deployment.len()).for_each(|node| self.start(node, false));
    }

    /// Degrades a node's links for some time.
    async fn worsen_links(&self, harm: Harm, node: Number, lasting: Duration, random: &mut Random) {
        let others = (0..self.shared.deployment.len()).filter(|other| *other != node);
        let links = others.flat_map(|other| apply::directions(self.id(node), self.id(other), 0b11)).collect();
        let worse = LinkFault { links, harm: Some(harm), bad: BadLink::choose(random) };
        worse.begin(&self.sim);
        SimRuntime::sleep(lasting).await;
        worse.end(&self.sim);
    }

    /// Injects disk faults for some time. A server may end because of them. It is started again when its disk
    /// works.
    async fn worsen_disks(&self, harm: Harm, nodes: &[Number], lasting: Duration) {
        let slow = SlowDisk { sync: SLOW_SYNC, block: Duration::ZERO..Duration::ZERO };
        nodes.iter().for_each(|node| apply::break_disk(&self.sim, self.id(*node), harm, &slow));
        SimRuntime::sleep(lasting).await;
        for node in nodes {
            apply::mend_disk(&self.sim, self.id(*node), harm);
            self.start(*node, false);
        }
    }
}
