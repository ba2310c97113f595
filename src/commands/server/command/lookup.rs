//! Looks up the commands that a request names.

use seawall_engine::table::{CommandId, CommandTable};

/// Finds a command by its full name, such as `get` or `config|get`.
pub(super) fn find(table: &CommandTable, name: &[u8]) -> Option<CommandId> {
    match name.iter().position(|byte| *byte == b'|') {
        None => table.find(name),
        Some(bar) => table.find_subcommand(table.find(&name[..bar])?, &name[bar + 1..]),
    }
}
