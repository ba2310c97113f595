//! What the tasks of a sentinel share.

use std::cell::{RefCell, RefMut};
use std::collections::BTreeMap;

use seawall_base::send_queue::SendQueue;
use seawall_ha::sentinel::ConnectionId;
use tokio::sync::{Notify, oneshot};

use crate::peer::WakeUps;

/// The limit on requests that a server does not take. Further ones are dropped.
const UNSENT_BYTES_MAX: usize = 64 * 1024;

/// What the tasks of a sentinel share.
#[derive(Default)]
pub(crate) struct SentinelTasks {
    /// The connections that are open or being opened. Nothing that the task of another one reports matters.
    connections: RefCell<BTreeMap<ConnectionId, Requests>>,
    pub(super) wake_ups: WakeUps<ConnectionId>,
    /// Kills the scripts that run, by their numbers.
    pub(super) scripts: RefCell<BTreeMap<u64, oneshot::Sender<()>>>,
    /// The sentinel has had an input, so its next tick may be due earlier.
    pub(super) had_input: Notify,
}

#[derive(Default)]
struct Requests {
    /// Requests that the task has not seen yet. They are queued as one message, so a transaction takes one write
    /// and is never dropped in part.
    new: Vec<u8>,
    queue: SendQueue,
}

impl SentinelTasks {
    /// Adds a connection whose task is about to start.
    pub(super) fn add(&self, connection: ConnectionId) {
        self.connections.borrow_mut().insert(connection, Requests::default());
    }

    pub(super) fn has(&self, connection: ConnectionId) -> bool {
        self.connections.borrow().contains_key(&connection)
    }

    /// Gives a connection's task something to send.
    pub(super) fn send(&self, connection: ConnectionId, bytes: &[u8]) {
        if let Some(requests) = self.connections.borrow_mut().get_mut(&connection) {
            requests.new.extend_from_slice(bytes);
            self.wake_ups.wake(connection);
        }
    }

    /// What a connection's task has to send. `None` if it has to end.
    pub(super) fn queue(&self, connection: ConnectionId) -> Option<RefMut<'_, SendQueue>> {
        let requests = RefMut::filter_map(self.connections.borrow_mut(), |all| all.get_mut(&connection));
        let mut requests = requests.ok()?;
        let new = std::mem::take(&mut requests.new);
        if !new.is_empty() && requests.queue.len() < UNSENT_BYTES_MAX {
            requests.queue.push(new.into());
        }
        Some(RefMut::map(requests, |requests| &mut requests.queue))
    }

    /// Ends a connection's task.
    pub(super) fn close(&self, connection: ConnectionId) {
        self.connections.borrow_mut().remove(&connection);
        self.wake_ups.wake(connection);
    }
}
