//! The commands that the wild client can send. They come from the server's own table and its COMMAND DOCS, so a new
//! command is sent without a change here. Only those of [modules](super::modules) have templates.

use std::sync::OnceLock;

use seawall_base::protocol::client::Value;
use seawall_base::protocol::request::OwnedRequest;
use seawall_commands as commands;
use seawall_differential::grammar::{Form, Grammar};
use seawall_engine::command::{Command, Flag};
use seawall_runtime::Now;

use super::modules;
use crate::bare_engine::{BareEngine, decoded};
use crate::world::World;

/// The group whose commands work on keys of any type.
pub(super) const GENERIC: &str = "generic";

/// A command that writes, or that reads keys or a module's values. A read can write too: it deletes what has expired.
pub(super) struct Entry {
    pub form: Form,
    pub command: &'static Command,
    /// Empty unless it is a module's.
    pub templates: Vec<&'static str>,
    kind: Option<&'static str>,
}

impl Entry {
    pub fn name(&self) -> &'static str {
        self.command.name
    }

    pub fn is_write(&self) -> bool {
        self.command.has(Flag::Write)
    }

    pub fn has_keys(&self) -> bool {
        !self.command.keys.is_empty()
    }

    /// The type that it needs. `None` if it works on any type, or on no key.
    pub fn kind(&self) -> Option<&'static str> {
        self.kind
    }
}

/// All entries, sorted by name.
pub(super) fn all() -> &'static [Entry] {
    static ALL: OnceLock<Vec<Entry>> = OnceLock::new();
    ALL.get_or_init(|| {
        // The first run of a process must not differ from later ones, so its world does not see this engine.
        let world = World::enter(None);
        let forms = Grammar::read(&command_docs()).forms;
        World::enter(world);
        forms.into_iter().filter_map(entry_of).collect()
    })
}

/// The types, such as `list` or `bloom`.
#[doc(hidden)]
pub fn kinds() -> Vec<&'static str> {
    let mut kinds: Vec<_> = all().iter().filter_map(Entry::kind).collect();
    kinds.sort_unstable();
    kinds.dedup();
    kinds
}

fn entry_of(form: Form) -> Option<Entry> {
    let mut all = commands::GROUPS.iter().copied().flatten();
    let parent = all.find(|command| command.name == form.name[0])?;
    let command = match form.name.get(1) {
        Some(token) => parent.subcommands.iter().find(|sub| sub.token() == token)?,
        None => parent,
    };
    if let Some((kind, templates)) = modules::templates(command.name) {
        return Some(Entry { form, command, templates, kind: Some(kind) });
    }
    let group = command.group.name();
    let kind =
        (!command.keys.is_empty() && ![GENERIC, "server", "cluster"].contains(&group)).then_some(group);
    let is_read = command.has(Flag::ReadOnly) && !command.keys.is_empty();
    let is_read = is_read && !matches!(form.group.as_str(), "scripting" | "server");
    // PFCOUNT stores its result also on a replica. Only a transaction with a write keeps it away from one.
    (command.has(Flag::Write) || is_read && !command.has(Flag::MayReplicate)).then_some(Entry {
        form,
        command,
        templates: Vec::new(),
        kind,
    })
}

fn command_docs() -> Value {
    let request: OwnedRequest = ["COMMAND", "DOCS"].iter().collect();
    let reply = BareEngine::new().run(request.request(), Now::default()).unwrap_or_default();
    decoded(&reply).expect("COMMAND DOCS has a complete reply")
}
