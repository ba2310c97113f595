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

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use seawall_base::protocol::client::{Decoder, Value};
use seawall_engine::command::{Command, Flag};
use seawall_engine::{Call, Engine};
use seawall_report::markup::{count, counted};
use seawall_runtime::Address;
use seawall_scenario::Scenario;

use super::change::{Change, expiry_of};
use super::connection::Connection;
use super::operation::Operation;
use super::proxied::Requests;
use super::secrets::{Secrets, is_confidential};
use super::subscriptions::Subscriptions;
use super::versions::Versions;
use super::work::Works;
use crate::environment::{Life, NodeId};
use crate::history::Exchange;
use crate::request;
use crate::session::Words;

/// The most operations or connections that a log keeps in memory.
const REQUESTS_MAX: usize = 500_000;
/// The most bytes of requests, replies and changes that a log keeps in memory.
const BYTES_MAX: usize = 256 << 20;
/// What keeping a word, an element of a reply or a change takes beside its bytes.
const OVERHEAD_BYTES: usize = 32;

/// A process of the program.
#[derive(Debug)]
pub struct Process {
    pub name: String,
    /// When it made its first connection.
    pub began: Duration,
    pub ended: Option<Duration>,
}

/// The program's attempts to connect to a server that was down. Only those are known that the kernel tells of.
#[derive(Debug, Default)]
pub struct Refusals {
    pub count: usize,
    /// The time and the server of the last.
    pub last: Option<(Duration, String)>,
}

/// The traffic of a run.
#[derive(Debug, Default)]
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
    /// When the first request was sent that uses data.
    pub first_request: Option<Duration>,
    pub works: Works,
    pub refusals: Refusals,
    pub(super) subscriptions: Subscriptions,
    /// The connections that no side has ended.
    open: BTreeSet<usize>,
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

/// At the program's end of its connections.
impl Log {
    /// An empty log. With regions, version vectors take the place of the tree of writes.
    pub fn new(secrets: Secrets, scenario: &Scenario) -> Log {
        let works = Works::new(scenario.topology.has_slots().then_some(scenario.primaries));
        Log { secrets, versions: scenario.has_regions().then(Versions::default), works, ..Log::default() }
    }

    /// Notes that a process has opened a connection, and returns the number of that. A new process must have the next
    /// free number.
    pub fn on_open(&mut self, name: &str, connection: Connection, now: Duration) -> usize {
        if connection.process == self.processes.len() {
            self.processes.push(Process { name: name.to_owned(), began: now, ended: None });
        }
        self.open.insert(self.connections.len());
        self.connections.push(connection);
        self.connections.len() - 1
    }

    /// Notes the simulated addresses of a connection, the client's first, and the server process that has accepted it.
    /// A server's commands are matched with the connection by these addresses.
    pub fn on_connected(&mut self, connection: usize, addresses: (SocketAddr, SocketAddr), server: Life) {
        self.by_addresses.insert(addresses, connection);
        self.connections[connection].server = Some(server);
    }

    /// Notes which open connections are cut off. `works` tells whether a server process can answer a machine.
    pub fn check_connections(&mut self, now: Duration, works: impl Fn(NodeId, Life) -> bool) {
        for number in &self.open {
            let connection = &mut self.connections[*number];
            let Some((client, server)) = connection.client.zip(connection.server) else { continue };
            connection.cut_off = (!works(client, server)).then(|| connection.cut_off.unwrap_or(now));
        }
    }

    /// Notes an attempt to connect to a server that is down.
    pub fn on_refusal(&mut self, node: &str, now: Duration) {
        self.refusals = Refusals { count: self.refusals.count + 1, last: Some((now, node.into())) };
    }

    /// Notes that a server has begun or ended a subscription. `kind` is the first word of its message.
    pub fn on_confirmation(&mut self, connection: usize, kind: &[u8], channel: &[u8], now: Duration) {
        self.subscriptions.on_confirmation(
            (self.connections[connection].process, connection),
            kind,
            channel,
            now,
        );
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
        if uses_data && !is_transaction {
            self.subscriptions.on_request(
                (own.process, connection),
                self.operations.len(),
                &commands[0],
                now,
            );
        }
        let mut sent = Operation {
            connection,
            db,
            sent: now,
            commands,
            is_transaction,
            uses_data,
            ..Operation::default()
        };
        sent.works = if uses_data { self.works.classify(&sent) } else { [None; 2] };
        self.first_request = self.first_request.or(uses_data.then_some(now));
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
            self.open.remove(&connection);
        }
    }

    /// The connection on which the operation `id` was sent.
    pub(super) fn connection_of(&self, id: usize) -> &Connection {
        &self.connections[self.operations[id].connection]
    }

    /// Whether the program still waits for the reply to an operation.
    pub(super) fn is_pending(&self, id: usize) -> bool {
        self.operations[id].answer.is_none() && self.connection_of(id).closed.is_none()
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
    /// `at` is the server's process and the time.
    pub fn on_command(
        &mut self,
        command: &'static Command,
        call: &mut Call<'_>,
        has_changed: bool,
        at: (Life, Duration),
    ) {
        let Some(connection) = self.connection_for(call) else { return };
        if self.connections[connection].proxied.as_mut().is_some_and(|it| it.is_deposed(call.engine)) {
            return;
        }
        // PFCOUNT changes its key too, but nothing that a program could miss. A script's commands come here one by one.
        let is_write = has_changed && command.has(Flag::Write) && !command.has(Flag::RunsScript);
        let Some(id) = self.operation_for(connection, call, at.0) else {
            self.unmatched_writes += u64::from(is_write);
            return;
        };
        self.note_run(id, at.1);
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
    fn connection_for(&self, call: &Call<'_>) -> Option<usize> {
        let session = &call.engine.sessions[call.client];
        let (Address::Ip(client), Address::Ip(server)) = (&session.peer, &session.local) else { return None };
        self.by_addresses.get(&(*client, *server)).copied()
    }

    /// The operation of that connection to which a command belongs.
    fn operation_for(&mut self, connection: usize, call: &Call<'_>, server: Life) -> Option<usize> {
        let Connection { open, proxied, .. } = &mut self.connections[connection];
        let Some(progress) = proxied else {
            return open.get(&call.engine.sessions[call.client].commands).copied();
        };
        progress.operation_of(
            Requests { open, operations: &mut self.operations, parents: &self.parents },
            call,
            server,
        )
    }

    fn note_run(&mut self, id: usize, now: Duration) {
        let operation = &mut self.operations[id];
        if let (None, Some(work)) = (operation.ran, operation.works[0]) {
            operation.ran = Some(now);
            self.works.on_run(work, self.connections[operation.connection].process);
        }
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
