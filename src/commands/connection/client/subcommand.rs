//! Common fields of the subcommands of CLIENT.

use seawall_engine::command::{Category, Command, Flag, Group};

/// Common fields of most subcommands.
pub(super) const SUBCOMMAND: Command = Command {
    flags: &[Flag::NoScript, Flag::Loading, Flag::Stale],
    categories: &[Category::Connection],
    group: Group::Connection,
    ..Command::DEFAULT
};

/// Common fields of the subcommands that read or act on other connections.
pub(super) const ADMINISTRATIVE: Command =
    Command { flags: &[Flag::Admin, Flag::NoScript, Flag::Loading, Flag::Stale], ..SUBCOMMAND };
