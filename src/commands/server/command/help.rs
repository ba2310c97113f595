//! COMMAND HELP.

use seawall_engine::command::Command;

use super::subcommand::SUBCOMMAND;
use crate::help;

pub(super) const HELP: Command = Command {
    name: "command|help",
    arity: 2,
    since: "5.0.0",
    summary: "Prints this help.",
    handler: help::of_container,
    ..SUBCOMMAND
};
