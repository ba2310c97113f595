//! Judges the replies that clients get, whatever the commands and the topology.
//!
//! Each handler of a simulated server is wrapped. The wrapper checks that the command may run there, compares it with
//! the [reference], and notes the outcome for its connection. When a client receives a reply, that must be the one of its
//! request. In a group, the state that it shows must be committed by then, and no older than what any client had seen
//! when the request ran. That is strict serializability, without a search.

mod reference;
mod slots;
mod watched;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::LazyLock;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_engine::command::{Command, Flag};
use seawall_engine::{Call, Engine, Failure};
use seawall_ha::group::{Epoch, Position};
use seawall_ha::replication::ReplicationId;
use seawall_runtime::Address;

use crate::bare_engine::{apart, decoded};
use crate::environment::NodeId;
use crate::events::{Finding, Rule, quoted};
use crate::probe::write_counts::{self, PLAIN};
use crate::search;
use crate::world::World;
use reference::{Expected, Reference};
use watched::Watched;

const REFERENCE: Rule =
    Rule::new("reference", "A command does what it does in a bare engine with the same keys.").of("P0");
const OWN_REPLY: Rule =
    Rule::new("own-reply", "A client gets the reply that its request has had in the engine.").of("P0");
const ADMITTED: Rule =
    Rule::new("admitted", "A command runs only where it may, and at the present time.").of("P0");
pub(crate) const NO_LEAK: Rule = Rule::new("no-leak", "No output shows what is not committed.").of("P14");
const FRESH: Rule =
    Rule::new("fresh-read", "A read sees the last acknowledged write, whatever the clocks do.").of("P14");

/// After these, a connection no longer has one reply for each request.
const UNCOUNTED: [&str; 4] = ["client|reply", "monitor", "psync", "sync"];

