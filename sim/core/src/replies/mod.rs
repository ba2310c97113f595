//! Judges all output that clients get, whatever the commands and the topology.
//!
//! Each handler of a simulated server is wrapped. The wrapper checks that the command may run there, compares it with
//! the reference, and notes the outcome for its connection. When a client receives a reply, that must be the one of its
//! request. Pushes are compared with models of the connection's subscriptions and of its cache.

mod group;
mod reference;
mod slots;
mod subscribed;
mod tracked;
mod watched;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::LazyLock;

use seawall_base::protocol::client::Value;
use seawall_engine::command::{Command, Flag};
use seawall_engine::regions::Figures;
use seawall_engine::triggers::Triggers;
use seawall_engine::{Call, Failure};
use seawall_ha::group::Epoch;
use seawall_ha::replication::ReplicationId;
use seawall_runtime::Address;

use crate::bare_engine::{apart, decoded};
use crate::environment::{Life, NodeId};
use crate::events::{Finding, Rule, quoted};
use crate::probe::write_counts::{self, PLAIN};
use crate::search;
use crate::world::World;
pub use group::NO_LEAK;
use group::{FRESH, Groups, Shown};
use reference::{Expected, Reference};
use subscribed::{Message, Output, Published, Subscribed};
use tracked::Tracked;
use watched::Watched;

const REFERENCE: Rule =
    Rule::new("reference", "A command does what it does in a bare engine with the same keys.").of("P0");
const OWN_REPLY: Rule =
    Rule::new("own-reply", "A client gets the reply that its request has had in the engine.").of("P0");
const ADMITTED: Rule =
    Rule::new("admitted", "A command runs only where it may, and at the present time.").of("P0");

/// After these, a connection no longer has one reply for each request.
const UNCOUNTED: [&str; 4] = ["client|reply", "monitor", "psync", "sync"];

thread_local!(static JUDGE: RefCell<Option<Judge>> = const { RefCell::new(None) });
thread_local!(static RUNNING: Cell<&'static str> = const { Cell::new("") });

#[derive(Default)]
struct Judge {
    reference: Option<Reference>,
    /// By the client's address.
    connections: BTreeMap<SocketAddr, Connection>,
    /// By the same address.
    watched: BTreeMap<SocketAddr, Watched>,
    /// What is wrong if the EXEC that is running succeeds.
    conflict: Option<Finding>,
    /// The number of handlers that are running.
    depth: u32,
    groups: Groups,
    published: Published,
    broken: Option<String>,
    has_ended: bool,
}

#[derive(Default)]
struct Connection {
    /// The process that serves it, from its first request on.
    server: Option<Life>,
    /// The number of the last request that has run, from 1 on, and of the last that the client has a reply to.
    request: u64,
    replies: u64,
    outcomes: BTreeMap<u64, Outcome>,
    subscribed: Subscribed,
    tracked: Tracked,
}

/// What has become of a request in the engine.
struct Outcome {
    command: &'static Command,
    /// `None` if the node completes it later.
    reply: Option<Value>,
    has_changed: bool,
    uses_data: bool,
    shown: Option<Shown>,
}

fn on_judge<T>(action: impl FnOnce(&mut Judge) -> T) -> Option<T> {
    JUDGE.try_with(|judge| judge.borrow_mut().as_mut().map(action)).ok()?
}

/// Judges the run of this thread from now on. A transcript needs no reference, since it has the replies.
pub fn begin(has_reference: bool) {
    JUDGE
        .set(Some(Judge { reference: has_reference.then(|| apart(Reference::default)), ..Judge::default() }));
}

/// Another check has failed. Commits are no longer noted then, so later replies cannot be judged.
pub(crate) fn end() {
    on_judge(|judge| judge.has_ended = true);
}

/// The name of the command whose handler runs, if any.
pub fn running() -> &'static str {
    RUNNING.get()
}

/// Reports a violation at a server.
pub fn accuse(server: NodeId, finding: Finding) {
    on_judge(|judge| judge.accuse(server, finding));
}

/// The first violation.
pub fn broken() -> Option<String> {
    on_judge(|judge| judge.broken.clone())?
}

/// The entries of this group are committed up to these offsets.
pub(crate) fn note_commits(id: Option<ReplicationId>, ends: &BTreeMap<Epoch, u64>) {
    on_judge(|judge| judge.groups.note_commits(id, ends));
}

/// Another group has taken the place of this one, whose commits are no longer noted.
pub(crate) fn forget_group(id: Option<ReplicationId>) {
    on_judge(|judge| judge.groups.forget(id));
}

