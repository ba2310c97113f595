//! The requests of a program under test, what each has changed, and the replies that have reached the program.
//!
//! The log is written from two sides. The program's end of each connection tells of requests and replies, and each
//! simulated server tells of the commands that it runs. The two are matched by the connection's addresses and the
//! number of the request.
//!
//! An *operation* is a command or a whole transaction. One that changes data gets a *serial*, which travels with the
//! data to replicas and into files. So the serial of any data shows later which writes they contain.
//!
//! What must hold: an operation has an answer only if the program could read it. Otherwise a write would count as
//! acknowledged although the program never learnt of it, and its loss would be a false alarm.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use seawall_base::protocol::client::{Decoder, Value};
use seawall_base::text::parse_u64;
use seawall_engine::command::{Command, Flag};
use seawall_engine::{Call, Engine};
use seawall_report::markup::{count, counted};
use seawall_runtime::Address;

use super::change::{Change, expiry_of};
use super::secrets::{Secrets, is_confidential};
use super::versions::Versions;
use crate::environment::Life;
use crate::history::Exchange;
use crate::request::{self, Shape};
use crate::session::Words;

/// The most operations or connections that a log keeps in memory.
const REQUESTS_MAX: usize = 500_000;
/// The most bytes of requests, replies and changes that a log keeps in memory.
const BYTES_MAX: usize = 256 << 20;
/// What keeping a word, an element of a reply or a change takes beside its bytes.
const OVERHEAD_BYTES: usize = 32;

/// A process of the program.
#[derive(Debug)]
#[doc(hidden)]
pub struct Process {
    pub name: String,
    pub ended: Option<Duration>,
}

/// A connection to a server or a sentinel.
#[derive(Debug, Default)]
#[doc(hidden)]
pub struct Connection {
    /// The place of its process in the log.
    pub process: usize,
    /// The name of its server or sentinel in reports.
    pub node: String,
    pub is_to_sentinel: bool,
    /// When either side has ended it.
    pub closed: Option<Duration>,
    /// Whether it has ended before the program closed it.
    pub is_broken: bool,
    /// Whether the process that served it has ended before the program did.
    pub is_orphaned: bool,
    /// The machine of its server, and the process there that has accepted it.
    pub server: Option<Life>,
    /// Whether it has used CLIENT REPLY, so that a request without a reply means nothing.
    pub skips_replies: bool,
    db: usize,
    /// The last error that a queued command has got.
    queue_error: Vec<u8>,
    /// The commands since MULTI.
    queued: Option<Vec<Words>>,
    /// The operations that the server has not answered, by the numbers of their requests.
    open: BTreeMap<u64, usize>,
}

/// A command, or a transaction.
#[derive(Debug, Default)]
#[doc(hidden)]
pub struct Operation {
    pub connection: usize,
    pub db: usize,
    pub sent: Duration,
    /// Its one command, or those between MULTI and EXEC. The list is not empty, and neither is any command.
    pub commands: Vec<Words>,
    pub is_transaction: bool,
    /// Whether it uses keys or channels, unlike PING or a question to a sentinel.
    pub uses_data: bool,
    /// The reply, and when it arrived. `None` unless it was passed to the program while its connection was open.
    pub answer: Option<(Duration, Value)>,
    /// If it is a transaction that was aborted, the error that has caused that.
    pub queue_error: Vec<u8>,
    /// The serial of its write, or 0 if it has changed no data.
    pub serial: u64,
    /// The serial of the data on which its last command has run.
    pub found: u64,
    pub changes: Vec<Change>,
}

/// The traffic of a run.
#[derive(Debug, Default)]
#[doc(hidden)]
pub struct Log {
    /// The program's processes, in the order of their first connections.
    pub processes: Vec<Process>,
    pub connections: Vec<Connection>,
    /// The operations of all connections, in the order in which they were sent.
    pub operations: Vec<Operation>,
    /// For each serial from 1 on, that of the data which the write has found.
    pub parents: Vec<u64>,
    /// In active-active regions, these take the place of the parents.
    pub versions: Option<Versions>,
    pub secrets: Secrets,
    /// The connections by their simulated addresses: the client's, and the server's.
    by_addresses: BTreeMap<(SocketAddr, SocketAddr), usize>,
    /// The last key that a script has found missing with EXISTS, with its operation. If that script then creates the
    /// key, it grants a lock.
    missing: Option<(usize, Vec<u8>)>,
    /// An estimate of the memory that the log takes.
    bytes: usize,
    /// The number of writes that have run without an operation, as after a MULTI that was refused.
    unmatched_writes: u64,
}