thread_local!(static JUDGE: RefCell<Option<Judge>> = const { RefCell::new(None) });
thread_local!(static RUNNING: Cell<&'static str> = const { Cell::new("") });
thread_local!(static COSTLY: Cell<(&'static str, Duration)> = const { Cell::new(("", Duration::ZERO)) });

#[derive(Default)]
struct Judge {
    reference: Option<Reference>,
    /// By the client's address, and the number of the request from 1 on.
    connections: BTreeMap<SocketAddr, BTreeMap<u64, Outcome>>,
    /// By the same address.
    watched: BTreeMap<SocketAddr, Watched>,
    /// What is wrong if the EXEC that is running succeeds.
    conflict: Option<Finding>,
    /// The number of handlers that are running.
    depth: u32,
    groups: Vec<GroupHistory>,
    broken: Option<String>,
    has_ended: bool,
}

struct GroupHistory {
    id: Option<ReplicationId>,
    committed_ends: BTreeMap<Epoch, u64>,
    /// The latest state that a reply has shown.
    seen: Position,
}

/// What has become of a request in the engine.
struct Outcome {
    command: &'static Command,
    server: NodeId,
    /// `None` if the node completes it later.
    reply: Option<Value>,
    has_changed: bool,
    uses_data: bool,
    /// In a group: the state on which it has run, and whether a client had seen a later one.
    state: Option<(ReplicationId, Position, bool)>,
}

fn on_judge<T>(action: impl FnOnce(&mut Judge) -> T) -> Option<T> {
    JUDGE.try_with(|judge| judge.borrow_mut().as_mut().map(action)).ok()?
}

/// Judges the run of this thread from now on. A transcript needs no reference, since it has the replies.
pub(crate) fn begin(has_reference: bool) {
    JUDGE
        .set(Some(Judge { reference: has_reference.then(|| apart(Reference::default)), ..Judge::default() }));
}

/// Another check has failed. Commits are no longer noted then, so later replies cannot be judged.
pub(crate) fn end() {
    on_judge(|judge| judge.has_ended = true);
}

/// The name of the command whose handler runs, if any.
pub(crate) fn running() -> &'static str {
    RUNNING.get()
}

/// From now on this command takes such a time at each server that runs or applies it.
pub(crate) fn set_time_of_command(name: &'static str, time: Duration) {
    COSTLY.set((name, time));
}

/// Reports a violation at a server.
pub(crate) fn accuse(server: NodeId, finding: Finding) {
    on_judge(|judge| judge.accuse(server, finding));
}

/// The first violation.
pub(crate) fn broken() -> Option<String> {
    on_judge(|judge| judge.broken.clone())?
}

/// The entries of this group are committed up to these offsets.
pub(crate) fn note_commits(id: Option<ReplicationId>, ends: &BTreeMap<Epoch, u64>) {
    on_judge(|judge| match judge.group(id) {
        Some(group) => group.committed_ends.clone_from(ends),
        None => {
            judge.groups.push(GroupHistory { id, committed_ends: ends.clone(), seen: Position::default() })
        }
    });
}

/// Another group has taken the place of this one, whose commits are no longer noted.
pub(crate) fn forget_group(id: Option<ReplicationId>) {
    on_judge(|judge| judge.groups.retain(|it| it.id != id));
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
    let result = (command.handler)(call);
    RUNNING.set(outer);
    if COSTLY.get().0 == command.name {
        crate::runtime::block(COSTLY.get().1.as_nanos() as u64);
    }
    search::after_command(call, window.filter(|_| result.is_ok()), start);
    write_counts::note(command, call, result.is_ok(), call.engine.changes != changes);
    if let Some(expected) = begun {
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

/// At the server.
impl Judge {
    fn before(&mut self, command: &'static Command, call: &Call<'_>) -> Option<Expected> {
        let (server, is_request) = (World::current().life().node, self.is_request(command, call));
        if let Some((rule, why)) =
            objection(command, call, is_request).or_else(|| slots::objection(command, call))
        {
            self.accuse(server, rule.broken(format!("{} {why}", shown(call))));
        }
        let state = state_of(call.engine).map(|(id, at)| {
            (id, at, call.engine.is_serving_group() && self.group(Some(id)).is_some_and(|it| at < it.seen))
        });
        if let Some((outcomes, number)) = self.connection_of(call).filter(|_| is_request) {
            outcomes.insert(
                number,
                Outcome { command, server, reply: None, has_changed: false, uses_data: false, state },
            );
        }
        if is_request && let Address::Ip(peer) = &call.engine.sessions[call.client].peer {
            self.conflict = self.watched.get_mut(peer).and_then(|watched| watched.before(command.name, call));
        }
        self.depth += 1;
        apart(|| self.reference.as_mut()?.expect(command, call))
    }

    fn group(&mut self, id: Option<ReplicationId>) -> Option<&mut GroupHistory> {
        self.groups.iter_mut().find(|it| it.id == id)
    }

    /// Whether it is no part of a transaction or script.
    fn is_request(&self, command: &Command, call: &Call<'_>) -> bool {
        self.depth == 0 && call.engine.sessions[call.client].last_command == command.name
    }

    fn connection_of(&mut self, call: &Call<'_>) -> Option<(&mut BTreeMap<u64, Outcome>, u64)> {
        let session = &call.engine.sessions[call.client];
        let Address::Ip(peer) = &session.peer else { return None };
        if UNCOUNTED.contains(&session.last_command) || session.last_command.ends_with("subscribe") {
            self.connections.remove(peer);
        }
        Some((self.connections.get_mut(peer)?, session.commands))
    }

    fn after(
        &mut self,
        command: &Command,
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
        let Some(outcome) = self.connection_of(call).and_then(|(outcomes, number)| outcomes.get_mut(&number))
        else {
            return;
        };
        outcome.has_changed |= has_changed;
        outcome.uses_data |= uses_data(command);
        if is_request {
            outcome.reply = reply.or(expected.filter(|_| call.reply.has_gaps()).map(|it| it.reply));
        }
    }

    fn accuse(&mut self, server: NodeId, finding: Finding) {
        let name = World::current().on_env(|env| env.node(server).name.clone());
        if !self.has_ended {
            self.broken.get_or_insert_with(|| finding.machine(name).into());
        }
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
    if !uses_data(command) {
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
    let key = (has_changed && !call.engine.wants_argument()).then(|| expected.wrong_key(command, call))??;
    Some(
        REFERENCE
            .broken(format!("{} leaves {} other than in a bare engine", shown(call), quoted(key)))
            .key(key),
    )
}

/// The group and the position of a member's data.
fn state_of(engine: &Engine) -> Option<(ReplicationId, Position)> {
    let state = engine.group.as_ref().filter(|state| state.follows_log())?;
    let position = match state.serving_epoch() {
        Some(epoch) => Position { epoch, offset: engine.replication_offset() },
        None => state.group.raft()?.log().position(engine.replication.stream.offset())?,
    };
    Some((state.group.id()?, position))
}

/// A client's side of one connection.
pub(crate) struct Receiver {
    address: SocketAddr,
    replies: u64,
}

impl Receiver {
    pub fn new(address: SocketAddr) -> Receiver {
        on_judge(|judge| judge.connections.insert(address, BTreeMap::new()));
        on_judge(|judge| judge.watched.insert(address, Watched::default()));
        Receiver { address, replies: 0 }
    }

    pub fn on_reply(&mut self, reply: &Value) {
        self.replies += u64::from(!matches!(reply, Value::Push(_)));
        on_judge(|judge| {
            let outcome = judge.connections.get_mut(&self.address)?.remove(&self.replies)?;
            let finding = wrong_reply(&outcome, reply)
                .or_else(|| judge.group(Some(outcome.state?.0))?.on_reply(&outcome, reply))?;
            judge.accuse(outcome.server, finding);
            Some(())
        });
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

impl GroupHistory {
    fn on_reply(&mut self, outcome: &Outcome, reply: &Value) -> Option<Finding> {
        let (_, before, is_old) = outcome.state.filter(|_| outcome.uses_data)?;
        // Batches are committed whole, so their first byte stands for them.
        let state = Position { offset: before.offset + u64::from(outcome.has_changed), ..before };
        let broken = |rule: Rule, why| {
            rule.broken(format!("{} replies {} from {state:?}, {why}", outcome.command.name, told(reply)))
        };
        self.seen = self.seen.max(state);
        match self.committed_ends.get(&state.epoch) >= Some(&state.offset) {
            true => is_old.then(|| broken(FRESH, "and so answers a stale read")),
            false => Some(broken(NO_LEAK, "which is not committed")),
        }
    }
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

pub(crate) fn told(value: &Value) -> String {
    match (value.as_bytes().or(value.as_error()), value.as_values()) {
        (Some(bytes), _) => quoted(bytes),
        (_, Some(values)) => format!("[{}]", values.iter().map(told).collect::<Vec<_>>().join(" ")),
        _ => format!("{value:?}"),
    }
}

fn shown(call: &Call<'_>) -> String {
    call.request.iter().take(12).map(quoted).collect::<Vec<_>>().join(" ")
}