/// The server's commands, with wrapped handlers.
pub(crate) static COMMANDS: LazyLock<Vec<Command>> =
    LazyLock::new(|| seawall_commands::GROUPS.iter().copied().flatten().map(wrap).collect());

fn wrap(command: &Command) -> Command {
    // The table lives as long as the program, so the leak is bounded.
    Command {
        handler: handle,
        subcommands: Vec::leak(command.subcommands.iter().map(wrap).collect()),
        ..command.clone()
    }
}

fn handle(call: &mut Call<'_>) -> Result<(), Failure> {
    let parent = PLAIN.find(call.original_name()).expect("both tables have the same commands");
    let sub = (call.len() > 1).then(|| PLAIN.find_subcommand(parent, call.arg(1))).flatten();
    let command = PLAIN.row(sub.unwrap_or(parent)).command;
    let begun = (!call.engine.is_applying()).then(|| on_judge(|judge| judge.before(command, call))).flatten();
    let (start, changes) = (call.reply.position(), call.engine.changes);
    let (window, outer) = (search::before_command(command.name, call), RUNNING.replace(command.name));
    let may_update = Figures::of(call.engine).has_pending_keys() && !command.has(Flag::Write);
    begun.iter().for_each(|_| crate::regions::before_command(command, call));
    let result = (command.handler)(call);
    RUNNING.set(outer);
    crate::overrides::after_command(command, call, call.engine.changes != changes);
    crate::features::after_command(command, call);
    crate::proxies::after_command(command.name, call);
    crate::resources::charge_command(command, call, start);
    if result.is_ok() {
        on_judge(|judge| judge.note_pushes(command, call, call.engine.changes != changes));
    }
    search::after_command(call, window.filter(|_| result.is_ok()), start);
    write_counts::note(command, call, result.is_ok(), call.engine.changes != changes);
    if let Some(expected) = begun {
        result
            .iter()
            .for_each(|()| crate::regions::after_command(command, call, call.engine.changes != changes));
        let expected = if may_update { expect_afterwards(command, call) } else { expected };
        // A process that has exited within the request has no result.
        let expected = expected.filter(|_| World::running_node().is_some_and(|(_, is_alive)| is_alive));
        let reply = match &result {
            Ok(()) if call.reply.has_gaps() => None,
            Ok(()) => call.reply.out().get(start..).and_then(decoded),
            Err(failure) => Some(Value::Error(failure.text().to_vec())),
        };
        on_judge(|judge| judge.after(command, call, expected, reply, call.engine.changes != changes));
    }
    result
}

/// After a merge of regions, a read updates the keys that it looks up. So it is repeated with those that it has left.
fn expect_afterwards(command: &Command, call: &Call<'_>) -> Option<Expected> {
    on_judge(|judge| apart(|| judge.reference.as_mut()?.expect(command, call)))?
}

/// At the server.
impl Judge {
    fn before(&mut self, command: &'static Command, call: &Call<'_>) -> Option<Expected> {
        let (server, is_request) = (World::current().life().node, self.is_request(command, call));
        if let Some((rule, why)) =
            objection(command, call, is_request).or_else(|| slots::objection(command, call))
        {
            self.accuse(server, rule.broken(format!("{} {why}", shown(call))));
        }
        let shown = self.groups.shown_by(call);
        if let Some(it) = self.connection_of(command, call).filter(|_| is_request) {
            (it.server, it.request) =
                (Some(World::current().life()), call.engine.sessions[call.client].commands);
            it.outcomes.insert(
                it.request,
                Outcome { command, reply: None, has_changed: false, uses_data: false, shown },
            );
            it.tracked.before_request(call, it.request);
        }
        if is_request && let Address::Ip(peer) = &call.engine.sessions[call.client].peer {
            self.conflict = self.watched.get_mut(peer).and_then(|watched| watched.before(command.name, call));
        }
        self.depth += 1;
        apart(|| self.reference.as_mut()?.expect(command, call))
    }

    /// A command has succeeded, whether a client has sent it or the server applies it.
    fn note_pushes(&mut self, command: &Command, call: &Call<'_>, has_changed: bool) {
        let own = self.connections.values_mut().filter(|it| it.server == Some(World::current().life()));
        if command.name == "swapdb" {
            own.for_each(|it| it.tracked.forget());
        } else if let Some(message) = Message::of(command.name, call, has_changed) {
            let shown = self.groups.shown_by(call);
            own.for_each(|it| it.subscribed.on_message(&message, it.request, &shown));
            *self.published.entry(message.content).or_default() += u64::from(!call.engine.is_applying());
        }
    }