impl Operation {
    /// The reply that has reached the program, if one has.
    pub fn reply(&self) -> Option<&Value> {
        self.answer.as_ref().map(|(_, reply)| reply)
    }

    /// When the reply reached the program, if it has.
    pub fn answered(&self) -> Option<Duration> {
        self.answer.as_ref().map(|(at, _)| *at)
    }

    /// Whether the program has got a reply that is no error. A transaction that WATCH has aborted has not succeeded.
    pub fn has_succeeded(&self) -> bool {
        self.reply().is_some_and(|it| it.as_error().is_none() && !(self.is_transaction && *it == Value::Null))
    }

    /// The name of its command in lower case, or `exec`.
    pub fn name(&self) -> &'static str {
        if self.is_transaction { "exec" } else { request::name(&self.commands[0]) }
    }

    /// Whether it waits until the connection's earlier writes have reached replicas, disks or regions.
    pub fn is_wait(&self) -> bool {
        matches!(self.name(), "wait" | "waitaof" | "region|wait")
    }

    /// Whether one of its commands is of a kind that writes, whether or not it has changed anything.
    pub fn may_write(&self) -> bool {
        self.commands.iter().any(request::may_write)
    }

    /// Whether it has made a change that leaves more behind when it runs twice, such as INCR or RPUSH.
    pub fn adds(&self) -> bool {
        self.changes.iter().any(Change::adds)
    }

    /// The command name and key pattern of its first write, or else of its first command. The requests from one line of
    /// a program share them.
    pub fn shape(&self) -> Shape {
        Shape::of(self.commands.iter().find(|it| request::may_write(it)).unwrap_or(&self.commands[0]))
    }

    /// A number that equal requests to the same database share. A retry is recognised by it.
    pub(super) fn identity(&self) -> u64 {
        request::identity(self.db, &self.commands)
    }
}

/// Assertions.
impl Operation {
    /// Checks what the verdict assumes of each operation.
    fn check_invariants(&self) {
        debug_assert!(!self.commands.is_empty(), "an operation has a command");
        debug_assert!(
            self.serial != 0 || self.changes.is_empty(),
            "a write without a serial could never be found lost"
        );
    }
}

/// At the program's end of its connections.
impl Log {
    /// An empty log. With regions, version vectors take the place of the tree of writes.
    pub fn new(secrets: Secrets, has_regions: bool) -> Log {
        Log { secrets, versions: has_regions.then(Versions::default), ..Log::default() }
    }

    /// Notes that a process has opened a connection, and returns the number of that. A new process must have the next
    /// free number.
    pub fn on_open(&mut self, (process, name): (usize, &str), node: &str, is_to_sentinel: bool) -> usize {
        if process == self.processes.len() {
            self.processes.push(Process { name: name.to_owned(), ended: None });
        }
        self.connections.push(Connection {
            process,
            node: node.to_owned(),
            is_to_sentinel,
            ..Connection::default()
        });
        self.connections.len() - 1
    }

    /// Notes the simulated addresses of a connection, the client's first, and the server process that has accepted it.
    /// A server's commands are matched with the connection by these addresses.
    pub fn on_connected(&mut self, connection: usize, addresses: (SocketAddr, SocketAddr), server: Life) {
        self.by_addresses.insert(addresses, connection);
        self.connections[connection].server = Some(server);
    }

    /// Marks the connections whose server process has ended. Call it when the program ends. A client that still waits
    /// on such a connection will never get a reply.
    pub fn note_orphans(&mut self, is_alive: impl Fn(Life) -> bool) {
        for connection in &mut self.connections {
            connection.is_orphaned = connection.server.is_some_and(|server| !is_alive(server));
        }
    }

