//! What the engine knows about a client: its identity, its settings, and the data that waits for it.
//!
//! A session exists as long as its connection. The node owns the connection and the engine owns the session,
//! so CLIENT LIST, CLIENT KILL and MONITOR need no socket.
//!
//! What other clients cause to be sent to a client (lines for MONITOR, published messages, invalidations)
//! collects in its outbox. [`Engine::take_woken`](crate::Engine::take_woken) then names the client, and the
//! node sends the outbox.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::address::Address;
use seawall_base::protocol::reply::{Gap, Version};
use seawall_base::time::{Monotonic, Now};
use seawall_config::ClientClass;

use super::fieldsets::SessionFieldsets;
use super::pending::{Transaction, Watch};
use super::pubsub::Subscriptions;
use super::shared_output::SharedOutput;
use super::tracking::ClientTracking;
use super::wait::Blocked;
use crate::observability::observation::spans::{RequestTrace, TracedRequest};
use crate::observability::stats::RequestCounts;
use crate::request::budget::room::{Held, Room};
use crate::request::long_read::reading::{Reading, Uncounted};
use crate::roles::proxy::forwarded::Forwarded;
use crate::roles::shards::{Asking, Probe};

pub use super::client::{ClientRole, Closing, ReplyMode, SessionHandle, Traffic, User};

/// The size of a client's reply buffer in Redis, and of the blocks in the list that follows it.
pub const REPLY_BUFFER_BYTES: usize = 16 * 1024;

/// Where a write ends. The replication stream and the AOF count different bytes, and either may be off, so
/// neither number follows from the other. One that is off keeps the number of the last write that it got.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct WritePosition {
    /// The replication offset, which replicas acknowledge.
    pub offset: u64,
    /// The position in the AOF, which its syncs reach.
    pub aof: u64,
}

