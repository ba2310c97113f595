//! Finds the notes of shared users in the commands of an AOF.

use seawall_base::protocol::request::Request;
use seawall_engine::stored::UserNotes;

/// The note of a user, if this command of an AOF carries one.
pub fn user_note_in(command: Request<'_>) -> Option<&[u8]> {
    let argument = command.get(1)?;
    let is_note = command.name().eq_ignore_ascii_case(b"ping") && UserNotes::is_note(argument);
    is_note.then_some(argument)
}
