//! What the subcommands of GROUP and PROXY have in common.

use seawall_engine::Failure;
use seawall_engine::command::{Command, Flag, Group};

pub(super) const NO_MEMBER: Failure = Failure::fixed("ERR This instance has no parameter 'group'");

pub(super) const SUBCOMMAND: Command = Command {
    arity: 2,
    flags: &[Flag::Admin, Flag::NoScript, Flag::Loading, Flag::Stale, Flag::NoMulti],
    group: Group::Server,
    since: "7.2.0",
    ..Command::DEFAULT
};

/// Common fields of the subcommands that members and proxies send. A long script must not keep them out.
pub(super) const INTERNAL: Command = Command {
    flags: &[Flag::Admin, Flag::NoScript, Flag::Loading, Flag::Stale, Flag::NoMulti, Flag::AllowBusy],
    ..SUBCOMMAND
};
