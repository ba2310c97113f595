//! CLIENT HELP.

use seawall_engine::command::{Command, Flag};

use super::subcommand::SUBCOMMAND;
use crate::help;

pub(super) const HELP: Command = Command {
    name: "client|help",
    arity: 2,
    flags: &[Flag::Loading, Flag::Stale],
    since: "5.0.0",
    summary: "Prints this help.",
    handler: help::of_container,
    ..SUBCOMMAND
};
