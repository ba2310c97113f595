//! The simulated clients: what they do, and how they record it for the checkers.

#[doc(hidden)]
pub mod batch;
#[doc(hidden)]
pub mod bulk;
#[doc(hidden)]
pub mod caller;
#[doc(hidden)]
pub mod conflicts;
pub mod data;
pub mod durable;
pub mod groups;
pub mod keeper;
#[doc(hidden)]
pub mod listener;
#[doc(hidden)]
pub mod lua;
pub(crate) mod pace;
pub mod producer;
pub mod reading;
#[doc(hidden)]
pub mod recorded;
pub mod replicated;
pub(crate) mod shared;
pub mod strings;
#[doc(hidden)]
pub mod values;
pub mod waiting;
#[doc(hidden)]
pub mod wild;
mod worker;

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use seawall_checker::{Call, History, OpId, Reply, WipeId};

use crate::simulation::Simulation;

/// Records the operations of all clients of a run, by true time. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Recorder {
    simulation: Simulation,
    history: Rc<RefCell<History>>,
    clients: Rc<Cell<u32>>,
}

impl Recorder {
    /// A recorder without operations.
    pub fn new(simulation: &Simulation) -> Recorder {
        Recorder { simulation: simulation.clone(), history: Rc::default(), clients: Rc::default() }
    }

    /// A new number for a connection. Only requests of the same connection take effect in a known order.
    pub fn new_client(&self) -> u32 {
        self.clients.set(self.clients.get() + 1);
        self.clients.get()
    }

    /// Records that a client is about to send a call.
    pub fn invoke(&self, client: u32, key: &str, call: Call) -> OpId {
        self.history.borrow_mut().invoke(client, key, call, self.simulation.true_time())
    }

    /// Records the reply to a call.
    pub fn ok(&self, operation: OpId, reply: Reply) {
        self.history.borrow_mut().ok(operation, reply, self.simulation.true_time());
    }

    /// Records that a call was refused.
    pub fn fail(&self, operation: OpId) {
        self.history.borrow_mut().fail(operation, self.simulation.true_time());
    }

    /// Records that it is unknown whether a call took effect.
    pub fn unknown(&self, operation: OpId) {
        self.history.borrow_mut().unknown(operation, self.simulation.true_time());
    }

    /// Records the crash of a node without persistence.
    pub fn crash(&self) -> WipeId {
        self.history.borrow_mut().crash(self.simulation.true_time())
    }

    /// Records that the node is back, without data.
    pub fn restart_empty(&self, wipe: WipeId) {
        self.history.borrow_mut().restart_empty(wipe, self.simulation.true_time());
    }

    /// All operations recorded so far.
    pub fn history(&self) -> History {
        self.history.borrow().clone()
    }
}
