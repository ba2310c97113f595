//! Invariants of a deployment in which an operator acts. Members come and go there, and files are put back, so
//! epochs and votes prove nothing. These invariants ask only what users get.
//!
//! | file | what must hold |
//! |---|---|
//! | `service` | a healthy deployment serves |
//! | `losses` | nothing is lost that a reachable server had |

mod losses;
mod service;

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;

pub(crate) use losses::{Fact, KEPT, Rise};
pub(crate) use service::SERVES;

use crate::deployment::Number;
use crate::runtime::SimRuntime;
use crate::workload::replicated::Shared;

/// Time between two looks.
const PERIOD: Duration = Duration::from_millis(20);

/// What the invariants have to know of a topology.
#[doc(hidden)]
pub trait Watched {
    /// What the operator and the faults have done.
    fn record(&self) -> &Record;

    /// Checks that clients can find a primary for each key, and only one, and that it takes writes.
    fn check_service(&self) -> Result<(), String>;

    /// A deployment has to serve when no fault has been in effect for this time.
    fn service_max(&self) -> Duration;

    /// Whether enough voters run, and a replica is allowed, to replace this primary.
    fn can_replace(&self, primary: Number) -> bool;

    /// Whether a key belongs to this server's shard.
    fn is_responsible(&self, _node: Number, _key: &[u8]) -> bool {
        true
    }

    /// A server has begun to serve as a primary.
    fn on_rise(&self, node: Number, how: Rise);

    /// Called at each look, for what else a topology keeps track of.
    fn look(&self) -> Result<(), String> {
        Ok(())
    }
}

/// Counts the faults that are in effect.
#[derive(Default)]
struct Tally {
    count: Cell<usize>,
    ended_at: Cell<Duration>,
}

impl Tally {
    async fn during<T>(&self, shared: &Shared, fault: impl Future<Output = T>) -> T {
        self.count.set(self.count.get() + 1);
        let outcome = fault.await;
        self.count.set(self.count.get() - 1);
        self.ended_at.set(shared.now());
        outcome
    }

    /// Since when none has been in effect.
    fn none_since(&self) -> Option<Duration> {
        (self.count.get() == 0).then(|| self.ended_at.get())
    }
}

/// What the operator and the faults have done.
#[doc(hidden)]
pub struct Record {
    shared: Shared,
    /// Whether servers keep their files up to date.
    is_persistent: bool,
    faults: Tally,
    delays: Tally,
    orders: RefCell<Vec<Fact>>,
}

impl Record {
    pub fn new(shared: &Shared, is_persistent: bool) -> Record {
        let (faults, delays, orders) = Default::default();
        Record { shared: shared.clone(), is_persistent, faults, delays, orders }
    }

    /// Runs a fault. The deployment is not healthy meanwhile.
    pub async fn during_fault<T>(&self, fault: impl Future<Output = T>) -> T {
        self.faults.during(&self.shared, fault).await
    }

    /// Runs a fault that can delay the messages of a running process. No server counts as reachable meanwhile.
    pub async fn during_delay<T>(&self, fault: impl Future<Output = T>) -> T {
        self.delays.during(&self.shared, self.during_fault(fault)).await
    }

    /// Whether no fault has been in effect after this time.
    pub fn is_healthy_since(&self, time: Duration) -> bool {
        self.faults.none_since().is_some_and(|since| since <= time)
    }

    /// The operator has changed the data, and that has to stay. It replaces all earlier orders.
    pub fn order(&self, fact: Fact) {
        self.orders.replace(vec![fact]);
    }
}

/// Checks the invariants until one is broken.
pub(crate) async fn watch(topology: Rc<dyn Watched>) {
    let (shared, mut losses) = (topology.record().shared.clone(), losses::Losses::default());
    loop {
        let checked = topology.look().and_then(|()| losses.check(&*topology));
        if let Err(why) = checked.and_then(|()| service::check(&*topology)) {
            return shared.onlooker.accuse(why);
        }
        SimRuntime::sleep(PERIOD).await;
    }
}
