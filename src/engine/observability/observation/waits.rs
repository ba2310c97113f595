//! The reasons for which a request or its reply can wait, and the report of waits that take more than a second.
//!
//! `docs/waits.md` gives the bound of each reason, and the parameter that turns it off. A new wait needs a row here and
//! there. If it protects nothing that users have been promised, it should not exist.

use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_base::{injected, sometimes};
use tracing::warn;

use self::IfClosed::{Runs, RunsUnlessGivenUp};
use crate::Engine;
use crate::clients::session::SessionHandle;
use crate::roles::proxy::gate::awaits_proxy;

/// A wait beyond this time is reported.
const LONG: Duration = Duration::from_secs(1);
/// The log gets at most one line for the same reason in this time.
const LOG_PERIOD: Duration = Duration::from_secs(10);

/// Why a request or its reply waits.
#[derive(Debug)]
pub struct Reason {
    /// Its name in INFO and in the manual.
    pub name: &'static str,
    /// It completes the words "It waits so that".
    pub purpose: &'static str,
    /// Whether a request that waits for it still runs if its client closes.
    pub if_closed: IfClosed,
}

/// What becomes of a waiting request whose client has closed the connection, or its sending side.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum IfClosed {
    /// Redis would be busy for this time too, and would then run the request.
    Runs,
    /// Redis would have run the request at once. So it runs, unless the client has given up. That client may send the
    /// request again, which it would not have done with Redis.
    RunsUnlessGivenUp,
}

/// A client that closes within this time of its last request has not waited for a reply, as with `nc`. One that closes
/// later has given up. The shortest default timeout of a client library is a second.
pub const GIVES_UP_AFTER: Duration = Duration::from_millis(200);

const fn reason(name: &'static str, if_closed: IfClosed, purpose: &'static str) -> Reason {
    Reason { name, purpose, if_closed }
}

/// All reasons. The last stands for any other.
pub const REASONS: &[Reason] = &[
    reason("pause", RunsUnlessGivenUp, "the data stay as they are during CLIENT PAUSE"),
    reason("failover", RunsUnlessGivenUp, "the next primary gets every acknowledged write"),
    reason("shutdown", RunsUnlessGivenUp, "the replicas and the files get every acknowledged write"),
    reason("reload", Runs, "DEBUG RELOAD undoes no acknowledged write"),
    reason("stall", RunsUnlessGivenUp, "no write is lost if this primary was replaced while it stood still"),
    reason("fence", RunsUnlessGivenUp, "no write is lost if this primary is cut off"),
    reason("promotion", RunsUnlessGivenUp, "no write is lost before a majority knows this primary"),
    reason("election", RunsUnlessGivenUp, "the client gets no error while the group elects a primary"),
    reason("slow_replica", Runs, "a replica needs no full resync, and a group's log stays bounded"),
    reason("migration", RunsUnlessGivenUp, "keys that move lose no write"),
    reason("script", Runs, "a script stays atomic"),
    reason("budget", Runs, "requests and replies do not use up the memory"),
    reason("cold_values", Runs, "its values are read from the disk, or others are written to it"),
    reason("module", Runs, "the writes of a module's thread keep their order"),
    reason("proxy", RunsUnlessGivenUp, "its proxy has the earlier replies, which no failover can then lose"),
    reason(
        "disk",
        RunsUnlessGivenUp,
        "no more than two seconds of writes can be lost, and no reply tells of a write that the AOF lacks",
    ),
    reason("commit", RunsUnlessGivenUp, "no reply tells of a write that a majority lacks"),
    reason("other", Runs, "it runs in its turn"),
];