    /// Notes a command that the program has sent, without its passwords. It begins an operation, unless it is queued or
    /// only changes the connection. `number` counts the connection's requests from 1, as the server does.
    pub fn on_request(&mut self, connection: usize, number: u64, words: &Words, now: Duration) {
        self.bytes += words.iter().map(|word| word.len() + OVERHEAD_BYTES).sum::<usize>();
        let (words, own) = (self.secrets.redact(words), &mut self.connections[connection]);
        let is_transaction = own.queued.is_some();
        let Some(commands) = own.complete(words).filter(|it| !it.is_empty()) else { return };
        own.open.insert(number, self.operations.len());
        let (db, uses_data) = (own.db, !own.is_to_sentinel && commands.iter().any(request::uses_data));
        let sent = Operation {
            connection,
            db,
            sent: now,
            commands,
            is_transaction,
            uses_data,
            ..Operation::default()
        };
        self.operations.push(sent);
        self.check_invariants(connection);
    }

    /// Notes the reply to the request with this number, when it is passed to the program.
    pub fn on_reply(&mut self, connection: usize, number: u64, bytes: &[u8], now: Duration) {
        let own = &mut self.connections[connection];
        match own.open.remove(&number) {
            // A program that has closed its connection never reads the reply, so it must not count as acknowledged.
            Some(id) if own.closed.is_none() => {
                self.operations[id].queue_error = std::mem::take(&mut own.queue_error);
                self.keep_answer(id, bytes, now);
            }
            // A queued command has no operation of its own. Its error tells later why EXEC has failed.
            _ => {
                if let Some(error) = bytes.strip_prefix(b"-") {
                    own.queue_error = error.to_vec();
                }
            }
        }
        self.check_invariants(connection);
    }

    /// Stores the reply to an operation. A reply that no check needs, or that may have a password, is replaced by `...`
    /// unless it is an error.
    fn keep_answer(&mut self, id: usize, bytes: &[u8], now: Duration) {
        let operation = &mut self.operations[id];
        let is_kept =
            operation.uses_data && !operation.commands.iter().any(is_confidential) || operation.is_wait();
        let bytes = if is_kept || bytes.starts_with(b"-") { bytes } else { b"+...\r\n" };
        self.bytes += bytes.len() + OVERHEAD_BYTES * memchr::memmem::find_iter(bytes, b"\r\n").count() / 2;
        let mut decoder = Decoder::default();
        decoder.feed(bytes);
        operation.answer = Some((now, decoder.next().ok().flatten().unwrap_or(Value::Simple(b"...".into()))));
    }

    /// Checks a connection after an input that concerns it, whatever the program sends. It looks only at the oldest and
    /// the latest operation that await a reply, so that a long pipeline costs no more.
    fn check_invariants(&self, connection: usize) {
        let open = &self.connections[connection].open;
        for (_, id) in [open.first_key_value(), open.last_key_value()].into_iter().flatten() {
            let operation = &self.operations[*id];
            debug_assert!(
                operation.connection == connection,
                "a reply goes to a request of its own connection"
            );
            debug_assert!(operation.answer.is_none(), "an operation is answered only once");
            operation.check_invariants();
        }
    }

    /// Notes the end of a connection. `is_broken` says that the server or the network has ended it. Only the first end
    /// counts, since the other side always follows.
    pub fn on_close(&mut self, connection: usize, is_broken: bool, now: Duration) {
        let own = &mut self.connections[connection];
        if own.closed.is_none() {
            (own.closed, own.is_broken) = (Some(now), is_broken);
        }
    }

    /// The bound on the log's size that the traffic has exceeded, as a text. `None` while it is within all bounds.
    pub fn excess(&self) -> Option<String> {
        if self.operations.len().max(self.connections.len()) > REQUESTS_MAX {
            Some(format!("{} requests", count(REQUESTS_MAX as u64)))
        } else if self.bytes > BYTES_MAX {
            Some(format!("{} MiB of requests and replies", BYTES_MAX >> 20))
        } else {
            None
        }
    }

    /// Why a verdict on this log may miss a write. A write without an operation has no serial, so its loss would pass
    /// unnoticed.
    pub(super) fn gap(&self) -> Option<String> {
        if self.unmatched_writes == 0 {
            return None;
        }
        let writes = counted(self.unmatched_writes, "write");
        Some(format!("{writes} could not be matched with a request, as after a MULTI that was refused"))
    }

    /// An operation as an entry of a history. Each connection counts as a client.
    pub(super) fn exchange(&self, operation: &Operation) -> Exchange {
        Exchange {
            client: operation.connection as u64,
            node: self.connections[operation.connection].node.clone(),
            db: operation.db,
            sent: operation.sent,
            commands: operation.commands.clone(),
            is_transaction: operation.is_transaction,
            answer: operation.answer.clone(),
        }
    }
}

