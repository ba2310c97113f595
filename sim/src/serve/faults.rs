//! The faults of `serve`. Each is bound to particular servers when it begins, so that the user and the record can
//! name them.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_scenario::{Fault, Harm, Shape, Strike, Victim, schedule};

use super::served::Served;
use crate::environment::NodeId;
use crate::faults::apply;
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::scenario::written::faults::FaultInjector;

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

/// Refuses a fault that `serve` cannot inject.
pub(super) fn check(fault: &Fault) -> Result<(), String> {
    if fault.procedure().is_some() || fault.harm() == Some(Harm::Leave) {
        return Err(format!("serve cannot do {:?}: its servers keep their ports and files", fault.kind()));
    }
    Ok(())
}

/// Whether two faults of one kind can be in force together. Else the end of one would undo a part of the other.
pub(super) fn are_apart(one: &Fault, other: &Fault) -> bool {
    let is_of_a_process = matches!(one.harm(), Some(Harm::Kill | Harm::Pause | Harm::Wipe | Harm::PowerLoss));
    is_of_a_process
        && matches!((one, other), (Fault::To(Victim::Node(one), _), Fault::To(Victim::Node(other), _)) if one != other)
}

impl Faults {
    /// Begins these faults, each at its time.
    pub fn start(served: &Rc<Served>, mut strikes: Vec<Strike>) -> Faults {
        let run = &served.run;
        let injector =
            FaultInjector { run: run.clone(), scenario: served.scenario.clone(), told: Rc::default() };
        let machine = run.sim.add_node("faults", [10, 2, 0, 1], std::future::pending);
        let faults = Faults { served: served.clone(), injector, machine, begun: Rc::default() };
        strikes.sort_by_key(|strike| strike.at);
        drop(run.sim.run_on(machine, faults.clone().follow(strikes)));
        faults
    }

    async fn follow(self, strikes: Vec<Strike>) {
        for Strike { fault, at, lasting } in strikes {
            SimRuntime::sleep(at.saturating_sub(self.served.now())).await;
            // It ends on time, since the next one may begin then.
            let lasting = (at + lasting).saturating_sub(self.served.now() + Duration::from_micros(10));
            if let Err(why) = self.begin(&fault, lasting) {
                self.served.print(&format!("{fault} is left out: {why}"));
            }
        }
    }

    /// Begins a fault, and returns it with the servers that it has struck.
    pub fn begin(&self, fault: &Fault, lasting: Duration) -> Result<Fault, String> {
        let mut random = self.served.run.sim.random("served fault", self.begun.borrow().len() as u64);
        self.check_alone(fault)?;
        let strike = Strike { fault: self.bind(fault, &mut random)?, at: self.served.now(), lasting };
        self.check_others(&strike.fault)?;
        self.served.print(&format!("{} begins", strike.fault));
        self.begun.borrow_mut().push(strike.clone());
        let (faults, bound) = (self.clone(), strike.fault.clone());
        drop(self.served.run.sim.run_on(self.machine, async move {
            faults.injector.strike(&strike, faults.served.began, &mut random).await;
            faults.served.print(&format!("{} is over", strike.fault));
        }));
        Ok(bound)
    }

    fn check_alone(&self, fault: &Fault) -> Result<(), String> {
        let (nodes, [at, lasting]) = (self.served.run.deployment.len(), [Duration::ZERO; 2]);
        schedule::check(&[Strike { fault: fault.clone(), at, lasting }], nodes)
            .map_err(|_| format!("the servers are 1 to {nodes}"))?;
        check(fault)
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

    /// Undoes all faults, and gives up those that have not begun.
    pub fn heal(&self) {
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
        self.served.print("all faults are undone");
    }

    /// Starts the servers that have ended, unless a fault is in force. An orderly stop takes some time.
    pub fn revive(&self) {
        if self.in_force().is_empty() {
            self.served.run.topology.members().into_iter().for_each(|node| self.served.run.revive(node));
        }
    }
}

fn is_of_a_clock(strike: &Strike) -> bool {
    strike.fault.harm() == Some(Harm::Clock)
}
