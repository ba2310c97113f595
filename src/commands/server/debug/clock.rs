//! DEBUG CLOCK moves the [clock of a server for tests](seawall_engine::test_clock).

use std::time::Duration;

use seawall_engine::{Call, Failure, Flow, Job};

/// A key expires in the millisecond after its time. Without this, a jump of exactly its TTL would leave it in place if the
/// test is fast enough, which a sleep of that length never does.
const EXTRA_MS: u64 = 1;
const NEGATIVE: Failure = Failure::fixed("ERR The clock can only be moved forward");

pub(super) fn clock(call: &mut Call<'_>) -> Result<(), Failure> {
    call.engine.test_clock.check_movable()?;
    match call.len() {
        4 if call.arg_is(2, "advance") => {
            let time_ms = u64::try_from(call.integer(3)?).map_err(|_| NEGATIVE)?;
            call.engine.test_clock.advance(time_ms + EXTRA_MS)?;
        }
        3 if call.arg_is(2, "reset") => call.engine.test_clock.reset()?,
        _ => return Err(Failure::SYNTAX),
    }
    match call.engine.test_clock.pending_offset() {
        // Programs match on all variants of `Job`, so this has none of its own. The node moves the clock instead of sleeping.
        Some(_) => call.then(Flow::Job(Job::Sleep(Duration::ZERO))),
        None => call.reply.ok(),
    }
    Ok(())
}
