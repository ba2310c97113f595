//! A module's command in a transaction or script runs on the node's thread, beside the threads that write to the same
//! value. FalkorDB can then damage a graph. A group promises to lose nothing, so there such a request waits for them.

use super::contract::Ticket;
use super::state::{Hosted, has_types, has_writers};
use crate::Engine;
use crate::command::Flag;
use crate::request::gates::{Admission, Candidate, Place, Verdict};

#[inline(always)]
pub(crate) fn has_threads(admission: &Admission<'_>) -> bool {
    has_writers(admission.engine) && has_types(admission.engine) && admission.engine.has_group_log()
}

#[inline(always)]
pub(crate) fn wait_for_threads(engine: &mut Engine, candidate: Candidate<'_>, _: Place) -> Verdict {
    if awaits_writers(engine, candidate) {
        engine.wait_until_woken(candidate.now.mono)
    } else {
        Verdict::Pass
    }
}

#[cold]
fn awaits_writers(engine: &mut Engine, candidate: Candidate<'_>) -> bool {
    let tickets = writers_ahead(&candidate.at(engine));
    for ticket in &tickets {
        Hosted::of(engine).waiting.entry(*ticket).and_modify(|it| it.is_awaited = true);
    }
    !tickets.is_empty()
}

/// Other writes wait only behind such a request, which they would otherwise starve.
fn writers_ahead(admission: &Admission<'_>) -> Vec<Ticket> {
    let &Admission { engine, session, row, request, intent, now, .. } = admission;
    if admission.is_queued() || !intent.may_replicate() {
        return Vec::new();
    }
    let nests = row.has(Flag::RunsQueue) || row.has(Flag::RunsScript);
    let is_named = |name: &[u8]| engine.all_keys(session, row, request).any(|(key, _)| key == name);
    let waiting = engine.hosted.iter().flat_map(|hosted| &hosted.waiting);
    waiting
        .filter(|(_, it)| (nests || it.is_awaited) && it.may_delay_others(now.mono))
        .filter(|(_, it)| it.keys.iter().any(|(_, key)| is_named(key)))
        .map(|(ticket, _)| *ticket)
        .collect()
}
