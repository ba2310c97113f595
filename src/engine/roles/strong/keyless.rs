//! Requests without keys. Cluster libraries send some to any node, and scan each shard by itself.

use seawall_ha::shard::{Decision, ShardState, Stage};

use super::gate::unrecognized;
use crate::command::Flag;
use crate::request::gates::Verdict::{Pass, Refuse, Wait};
use crate::request::gates::{Admission, Verdict};
use crate::{Engine, Failure};

/// After CLUSTERDOWN a library reads the map, and scans the shard anew. READONLY would end its scan.
const SCAN_AT_FOLLOWER: Failure =
    Failure::fixed("CLUSTERDOWN This member is not the primary. For stale reads, send READONLY first.");
const SCAN_IN_HANDOFF: Failure =
    Failure::fixed("CLUSTERDOWN A handoff of hash slots waits for another shard, so a scan would miss keys");

/// Whether a follower runs a request as a replica in a cluster does, since it reads no key. A script is stopped at the
/// first command that does.
pub(in crate::roles) fn needs_no_key(
    &Admission { engine, session, row, request, intent, .. }: &Admission<'_>,
) -> bool {
    engine.strong.is_enabled
        && (row.has(Flag::RunsScript) || matches!(row.command.name, "function|list" | "function|dump"))
        && !intent.writes()
        && session.transaction.is_none()
        && row.command.keys_of(request).next().is_none()
}

/// The gate of a strong cluster, for a request without keys.
pub(super) fn admit(admission: &Admission<'_>) -> Verdict {
    let &Admission { engine, row, intent, now, .. } = admission;
    if !intent.uses_data() || row.has(Flag::Admin) {
        return Pass;
    }
    match (unrecognized(engine, now.mono), engine.strong.state()) {
        (Some(verdict), _) => verdict,
        (None, Some(state)) if row.command.name == "scan" => admit_scan(admission, state),
        _ => Pass,
    }
}

/// During a handoff the keys of its slots are hidden at both ends, while a client's map names one of them. A scan that
/// began and ended then would see the same epoch twice, and miss those keys.
fn admit_scan(
    &Admission { engine, session, intent, now, .. }: &Admission<'_>,
    state: &ShardState,
) -> Verdict {
    let has_other_primary = !engine.is_serving_group() && engine.other_primary().is_some();
    if has_other_primary && !engine.is_for_any_member(session, intent) {
        Refuse(SCAN_AT_FOLLOWER)
    } else {
        match is_handoff_late(engine, state) {
            Some(false) => Wait(now.mono + engine.shard_timeout() / 100),
            Some(true) => Refuse(SCAN_IN_HANDOFF),
            None => Pass,
        }
    }
}

/// `None` without a handoff, or if this shard does not serve anyway.
fn is_handoff_late(engine: &Engine, state: &ShardState) -> Option<bool> {
    let late = &engine.strong.hints()?.status(state.id).filter(|it| !it.needs_repair)?.late;
    let job = state.job.as_ref().filter(|_| state.obstacle().is_none())?;
    match job.stage {
        Stage::Given => Some(late.decided.contains(&Decision::Give(job.moved.clone()))),
        Stage::Sealed => Some(!late.sealed.is_empty()),
        Stage::Exporting | Stage::Importing => None,
    }
}