    /// Whether it is no part of a transaction, script or trigger.
    fn is_request(&self, command: &Command, call: &Call<'_>) -> bool {
        self.depth == 0
            && !Triggers::of(call.engine).is_running()
            && call.engine.sessions[call.client].last_command == command.name
    }

    fn connection_of(&mut self, command: &Command, call: &Call<'_>) -> Option<&mut Connection> {
        let session = &call.engine.sessions[call.client];
        let Address::Ip(peer) = &session.peer else { return None };
        // Within a transaction, confirmations break the framing of its reply, as in Redis.
        // A proxy adds requests of its own, so the server's numbers are not the client's.
        // The scenarios of proxies judge those replies.
        if UNCOUNTED.contains(&session.last_command)
            || session.is_forwarded()
            || call.is_nested() && command.name.ends_with("subscribe")
        {
            self.connections.remove(peer);
        }
        self.connections.get_mut(peer)
    }

    fn after(
        &mut self,
        command: &'static Command,
        call: &Call<'_>,
        expected: Option<Expected>,
        reply: Option<Value>,
        has_changed: bool,
    ) {
        self.depth -= 1;
        if let Some(finding) = expected
            .as_ref()
            .and_then(|it| difference(it, command, call, reply.as_ref(), has_changed))
            .or_else(|| slots::hidden_key(command, call.engine, reply.as_ref()?))
        {
            self.accuse(World::current().life().node, finding);
        }
        let is_request = self.is_request(command, call);
        if let Some(finding) = self.conflict.take_if(|_| is_request && matches!(reply, Some(Value::Array(_))))
        {
            self.accuse(World::current().life().node, finding);
        }
        let reply = reply.or(expected.filter(|_| call.reply.has_gaps()).map(|it| it.reply));
        if let Some(connection) = self.connection_of(command, call) {
            connection.after(command, call, reply, has_changed, is_request);
        }
    }

    fn accuse(&mut self, server: NodeId, finding: Finding) {
        let name = World::current().on_env(|env| env.node(server).name.clone());
        if !self.has_ended {
            self.broken.get_or_insert_with(|| finding.machine(name).into());
        }
    }
}

impl Connection {
    fn after(
        &mut self,
        command: &'static Command,
        call: &Call<'_>,
        reply: Option<Value>,
        has_changed: bool,
        is_request: bool,
    ) {
        let has_failed = matches!(reply, Some(Value::Error(_)));
        self.tracked.after_command(command, call, self.request, reply.is_some() && !has_failed);
        if is_request && !has_failed {
            self.subscribed.on_request(command.name, call);
        }
        let Some(outcome) = self.outcomes.get_mut(&call.engine.sessions[call.client].commands) else {
            return;
        };
        outcome.has_changed |= has_changed;
        outcome.uses_data |= uses_data(command);
        if is_request && (has_failed || !command.name.ends_with("subscribe")) {
            // A region answers a definition that fails as the peer has, from which the same request has arrived.
            let defines = command.name.starts_with("function|")
                || command.name.starts_with("ft.") && command.has(Flag::Write);
            outcome.reply = reply.filter(|_| !(has_failed && defines && call.has_region_format_3()));
        }
    }

    fn on_reply(&mut self, reply: &Value, groups: &mut Groups) -> Option<Finding> {
        self.replies += 1;
        let outcome = self.outcomes.remove(&self.replies)?;
        let what = || format!("{} replies {}", outcome.command.name, told(reply));
        let shown = outcome.shown.as_ref().filter(|_| outcome.uses_data);
        wrong_reply(&outcome, reply)
            .or_else(|| groups.judge(self.server?, shown?, outcome.has_changed, what))
            .or_else(|| self.subscribed.missed(self.replies))
            .or_else(|| self.tracked.missed(self.replies))
    }
}

/// At the client.
impl Judge {
    fn on_output(&mut self, client: SocketAddr, output: &Value) -> Option<(Finding, Life)> {
        let connection = self.connections.get_mut(&client)?;
        let (server, what) = (connection.server, || format!("a subscriber gets {}", told(output)));
        let finding = match connection.subscribed.on_output(output, &self.published) {
            Ok(Output::Reply) => connection.on_reply(output, &mut self.groups),
            Ok(Output::Push(Some(shown))) => self.groups.judge(server?, &shown, false, what),
            Ok(Output::Push(None)) => connection.tracked.on_push(output, connection.replies),
            Ok(Output::Unsubscribed) => self.connections.remove(&client).and(None),
            Err(finding) => Some(*finding),
        };
        finding.zip(server)
    }
}

