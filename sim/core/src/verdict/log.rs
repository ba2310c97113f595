//! The requests of a program, what each has changed, and the replies that have reached the program.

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

const REQUESTS_MAX: usize = 500_000;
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
    pub process: usize,
    pub node: String,
    pub is_to_sentinel: bool,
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
    /// Not empty, and neither is any of them.
    pub commands: Vec<Words>,
    pub is_transaction: bool,
    pub uses_data: bool,
    /// `None` unless the reply was passed to the program while its connection was open.
    pub answer: Option<(Duration, Value)>,
    /// If it is a transaction that was aborted, the error that has caused that.
    pub queue_error: Vec<u8>,
    /// 0 if it has changed no data.
    pub serial: u64,
    /// The serial of the data on which its last command has run.
    pub found: u64,
    pub changes: Vec<Change>,
}

/// The traffic of a run.
#[derive(Debug, Default)]
#[doc(hidden)]
pub struct Log {
    /// In the order of their first connections.
    pub processes: Vec<Process>,
    pub connections: Vec<Connection>,
    /// In the order in which they were sent.
    pub operations: Vec<Operation>,
    /// For each serial from 1 on, that of the data which the write has found.
    pub parents: Vec<u64>,
    /// In active-active regions, these take the place of the parents.
    pub versions: Option<Versions>,
    pub secrets: Secrets,
    /// The connections by their simulated addresses: the client's, and the server's.
    by_addresses: BTreeMap<(SocketAddr, SocketAddr), usize>,
    /// The last key that a script has found missing, with its operation.
    missing: Option<(usize, Vec<u8>)>,
    bytes: usize,
    /// The number of writes that have run without an operation, as after a MULTI that was refused.
    unmatched_writes: u64,
}

impl Operation {
    pub fn reply(&self) -> Option<&Value> {
        self.answer.as_ref().map(|(_, reply)| reply)
    }

    pub fn answered(&self) -> Option<Duration> {
        self.answer.as_ref().map(|(at, _)| *at)
    }

    /// A transaction that WATCH has aborted has not succeeded.
    pub fn has_succeeded(&self) -> bool {
        self.reply().is_some_and(|it| it.as_error().is_none() && !(self.is_transaction && *it == Value::Null))
    }

    /// The name of its command in lower case, or `exec`.
    pub fn name(&self) -> &'static str {
        if self.is_transaction { "exec" } else { request::name(&self.commands[0]) }
    }

    pub fn is_wait(&self) -> bool {
        matches!(self.name(), "wait" | "waitaof" | "region|wait")
    }

    pub fn may_write(&self) -> bool {
        self.commands.iter().any(request::may_write)
    }

    pub fn adds(&self) -> bool {
        self.changes.iter().any(Change::adds)
    }

    /// The shape of its first write, or else of its first command.
    pub fn shape(&self) -> Shape {
        Shape::of(self.commands.iter().find(|it| request::may_write(it)).unwrap_or(&self.commands[0]))
    }

    pub(super) fn identity(&self) -> u64 {
        request::identity(self.db, &self.commands)
    }
}

/// At the program's end of its connections.
impl Log {
    pub fn new(secrets: Secrets, has_regions: bool) -> Log {
        Log { secrets, versions: has_regions.then(Versions::default), ..Log::default() }
    }

    /// Returns the number of the connection. A new process has the next free number.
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

    pub fn on_connected(&mut self, connection: usize, addresses: (SocketAddr, SocketAddr), server: Life) {
        self.by_addresses.insert(addresses, connection);
        self.connections[connection].server = Some(server);
    }

    /// Call it when the program ends.
    pub fn note_orphans(&mut self, is_alive: impl Fn(Life) -> bool) {
        self.connections
            .iter_mut()
            .for_each(|it| it.is_orphaned = it.server.is_some_and(|server| !is_alive(server)));
    }

    /// The requests of a connection are numbered from 1, as the server counts them.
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
    }

    pub fn on_reply(&mut self, connection: usize, number: u64, bytes: &[u8], now: Duration) {
        let own = &mut self.connections[connection];
        let Some(id) = own.open.remove(&number).filter(|_| own.closed.is_none()) else {
            return bytes.strip_prefix(b"-").into_iter().for_each(|error| own.queue_error = error.to_vec());
        };
        let operation = &mut self.operations[id];
        operation.queue_error = std::mem::take(&mut own.queue_error);
        let is_kept =
            operation.uses_data && !operation.commands.iter().any(is_confidential) || operation.is_wait();
        let bytes = if is_kept || bytes.starts_with(b"-") { bytes } else { b"+...\r\n" };
        self.bytes += bytes.len() + OVERHEAD_BYTES * memchr::memmem::find_iter(bytes, b"\r\n").count() / 2;
        let mut decoder = Decoder::default();
        decoder.feed(bytes);
        operation.answer = Some((now, decoder.next().ok().flatten().unwrap_or(Value::Simple(b"...".into()))));
    }

    /// Only the first end of a connection counts.
    pub fn on_close(&mut self, connection: usize, is_broken: bool, now: Duration) {
        let own = &mut self.connections[connection];
        if own.closed.is_none() {
            (own.closed, own.is_broken) = (Some(now), is_broken);
        }
    }

    /// The bound that the traffic has exceeded.
    pub fn excess(&self) -> Option<String> {
        if self.operations.len().max(self.connections.len()) > REQUESTS_MAX {
            return Some(format!("{} requests", count(REQUESTS_MAX as u64)));
        }
        (self.bytes > BYTES_MAX).then(|| format!("{} MiB of requests and replies", BYTES_MAX >> 20))
    }

    /// Why a verdict on this log may miss a write.
    pub(super) fn gap(&self) -> Option<String> {
        let writes = counted(self.unmatched_writes, "write");
        (self.unmatched_writes > 0).then(|| {
            format!("{writes} could not be matched with a request, as after a MULTI that was refused")
        })
    }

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
    /// Call it after each handler. The first change of a request gives it a serial, in the same atomic batch.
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
        if command.name == "exists" && call.is_nested() && expiry_of(call, call.arg(1)).is_none() {
            self.missing = Some((id, call.arg(1).to_vec()));
        }
        if is_write {
            self.note_write(id, command, call);
        }
    }

    /// The serial of a server's present data.
    pub fn serial_of(&mut self, engine: &Engine) -> u64 {
        self.versions.as_mut().map_or(engine.data_serial(), |versions| versions.add_data(engine))
    }

    /// The serial of a request that has just changed data for the first time.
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

    fn connection_of(&self, call: &Call<'_>) -> Option<&Connection> {
        let session = &call.engine.sessions[call.client];
        let (Address::Ip(client), Address::Ip(server)) = (&session.peer, &session.local) else { return None };
        Some(&self.connections[*self.by_addresses.get(&(*client, *server))?])
    }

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
    }
}

impl Connection {
    /// The commands of the operation that this one completes.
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
