//! What a jump of the [clock of a server for tests](super::test_clock) does to blocked clients.

use std::time::Duration;

use seawall_base::time::{Monotonic, Now};

use super::blocking::{Queues, Unblocked};
use super::session::{SessionHandle, Sessions};
use crate::Engine;

/// Lets the time of a jump pass for blocked clients. `asking` has moved the clock, so it does not count as idle.
pub fn on_clock_moved(engine: &mut Engine, asking: SessionHandle, now: Now) {
    let jump = engine.test_clock.apply(now.mono);
    engine.sessions[asking].active = now;
    let blocked = shorten_waits(&mut engine.sessions, &mut engine.waiting, jump);
    // A command that would have been tried again before its timeout, such as XREADGROUP with CLAIM, gets that attempt first.
    let is_over = |it: &&ShortenedWait| it.deadline.is_some_and(|at| at <= now.mono);
    let (retried, others): (Vec<_>, Vec<_>) =
        blocked.iter().filter(is_over).partition(|it| it.is_retried_first);
    others.iter().for_each(|it| _ = engine.unblock(it.client, Unblocked::TimedOut, now));
    engine.retry_waiting(now);
    engine.serve_waiting(now);
    retried.iter().for_each(|it| _ = engine.unblock(it.client, Unblocked::TimedOut, now));
    for &ShortenedWait { client, .. } in &blocked {
        // A client that has just been answered is not idle. The connection of one that still waits sets its timer again.
        if engine.sessions[client].blocked.is_none() {
            engine.sessions[client].active = now;
        }
        engine.wake(client);
    }
}

struct ShortenedWait {
    client: SessionHandle,
    deadline: Option<Monotonic>,
    is_retried_first: bool,
}

/// WAIT and WAITAOF are left alone: they wait for other servers and for disks, which need real time.
fn shorten_waits(sessions: &mut Sessions, queues: &mut Queues, jump: Duration) -> Vec<ShortenedWait> {
    let clients = Vec::from_iter(sessions.iter().map(|(client, _)| client));
    let shorten = |client| {
        let blocked = sessions[client].blocked.as_mut().filter(|it| it.goal.is_none())?;
        let is_retried_first = blocked.retry.is_some() && blocked.retry < blocked.deadline;
        blocked.deadline = blocked.deadline.map(|at| earlier(at, jump));
        if let Some(at) = blocked.retry {
            queues.retry_at(earlier(at, jump), client, blocked);
        }
        Some(ShortenedWait { client, deadline: blocked.deadline, is_retried_first })
    };
    clients.into_iter().filter_map(shorten).collect()
}

fn earlier(at: Monotonic, time: Duration) -> Monotonic {
    Monotonic(at.0.saturating_sub(u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)))
}