/// At a server.
impl Log {
    /// Notes what a server has done for a command of the program. Call it after each handler. The first change of a
    /// request gives it a serial, in the same atomic batch, so that the serial is kept or lost together with the write.
    pub fn on_command(&mut self, command: &'static Command, call: &mut Call<'_>, has_changed: bool) {
        let Some(connection) = self.connection_of(call) else { return };
        // PFCOUNT changes its key too, but nothing that a program could miss. A script's commands come here one by one.
        let is_write = has_changed && command.has(Flag::Write) && !command.has(Flag::RunsScript);
        let Some(&id) = connection.open.get(&call.engine.sessions[call.client].commands) else {
            self.unmatched_writes += u64::from(is_write);
            return;
        };
        // A version takes memory, and all commands of a script find the same one.
        if self.versions.is_none() || !call.is_nested() || self.operations[id].found == 0 {
            self.operations[id].found = self.serial_of(call.engine);
        }
        // Some libraries take a lock by a script that asks with EXISTS, and then writes.
        if command.name == "exists" && call.is_nested() && expiry_of(call, call.arg(1)).is_none() {
            self.missing = Some((id, call.arg(1).to_vec()));
        }
        if is_write {
            self.note_write(id, command, call);
        }
    }

    /// The serial of a server's present data. With regions, each call stores a version vector under a new serial.
    pub fn serial_of(&mut self, engine: &Engine) -> u64 {
        match &mut self.versions {
            Some(versions) => versions.add_data(engine),
            None => engine.data_serial(),
        }
    }

    /// Gives a serial to a request that has just changed data for the first time. The data get that serial, and their
    /// former one becomes its parent. With regions, the write shares the serial of the data that it has found.
    fn new_serial(&mut self, id: usize, call: &mut Call<'_>) -> u64 {
        let Operation { connection, found, .. } = self.operations[id];
        if let (Some(versions), Some(server)) = (&mut self.versions, self.connections[connection].server) {
            versions.begin_write(server, found);
            return found;
        }
        self.parents.push(call.engine.data_serial());
        call.set_data_serial(self.parents.len() as u64);
        self.parents.len() as u64
    }

    /// The program's connection on which a command has arrived. `None` for other clients, such as a primary or a
    /// sentinel.
    fn connection_of(&self, call: &Call<'_>) -> Option<&Connection> {
        let session = &call.engine.sessions[call.client];
        let (Address::Ip(client), Address::Ip(server)) = (&session.peer, &session.local) else { return None };
        Some(&self.connections[*self.by_addresses.get(&(*client, *server))?])
    }

    /// Adds the changes of a command to its operation. All commands of a script or a transaction share one serial,
    /// since they are kept or lost together.
    fn note_write(&mut self, id: usize, command: &'static Command, call: &mut Call<'_>) {
        if self.operations[id].serial == 0 {
            self.operations[id].serial = self.new_serial(id, call);
        }
        let operation = &mut self.operations[id];
        let missing = self.missing.as_ref().filter(|(of, _)| *of == id).map(|(_, key)| &key[..]);
        let changes = Change::all(command, call, missing);
        self.bytes += changes.iter().map(|it| it.key.len() + size_of::<Change>()).sum::<usize>();
        // Most requests have one change, and a vector that grows has room for four.
        if operation.changes.is_empty() {
            operation.changes.reserve_exact(changes.len());
        }
        operation.changes.extend(changes);
        operation.check_invariants();
    }
}

impl Connection {
    /// Follows the connection's state through one command, as the server does. Returns the commands of the operation
    /// that it completes: itself, or the queued ones for EXEC. `None` if it is queued, or only changes the connection.
    fn complete(&mut self, words: Words) -> Option<Vec<Words>> {
        match (request::name(&words), &mut self.queued) {
            ("multi", queued) => _ = queued.get_or_insert_default(),
            ("discard", queued) => *queued = None,
            ("reset", queued) => (*queued, self.db) = (None, 0),
            ("exec", queued) => return queued.take(),
            (_, Some(queued)) => queued.push(words),
            ("client|reply", None) => self.skips_replies = true,
            ("select", None) => self.db = parse_u64(words.get(1)?)? as usize,
            (_, None) => return Some(vec![words]),
        }
        None
    }
}
