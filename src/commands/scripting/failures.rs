//! FUNCTION FAILURES: the runs of triggers that have failed at this node.

use seawall_base::protocol::reply::Reply;
use seawall_engine::command::{Category, Command, DataUse, Flag, Group};
use seawall_engine::triggers::{FailedRun, Triggers};
use seawall_engine::{Call, Failure};

const DEFAULT_COUNT: u64 = 100;

pub(super) const FAILURES: Command = Command {
    name: "function|failures",
    arity: -2,
    data_use: DataUse::ByFlags,
    flags: &[Flag::NoScript, Flag::Loading, Flag::Stale],
    categories: &[Category::Scripting],
    group: Group::Scripting,
    since: "7.2.0",
    summary: "Returns the failed runs of triggers at this node, oldest first: 100 by default.",
    complexity: "O(N) where N is the number of failures returned",
    syntax: "[AFTER id] [COUNT count]",
    tips: &["request_policy:all_nodes", "response_policy:special", "nondeterministic_output"],
    handler: failures,
    ..Command::DEFAULT
};

fn failures(call: &mut Call<'_>) -> Result<(), Failure> {
    let (after, count) = options(call)?;
    call.check_reading_of_failed_runs()?;
    let triggers = Triggers::of(call.engine);
    let runs = triggers.failed_runs.after(after);
    call.reply.map(2);
    call.reply.integer_field("dropped", (triggers.failures.saturating_sub(after) - runs.len() as u64) as i64);
    let runs = runs.take(count as usize);
    call.reply.bulk(b"failures");
    call.reply.array(runs.len());
    runs.for_each(|run| describe(&mut call.reply, run));
    Ok(())
}

fn options(call: &Call<'_>) -> Result<(u64, u64), Failure> {
    let (mut after, mut count) = (0, DEFAULT_COUNT);
    for at in (2..call.len()).step_by(2) {
        let option = match at + 1 < call.len() {
            true if call.arg_is(at, "after") => &mut after,
            true if call.arg_is(at, "count") => &mut count,
            _ => return Err(Failure::SYNTAX),
        };
        *option = u64::try_from(call.integer(at + 1)?)
            .map_err(|_| Failure::fixed("ERR value is out of range, must be positive"))?;
    }
    Ok((after, count))
}

fn describe(reply: &mut Reply<'_>, run: &FailedRun) {
    reply.map(7);
    reply.integer_field("id", run.id as i64);
    reply.integer_field("time_ms", run.time.millis());
    reply.text_field("trigger", &run.trigger);
    reply.integer_field("db", run.db as i64);
    reply.text_field("key", &run.key);
    reply.text_field("event", run.event);
    reply.text_field("error", &run.error);
}
