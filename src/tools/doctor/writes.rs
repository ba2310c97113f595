//! Whether a write would succeed now.

use seawall_base::text::size::human;
use serde::Serialize;

use super::survey::{Examined, Probe, Survey};
use crate::deployment::{Failure, Kind, Role, Shard, missing_slots};
use crate::regions;
use crate::replies::counted;

/// Seawall holds replies back from two seconds on.
const UNSYNCED_SECONDS_MAX: f64 = 3.0;
/// Errors with which a server turns every new client away.
const GENERAL_REFUSALS: [&str; 3] = ["BUSY", "LOADING", "ERR max number of clients"];

/// The worst comes last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Answer {
    Yes,
    Unknown,
    No,
}

#[derive(Debug, Serialize)]
pub struct ShardAnswer {
    pub answer: Answer,
    pub why: String,
    /// The primaries for which it holds.
    pub nodes: Vec<String>,
}

/// One answer for each shard, and one for keys that no shard serves.
pub fn of(survey: &Survey) -> Vec<ShardAnswer> {
    let of_shards = survey.shards().map(|shard| (in_shard(survey, shard), shard.primary));
    let all = of_shards.chain(outside_shards(survey).map(|(answer, why)| ((answer, why.into()), None)));
    let nodes = |primary: Option<usize>| Vec::from_iter(primary.map(|at| survey.at(at).address.clone()));
    all.map(|((answer, why), primary)| ShardAnswer { answer, why, nodes: nodes(primary) }).collect()
}

fn outside_shards(survey: &Survey) -> Option<(Answer, &'static str)> {
    let view = survey.deployment.cluster_view();
    if !view.is_empty() && !missing_slots(view.iter().map(|line| &line.slots)).is_empty() {
        return Some((Answer::No, "Some slots have no owner."));
    }
    if survey.nodes().any(|it| survey.awaits_partner(it)) {
        return Some((Answer::No, "Some slots are between two shards, of which one has no primary."));
    }
    if survey.nodes().any(|it| it.has_late_handoff()) {
        return Some((Answer::No, "Some slots are between two shards, whose handoff does not end."));
    }
    if survey.nodes().any(|it| it.shard.is("shard_state", "superseded")) {
        return Some((Answer::No, "Clients that reach the superseded copy of a shard get CLUSTERDOWN."));
    }
    let answer = if survey.at(0).denied.is_empty() { Answer::No } else { Answer::Unknown };
    survey.shards().next().is_none().then_some((answer, "No primary was found."))
}

fn in_shard(survey: &Survey, shard: &Shard) -> (Answer, String) {
    if let Some(why) = why_no_primary(survey, shard).or_else(|| refusal(survey.at(shard.primary?))) {
        return (Answer::No, why);
    }
    let (answer, why) = match survey.primary_of(shard) {
        None => (Answer::Unknown, "The primary cannot be examined from here."),
        Some(it) if it.details.probe == Probe::Accepted => (Answer::Yes, "The primary accepts writes."),
        Some(it) if tells_all(it) => (Answer::Yes, "The primary reports nothing that stops writes."),
        Some(_) => (
            Answer::Unknown,
            "The primary reports nothing that stops writes, but it does not report all causes. To ask it, the \
             doctor's user needs '+multi +discard +set ~seawall-doctor:*'.",
        ),
    };
    (answer, why.into())
}

fn tells_all(primary: Examined) -> bool {
    let has_parameters = primary.details.config.get("min-replicas-to-write").is_some();
    primary.details.safety.is("accepts_writes", "1")
        || has_parameters && primary.info.is("paused_actions", "none")
}

pub fn why_no_primary(survey: &Survey, shard: &Shard) -> Option<String> {
    let Some(primary) = shard.primary.map(|place| survey.at(place)) else {
        let is_known =
            survey.servers_of(shard).iter().any(|it| it.failure.is_none()) || survey.is(Kind::Cluster);
        return is_known.then(|| "None of these servers is the primary.".into());
    };
    let is_followed = || survey.all_at(&shard.replicas).iter().any(|it| it.is_following());
    match primary.role() {
        Role::Replica => Some(format!("{} is meant to be the primary, but is a replica.", primary.address)),
        _ if primary.is_silent() && !is_followed() => {
            Some(format!("The primary {} does not answer, and no replica has a link to it.", primary.address))
        }
        _ => None,
    }
}

