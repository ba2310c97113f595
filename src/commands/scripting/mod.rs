//! Scripting commands: EVAL, FCALL, FUNCTION and SCRIPT.

mod eval;
mod failures;
mod fcall;
mod function;
#[doc(hidden)]
pub mod payload;
mod script;

use seawall_engine::Failure;
use seawall_engine::command::Command;

/// The scripting commands.
pub const COMMANDS: &[Command] = &[
    eval::EVAL,
    eval::EVALSHA,
    eval::EVALSHA_RO,
    eval::EVAL_RO,
    fcall::FCALL,
    fcall::FCALL_RO,
    function::FUNCTION,
    script::SCRIPT,
];

/// Parses argument 2 as the number of keys. Fails if fewer arguments follow.
fn key_count(call: &seawall_engine::Call<'_>) -> Result<usize, Failure> {
    let keys = call.integer(2)?;
    if keys > call.len() as i64 - 3 {
        return Err(Failure::fixed("ERR Number of keys can't be greater than number of args"));
    }
    usize::try_from(keys).map_err(|_| Failure::fixed("ERR Number of keys can't be negative"))
}
