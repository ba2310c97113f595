//! Counts which write commands have changed data while faults were injected.
//!
//! Simulated nodes get a command table in which each write handler is wrapped. A call counts if the engine has
//! noted a change, and the command came from a client and not from an AOF or a primary.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use seawall::commands;
use seawall::engine::command::{Command, Flag};
use seawall::engine::table::CommandTable;
use seawall::engine::{Call, Failure};

use crate::world::World;

/// The name of a command's counter is this, followed by the command's name.
pub const PREFIX: &str = "write command ";

static PLAIN: LazyLock<CommandTable> = LazyLock::new(commands::table);
static WRAPPED: LazyLock<Vec<Command>> =
    LazyLock::new(|| commands::GROUPS.iter().copied().flatten().map(wrap).collect());

thread_local! {
    /// Each run has a thread of its own.
    static IS_COUNTING: Cell<bool> = const { Cell::new(false) };
}

/// The server's commands, with handlers that count.
pub(crate) fn commands() -> &'static [Command] {
    &WRAPPED
}

/// Counts while this phase of a run lasts.
pub(crate) async fn during<T>(faults: impl Future<Output = T>) -> T {
    IS_COUNTING.set(true);
    let outcome = faults.await;
    IS_COUNTING.set(false);
    outcome
}

/// Counts a command. A client does that for one whose effect comes after its handler has returned.
pub(crate) fn count(name: &str) {
    if IS_COUNTING.get() {
        World::current().on_env(|env| env.coverage.count_named(&[PREFIX, name].concat()));
    }
}

/// The names of all write commands.
pub fn names() -> impl Iterator<Item = &'static str> {
    PLAIN.rows().iter().filter(|row| row.has(Flag::Write)).map(|row| row.command.name)
}

/// Replaces the counters of single commands by the number of commands that were counted.
pub(crate) fn folded(coverage: &BTreeMap<String, u64>) -> BTreeMap<String, u64> {
    let mut folded = coverage.clone();
    folded.retain(|name, _| !name.starts_with(PREFIX));
    let counted = coverage.len() - folded.len();
    folded.insert(format!("write commands with effect (of {})", names().count()), counted as u64);
    folded
}

fn wrap(command: &Command) -> Command {
    let handler = if command.has(Flag::Write) { run_and_count } else { command.handler };
    // The table lives as long as the program, so the leak is bounded.
    let subcommands = Vec::leak(command.subcommands.iter().map(wrap).collect());
    Command { handler, subcommands, ..command.clone() }
}

fn run_and_count(call: &mut Call<'_>) -> Result<(), Failure> {
    let parent = PLAIN.find(call.original_name()).expect("both tables have the same commands");
    let sub = (call.len() > 1).then(|| PLAIN.find_subcommand(parent, call.arg(1))).flatten();
    let (command, before) = (PLAIN.row(sub.unwrap_or(parent)).command, call.engine.changes);
    let result = (command.handler)(call);
    if call.engine.changes != before && !call.engine.is_applying() {
        count(command.name);
    }
    result
}
