//! COMMAND: describes the command table to clients.

mod count;
mod describe;
mod docs;
mod help;
mod keys;
mod list;
mod lookup;
mod subcommand;
mod syntax;

use seawall_engine::command::{Command, DataUse};
use subcommand::SUBCOMMAND;

pub(super) const COMMAND: Command = Command {
    name: "command",
    arity: -1,
    data_use: DataUse::ByFlags,
    summary: "Returns the arity, flags and keys of all commands.",
    complexity: "O(N) where N is the number of commands",
    tips: &["nondeterministic_output_order"],
    subcommands: &[
        count::COUNT,
        docs::DOCS,
        keys::GETKEYS,
        keys::GETKEYSANDFLAGS,
        help::HELP,
        describe::INFO,
        list::LIST,
    ],
    handler: describe::all,
    ..SUBCOMMAND
};
