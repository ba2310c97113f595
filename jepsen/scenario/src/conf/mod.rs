//! A user's own redis.conf, sentinel.conf and nodes.conf, for the simulator and the harness alike.
//!
//! The files are folded into a [`Scenario`](crate::Scenario): they set its topology, numbers and timeouts, and the
//! lines that a run can use become its `lines`. So everything that plays, shrinks or saves a scenario works with them.
//!
//! What must hold:
//!
//! - Lines are read and checked by the server's own code.
//! - Each line is used, or is listed with the reason why not.
//! - A message names a line by its place and its directive, and never shows its values. Any of them may be a password.
//!
//! | file | what it does |
//! |---|---|
//! | `line` | one directive, and where it stands |
//! | `files` | reads the files, with those that they include. Nothing else here touches the disk |
//! | `command` | the command line, and the scenario file that it names |
//! | `settings` | what lines mean to a server and to a sentinel |
//! | `rules` | which lines a run cannot use, and why |
//! | `fold` | puts files and options together |
//! | `layout` | the topology, and the numbers of servers and sentinels |
//! | `checks` | mistakes that no single line shows |
//! | `setup` | the result, and its text |

mod checks;
mod command;
mod files;
mod fold;
mod layout;
mod line;
mod rules;
mod settings;
mod setup;
#[cfg(test)]
mod tests;

pub use checks::check_ranges;
pub use command::CommandLine;
pub use files::{Files, Paths, read_text};
pub use settings::Settings;
pub use setup::Setup;

/// The program that is going to run the scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Program {
    /// `seawall-sim`.
    Simulator,
    /// `ci/jepsen`, whose servers may be Redis or Valkey.
    Harness,
}
