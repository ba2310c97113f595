//! Which acknowledged writes a crash, a power loss and a partition would lose. docs/promises.md has the rules.

mod disk;
mod loss;
mod partition;

use serde::Serialize;

use super::finding::merged;
use super::survey::{Examined, Survey};
use crate::deployment::{Kind, Shard};
use crate::regions;
use disk::End;
pub use loss::Loss;
use loss::{Case, Extent};

#[derive(Serialize)]
pub struct Losses {
    /// The primary's process ends.
    pub crash: Vec<Loss>,
    /// The machines of a shard lose power.
    pub power_loss: Vec<Loss>,
    pub partition: Vec<Loss>,
    /// The changes that primaries without an AOF have only in memory now.
    pub unsaved_changes: u64,
}

pub fn of(survey: &Survey) -> Losses {
    let primaries = survey.shards().filter_map(|shard| survey.primary_of(shard));
    let unsaved = primaries.filter(|it| !it.is_member() && !disk::has_aof(*it));
    let changes = unsaved.filter_map(|it| it.info.number("rdb_changes_since_last_save"));
    let mut partition = in_shards(survey, |shard, primary| partition::lost(survey, shard, primary));
    partition.extend(between_regions(survey));
    Losses {
        crash: in_shards(survey, |shard, primary| after(End::Crash, survey, shard, primary)),
        power_loss: in_shards(survey, |shard, primary| after(End::PowerLoss, survey, shard, primary)),
        partition,
        unsaved_changes: changes.fold(0, u64::saturating_add),
    }
}

fn in_shards(survey: &Survey, lost: impl Fn(&Shard, Examined) -> Vec<Loss>) -> Vec<Loss> {
    let unknown = || vec![Loss::new(Case::Any, Extent::Unknown, "Not known, since no primary was examined.")];
    let in_shard = |shard: &Shard| {
        let losses = match survey.primary_of(shard) {
            // A group that is being formed can follow a primary that is no member.
            primary if survey.has_groups() && primary.is_none_or(|it| it.is_member()) => vec![in_group()],
            primary => primary.map_or_else(unknown, |primary| lost(shard, primary)),
        };
        let nodes = Vec::from_iter(shard.primary.map(|place| survey.at(place).address.clone()));
        losses.into_iter().map(move |loss| Loss { nodes: nodes.clone(), ..loss })
    };
    let all = merged(survey.shards().flat_map(in_shard).collect(), |it| it.text.clone(), |it| &mut it.nodes);
    if all.is_empty() { unknown() } else { all }
}

fn between_regions(survey: &Survey) -> Option<Loss> {
    let linked = survey.nodes().filter(|it| !regions::present_peers(&it.info).is_empty());
    let nodes = Vec::from_iter(linked.map(|it| it.address.clone()));
    let text = "Between regions: where both sides set the same string or field, the earlier value.";
    (!nodes.is_empty()).then(|| Loss { nodes, ..Loss::new(Case::BetweenRegions, Extent::Conflicts, text) })
}

fn in_group() -> Loss {
    Loss::new(
        Case::Any,
        Extent::Nothing,
        "Nothing: a majority of the members syncs each write before its reply.",
    )
}

fn after(end: End, survey: &Survey, shard: &Shard, primary: Examined) -> Vec<Loss> {
    let (extent, text) = disk::lost(primary, end);
    let replicas = match extent {
        _ if shard.replicas.is_empty() => "",
        Extent::Nothing => "",
        _ if end == End::Crash && !disk::has_aof(primary) && keeps_replicas_data(survey, shard, extent) => {
            " Replicas keep their data for a limited time, so that one can take over instead."
        }
        _ => " Its replicas then copy that state.",
    };
    let restart = Loss::new(Case::Restart, extent, format!("If the primary restarts: {text}.{replicas}"));
    [restart].into_iter().chain(failover(end, survey, shard, primary)).collect()
}

/// Seawall's replicas refuse a primary that has restarted with less data while its sentinels watch. In a cluster
/// they refuse an empty one.
fn keeps_replicas_data(survey: &Survey, shard: &Shard, lost: Extent) -> bool {
    let is_seawall =
        shard.servers().chain(shard.sentinels.iter().copied()).all(|at| survey.at(at).is_seawall());
    let applies = survey.is(Kind::Sentinel) || survey.is(Kind::Cluster) && lost == Extent::Everything;
    is_seawall && applies && !survey.candidates(shard).is_empty()
}

/// After a power loss any candidate can be back first, so the one with the weakest persistence counts.
fn failover(end: End, survey: &Survey, shard: &Shard, primary: Examined) -> Option<Loss> {
    let candidates = survey.candidates(shard).into_iter();
    let (is_known, weakest) = candidates.map(|it| (it.has_data(), disk::lost(it, end))).max()?;
    let (extent, text) = match survey.copies(primary) {
        _ if survey.candidates(shard).iter().any(|it| it.details.other_data.is_some()) => {
            (Extent::Unbounded, "writes of any age, since a replica has other data than the primary")
        }
        0 => (Extent::Unbounded, "the writes that it has not received, and no replica is up to date now"),
        _ => (Extent::Unreplicated, "the latest writes, which it has not received"),
    };
    let (of_disk, more) = match weakest {
        _ if end == End::Crash || !is_known => (Extent::Nothing, String::new()),
        same if same.0 > Extent::Nothing && same == disk::lost(primary, end) => {
            (same.0, " If it has lost power too: as much as the primary.".into())
        }
        (extent, text) => (extent, format!(" If it has lost power too, its own files lack {text}.")),
    };
    let subject = if survey.fails_over() { "a replica takes over" } else { "an operator promotes a replica" };
    Some(Loss::new(Case::Failover, extent.max(of_disk), format!("If {subject}: {text}.{more}")))
}
