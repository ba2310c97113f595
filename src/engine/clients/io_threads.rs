//! What the engine knows of the node's I/O threads.

use std::ops::Range;
use std::time::Duration;

use super::client::SessionHandle;
use crate::Engine;

/// The figures of the I/O threads, as the node last measured them, and news for their connections.
#[derive(Debug, Default)]
pub struct IoThreads {
    /// The number of I/O threads that get connections.
    pub active: usize,
    /// The number of I/O threads that the configuration, the cores and the system allow.
    pub max: usize,
    /// For each I/O thread that is running, how long it has worked.
    pub worked: Vec<Duration>,
    /// For each I/O thread that has had clients, how many it has.
    pub clients: Vec<usize>,
    /// The sizes of those writes to the AOF that another thread does.
    pub delegated_bytes: Range<u64>,
    /// Messages for lent connections, each once.
    pub bulletin: Vec<u8>,
    /// The clients with lent connections that have messages or have to be closed.
    pub woken: Vec<SessionHandle>,
    /// Always empty in production; tests set it to verify the checkers.
    pub faults: IoThreadFaults,
}

impl Engine {
    /// Notes that a client's socket goes to an I/O thread.
    pub fn note_lent(&mut self, client: SessionHandle, thread: usize) {
        let (session, clients) = (&mut self.sessions[client], &mut self.io_threads.clients);
        (session.is_lent, session.io_thread) = (true, thread as u8);
        clients.resize(clients.len().max(thread + 1), 0);
        clients[thread] += 1;
        self.stats.io_threads.resize(clients.len(), Default::default());
        self.open_share(client);
    }

    /// Notes that a client's socket is back.
    pub fn note_returned(&mut self, client: SessionHandle) {
        let session = &mut self.sessions[client];
        debug_assert!(session.is_lent);
        session.is_lent = false;
        self.io_threads.clients[usize::from(session.io_thread)] -= 1;
    }
}

/// Injected bugs of I/O threads, and settings for simulations.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct IoThreadFaults {
    /// Connections are recalled by chance. In a simulation code takes no time, so load would move none.
    pub moves_by_chance: bool,
    /// An I/O thread stops reading with this many bursts under way, each of one client. The real limits need
    /// thousands of clients.
    pub small_bursts_max: Option<usize>,
    /// The burst with which an I/O thread reaches its limit is lost.
    pub drops_when_full: bool,
    /// The session of a killed client ends before its connection is back, so that another client may get its handle.
    pub ends_early: bool,
    /// Requests of a client that has been killed still run.
    pub serves_killed: bool,
    /// A reply overtakes the messages that wait for its client.
    pub replies_overtake: bool,
    /// Replies do not wait for the AOF.
    pub skips_gate: bool,
    /// An I/O thread returns a connection whose burst is under way.
    pub returns_early: bool,
    /// What a socket has not taken is lost when its connection returns.
    pub drops_unsent: bool,
    /// While I/O threads serve clients, replies leave before replicas are sent their writes.
    pub forgets_relays: bool,
}
