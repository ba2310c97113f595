//! SENTINEL SIMULATE-FAILURE.

use seawall_engine::command::{Command, Flag, Group};
use seawall_engine::{Call, Failure};
use seawall_ha::sentinel::Moment;

use super::asked::sentinel;

pub(super) const SIMULATE_FAILURE: Command = Command {
    name: "sentinel|simulate-failure",
    arity: -3,
    flags: &[Flag::Admin],
    group: Group::Sentinel,
    since: "3.2.0",
    summary: "Makes the sentinel exit at a step of its next failover, for tests.",
    syntax: "[crash-after-election] [crash-after-promotion] [help]",
    handler: simulate_failure,
    ..Command::DEFAULT
};

/// Each word takes effect before the next one is read, as in Redis.
fn simulate_failure(call: &mut Call<'_>) -> Result<(), Failure> {
    for i in 2..call.request.len() {
        let word = call.arg(i).to_ascii_lowercase();
        if word == b"help" {
            call.reply.array(Moment::ALL.len());
            Moment::ALL.iter().for_each(|(name, _)| call.reply.bulk(name.as_bytes()));
            return Ok(());
        }
        let named = Moment::ALL.iter().find(|(name, _)| name.as_bytes() == word);
        let (_, moment) = named.ok_or(Failure::fixed("ERR Unknown failure simulation specified"))?;
        sentinel(call)?.crash_at(*moment);
    }
    call.reply.ok();
    Ok(())
}
