//! What the sub-commands of SENTINEL share.

use seawall_engine::Failure;
use seawall_engine::command::{Command, Flag, Group};

/// The error for a group that is not monitored.
pub(super) const NO_SUCH_GROUP: Failure = Failure::fixed("ERR No such master with that name");

/// What most sub-commands have in common.
pub(super) const SUBCOMMAND: Command =
    Command { flags: &[Flag::Admin], group: Group::Sentinel, since: "2.8.4", ..Command::DEFAULT };
