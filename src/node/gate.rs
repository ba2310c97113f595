//! The gate that all output to clients passes, with and without I/O threads.
//!
//! Output is given a position when it is first to be sent: that of all writes up to then. It may leave when
//! the gate is open up to that position. So a reply never tells of a write that a crash could still undo
//! against the promise of `appendfsync`, whether its own command made the write or an earlier one.
//!
//! Positions are those of the AOF, and its acknowledgements [`open`] the gate. Connections and the queues to
//! I/O threads know neither: they only compare positions. The replication offset cannot serve here, since it
//! stands still without a backlog, and a full resync can lower it.
//!
//! What must hold:
//!
//! - Effects are flushed before a position is read. Both constructors of [`Gate`] do that.
//! - The position up to which the gate is open never falls.
//! - Output that is held is woken by [`open`]: a client has called [`wake_at`], or it is in the queue to an
//!   I/O thread.

use std::collections::VecDeque;
use std::rc::Rc;

use super::effects::flush_effects;
use super::shared::Shared;
use crate::engine::Engine;
use crate::engine::session::SessionHandle;
use crate::runtime::Runtime;

/// The gate as output that has just been made finds it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Gate {
    /// The position of this output.
    pub position: u64,
    /// Output up to this position may leave.
    pub open_to: u64,
}

impl Gate {
    /// Flushes the effects, and returns the gate for the client that is being served.
    #[inline]
    pub fn for_served_client<R: Runtime>(shared: &Rc<Shared<R>>) -> Gate {
        let gate = Gate::for_all_clients(shared);
        if gate.is_open() || !is_spared(shared, gate.open_to) {
            return gate;
        }
        Gate { position: gate.open_to, ..gate }
    }

    /// Flushes the effects, and returns a gate that is right for any client.
    #[inline]
    pub fn for_all_clients<R: Runtime>(shared: &Rc<Shared<R>>) -> Gate {
        flush_effects(shared);
        let policy = &shared.engine.borrow().aof.policy;
        Gate { position: policy.accepted(), open_to: policy.acknowledged() }
    }

    /// Whether the output can be sent at once.
    #[inline]
    pub fn is_open(self) -> bool {
        self.position <= self.open_to
    }

    /// The position for which the output must wait, if it must.
    #[inline]
    pub fn awaited(self) -> Option<u64> {
        (!self.is_open()).then_some(self.position)
    }
}

/// Whether only the clients that have written must wait. Then each needs [`Gate::for_served_client`].
pub(super) fn spares_readers(engine: &Engine) -> bool {
    engine.aof.policy.spares_readers()
}

/// Whether readers are spared, and all writes of the client that is being served have passed.
fn is_spared<R: Runtime>(shared: &Shared<R>, open_to: u64) -> bool {
    let engine = shared.engine.borrow();
    let session = || shared.served.get().and_then(|client| engine.sessions.get(client));
    spares_readers(&engine) && session().is_none_or(|session| session.last_write.aof <= open_to)
}

/// Wakes a client when the gate opens up to this position.
pub(super) fn wake_at<R: Runtime>(shared: &Shared<R>, position: u64, client: SessionHandle) {
    shared.at_gate.borrow_mut().insert(position, client);
}

/// Lets all output up to this position leave. The engine may be borrowed.
pub(super) fn open<R: Runtime>(shared: &Shared<R>, open_to: u64) {
    shared.loans.borrow_mut().release(open_to);
    let mut clients = shared.at_gate.borrow_mut();
    while let Some(client) = clients.pop_passed(open_to) {
        shared.wake(client);
    }
}

/// A queue whose items each wait for a position. None overtakes one before it.
#[derive(Debug)]
pub(super) struct GateQueue<T>(VecDeque<Waiting<T>>);

#[derive(Debug)]
struct Waiting<T> {
    position: u64,
    item: T,
}

impl<T> Default for GateQueue<T> {
    fn default() -> Self {
        GateQueue(VecDeque::new())
    }
}

impl<T> GateQueue<T> {
    /// Adds an item behind all others.
    pub fn push(&mut self, position: u64, item: T) {
        self.0.push_back(Waiting { position, item });
    }

    /// Adds an item before those with a later position. In most cases that is at the end.
    fn insert(&mut self, position: u64, item: T) {
        let index = self.0.partition_point(|other| other.position <= position);
        self.0.insert(index, Waiting { position, item });
    }

    /// Removes the first item, if the gate is open for it.
    pub fn pop_passed(&mut self, open_to: u64) -> Option<T> {
        self.0.pop_front_if(|first| first.position <= open_to).map(|first| first.item)
    }

    /// The position for which the first item waits.
    pub fn awaited(&self) -> Option<u64> {
        self.0.front().map(|first| first.position)
    }

    pub fn last(&self) -> Option<&T> {
        self.0.back().map(|last| &last.item)
    }

    pub fn items_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.0.iter_mut().map(|waiting| &mut waiting.item)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn clear(&mut self) {
        self.0.clear();
    }
}
