//! What a primary loses that is cut off together with its clients, and is replaced on the other side.

use super::loss::Extent::{self, Nothing, Seconds, Unbounded, Unknown};
use super::loss::{Case, Loss};
use crate::deployment::{Kind, Shard};
use crate::doctor::survey::{Examined, Survey};
use crate::replies::counted;

const ALL: &str = "all writes that the old primary accepts until the partition ends";
/// The earliest beginning of the sentinels' fence.
const SENTINEL_FENCE_MS_MIN: u64 = 2000;
/// The earliest beginning of the fence in a cluster.
const CLUSTER_FENCE_MS_MIN: u64 = 200;

pub fn lost(survey: &Survey, shard: &Shard, primary: Examined) -> Vec<Loss> {
    if survey.candidates(shard).is_empty() {
        return vec![Loss::new(Case::Any, Nothing, "Nothing, since no replica can take over.")];
    }
    let fence = match survey.deployment.kind {
        Kind::Cluster => return in_cluster(survey, shard, primary),
        Kind::Sentinel => sentinel_fence(survey, shard, primary),
        _ => None,
    };
    let condition = match (survey.fails_over(), &fence) {
        (false, _) => "Nothing, unless an operator promotes a replica. Then",
        (true, None) => "If a replica takes over on the other side",
        (true, Some(_)) => "If a replica takes over without the fence",
    };
    let (extent, text) = by_min_replicas(primary);
    let failover = Loss::new(Case::Failover, extent, format!("{condition}: {text}."));
    fence.into_iter().chain([failover]).chain(with_replicas(shard, primary)).collect()
}

/// The lag counts whole seconds, so that the limit is a second longer.
fn by_min_replicas(primary: Examined) -> (Extent, String) {
    match primary.min_replicas().map(|(_, lag)| lag.saturating_add(1)) {
        Some(seconds) => {
            (Seconds(seconds), format!("about {seconds} s of writes, until min-replicas-to-write stops them"))
        }
        // INFO has this field whenever the parameter is in force.
        None if primary.info.get("min_slaves_good_slaves").is_some() => {
            (Unknown, "the writes of min-replicas-max-lag, which the server does not tell".into())
        }
        None => (Unbounded, format!("{ALL}, since min-replicas-to-write is off")),
    }
}

fn with_replicas(shard: &Shard, primary: Examined) -> Option<Loss> {
    let (wanted, _) = primary.min_replicas().filter(|(wanted, _)| *wanted < shard.replicas.len())?;
    let text = format!("If the primary is cut off together with {}: {ALL}.", counted(wanted, "replica"));
    Some(Loss::new(Case::WithReplicas, Unbounded, text))
}

/// Any sentinel can be the one on the primary's side, so all must be able to keep the fence.
fn sentinel_fence(survey: &Survey, shard: &Shard, primary: Examined) -> Option<Loss> {
    let views = || survey.deployment.views_of(&shard.name).map(|(_, view)| &view.primary);
    let mut users = primary.details.sentinel_users.iter().filter_map(|user| primary.rights_of(user));
    let has_fence = shard.sentinels.len() >= 3
        && survey.all_at(&shard.sentinels).iter().all(Examined::is_seawall)
        && users.all(|rights| rights.may_run("client|pause"))
        && !views().any(|view| view.is("fence", "no"));
    let down_after_ms = views().filter_map(|it| it.number::<u64>("down-after-milliseconds")).max()?;
    let condition = "with a sentinel from most sentinels and replicas, and the fence is not turned off";
    has_fence.then(|| fenced(condition, (down_after_ms / 2).max(SENTINEL_FENCE_MS_MIN)))
}

fn fenced(condition: &str, delay_ms: u64) -> Loss {
    let seconds = delay_ms.div_ceil(1000);
    let text = format!(
        "If the primary is cut off {condition}: about {seconds} s of writes. Then the fence makes them wait."
    );
    Loss::new(Case::Fenced, Seconds(seconds), text)
}

fn in_cluster(survey: &Survey, shard: &Shard, primary: Examined) -> Vec<Loss> {
    if survey.shards().count() < 3 {
        let text = "Nothing, unless an operator forces a failover: the other primaries are no majority.";
        return vec![Loss::new(Case::Any, Nothing, text)];
    }
    let Some(timeout_ms) = primary.details.config.number::<u64>("cluster-node-timeout") else {
        let text = "The writes of cluster-node-timeout, which the server does not tell.";
        return vec![Loss::new(Case::Failover, Unknown, text)];
    };
    let fence = fenced("from a replica and from most primaries", (timeout_ms / 20).max(CLUSTER_FENCE_MS_MIN));
    let has_fence = survey.nodes().all(|it| it.failure.is_some() || it.is_seawall());
    has_fence.then_some(fence).into_iter().chain([by_node_timeout(shard, primary, timeout_ms)]).collect()
}

fn by_node_timeout(shard: &Shard, primary: Examined, timeout_ms: u64) -> Loss {
    let needs_all = primary.min_replicas().filter(|(wanted, _)| *wanted >= shard.replicas.len());
    let (seconds, parameter) = match (timeout_ms.div_ceil(1000), needs_all) {
        (timeout, Some((_, lag))) if lag < timeout => (lag + 1, "min-replicas-max-lag"),
        (timeout, _) => (timeout, "cluster-node-timeout"),
    };
    let text = format!(
        "If a replica takes over, and no fence stops the primary: about {seconds} s of writes ({parameter})."
    );
    Loss::new(Case::Failover, Seconds(seconds), text)
}