/// A connected client.
#[derive(Debug)]
pub struct Session {
    /// Unique for the life of the process, and rising.
    pub id: u64,
    /// The client's address.
    pub peer: Address,
    /// The address to which it connected.
    pub local: Address,
    /// The name from CLIENT SETNAME, or empty.
    pub name: Vec<u8>,
    /// The library name from CLIENT SETINFO LIB-NAME.
    pub library_name: Vec<u8>,
    /// The library version from CLIENT SETINFO LIB-VER.
    pub library_version: Vec<u8>,
    /// The index of the selected database, always less than `databases`.
    pub db: usize,
    /// The protocol version: RESP2 or RESP3.
    pub version: Version,
    /// The user as which the client has authenticated.
    pub user: Option<User>,
    /// When it connected, or last gave up its user by RESET. Its time to authenticate begins then.
    pub reset_at: Monotonic,
    /// The number of its wrong passwords, as far as they lengthen the delay.
    pub(crate) wrong_passwords: u8,
    /// The file descriptor of its socket. -1 for an internal client, as in Redis.
    pub descriptor: i32,
    /// Whether its socket is with an I/O thread, or on its way back.
    pub is_lent: bool,
    /// The I/O thread to which its socket was last lent, counted from 0.
    pub(crate) io_thread: u8,
    /// Whether it uses TLS.
    pub is_encrypted: bool,
    /// When it connected.
    pub connected: Now,
    /// When it last sent a command.
    pub active: Now,
    /// The full name of its last command.
    pub last_command: &'static str,
    /// The number of commands that the client has run.
    pub commands: u64,
    /// The number of reads from its socket.
    pub(crate) reads: u64,
    pub(crate) counts: RequestCounts,
    pub(crate) shared_output: SharedOutput,
    /// Whether the client gets every command that others run (MONITOR).
    pub monitor: bool,
    /// Whether the client is exempt from client eviction (CLIENT NO-EVICT).
    pub no_evict: bool,
    /// Whether its commands leave access clocks as they are (CLIENT NO-TOUCH).
    pub no_touch: bool,
    /// Whether a replica in a cluster serves its reads (READONLY).
    pub accepts_replica: bool,
    /// In a group: it has sent a request for the primary while none was known.
    pub(crate) wants_primary: bool,
    /// In a group: how many of its commands were logins and GROUP INFO.
    pub(crate) inspections: u64,
    /// Its link, if it has come through a proxy.
    pub(crate) forwarded: Option<Box<Forwarded>>,
    /// The number of the command that follows its last ASKING.
    pub asking_for: u64,
    /// The payload of its waiting RESTORE, as far as it has been decoded.
    pub(crate) restoring: Option<Box<crate::roles::migration::Receiving>>,
    /// The number of the command that follows its last CLUSTER LOCAL.
    pub(crate) local_for: Option<u64>,
    /// The question to other shards before its latest write that had one.
    pub(crate) probe: Option<Box<Probe>>,
    /// Its query that other shards are answering.
    pub(crate) asking: Option<Box<Asking>>,
    /// Its read that goes on in slices.
    pub(crate) reading: Option<Box<Reading>>,
    /// The request of that read or query.
    pub(crate) uncounted: Option<Box<Uncounted>>,
    /// Whether its next request waits for the end of a pause or a script.
    pub waiting: bool,
    /// The number of that request among all that were made to wait. They continue in this order.
    pub place_in_line: u64,
    /// When that request began to wait.
    pub(crate) waiting_since: Monotonic,
    /// The open transaction, if the client has sent MULTI.
    pub transaction: Option<Box<Transaction>>,
    /// The keys that it watches.
    pub watch: Watch,
    /// What it has prepared with HIMPORT.
    pub(crate) fieldsets: SessionFieldsets,
    /// What it waits for, if it is blocked.
    pub blocked: Option<Box<Blocked>>,
    /// The state of CLIENT REPLY.
    pub reply_mode: ReplyMode,
    /// Set when the connection has to be closed.
    pub closing: Option<Closing>,
    /// The channels and patterns to which it has subscribed.
    pub subscriptions: Option<Box<Subscriptions>>,
    /// Whether it is an ordinary client, a replica or the primary.
    pub role: ClientRole,
    /// Where its last write ends: for WAIT, WAITAOF and the gate that its replies pass.
    pub last_write: WritePosition,
    /// Its last write in an active-active region, for REGION WAIT.
    pub(crate) last_dot: Option<seawall_regions::Dot>,
    /// The state of CLIENT TRACKING, if it is on.
    pub tracking: Option<Box<ClientTracking>>,
    /// Bytes that other clients have caused to be sent to it, and that the node has not taken yet.
    pub outbox: Vec<u8>,
    /// While its connection is lent: its messages in the bulletin. They come before the outbox.
    pub share: Option<std::ops::Range<usize>>,
    /// The figures of its connection.
    pub traffic: Traffic,
    /// While traces are on: what is known of its present request.
    pub(crate) trace: Option<Box<RequestTrace>>,
    /// The last of its requests that has got a span.
    pub(crate) traced: Option<Box<TracedRequest>>,
    /// Its part of [`Sessions::memory_bytes()`].
    pub(crate) accounted_bytes: usize,
    /// Its part of the budget, when it was last counted.
    pub(crate) held: Held,
}

impl Session {
    fn new(id: u64, peer: Address, local: Address, user: Option<User>, now: Now) -> Session {
        Session {
            id,
            peer,
            local,
            name: Vec::new(),
            library_name: Vec::new(),
            library_version: Vec::new(),
            db: 0,
            version: Version::Resp2,
            user,
            reset_at: now.mono,
            wrong_passwords: 0,
            descriptor: -1,
            is_lent: false,
            io_thread: 0,
            is_encrypted: false,
            connected: now,
            active: now,
            last_command: "NULL",
            commands: 0,
            reads: 0,
            counts: RequestCounts::default(),
            shared_output: SharedOutput::default(),
            monitor: false,
            no_evict: false,
            no_touch: false,
            accepts_replica: false,
            wants_primary: false,
            inspections: 0,
            forwarded: None,
            asking_for: 0,
            restoring: None,
            reading: None,
            uncounted: None,
            local_for: None,
            probe: None,
            asking: None,
            waiting: false,
            place_in_line: 0,
            waiting_since: Monotonic::default(),
            transaction: None,
            watch: Watch::default(),
            fieldsets: SessionFieldsets::default(),
            blocked: None,
            reply_mode: ReplyMode::On,
            closing: None,
            subscriptions: None,
            role: ClientRole::Ordinary,
            last_write: WritePosition::default(),
            last_dot: None,
            tracking: None,
            outbox: Vec::new(),
            share: None,
            traffic: Traffic::default(),
            trace: None,
            traced: None,
            accounted_bytes: 0,
            held: Held::default(),
        }
    }

