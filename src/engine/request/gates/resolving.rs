//! Finds the row of a request's command, or the error for a request that has none.

use seawall_base::protocol::request::Request;

use crate::Prepared;
use crate::command::failure::Failure;
use crate::command::table::{CommandTable, Row};

/// The first check of all: refuses unknown commands and wrong numbers of arguments.
#[inline(always)]
pub(crate) fn resolve<'t>(
    table: &'t CommandTable,
    prepared: Prepared,
    request: Request<'_>,
) -> Result<&'t Row, Failure> {
    let Some(id) = prepared.command else {
        return Err(unknown_command(request));
    };
    let row = table.row(id);
    if !row.subcommands.is_empty() && request.len() > 1 {
        return Err(unknown_subcommand(row, request));
    }
    if !row.arguments.contains(&request.len()) {
        return Err(Failure::arity(row.command.name));
    }
    Ok(row)
}

/// How many bytes of a request an error message repeats at most.
const ECHO_BYTES_MAX: usize = 128;

/// The error for an unknown command. It repeats the request's words without escaping them.
#[cold]
fn unknown_command(request: Request<'_>) -> Failure {
    fn push<'a>(text: &mut Vec<u8>, word: &'a [u8], room: usize) -> &'a [u8] {
        let shown = &word[..word.len().min(room)];
        text.extend_from_slice(shown);
        shown
    }
    let mut text = b"ERR unknown command '".to_vec();
    push(&mut text, request.arg(0), ECHO_BYTES_MAX);
    text.extend_from_slice(if request.len() == 1 { b"'" } else { b"', with args beginning with: " });
    let mut room = ECHO_BYTES_MAX;
    for word in request.iter().skip(1) {
        text.push(b'\'');
        let shown = push(&mut text, word, room);
        text.extend_from_slice(b"' ");
        // Quotes and blanks count as well.
        room = room.saturating_sub(shown.len() + 3);
        if room == 0 {
            break;
        }
    }
    Failure::new(text)
}

#[cold]
fn unknown_subcommand(row: &Row, request: Request<'_>) -> Failure {
    let word = request.arg(1);
    let name = row.command.name.to_ascii_uppercase();
    let mut text = b"ERR unknown subcommand '".to_vec();
    text.extend_from_slice(&word[..word.len().min(ECHO_BYTES_MAX)]);
    text.extend_from_slice(format!("'. Try {name} HELP.").as_bytes());
    Failure::new(text)
}

/// Whether the client sends HTTP. It is disconnected without a reply, so that a browser cannot be tricked
/// into sending commands.
pub(crate) fn is_http(request: Request<'_>) -> bool {
    let name = request.arg(0);
    name.eq_ignore_ascii_case(b"post") || name.eq_ignore_ascii_case(b"host:")
}
