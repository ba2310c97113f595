//! What the clients, the operator and the fault injectors of a run have in common.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::loss::{Kept, Ledger};
use seawall_runtime::Runtime;

use super::pace::Pace;
use crate::deployment::{Deployment, Number};
use crate::environment::Status;
use crate::events::Rule;
use crate::invariant::Onlooker;
use crate::random::Random;
use crate::runtime::SimRuntime;

pub(crate) const CONVERGES: Rule = Rule::new(
    "converges",
    "When faults have ended, the nodes agree on their roles and serve every client in time.",
);

/// The longest pause between pipelines, if a scenario sets no other.
const THINK_MAX: Duration = Duration::from_millis(120);
/// How long slow clients hurry.
const HURRY_AFTER_EVENT: Duration = Duration::from_millis(240);
const HURRY_BEFORE_FAULT: Duration = Duration::from_millis(200);
/// Time between two checks of a condition that is waited for.
pub(crate) const PERIOD: Duration = Duration::from_millis(20);

/// State shared by all clients of a run, the operator and the fault injectors. Cheap to clone.
#[derive(Clone)]
pub struct Shared {
    /// The nodes.
    pub deployment: Deployment,
    /// Checks the invariants.
    pub onlooker: Onlooker,
    /// The node that the operator names as the primary.
    pub primary: Rc<Cell<Number>>,
    /// The loss meter's record of writes, failovers, restarts and faults.
    pub ledger: Rc<RefCell<Ledger>>,
    /// Set to make all clients stop.
    pub stop: Rc<Cell<bool>>,
    /// The longest pause of a client between its requests. Most of a run's cost is that of the requests.
    pub think_max: Duration,
    /// All nodes, or those of one region.
    pub(crate) nodes: Range<Number>,
    pub(crate) has_regions: bool,
    #[doc(hidden)]
    pub pace: Rc<Pace>,
    connections: Rc<Cell<u32>>,
    values: Rc<Cell<u64>>,
    /// For each node, what it had after its last restart.
    kept: Rc<Vec<Cell<Kept>>>,
    /// The nodes whose data were erased, until their next start. The end of another fault may bring that about.
    #[doc(hidden)]
    pub erased: Rc<RefCell<BTreeSet<Number>>>,
    /// The nodes that have got earlier files in this run.
    pub(crate) gone_back: Rc<RefCell<BTreeSet<Number>>>,
}

impl std::fmt::Debug for Shared {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Shared").field("primary", &self.primary).finish_non_exhaustive()
    }
}

impl Shared {
    /// The state for this deployment. Its first node is the primary.
    pub fn new(deployment: &Deployment, onlooker: &Onlooker) -> Shared {
        Shared {
            deployment: deployment.clone(),
            onlooker: onlooker.clone(),
            primary: Rc::default(),
            ledger: Rc::new(RefCell::new(Ledger::new(deployment.len() as u32, 0))),
            stop: Rc::default(),
            think_max: THINK_MAX,
            nodes: 0..deployment.len(),
            has_regions: false,
            pace: Rc::new(Pace::new(deployment.sim())),
            connections: Rc::default(),
            values: Rc::default(),
            erased: Rc::default(),
            gone_back: Rc::default(),
            kept: Rc::new(vec![Cell::new(Kept::Nothing); deployment.len()]),
        }
    }

    /// The state for this deployment, whose invariants are checked from now on.
    pub(crate) fn watched(deployment: &Deployment) -> Shared {
        let onlooker = Onlooker::new(deployment);
        if !crate::overrides::skips_invariants() {
            SimRuntime::spawn(onlooker.clone().watch());
        }
        Shared::new(deployment, &onlooker)
    }

    /// The state for a region of these nodes. The first of them is its primary.
    pub(crate) fn among(&self, nodes: Range<Number>) -> Shared {
        Shared { primary: Rc::new(nodes.start.into()), nodes, ..self.clone() }
    }

    /// True time since the run began.
    pub fn now(&self) -> Duration {
        self.deployment.now()
    }

    /// Starts a node whose process has ended, and records in the ledger which data it still has.
    pub fn restart(&self, node: Number, kept: Kept) {
        let (sim, id) = (self.deployment.sim(), self.deployment.id(node));
        if matches!(sim.status(id), Status::Ended | Status::Off) {
            let kept = if self.erased.borrow_mut().remove(&node) { Kept::Nothing } else { kept };
            self.ledger.borrow_mut().restarted(node as u32, kept, self.now());
            self.kept[node].set(kept);
            sim.restart(id);
        }
    }

    /// Which data a node had after its last restart.
    pub(crate) fn kept(&self, node: Number) -> Kept {
        self.kept[node].get()
    }

    /// Waits until a condition holds. Returns `Err` if an invariant is broken first, or after `max`. The error says
    /// `when` that was, and what is missing.
    #[doc(hidden)]
    pub async fn wait(
        &self,
        max: Duration,
        when: &str,
        check: impl Fn() -> Result<(), String>,
    ) -> Result<(), String> {
        let deadline = self.now() + max;
        loop {
            self.onlooker.broken().map_or(Ok(()), Err)?;
            match check() {
                Err(_) if self.now() <= deadline => SimRuntime::sleep(PERIOD).await,
                Err(what) => {
                    let text = format!(
                        "no convergence {when} within {max:?}: {what}\n{}",
                        self.deployment.describe_all()
                    );
                    return Err(CONVERGES.broken(text).since(deadline - max).into());
                }
                Ok(()) => return Ok(()),
            }
        }
    }

    /// Lets clients be this many times slower, except after a promotion or a restart, and when they are told to hurry.
    #[doc(hidden)]
    pub fn slow_clients_down(&self, factor: u32) {
        self.pace.slow_down(factor);
        SimRuntime::spawn(self.clone().hurry_after_events());
    }

    async fn hurry_after_events(self) {
        loop {
            let events = self.ledger.borrow().event_count();
            SimRuntime::sleep(HURRY_AFTER_EVENT / 4).await;
            if self.ledger.borrow().event_count() != events {
                self.pace.hurry(HURRY_AFTER_EVENT);
            }
        }
    }

    /// Lets clients hurry around a fault that the caller injects next.
    #[doc(hidden)]
    pub async fn hurry_before_fault(&self) {
        self.pace.hurry(2 * HURRY_BEFORE_FAULT);
        SimRuntime::sleep(HURRY_BEFORE_FAULT).await;
    }

    /// A random pause between two requests.
    pub(super) fn pause(&self, random: &mut Random) -> Duration {
        Duration::from_micros(random.below(self.think_max.as_micros() as u64))
    }

    /// A new number for a connection that writes.
    pub fn new_connection(&self) -> u32 {
        self.connections.set(self.connections.get() + 1);
        self.connections.get()
    }

    /// A value that no other write of this run has.
    pub fn new_value(&self) -> String {
        self.values.set(self.values.get() + 1);
        format!("v{}", self.values.get())
    }
}