/// What is known of long waits.
#[derive(Debug, Default)]
pub(crate) struct LongWaits {
    /// The time of the longest wait that was under way at the last tick.
    pub longest: Duration,
    /// How often the longest wait was a new one of more than a second.
    pub count: u64,
    /// The reason of the last of those, and when it began.
    pub last: Option<(&'static str, Monotonic)>,
    logged: Option<(&'static str, Monotonic)>,
    /// The position for which the first reply waits at the output gate, and since when.
    at_gate: Option<(u64, Monotonic)>,
    /// The requests that had been made to wait by the last tick, if none of them was still waiting then.
    all_ended: Option<u64>,
}

/// Call it with each tick. `awaited` is the position for which the first reply waits at the output gate.
pub fn tick(engine: &mut Engine, awaited: Option<u64>, now: Monotonic) {
    let longest = [longest_of_requests(engine, now), longest_of_replies(engine, awaited, now)];
    let longest = longest.into_iter().flatten().min_by_key(|(_, since)| *since);
    let waits = &mut engine.observation.waits;
    waits.longest = longest.map_or(Duration::ZERO, |(_, since)| now - since);
    // The reason of a wait may have gone a moment before its client runs, so only the beginning tells waits apart.
    let is_new = |(_, since): &(&str, Monotonic)| waits.last.is_none_or(|(_, last)| last != *since);
    if let Some((name, since)) = longest.filter(|it| waits.longest > LONG && is_new(it)) {
        sometimes!("client: long wait is reported");
        (waits.count, waits.last) = (waits.count + 1, Some((name, since)));
        waits.log(name, now);
    }
}

impl LongWaits {
    fn log(&mut self, name: &'static str, now: Monotonic) {
        if self.logged.is_some_and(|(last, at)| last == name && now - at < LOG_PERIOD) {
            return;
        }
        self.logged = Some((name, now));
        let purpose = REASONS.iter().find(|it| it.name == name).map(|it| it.purpose);
        debug_assert!(purpose.is_some(), "{name} is not in the table of waits");
        let (purpose, seconds) = (purpose.unwrap_or_default(), self.longest.as_secs_f64());
        warn!("A client has waited for {seconds:.1} s, for the reason '{name}'. It waits so that {purpose}.");
    }
}

/// Whether the waiting request of a client that has just closed is still to run. `read_at` is when further bytes last
/// arrived behind a waiting request.
pub fn outlasts_client(engine: &Engine, client: SessionHandle, read_at: Monotonic, now: Monotonic) -> bool {
    let name = reason_of(engine, client, now);
    if name == "pause" && !engine.pause.is_fence {
        // As in Redis.
        return false;
    }
    let runs = REASONS.iter().any(|it| it.name == name && it.if_closed == Runs);
    let silence = now - engine.sessions[client].waiting_since.max(read_at);
    (runs || silence <= GIVES_UP_AFTER) && !injected!("closed-client-is-dropped")
}

fn longest_of_requests(engine: &mut Engine, now: Monotonic) -> Option<(&'static str, Monotonic)> {
    let made_to_wait = Some(engine.sessions.last_place);
    if engine.observation.waits.all_ended == made_to_wait {
        return None;
    }
    let waiting = engine.sessions.iter().filter(|(_, session)| session.waiting);
    let first = waiting.map(|(client, session)| (session.waiting_since, client)).min();
    engine.observation.waits.all_ended = made_to_wait.filter(|_| first.is_none());
    first.map(|(since, client)| (reason_of(engine, client, now), since))
}

fn reason_of(engine: &Engine, client: SessionHandle, now: Monotonic) -> &'static str {
    match engine.write_delay(now) {
        _ if engine.is_postponed(client) => "budget",
        _ if engine.has_waited_for_disk(client) => "cold_values",
        _ if engine.sessions[client].forwarded.as_ref().is_some_and(|link| awaits_proxy(engine, link)) => {
            "proxy"
        }
        Some("fence") if engine.replication.serving.stalls.is_asking() => "stall",
        Some(reason) => reason,
        None if engine.aof.has_waiting_writers => "disk",
        None if engine.hosting.has_writers() => "module",
        None if engine.is_in_cluster() && engine.slot_jobs.active().next().is_some() => "migration",
        None => "other",
    }
}

fn longest_of_replies(
    engine: &mut Engine,
    awaited: Option<u64>,
    now: Monotonic,
) -> Option<(&'static str, Monotonic)> {
    let at_gate = &mut engine.observation.waits.at_gate;
    *at_gate = awaited.map(|position| at_gate.filter(|it| it.0 == position).unwrap_or((position, now)));
    at_gate.map(|(_, since)| (if engine.group.is_some() { "commit" } else { "disk" }, since))
}
