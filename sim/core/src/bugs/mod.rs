//! Injected bugs, which prove that the simulator finds such bugs.
//!
//! The engine gets its command table as an argument. So most injected bugs are a table in which some handlers
//! are replaced by wrong ones. Others are a disk that behaves as if the node used it carelessly. The server's
//! own code contains only some switches, for bugs that are possible only from within ([`Faults`]).
//!
//! To add a bug, add a row to `added_rows.rs`. Wrong handlers go into a file beside it.

mod added_rows;
mod any;
mod data;
mod gates;
mod log;
mod modules;
mod propagation;
mod rows;
mod saved;
mod strings;

use std::sync::OnceLock;

use seawall_commands as commands;
use seawall_config::Config;
use seawall_engine::command::{Command, Flag, Handler};
use seawall_engine::table::CommandTable;
use seawall_node::Faults;

use crate::events::Finding;
use crate::options::Lies;
use crate::variation::Feature;
#[doc(hidden)]
pub use any::AnyBug;
pub use rows::Bug;

/// All that is declared about an injected bug.
struct Row {
    name: &'static str,
    about: &'static str,
    scenario: &'static str,
    /// The checks that it breaks: their names, or parts of their messages.
    symptoms: &'static [&'static str],
    injection: Injection,
}

/// How a bug gets into a node.
#[derive(Clone, Copy)]
enum Injection {
    /// These commands get wrong handlers.
    Handlers(&'static [(&'static str, Handler)]),
    /// These commands lack these flags.
    WithoutFlags(&'static [(&'static str, &'static [Flag])]),
    /// The disk hides what a careless node would not do. Only scenarios that ask for [`Bug::lies`] have it.
    Disk(fn(&mut Lies)),
    /// A switch in the server's own code is turned on.
    Switch(fn(&mut Faults)),
    /// A parameter gets an unsafe value.
    Setting(fn(&mut Config)),
    /// The server's `injected!` line with the name of the bug is turned on.
    Line,
    /// Like `Line`, in the code of a feature that each run with the bug then has.
    LineOf(Feature),
    /// The `injected!` line with this name is turned on. Another row tries it in another scenario.
    LineNamed(&'static str),
    /// The `injected!` line with this name is turned on while one of these commands runs. The empty name stands for
    /// the time between commands.
    LineWithin(&'static str, &'static [&'static str]),
}

impl Bug {
    /// Whether this failure message is one that an injected bug causes. Any other failure, and any panic,
    /// does not show that a checker can find the bug.
    ///
    /// The symptoms of all bugs count, because the seed decides which checker notices a bug first.
    pub fn explains(why: &str) -> bool {
        let mut symptoms = AnyBug::all().flat_map(|bug| bug.row().symptoms);
        !why.starts_with("panicked") && symptoms.any(|symptom| why.contains(symptom))
    }

    /// Whether this finding comes from a check that the bug's row names, by its name or by a part of its message.
    pub fn is_shown_by(self, finding: &Finding) -> bool {
        AnyBug::of(self).is_shown_by(finding)
    }

    /// The scenario that can find it.
    pub fn scenario(self) -> &'static str {
        AnyBug::of(self).scenario()
    }

    /// Its name on the command line.
    pub fn name(self) -> &'static str {
        AnyBug::of(self).name()
    }

    /// What it does, in one line.
    pub fn about(self) -> &'static str {
        AnyBug::of(self).about()
    }

    /// The injected bug with this name.
    pub fn find(name: &str) -> Option<Bug> {
        Bug::ALL.into_iter().find(|bug| bug.name() == name)
    }

    /// What the node's disk reports wrongly. It makes a correct node look like one that uses its disk
    /// carelessly.
    pub fn lies(self) -> Lies {
        AnyBug::of(self).lies()
    }

    /// The switches for bugs in the server's own code.
    pub fn faults(self) -> Faults {
        AnyBug::of(self).faults()
    }

    /// Changes the node's configuration.
    pub fn configure(self, config: &mut Config) {
        AnyBug::of(self).configure(config);
    }
}

/// What the disks of a run with this bug in its settings report wrongly.
#[doc(hidden)]
pub fn lies(bug: Option<Bug>) -> Lies {
    AnyBug::of_run(bug).map(AnyBug::lies).unwrap_or_default()
}

/// The command table of a node with this injected bug, or of a correct node.
pub fn table(bug: Option<Bug>) -> CommandTable {
    commands::table_of(&[commands_with(bug)])
}

/// The commands in that table.
pub(crate) fn commands_with(bug: Option<Bug>) -> &'static [Command] {
    let changes_table =
        |bug: &AnyBug| matches!(bug.row().injection, Injection::Handlers(_) | Injection::WithoutFlags(_));
    let Some(bug) = AnyBug::of_run(bug).filter(changes_table) else { return &crate::replies::COMMANDS };
    // A command table needs entries that live for ever, so those of each injected bug are made only once.
    static WITH_BUGS: [OnceLock<Vec<Command>>; AnyBug::COUNT] = [const { OnceLock::new() }; AnyBug::COUNT];
    WITH_BUGS[bug.index()].get_or_init(|| with_bug(bug))
}

fn with_bug(bug: AnyBug) -> Vec<Command> {
    let mut all: Vec<Command> = commands::GROUPS.iter().flat_map(|group| group.iter().cloned()).collect();
    all.iter_mut().for_each(|command| inject(bug, command));
    all
}

/// Puts the bug into a command, if it concerns that command.
fn inject(bug: AnyBug, command: &mut Command) {
    match bug.row().injection {
        Injection::Handlers(wrong) => {
            if let Some((_, handler)) = wrong.iter().find(|(name, _)| *name == command.name) {
                command.handler = *handler;
            }
        }
        Injection::WithoutFlags(lacking) => {
            if let Some((_, missing)) = lacking.iter().find(|(name, _)| *name == command.name) {
                let flags = command.flags.iter().copied().filter(|flag| !missing.contains(flag));
                // The table lives as long as the program, so the leak is bounded.
                command.flags = Vec::leak(flags.collect());
            }
        }
        Injection::Disk(_)
        | Injection::Switch(_)
        | Injection::Setting(_)
        | Injection::Line
        | Injection::LineOf(_)
        | Injection::LineNamed(_)
        | Injection::LineWithin(..) => {}
    }
}

/// The correct handler of a command.
fn sound(name: &str) -> Handler {
    let all = commands::GROUPS.iter().flat_map(|group| group.iter());
    let found = all.into_iter().find(|command| command.name == name);
    found.expect("injected bugs name commands that exist").handler
}
