//! COMMAND COUNT.

use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};

use super::subcommand::SUBCOMMAND;

pub(super) const COUNT: Command = Command {
    name: "command|count",
    arity: 2,
    summary: "Returns the number of commands, without subcommands.",
    handler: count,
    ..SUBCOMMAND
};

fn count(call: &mut Call<'_>) -> Result<(), Failure> {
    let count = call.engine.table().len();
    call.reply.integer(count as i64);
    Ok(())
}
