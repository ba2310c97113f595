//! The faults of `serve`. Each is bound to particular servers when it begins, so that the user and the record can
//! name them.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_scenario::{Arrangement, Fault, Harm, Scenario, Shape, Strike, Victim, schedule};

use super::served::Served;
use super::step::Action;
use crate::deployment::Number;
use crate::environment::{NodeId, Status};
use crate::faults::apply;
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::scenario_files::deploy::set_distances;
use crate::scenario_files::faults::FaultInjector;
use crate::simulation::Simulation;

/// The longest wait for the deployment to be healthy. A sentinel's TILT mode alone takes 30 s.
const HEALING_MAX: Duration = Duration::from_secs(120);
const PERIOD: Duration = Duration::from_millis(20);

/// Injects faults, and knows which are in force. Cheap to clone.
#[derive(Clone)]
pub(super) struct Faults {
    served: Rc<Served>,
    injector: FaultInjector,
    /// All faults run as tasks of this machine, so that restarting it ends them.
    machine: NodeId,
    /// The faults that have begun. Those that were ended early have the length that they had.
    begun: Rc<RefCell<Vec<Strike>>>,
}

/// Refuses a fault that cannot strike this deployment.
pub(super) fn check_action(action: &Action, scenario: &Scenario) -> Result<(), String> {
    let sentinels = if scenario.topology == Arrangement::Sentinel {
        scenario.sentinels() * scenario.region_count()
    } else {
        0
    };
    match action {
        Action::Deployment(fault) => check(fault, scenario),
        Action::Sentinel(_, number) if *number >= sentinels => {
            Err(format!("the deployment has {sentinels} sentinels"))
        }
        _ => Ok(()),
    }
}

fn check(fault: &Fault, scenario: &Scenario) -> Result<(), String> {
    let (nodes, [at, lasting]) = (scenario.node_count(), [Duration::ZERO; 2]);
    if fault.procedure().is_some() || fault.harm() == Some(Harm::Leave) {
        return Err(format!("serve cannot do {:?}: its servers keep their ports and files", fault.kind()));
    }
    if fault.harm() == Some(Harm::MoveSlots) && !scenario.topology.has_slots() {
        return Err("move-slots needs a cluster".into());
    }
    schedule::check(&[Strike { fault: fault.clone(), at, lasting }], nodes)
        .map_err(|_| format!("the servers are 1 to {nodes}"))
}

/// Whether two faults of one kind can be in force together. Else the end of one would undo a part of the other.
pub(super) fn are_apart(one: &Fault, other: &Fault) -> bool {
    let is_of_a_process = matches!(one.harm(), Some(Harm::Kill | Harm::Pause | Harm::Wipe | Harm::PowerLoss));
    is_of_a_process
        && matches!((one, other), (Fault::To(Victim::Node(one), _), Fault::To(Victim::Node(other), _)) if one != other)
}

impl Faults {
    pub fn new(served: &Rc<Served>) -> Faults {
        let run = &served.run;
        let injector =
            FaultInjector { run: run.clone(), scenario: served.scenario.clone(), told: Rc::default() };
        let machine = run.sim.add_node("faults", [10, 2, 0, 1], std::future::pending);
        Faults { served: served.clone(), injector, machine, begun: Rc::default() }
    }

    /// Starts a task that ends when the deployment is healed.
    pub fn spawn(&self, task: impl Future<Output = ()> + 'static) {
        drop(self.served.run.sim.run_on(self.machine, task));
    }

    /// Begins a fault, and returns it with the servers that it has struck. `preferred` is the primary to strike, if it is one.
    pub fn begin(
        &self,
        fault: &Fault,
        lasting: Duration,
        preferred: Option<Number>,
    ) -> Result<Fault, String> {
        let mut random = self.served.run.sim.random("served fault", self.begun.borrow().len() as u64);
        // The victim of a failover is the server that takes over.
        let to_replica = Fault::To(Victim::Replica, Harm::Failover);
        let fault = if *fault == Fault::To(Victim::Primary, Harm::Failover) { &to_replica } else { fault };
        let preferred = preferred.filter(|node| self.served.run.topology.primaries().contains(node));
        let fault = preferred
            .and_then(|primary| self.aim(fault, primary))
            .map_or_else(|| self.bind(fault, &mut random), Ok)?;
        self.check_others(&fault)?;
        self.arrange_sides(&fault, preferred);
        let (faults, strike) =
            (self.clone(), Strike { fault: fault.clone(), at: self.served.now(), lasting });
        self.begun.borrow_mut().push(strike.clone());
        self.spawn(async move {
            faults.injector.strike(&strike, faults.served.began, &mut random).await;
            faults.served.print(&format!("{} is over", strike.fault));
        });
        Ok(fault)
    }

    pub fn strike_sentinel(&self, harm: Harm, number: usize, lasting: Duration) -> Result<(), String> {
        let sim = self.served.run.sim.clone();
        let machine = self.served.endpoints[self.served.run.deployment.len() + number].machine;
        match harm {
            _ if sim.status(machine) != Status::Running => return Err("that sentinel does not run".into()),
            Harm::Pause => sim.pause(machine),
            _ => apply::end_process(&sim, machine, harm),
        }
        self.spawn(async move {
            SimRuntime::sleep(lasting).await;
            revive_sentinel(&sim, machine);
        });
        Ok(())
    }

