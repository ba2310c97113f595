//! The gate that all output to clients passes, with and without I/O threads.
//!
//! Output is given a position when it is first to be sent: that of all writes up to then. It may leave when
//! the gate is open up to that position. So a reply never tells of a write that a crash could still undo
//! against the promise of `appendfsync`, whether its own command made the write or an earlier one.
//!
//! Positions are those of the AOF, and its acknowledgements open the gate. Connections and the queues to
//! I/O threads know neither: they only compare positions. The replication offset cannot serve here, since it
//! stands still without a backlog, and a full resync can lower it.
//!
//! At the primary of a group, positions are rounds of the state machine instead, and their confirmation opens the
//! gate. Other members show only committed data, so their gate is open.
//!
//! A primary that serves during its shutdown closes the gate for a client until the replicas have its last write. The
//! engine wakes that client. No connection is lent to an I/O thread then.
//!
//! What must hold:
//!
//! - Effects are flushed before a position is read. Both constructors of [`Gate`] do that. So the sockets of
//!   replicas are offered a write before any client can learn of it.
//! - The position up to which the gate is open never falls. When a primary of a group is deposed, the connections
//!   whose output waits are closed.
//! - Output that is held is woken by [`open_gate`]: a client has called [`wake_at`], or it is in the queue to
//!   an I/O thread.

mod opening;
mod queue;

use std::rc::Rc;

use seawall_engine::Engine;
use seawall_engine::group::GroupState;
use seawall_runtime::Runtime;

use super::effects::flush_effects;
use super::shared::Shared;

pub(super) use opening::{ask_for, awaited, open_gate, wake_at};
pub(super) use queue::GateQueue;

/// The gate as output that has just been made finds it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Gate {
    /// The position of this output.
    pub position: u64,
    /// Output up to this position may leave.
    pub open_to: u64,
}

impl Gate {
    /// Nothing passes, and new output cannot be given a position yet.
    const CLOSED: Gate = Gate { position: u64::MAX, open_to: 0 };

    /// Whether this is the position for which new output has to wait.
    pub fn has_position(self) -> bool {
        self.position != Gate::CLOSED.position
    }

    /// Flushes the effects, and returns the gate for the client that is being served.
    #[inline]
    pub fn for_served_client<R: Runtime>(shared: &Rc<Shared<R>>) -> Gate {
        flush_effects(shared);
        let engine = shared.engine.borrow();
        if let Some(state) = &engine.group {
            let is_held = |client| {
                engine.is_deposed_client(client) || engine.holds_messages() && engine.is_listener(client)
            };
            let gate = Gate::of_member(state);
            return match shared.served.get() {
                Some(client) if is_held(client) => Gate::CLOSED,
                Some(client) if engine.is_only_inspecting(client) => Gate { position: gate.open_to, ..gate },
                _ => gate,
            };
        }
        if engine.has_unconfirmed_write(shared.served.get()) {
            return Gate::CLOSED;
        }
        let gate = Gate::of_aof(&engine);
        if gate.is_open() || !is_spared(shared, gate.open_to) {
            return gate;
        }
        Gate { position: gate.open_to, ..gate }
    }

    /// Flushes the effects, and returns a gate that is right for any client of an I/O thread.
    #[inline]
    pub fn for_all_clients<R: Runtime>(shared: &Rc<Shared<R>>) -> Gate {
        flush_effects(shared);
        let engine = shared.engine.borrow();
        engine.group.as_deref().map_or_else(|| Gate::of_aof(&engine), Gate::of_member)
    }

    #[inline]
    fn of_aof(engine: &Engine) -> Gate {
        Gate { position: engine.aof.policy.accepted(), open_to: engine.aof.policy.acknowledged() }
    }

    fn of_member(state: &GroupState) -> Gate {
        let raft = state.group.raft().filter(|_| state.is_serving());
        raft.map_or(Gate { position: 0, open_to: 0 }, |it| Gate {
            position: it.next_round(),
            open_to: it.confirmed_round(),
        })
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

/// Waits until all that has happened so far may be shown to another server. False if this member of a group has been
/// deposed meanwhile.
pub(super) async fn wait_for_group<R: Runtime>(shared: &Rc<Shared<R>>) -> bool {
    let epoch = || shared.engine.borrow().group.as_ref().map(|state| state.serving_epoch());
    let Some(began_in) = epoch() else { return true };
    let position = Gate::for_all_clients(shared).position;
    ask_for(shared, position);
    while epoch() == Some(began_in) && Gate::for_all_clients(shared).open_to < position {
        R::sleep(std::time::Duration::from_millis(1)).await;
    }
    began_in.is_some() && epoch() == Some(began_in)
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