    /// A session with all rights, and without a connection or an ID.
    pub(crate) fn internal(now: Now) -> Session {
        let nowhere = Address::Ip(([0; 4], 0).into());
        Session::new(0, nowhere.clone(), nowhere, Some(User::Internal), now)
    }

    /// Restores the state of a new connection (RESET).
    pub fn reset(&mut self, user: Option<User>) {
        self.name.clear();
        self.db = 0;
        self.fieldsets = SessionFieldsets::default();
        self.version = Version::Resp2;
        if std::mem::replace(&mut self.user, user).is_some() {
            self.reset_at = self.active.mono;
        }
        self.monitor = false;
        self.no_evict = false;
        self.no_touch = false;
        self.accepts_replica = false;
        self.reply_mode = ReplyMode::On;
    }

    /// Notes the strings that are sent in place of gaps, after `unsent_bytes` of earlier replies.
    #[doc(hidden)]
    pub fn note_gaps(&mut self, gaps: &[Gap], sent_bytes: u64, unsent_bytes: usize) {
        self.shared_output.add(gaps, sent_bytes, unsent_bytes);
    }

    /// The bytes of strings that unsent replies refer to, and of those that no key has any more.
    pub(crate) fn shared_bytes(&self) -> (usize, usize) {
        self.shared_output.bytes(self.traffic.sent_bytes)
    }

    /// Whether the client has come through a proxy.
    #[doc(hidden)]
    #[inline]
    pub fn is_forwarded(&self) -> bool {
        self.forwarded.is_some()
    }

    /// The ID that clients see. That of a proxy's client stays the same at the next primary.
    #[doc(hidden)]
    pub fn client_id(&self) -> u64 {
        self.forwarded.as_ref().map_or(self.id, |link| link.client_id())
    }

    /// Whether ASKING applies to the present request. It holds for one command, or for a whole transaction.
    pub fn is_asking(&self) -> bool {
        self.asking_for == self.commands || self.transaction.as_ref().is_some_and(|open| open.is_asking)
    }

    /// The user whose rules apply. As in Redis, it is `default` before the client has authenticated.
    #[inline]
    pub fn shown_user(&self) -> User {
        self.user.unwrap_or(User::Default)
    }

    /// Whether it is a RESP2 client with subscriptions. Such a client gets every reply as a message, and may
    /// use few commands.
    #[inline]
    pub fn is_subscriber(&self) -> bool {
        self.subscriptions.is_some() && self.version == Version::Resp2
    }

    /// The id of the client that gets its invalidations: 0 for itself, -1 if tracking is off.
    pub fn redirect_id(&self) -> i64 {
        let Some(tracking) = &self.tracking else { return -1 };
        tracking.redirect.map_or(0, |target| target.id as i64)
    }

    /// The class whose `client-output-buffer-limit` applies.
    #[inline]
    pub fn class(&self) -> ClientClass {
        match self.role {
            ClientRole::Replica => ClientClass::Replica,
            _ if self.subscriptions.is_some() => ClientClass::PubSub,
            _ => ClientClass::Normal,
        }
    }

    /// When its blocking command times out. `None` if it is not blocked, or has no timeout.
    pub fn blocked_until(&self) -> Option<Monotonic> {
        self.blocked.as_ref().and_then(|blocked| blocked.deadline())
    }

    /// Bytes of replies that the socket has not taken yet: those that would be in Redis's reply buffer, and
    /// those that would be in the list after it. A replica has no buffer.
    pub fn unsent_bytes(&self) -> (usize, usize) {
        let buffered = match self.role {
            ClientRole::Replica => 0,
            _ => self.traffic.output_bytes.min(REPLY_BUFFER_BYTES),
        };
        (buffered, self.traffic.output_bytes - buffered + self.outbox.capacity() + self.held.unfinished)
    }

    pub(crate) fn held(&self) -> Held {
        self.held
    }

    /// What a replica has not been sent yet is in the backlog, which all replicas share.
    #[inline]
    fn own_output_bytes(&self) -> usize {
        if self.role == ClientRole::Replica { 0 } else { self.traffic.output_bytes }
    }

