//! Requests that wait for a handoff: those for its slots, and writes without keys. FLUSHALL at the target would delete
//! keys that the source has given up, and at the source it would miss their copies.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_ha::cluster::Cluster;

use crate::Failure;
use crate::command::Flag;
use crate::command::table::Row;
use crate::request::gates::{Admission, Verdict};

pub(crate) const UNDECIDED: Failure =
    Failure::fixed("TRYAGAIN The handoff of a slot migration is not decided yet");
/// A script may use keys that it does not name. It waits for this time, in which most handoffs end.
const SCRIPT_WAIT: Duration = Duration::from_millis(200);

/// Delays a request that would be served here. After a node timeout it is refused, so that clients do not pile up.
#[cold]
pub(crate) fn wait_for_handoff(admission: &Admission<'_>, cluster: &Cluster, slot: Option<u16>) -> Verdict {
    let &Admission { engine, now, .. } = admission;
    let changes_all = rows(admission).any(writes_without_keys);
    let needed =
        if changes_all { cluster.undecided_since(None) } else { slot.and(cluster.undecided_since(slot)) };
    match needed {
        _ if admission.is_queued() => Verdict::Pass,
        Some(since) if now.mono - since > cluster.timeout() => Verdict::Refuse(UNDECIDED),
        Some(_) => {
            sometimes!("migration: request waits for a handoff");
            engine.wait_until_woken(now.mono)
        }
        None if rows(admission).any(|row| row.has(Flag::RunsScript)) => {
            let end = cluster.undecided_since(None).map(|since| since + SCRIPT_WAIT);
            end.filter(|end| now.mono < *end).map_or(Verdict::Pass, Verdict::Wait)
        }
        None => Verdict::Pass,
    }
}

/// Whether a command of a script, which cannot wait, has to be refused.
pub(crate) fn disturbs_handoff(cluster: &Cluster, row: &Row, slot: Option<u16>) -> bool {
    (slot.is_some() || writes_without_keys(row)) && cluster.undecided_since(slot).is_some()
}

fn writes_without_keys(row: &Row) -> bool {
    row.has(Flag::Write) && row.command.keys.is_empty()
}

/// The command of a request, and those that EXEC would run.
fn rows<'a>(&Admission { engine, session, row, .. }: &Admission<'a>) -> impl Iterator<Item = &'a Row> {
    let transaction = session.transaction.as_ref().filter(|_| row.has(Flag::RunsQueue));
    let queued = transaction.into_iter().flat_map(|transaction| &transaction.queue);
    queued.filter_map(move |queued| Some(engine.table.row(queued.prepared.command?))).chain([row])
}
