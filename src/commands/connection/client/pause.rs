//! CLIENT PAUSE and CLIENT UNPAUSE.

use std::time::Duration;

use seawall_base::text::number;
use seawall_engine::command::Command;
use seawall_engine::{Call, Failure, PausePurpose, PauseScope};

use super::subcommand::ADMINISTRATIVE;

pub(super) const PAUSE: Command = Command {
    name: "client|pause",
    arity: -3,
    since: "3.0.0",
    summary: "Delays the commands of clients, or only their writes, for a number of milliseconds.",
    syntax: "timeout [WRITE | ALL]",
    handler: pause,
    ..ADMINISTRATIVE
};

fn pause(call: &mut Call<'_>) -> Result<(), Failure> {
    let scope = match call.len() {
        3 => PauseScope::All,
        4 if call.arg_is(3, "write") => PauseScope::Writes,
        4 if call.arg_is(3, "all") => PauseScope::All,
        4 => return Err(Failure::fixed("ERR CLIENT PAUSE mode must be WRITE or ALL")),
        _ => return Err(Failure::subcommand("client", call.arg(1))),
    };
    let millis = number::parse_i64(call.arg(2))
        .ok_or(Failure::fixed("ERR timeout is not an integer or out of range"))?;
    let millis = u64::try_from(millis).map_err(|_| Failure::fixed("ERR timeout is negative"))?;
    let now = call.now.mono;
    let end = now + Duration::from_millis(millis);
    call.engine.pause.start(PausePurpose::Client, scope, Some(end), now);
    call.engine.pause.is_fence = call.engine.sessions[call.client].name.starts_with(b"sentinel-");
    call.reply.ok();
    Ok(())
}

pub(super) const UNPAUSE: Command = Command {
    name: "client|unpause",
    arity: 2,
    since: "6.2.0",
    summary: "Ends a CLIENT PAUSE.",
    complexity: "O(N) where N is the number of connections",
    handler: unpause,
    ..ADMINISTRATIVE
};

fn unpause(call: &mut Call<'_>) -> Result<(), Failure> {
    call.engine.end_pause(PausePurpose::Client);
    call.reply.ok();
    Ok(())
}