/// Why writes fail or wait at this primary.
pub fn refusal(primary: Examined) -> Option<String> {
    obstacle(primary).or_else(|| match &primary.details.probe {
        Probe::Refused(error) => Some(format!("Writes fail: {error}")),
        Probe::TimedOut => {
            Some("Writes wait: it answers reads, but no write. CLIENT PAUSE does that.".into())
        }
        Probe::Accepted => None,
        Probe::Untried => primary
            .details
            .safety
            .is("accepts_writes", "0")
            .then(|| "It reports that it accepts no writes.".into()),
    })
}

/// What stops writes, by the primary's own figures.
pub fn obstacle(primary: Examined) -> Option<String> {
    let failures = [unavailable, out_of_memory, disk_failure, too_few_replicas];
    let failure = failures.iter().find_map(|cause| cause(primary)).map(|why| format!("Writes fail: {why}."));
    failure.or_else(|| pause(primary).or_else(|| delay(primary)).map(|why| format!("Writes wait: {why}.")))
}

fn unavailable(node: Examined) -> Option<String> {
    let why = match &node.failure {
        Some(Failure::Refused(why)) if GENERAL_REFUSALS.iter().any(|it| why.starts_with(it)) => why.as_str(),
        _ if regions::is_catching_up(&node.info) => "it is catching up with the other regions (LOADING)",
        _ if node.info.is("loading", "1") => "it is loading its data (LOADING)",
        _ if node.details.cluster_info.is("cluster_state", "fail") => "the cluster is down (CLUSTERDOWN)",
        _ => return None,
    };
    Some(why.trim_end_matches('.').into())
}

fn out_of_memory(node: Examined) -> Option<String> {
    let (used, limit) = (node.needed_bytes()?, node.maxmemory_bytes()?);
    let policy = node.info.get("maxmemory_policy")?;
    (used > limit && (node.evicts_nothing() || node.count_of("keys") == 0)).then(|| {
        format!(
            "it uses {}, maxmemory is {}, and with {policy} it can evict no key (OOM)",
            human(used),
            human(limit)
        )
    })
}

/// A group has all writes in its log, and needs no save.
fn disk_failure(node: Examined) -> Option<String> {
    let config = &node.details.config;
    let needs_saves =
        config.is("stop-writes-on-bgsave-error", "yes") && !config.is("save", "") && !node.is_member();
    if needs_saves && node.info.is("rdb_last_bgsave_status", "err") {
        return Some("the last save has failed, and stop-writes-on-bgsave-error is on (MISCONF)".into());
    }
    let has_failed = node.info.is("aof_enabled", "1") && node.info.is("aof_last_write_status", "err");
    has_failed.then(|| "it cannot write its AOF (MISCONF)".into())
}

fn too_few_replicas(node: Examined) -> Option<String> {
    let (good, (wanted, _)) = (node.info.number::<usize>("min_slaves_good_slaves")?, node.min_replicas()?);
    (good < wanted).then(|| {
        format!(
            "min-replicas-to-write is {wanted}, and it has {} (NOREPLICAS)",
            counted(good, "good replica")
        )
    })
}

fn pause(node: Examined) -> Option<String> {
    if node.info.get("master_failover_state").is_some_and(|state| state != "no-failover") {
        return Some("a FAILOVER is under way".into());
    }
    let reason = node.info.get("paused_reason").filter(|reason| *reason != "none")?;
    let seconds = node.info.number::<u64>("paused_timeout_milliseconds")?.div_ceil(1000);
    Some(format!("they are paused for up to {seconds} s more ({reason})"))
}

/// A delay that only slows writers down leaves `accepts_writes` at 1.
fn delay(node: Examined) -> Option<String> {
    let (safety, config) = (&node.details.safety, &node.details.config);
    if safety.number("unsynced_seconds") > Some(UNSYNCED_SECONDS_MAX)
        && config.is("no-appendfsync-on-rewrite", "no")
    {
        return Some("the disk does not finish a sync of the AOF".into());
    }
    let mut set = safety.0.iter().filter(|(_, value)| *value == "1" && safety.is("accepts_writes", "0"));
    set.find_map(|(name, _)| name.strip_prefix("writes_delayed_"))
        .map(|reason| format!("the reason is '{reason}'"))
}
