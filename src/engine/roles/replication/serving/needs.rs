//! Which command a replica of Redis or Valkey must have to apply a command of the replication stream.

use seawall_data::dump::{Form, Format, Numbering};
use seawall_ha::replication::{Head, Need};

use crate::command::table::CommandTable;
use crate::command::{Command, Module};
use crate::effects::IF_KNOWN;

/// Longer names are cut, and so count as lacking.
pub(super) const NAME_BYTES_MAX: usize = 64;
/// The words before the command that `IF_KNOWN` runs: EVAL, the script, the number of keys, and the key.
const WRAPPING_WORDS: usize = 4;
/// The place of the payload in RESTORE.
const PAYLOAD: usize = 3;
/// Redis 8.12 has no listed command for Roaring bitmaps alone. This one came with them.
const OF_REDIS_8_12: &str = "bless";

/// What this command needs. `None` for a line without a command.
pub(super) fn need_of<'a>(
    table: &CommandTable,
    head: &Head<'_>,
    buffer: &'a mut [u8; NAME_BYTES_MAX],
) -> Option<Need<'a>> {
    let is_optional = head.word(0, buffer).eq_ignore_ascii_case(b"eval")
        && *head.word(1, &mut [0; IF_KNOWN.len() + 1]) == *IF_KNOWN;
    let first = if is_optional { WRAPPING_WORDS } else { 0 };
    let name = head.word(first, buffer);
    name.make_ascii_lowercase();
    let Some(command) = table.find_original(name).map(|id| table.row(id).command) else {
        return (!name.is_empty()).then_some(Need { command: name, is_basic: false, is_optional });
    };
    let substitute = match command.name {
        "restore" | "restore-asking" => for_payload(table, head.word(first + PAYLOAD, &mut [0; 10])),
        _ if table.is_internal(name) => Some(for_module(table, command.module)),
        _ => None,
    };
    Some(match substitute {
        Some(name) => Need { command: name.as_bytes(), is_basic: false, is_optional },
        None => Need { command: name, is_basic: is_basic(command), is_optional },
    })
}

fn is_basic(command: &Command) -> bool {
    let is_old = matches!(command.since.as_bytes(), [b'1'..=b'6', b'.', ..] | [b'7', b'.', b'0', b'.', ..]);
    is_old && command.module.is_none()
}

/// A command that a server has exactly if it can read a payload that begins so. `None` if all can.
fn for_payload(table: &CommandTable, start: &[u8]) -> Option<&'static str> {
    match Format::of_code(*start.first()?, Numbering::Both)? {
        Format::Form(Form::HashTimed | Form::HashTimedListpack | Form::HashValkey) => Some("hpexpireat"),
        Format::Form(Form::StreamIdempotent) => Some("xidmprecord"),
        Format::Form(Form::StreamNacked) => Some("xnack"),
        Format::SetTimed => Some("saddex"),
        _ => Some(for_module(table, table.module_of(table.loaders().type_of_payload(start)?))),
    }
}

/// A command that a server lists exactly if it has this module.
fn for_module(table: &CommandTable, module: Option<&'static Module>) -> &'static str {
    let is_of_module = |command: &&Command| {
        command.module.zip(module).is_some_and(|(own, wanted)| std::ptr::eq(own, wanted))
            && !table.is_internal(command.name.as_bytes())
    };
    let commands = table.rows().iter().map(|row| row.command).filter(is_of_module);
    commands.min_by_key(|command| command.since).map_or(OF_REDIS_8_12, |command| command.name)
}
