//! Code that watches a run from outside the world. It runs between two polls, when no process is in the middle of a
//! step. It is no task and sets no timer, so it adds nothing to the trace, and costs nothing while the world is idle.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use crate::environment::NodeId;

/// The moment before a poll.
#[derive(Clone, Copy, Debug)]
#[doc(hidden)]
pub struct Moment {
    pub now: Duration,
    /// The node of the poll before. No other process has changed since the last moment.
    pub polled: NodeId,
    pub polled_at: Duration,
}

type Observer = Box<dyn FnMut(Moment)>;

/// The observers of a world.
#[derive(Default)]
#[doc(hidden)]
pub struct Observers {
    all: RefCell<Vec<Observer>>,
    last: Cell<Option<(NodeId, Duration)>>,
}

impl Observers {
    /// An observer may read all of the world. It must not change it, or add another observer.
    pub fn add(&self, observer: impl FnMut(Moment) + 'static) {
        self.all.borrow_mut().push(Box::new(observer));
    }

    /// A task of this node is about to be polled.
    pub fn before_poll(&self, node: NodeId, now: Duration) {
        let Some((polled, polled_at)) = self.last.replace(Some((node, now))) else { return };
        self.all.borrow_mut().iter_mut().for_each(|observer| observer(Moment { now, polled, polled_at }));
    }

    /// Drops all observers, which may keep the world alive.
    pub fn clear(&self) {
        drop(self.all.take());
    }
}
