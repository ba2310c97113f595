//! How fast clients work. Requests are most of a run's cost, and matter most around a fault. So clients can be slow,
//! and hurry when something happens.

use std::cell::Cell;
use std::time::Duration;

use seawall_runtime::Runtime;
use tokio::sync::Notify;

use crate::runtime::SimRuntime;
use crate::simulation::Simulation;

/// The pace of all clients of a run.
#[derive(Debug)]
#[doc(hidden)]
pub struct Pace {
    sim: Simulation,
    /// Pauses are this many times as long while nothing happens.
    slowdown: Cell<u32>,
    hurried_until: Cell<Duration>,
    hurrying: Notify,
}

impl Pace {
    /// Clients take the pauses that they ask for.
    pub fn new(sim: &Simulation) -> Pace {
        Pace {
            sim: sim.clone(),
            slowdown: Cell::new(1),
            hurried_until: Cell::default(),
            hurrying: Notify::new(),
        }
    }

    /// From now on pauses are this many times as long, unless clients [hurry](Pace::hurry).
    pub fn slow_down(&self, factor: u32) {
        self.slowdown.set(factor);
    }

    /// Ends all long pauses, and allows none for this time.
    pub fn hurry(&self, lasting: Duration) {
        self.hurried_until.set(self.hurried_until.get().max(self.sim.true_time() + lasting));
        self.hurrying.notify_waiters();
    }

    /// A client's pause between two requests.
    pub async fn pause(&self, usual: Duration) {
        if self.slowdown.get() > 1 && self.sim.true_time() >= self.hurried_until.get() {
            _ = SimRuntime::timeout(usual * (self.slowdown.get() - 1), self.hurrying.notified()).await;
        }
        SimRuntime::sleep(usual).await;
        skip_rounds().await;
    }
}

/// Lets the time of the rounds pass that a variation leaves out.
pub(crate) async fn skip_rounds() {
    while !crate::probe::has_round() {
        SimRuntime::sleep(Duration::from_millis(60)).await;
    }
}
