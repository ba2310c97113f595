//! The gate at which a request in a group waits for the threads of modules that write its keys.
//!
//! A module's command in a transaction or script cannot be left to a thread. It runs on the node's thread, beside the
//! threads that write to the same value, and FalkorDB can then damage a graph. Redis allows that. A group promises to lose
//! nothing, so there such a request waits until those *writers* have ended.

use super::contract::Ticket;
use super::state::has_types;
use crate::Engine;
use crate::command::Flag;
use crate::request::gates::{Admission, Candidate, Place, Verdict};

/// Whether this gate applies at all: in a group with a typed module, while a thread may write.
#[inline(always)]
pub(crate) fn has_threads(admission: &Admission<'_>) -> bool {
    let engine = admission.engine;
    engine.hosting.has_writers() && has_types(&engine.config) && engine.has_group_log()
}

/// Holds a request back while there are writers ahead of it. The end of each of them lets it try again.
#[inline(always)]
pub(crate) fn wait_for_threads(engine: &mut Engine, candidate: Candidate<'_>, _: Place) -> Verdict {
    if awaits_writers(engine, candidate) {
        engine.wait_until_woken(candidate.now.mono)
    } else {
        Verdict::Pass
    }
}

/// Marks the writers for which a request has to wait, so that their end wakes it. False if there are none.
#[cold]
fn awaits_writers(engine: &mut Engine, candidate: Candidate<'_>) -> bool {
    let tickets = writers_ahead(&candidate.at(engine));
    for ticket in &tickets {
        engine.hosting.state().waits.await_end(*ticket);
    }
    !tickets.is_empty()
}

/// The writers that name one of a request's keys, and for which it has to wait. An EXEC or a script that may write waits
/// for all of them. Any other write waits only for those for which such a request waits already.
fn writers_ahead(admission: &Admission<'_>) -> Vec<Ticket> {
    let &Admission { engine, session, row, request, intent, now, .. } = admission;
    let Some(hosted) = &engine.hosting.0 else { return Vec::new() };
    if admission.is_queued() || !intent.may_replicate() {
        return Vec::new();
    }
    let nests = row.has(Flag::RunsQueue) || row.has(Flag::RunsScript);
    let is_named = |name: &[u8]| engine.all_keys(session, row, request).any(|(key, _)| key == name);
    let mut tickets = Vec::new();
    for (ticket, writer) in hosted.waits.writers() {
        // Any other write waits only behind such a request. A steady flow of new writers would otherwise starve that.
        let must_wait = (nests || writer.is_awaited) && writer.may_delay_others(now.mono);
        if must_wait && writer.keys.iter().any(|(_, key)| is_named(key)) {
            tickets.push(ticket);
        }
    }
    tickets
}