    /// The memory of the connection, its session and its buffers in bytes.
    pub fn memory_bytes(&self) -> usize {
        size_of::<Session>()
            + CONNECTION_BYTES
            + self.outbox.capacity()
            + self.name.capacity()
            + self.fieldsets.memory_bytes()
            + self.watch.memory_bytes()
            + self.transaction.as_ref().map_or(0, |transaction| transaction.memory_bytes())
            + self.blocked.as_ref().map_or(0, |blocked| blocked.memory_bytes())
            + self.traffic.query_bytes
            + self.traffic.query_free_bytes
            + self.own_output_bytes()
            + self.held.unfinished
            + self.subscriptions.as_ref().map_or(0, |subscriptions| subscriptions.memory_bytes())
    }
}

/// What the node and its runtime take for an idle connection: its task, its state and the registration of its socket. It is
/// a constant, so that a simulation does not depend on how the compiler lays out tasks.
const CONNECTION_BYTES: usize = 1800;

/// The sessions of all connected clients.
#[derive(Debug, Default)]
pub struct Sessions {
    /// The time of the last periodic work. It is exact enough for idle times, and saves reading a clock.
    pub ticked_at: Monotonic,
    /// The certificates for new connections. The node replaces them when it reads their files.
    pub tls: std::rc::Rc<std::cell::RefCell<crate::observability::figures::TlsFigures>>,
    places: Vec<Option<Session>>,
    free: Vec<u32>,
    last_id: u64,
    /// The place in line of the client that was held back last.
    pub(crate) last_place: u64,
    /// The memory of all sessions, each as of its last [`Sessions::set_traffic`].
    memory_bytes: usize,
    /// What they hold of the budget.
    pub(crate) room: Room,
    /// By how much the payloads of all waiting RESTOREs have grown.
    pub(crate) expanded_bytes: Rc<Cell<usize>>,
    /// As of the last [`Sessions::sample`].
    sampled: ClientFigures,
}

/// With more clients INFO and metrics show sampled figures: a look at 10,000 takes over half a millisecond.
const EXACT_CLIENTS_MAX: usize = 1000;

/// That of Redis.
const ACTIVE_WINDOW: Duration = Duration::from_millis(512);

/// The figures that need a look at each client.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ClientFigures {
    pub replicas: usize,
    /// Those whose requests a pause or a script has made wait.
    pub held_back: usize,
    pub input_bytes_max: usize,
    pub output_bytes_max: usize,
    /// Those that have sent or received something within [`ACTIVE_WINDOW`].
    pub active: usize,
    pub shared_bytes: usize,
    pub unshared_bytes: usize,
}

impl Sessions {
    /// Notes the largest buffers, and how many clients are replicas or held back. Call it once a second.
    pub fn sample(&mut self) {
        // An I/O thread takes messages without a word.
        let holding: Vec<_> =
            self.iter().filter(|(_, it)| it.held.unsent > 0).map(|(client, _)| client).collect();
        holding.into_iter().for_each(|client| self.recount(client));
        self.sampled = self.figures(self.ticked_at);
    }

    pub(crate) fn recent_figures(&self, now: Monotonic) -> ClientFigures {
        if self.len() <= EXACT_CLIENTS_MAX { self.figures(now) } else { self.sampled }
    }

    fn figures(&self, now: Monotonic) -> ClientFigures {
        self.iter().fold(ClientFigures::default(), |all, (_, it)| ClientFigures {
            replicas: all.replicas + usize::from(it.role == ClientRole::Replica),
            active: all.active
                + usize::from(it.reads + it.commands > 0 && now < it.active.mono + ACTIVE_WINDOW),
            shared_bytes: all.shared_bytes + it.shared_bytes().0,
            unshared_bytes: all.unshared_bytes + it.shared_bytes().1,
            held_back: all.held_back + usize::from(it.waiting),
            input_bytes_max: all.input_bytes_max.max(it.traffic.query_bytes + it.traffic.query_free_bytes),
            output_bytes_max: all.output_bytes_max.max(it.traffic.output_bytes + it.held.unfinished),
        })
    }

    /// Opens a session for a new connection.
    pub fn open(&mut self, peer: Address, local: Address, user: Option<User>, now: Now) -> SessionHandle {
        self.last_id += 1;
        self.insert(Session::new(self.last_id, peer, local, user, now))
    }

    #[inline]
    pub(crate) fn insert(&mut self, session: Session) -> SessionHandle {
        let place = self.free.pop().unwrap_or_else(|| {
            self.places.push(None);
            self.places.len() as u32 - 1
        });
        self.places[place as usize] = Some(session);
        SessionHandle(place)
    }

    /// Removes a session.
    pub fn close(&mut self, handle: SessionHandle) {
        self.remove(handle);
    }

