//! Counts which write commands have changed data while faults were injected, and which reads of modules were answered.
//!
//! Simulated nodes get a command table in which each handler is wrapped. A call counts if the engine has
//! noted a change, and the command came from a client and not from an AOF or a primary.
//!
//! The wrapper also panics if a module's command fails after a change. A change that the engine has not noted is not
//! propagated, so the comparison with replicas finds it.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use seawall_commands as commands;
use seawall_engine::Call;
use seawall_engine::command::{Command, Flag};
use seawall_engine::table::CommandTable;

use crate::world::World;

/// The name of a command's counter is this, followed by the command's name.
pub const PREFIX: &str = "write command ";
/// The same for a read of a module.
pub const READ_PREFIX: &str = "read command ";

pub(crate) static PLAIN: LazyLock<CommandTable> = LazyLock::new(commands::table);

thread_local! {
    /// Each run has a thread of its own.
    static IS_COUNTING: Cell<bool> = const { Cell::new(false) };
}

/// Counts while this phase of a run lasts.
#[doc(hidden)]
pub async fn during<T>(faults: impl Future<Output = T>) -> T {
    IS_COUNTING.set(true);
    let outcome = faults.await;
    IS_COUNTING.set(false);
    outcome
}

/// Counts a command. A client does that for one whose effect comes after its handler has returned.
#[doc(hidden)]
pub fn count(name: &str) {
    count_as(PREFIX, name);
}

fn count_as(prefix: &str, name: &str) {
    if IS_COUNTING.get() {
        World::current().on_env(|env| env.coverage.count_named(&[prefix, name].concat()));
    }
}

/// The names of all write commands.
pub fn names() -> impl Iterator<Item = &'static str> {
    PLAIN.rows().iter().filter(|row| row.has(Flag::Write)).map(|row| row.command.name)
}

/// The names of all reads of modules.
pub fn read_names() -> impl Iterator<Item = &'static str> {
    PLAIN.rows().iter().map(|row| row.command).filter(|it| is_module_read(it)).map(|command| command.name)
}

fn is_module_read(command: &Command) -> bool {
    command.module.is_some() && !command.has(Flag::Write)
}

/// Replaces the counters of single commands by the number of commands that were counted.
pub(crate) fn folded(coverage: &BTreeMap<String, u64>) -> BTreeMap<String, u64> {
    let mut folded = coverage.clone();
    let mut fold = |prefix: &str, title: String| {
        let before = folded.len();
        folded.retain(|name, _| !name.starts_with(prefix));
        folded.insert(title, (before - folded.len()) as u64);
    };
    fold(PREFIX, format!("write commands with effect (of {})", names().count()));
    fold(READ_PREFIX, format!("reads of modules answered (of {})", read_names().count()));
    folded
}

/// Counts a call of a handler.
pub(crate) fn note(command: &Command, call: &Call<'_>, is_ok: bool, is_changed: bool) {
    assert!(is_ok || !is_changed || command.module.is_none(), "{} fails after a change", command.name);
    if is_changed && command.has(Flag::Write) && !call.engine.is_applying() {
        count(command.name);
    } else if is_ok && is_module_read(command) {
        count_as(READ_PREFIX, command.name);
    }
}
