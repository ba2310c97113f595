//! Whether the faults of a run had an effect. A run without one loses nothing, and that must not reassure anybody.

use std::cell::{Cell, OnceCell};
use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_scenario::{Scenario, Task};

use super::cases::is_alone;
use super::faults::NO_VICTIM;
use crate::deployment::Number;
use crate::runtime::SimRuntime;
use crate::topology::Topology;

/// Time between two looks. A promoted node stays a primary for longer.
const PERIOD: Duration = Duration::from_millis(100);

/// What the faults of a run have brought about.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Impact {
    /// No fault was injected.
    #[default]
    NoFault,
    /// No fault has found a node to strike.
    NoVictim,
    /// The clients had finished before the first fault.
    TooLate,
    /// A server was struck that no other could replace.
    Struck,
    /// Nodes were struck, and each primary has stayed one.
    NoFailover,
    /// A replica has become a primary.
    Failover,
}

impl Impact {
    /// What a reader has to know before the figures.
    pub fn warning(self) -> Option<&'static str> {
        match self {
            Impact::NoFault => {
                Some("NO FAULT      none was injected, so the run does not show what one loses")
            }
            Impact::NoVictim => Some("NO EFFECT     no fault found a node to strike"),
            Impact::TooLate => {
                Some("NO EFFECT     the clients had finished before the first fault: raise --operations")
            }
            Impact::NoFailover => {
                Some("NO FAILOVER   no primary was replaced, so the run does not show what a failover loses")
            }
            Impact::Struck | Impact::Failover => None,
        }
    }
}

/// Notices a primary that was none when the clients began.
#[derive(Clone, Default)]
pub(super) struct Primaries {
    first: OnceCell<Vec<Number>>,
    has_changed: Cell<bool>,
}

impl Primaries {
    /// Looks now, and then until the run ends.
    pub fn watch(self: &Rc<Self>, topology: Rc<dyn Topology>) {
        self.look(&*topology);
        let primaries = self.clone();
        SimRuntime::spawn(async move {
            loop {
                SimRuntime::sleep(PERIOD).await;
                primaries.look(&*topology);
            }
        });
    }

    fn look(&self, topology: &dyn Topology) {
        let now = topology.primaries();
        let first = self.first.get_or_init(|| now.clone());
        self.has_changed.update(|has| has || now.iter().any(|node| !first.contains(node)));
    }

    /// Whether the deployment has ever come into order.
    pub fn has_begun(&self) -> bool {
        self.first.get().is_some()
    }

    /// `faults` has a line for each fault.
    pub fn impact(&self, scenario: &Scenario, faults: &[String]) -> Impact {
        match faults {
            _ if is_too_late(scenario) => Impact::TooLate,
            _ if self.has_changed.get() => Impact::Failover,
            [] => Impact::NoFault,
            _ if faults.iter().all(|fault| fault.contains(NO_VICTIM)) => Impact::NoVictim,
            _ if is_alone(scenario) => Impact::Struck,
            _ => Impact::NoFailover,
        }
    }
}

/// Whether all faults begin after the last write is due.
fn is_too_late(scenario: &Scenario) -> bool {
    let first = scenario.faults.iter().map(|strike| strike.at).min();
    let has_fixed_end =
        scenario.workload == Task::Set && !scenario.has_own_checker() && !scenario.has_requests();
    has_fixed_end && scenario.nemesis.is_none() && first.is_some_and(|first| first >= scenario.lasting())
}
