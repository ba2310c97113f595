//! Common fields of COMMAND and its subcommands.

use seawall_engine::command::{Category, Command, Flag, Group};

/// Common fields of most subcommands.
pub(super) const SUBCOMMAND: Command = Command {
    flags: &[Flag::Loading, Flag::Stale],
    categories: &[Category::Connection],
    group: Group::Server,
    since: "2.8.13",
    ..Command::DEFAULT
};