    /// Takes a session out. It counts for no memory from then on.
    #[inline]
    pub(crate) fn remove(&mut self, handle: SessionHandle) -> Option<Session> {
        let session = self.places[handle.index()].as_mut()?;
        self.memory_bytes = self.memory_bytes.saturating_sub(std::mem::take(&mut session.accounted_bytes));
        self.room.exchange(std::mem::take(&mut session.held), Held::default());
        self.free.push(handle.0);
        self.places[handle.index()].take()
    }

    /// Updates the figures of a connection, and the memory that it counts for.
    #[inline]
    pub fn set_traffic(&mut self, handle: SessionHandle, traffic: Traffic) {
        let session = &mut self[handle];
        session.traffic = traffic;
        if session.memory_bytes() != session.accounted_bytes || session.held.unsent != traffic.output_bytes {
            self.recount(handle);
        }
    }

    /// Counts a session's memory again.
    #[inline(never)]
    pub(crate) fn recount(&mut self, handle: SessionHandle) {
        let session = &mut self[handle];
        let unfinished = session.reading.as_ref().map_or(0, |reading| reading.memory_bytes())
            + session.asking.as_ref().map_or(0, |asking| asking.memory_bytes());
        let queued = session.transaction.as_ref().map_or(0, |transaction| transaction.memory_bytes());
        let input = if session.role == ClientRole::Ordinary {
            queued + session.traffic.query_bytes + session.traffic.query_free_bytes
        } else {
            0
        };
        let output = session.own_output_bytes();
        let repeated = session.shared_output.discounted_bytes(session.traffic.sent_bytes).min(output);
        let held = Held { unsent: output - repeated + session.outbox.len(), repeated, unfinished, input };
        let held_before = std::mem::replace(&mut session.held, held);
        let bytes = session.memory_bytes();
        let before = std::mem::replace(&mut session.accounted_bytes, bytes);
        self.memory_bytes = self.memory_bytes + bytes - before;
        self.room.exchange(held_before, held);
    }

    /// Has the processor fetch a session.
    #[inline]
    pub(crate) fn prefetch(&self, handle: SessionHandle) {
        seawall_data::types::table::prefetch_value(&self.places[handle.index()]);
    }

    /// A client that is sending a long request, or getting replies or messages, is not idle.
    #[inline]
    pub fn note_transfer(&mut self, handle: SessionHandle) {
        self[handle].active.mono = self[handle].active.mono.max(self.ticked_at);
    }

    /// The memory of all connections in bytes.
    pub fn memory_bytes(&self) -> usize {
        self.memory_bytes
    }

    /// All sessions, sorted by id.
    pub fn by_id(&self) -> Vec<(SessionHandle, &Session)> {
        let mut all: Vec<_> = self.iter().collect();
        all.sort_by_key(|(_, session)| session.id);
        all
    }

    /// All sessions.
    pub fn iter(&self) -> impl Iterator<Item = (SessionHandle, &Session)> {
        let place = |(i, session): (usize, &'_ Option<Session>)| (SessionHandle(i as u32), session.is_some());
        self.places.iter().enumerate().map(place).filter(|(_, lives)| *lives).map(|(h, _)| (h, &self[h]))
    }

    /// The session with this handle, if there is one.
    pub fn get(&self, handle: SessionHandle) -> Option<&Session> {
        self.places.get(handle.index()).and_then(Option::as_ref)
    }

    /// The session with this id, if its client is still connected.
    pub fn find(&self, id: u64) -> Option<SessionHandle> {
        self.iter()
            .find(|(_, session)| session.id == id || session.client_id() == id)
            .map(|(handle, _)| handle)
    }

    /// The number of sessions.
    pub fn len(&self) -> usize {
        self.places.len() - self.free.len()
    }

    /// Whether there are no sessions.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

// A handle is valid as long as its session, so a missing session is a bug.
impl std::ops::Index<SessionHandle> for Sessions {
    type Output = Session;
    #[inline]
    fn index(&self, handle: SessionHandle) -> &Session {
        self.places[handle.index()].as_ref().expect("a handle outlives its session")
    }
}

impl std::ops::IndexMut<SessionHandle> for Sessions {
    #[inline]
    fn index_mut(&mut self, handle: SessionHandle) -> &mut Session {
        self.places[handle.index()].as_mut().expect("a handle outlives its session")
    }
}