fn uses_data(command: &Command) -> bool {
    command.has(Flag::Write) || command.has(Flag::ReadOnly) && !command.has(Flag::RunsScript)
}

/// Why this command should not have passed the gates.
fn objection(command: &Command, call: &Call<'_>, is_request: bool) -> Option<(Rule, &'static str)> {
    let (engine, world) = (&call.engine, World::current());
    let accepts_stale = engine.sessions[call.client].accepts_replica || engine.config.group.replica_reads;
    let poll_began = || world.on_env(|env| env.node(world.life().node).clock.wall(env.now));
    if is_request && crate::workload::wild::is_denied(command, call) {
        Some((ADMITTED, "runs although the rules of its user forbid it"))
    } else if !uses_data(command) {
        None
    } else if engine.has_group_log() && !engine.is_serving_group() && !accepts_stale {
        Some((FRESH, "answers a stale read that nobody has asked for"))
    } else if command.has(Flag::Write) && engine.replication.is_replica() && engine.config.replica_read_only {
        Some((ADMITTED, "runs at a replica"))
    } else if is_request && engine.is_script_suspended() {
        Some((ADMITTED, "runs in the middle of a script"))
    } else {
        (is_request && call.now.wall < poll_began()).then_some((ADMITTED, "runs at a time that has passed"))
    }
}

fn difference(
    expected: &Expected,
    command: &Command,
    call: &Call<'_>,
    reply: Option<&Value>,
    has_changed: bool,
) -> Option<Finding> {
    if let Some(reply) = reply.filter(|reply| !is_same(command, reply, &expected.reply)) {
        let text = format!(
            "{} replies {}, and in a bare engine {}",
            shown(call),
            told(reply),
            told(&expected.reply)
        );
        return Some(command.keys_of(call.request).fold(REFERENCE.broken(text), |it, (key, _)| it.key(key)));
    }
    // The node puts a large argument into its key after the handler.
    let key = (has_changed && !call.has_taken_argument())
        .then(|| apart(|| expected.wrong_key(command, call)))??;
    Some(
        REFERENCE
            .broken(format!("{} leaves {} other than in a bare engine", shown(call), quoted(key)))
            .key(key),
    )
}

/// A client's side of one connection.
pub(crate) struct Receiver {
    address: SocketAddr,
}

impl Receiver {
    pub fn new(address: SocketAddr) -> Receiver {
        on_judge(|judge| judge.connections.insert(address, Connection::default()));
        on_judge(|judge| judge.watched.insert(address, Watched::default()));
        Receiver { address }
    }

    pub fn on_reply(&mut self, reply: &Value) {
        if let Some((finding, server)) = on_judge(|judge| judge.on_output(self.address, reply)).flatten() {
            accuse(server.node, finding);
        }
    }
}

impl Drop for Receiver {
    fn drop(&mut self) {
        on_judge(|judge| (judge.connections.remove(&self.address), judge.watched.remove(&self.address)));
    }
}

fn wrong_reply(Outcome { command, reply: own, .. }: &Outcome, reply: &Value) -> Option<Finding> {
    let own = own.as_ref().filter(|own| !is_same(command, own, reply))?;
    Some(OWN_REPLY.broken(format!(
        "{} has replied {}, and its client gets {}",
        command.name,
        told(own),
        told(reply)
    )))
}

/// Errors count by their codes.
fn is_same(command: &Command, one: &Value, other: &Value) -> bool {
    let sorted = |value: &Value| {
        let mut parts: Vec<String> = match value {
            Value::Error(text) => vec![quoted(text.split(|byte| *byte == b' ').next().unwrap_or_default())],
            _ if !command.tips.iter().any(|tip| tip.ends_with("_order")) => vec![format!("{value:?}")],
            Value::Map(pairs) => pairs.iter().map(|pair| format!("{pair:?}")).collect(),
            _ => value
                .as_values()
                .unwrap_or(std::slice::from_ref(value))
                .iter()
                .map(|it| format!("{it:?}"))
                .collect(),
        };
        parts.sort();
        parts
    };
    one == other || sorted(one) == sorted(other)
}

pub fn told(value: &Value) -> String {
    match (value.as_bytes().or(value.as_error()), value.as_values()) {
        (Some(bytes), _) => quoted(bytes),
        (_, Some(values)) => format!("[{}]", values.iter().map(told).collect::<Vec<_>>().join(" ")),
        _ => format!("{value:?}"),
    }
}

fn shown(call: &Call<'_>) -> String {
    call.request.iter().take(12).map(quoted).collect::<Vec<_>>().join(" ")
}