    /// Binds a fault to the shard of this primary. `None` if it names no role.
    fn aim(&self, fault: &Fault, primary: Number) -> Option<Fault> {
        let deployment = &self.served.run.deployment;
        let follows = |node: &Number| {
            deployment.look(*node).and_then(|it| it.upstream).is_some_and(|it| it.0 == primary)
        };
        match fault {
            Fault::To(Victim::Primary, harm) if deployment.is_up(primary) => {
                Some(Fault::To(Victim::Node(primary), *harm))
            }
            Fault::To(Victim::Replica, harm) => {
                Some(Fault::To(Victim::Node((0..deployment.len()).find(follows)?), *harm))
            }
            Fault::Partition(Shape::Primary) if deployment.len() > 1 => {
                Some(Fault::Partition(Shape::Group(vec![primary])))
            }
            _ => None,
        }
    }

    fn arrange_sides(&self, fault: &Fault, preferred: Option<Number>) {
        let (Fault::Partition(shape), run) = (fault, &self.served.run) else { return };
        let (group, primaries) =
            (if let Shape::Group(group) = shape { &group[..] } else { &[] }, run.topology.primaries());
        let named = primaries.iter().find(|node| group.contains(node)).or(primaries.first());
        let Some(primary) = preferred.or(named.copied()) else { return };
        let others = (0..run.deployment.len()).filter(|node| *node != primary);
        let other = others.max_by_key(|node| group.contains(node) != group.contains(&primary));
        self.served.sides.borrow().arrange(run, primary, other);
    }

    fn check_others(&self, fault: &Fault) -> Result<(), String> {
        let is_in_the_way =
            |other: &Strike| other.fault.kind() == fault.kind() && !are_apart(&other.fault, fault);
        let other = self.in_force().into_iter().find(is_in_the_way);
        other.map_or(Ok(()), |other| Err(format!("{} is still in force", other.fault)))
    }

    /// Makes the choices that a fault leaves open, as far as its written form can say them.
    fn bind(&self, fault: &Fault, random: &mut Random) -> Result<Fault, String> {
        match fault {
            Fault::To(victim @ (Victim::Primary | Victim::Replica | Victim::Any), harm) => {
                let node = self.injector.victims(victim, *harm, random).pop().ok_or("no such server runs")?;
                Ok(Fault::To(Victim::Node(node), *harm))
            }
            Fault::Partition(shape @ (Shape::Primary | Shape::One | Shape::Halves)) => {
                let (run, nodes) = (&self.served.run, self.served.run.deployment.len());
                let cuts = shape.cuts(nodes, &run.topology.primaries(), random);
                let (first, _) =
                    *cuts.first().ok_or("there are no two servers to cut off from each other")?;
                Ok(Fault::Partition(Shape::Group(
                    (0..nodes).filter(|node| !cuts.contains(&(first, *node))).collect(),
                )))
            }
            _ => Ok(fault.clone()),
        }
    }

    pub fn in_force(&self) -> Vec<Strike> {
        let now = self.served.now();
        self.begun.borrow().iter().filter(|strike| now < strike.at + strike.lasting).cloned().collect()
    }

    /// The faults that have begun, each with the length that it has had so far.
    pub fn so_far(&self) -> Vec<Strike> {
        let cut = |strike: &Strike| Strike {
            lasting: strike.lasting.min(self.served.now() - strike.at),
            ..strike.clone()
        };
        self.begun.borrow().iter().map(cut).collect()
    }

    /// Undoes all faults, and waits until the deployment is healthy.
    pub async fn heal(&self) -> Result<(), String> {
        self.undo();
        self.served.run.topology.restore_groups(&|| self.revive()).await;
        self.await_health().await
    }

    pub async fn await_health(&self) -> Result<(), String> {
        let deadline = self.served.now() + HEALING_MAX;
        loop {
            SimRuntime::sleep(PERIOD).await;
            self.revive();
            match self.served.run.topology.check_awake().and_then(|()| self.served.run.check_readable()) {
                Err(_) if self.served.now() < deadline => {}
                done => return done.map_err(|why| format!("not in order after {HEALING_MAX:?}: {why}")),
            }
        }
    }

    fn undo(&self) {
        let (run, had_clock_fault) = (&self.served.run, self.in_force().iter().any(is_of_a_clock));
        run.sim.restart(self.machine);
        self.begun.replace(self.so_far());
        for harm in [Harm::FullDisk, Harm::SyncErrors, Harm::SlowDisk] {
            run.topology
                .members()
                .into_iter()
                .for_each(|node| apply::mend_disk(&run.sim, run.machine(node), harm));
        }
        if had_clock_fault {
            self.served.set_clocks();
        }
        run.heal();
        set_distances(&*run.topology);
        self.served
            .endpoints
            .iter()
            .filter(|it| it.is_sentinel)
            .for_each(|it| revive_sentinel(&run.sim, it.machine));
        self.served.print("all faults are undone");
    }

    /// Starts the servers that have ended, unless a fault is in force. An orderly stop takes some time.
    fn revive(&self) {
        if self.in_force().is_empty() {
            self.served.run.topology.members().into_iter().for_each(|node| self.served.run.revive(node));
        }
    }
}

fn revive_sentinel(sim: &Simulation, machine: NodeId) {
    match sim.status(machine) {
        Status::Ended | Status::Off => sim.restart(machine),
        Status::Paused | Status::Running => sim.resume_if_paused(machine),
    }
}

fn is_of_a_clock(strike: &Strike) -> bool {
    strike.fault.harm() == Some(Harm::Clock)
}
