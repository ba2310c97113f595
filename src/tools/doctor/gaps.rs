//! What could not be checked, and why.

use super::checks::is_sentinel_user_unclear;
use super::survey::{Examined, Survey};
use crate::deployment::{Denied, Failure, Kind, Role};
use crate::regions;

/// The beginnings of commands, and what cannot be checked without them.
const NEEDED_FOR: [(&str, &str); 17] = [
    (
        "CONFIG GET",
        "Save points, appendfsync, min-replicas-to-write, masterauth, the replica buffer, timeouts and 'bind'",
    ),
    ("ACL LIST", "Users, their rights, and whether masterauth is right"),
    ("ACL GETUSER", "Which users are shared"),
    ("FUNCTION LIST", "Which triggers fail, and whether shards have the same"),
    ("GRAPH.CONFIG", "Whether FalkorDB's settings suit a group"),
    ("CLUSTER NODES", "The other nodes, shards and slots"),
    ("CLUSTER INFO", "The state of the cluster"),
    ("GROUP INFO", "The other members and their votes"),
    ("SHARD INFO", "Moves of slots, and whether a shard needs a repair"),
    ("SENTINEL", "Primaries, replicas, other sentinels and the quorum"),
    ("PUBSUB", "Sentinels (begin at one to examine them)"),
    ("SUBSCRIBE", "Sentinels (begin at one to examine them)"),
    ("CLIENT LIST", "Which user the sentinels have"),
    ("COMMAND INFO", "Whether commands that sentinels need are renamed"),
    ("FT.", "Search indexes"),
    ("INFO search", "Search indexes"),
    ("INFO tls", "Certificates that the node does not show to clients"),
];

#[derive(Clone, Debug, PartialEq, serde::Serialize)]
pub struct Gap {
    pub what: String,
    pub why: String,
    pub nodes: Vec<String>,
}

pub fn of(survey: &Survey) -> Vec<Gap> {
    let of_nodes = survey.nodes().flat_map(|node| {
        let denied = node.denied.iter().chain(&node.details.denied).map(of_command);
        let gaps: Vec<_> = denied
            .chain(of_refusal(survey, node))
            .chain(of_identity(node))
            .chain(of_parameters(node))
            .chain(of_rate(node))
            .chain(of_peers(node))
            .chain(of_sentinel_user(survey, node))
            .collect();
        gaps.into_iter().map(move |(what, why)| Gap {
            what: what.into(),
            why,
            nodes: vec![node.address.clone()],
        })
    });
    of_nodes.chain(of_backups(survey)).collect()
}

fn of_peers(node: Examined) -> Option<(&'static str, String)> {
    let names = Vec::from_iter(regions::present_peers(&node.info).into_iter().map(|it| it.name)).join(", ");
    let why = format!("The doctor examines one region. Run it also in: {names}.");
    (!names.is_empty())
        .then_some(("The servers of other regions, and which lost writes they would bring back", why))
}

fn of_command(Denied { command, error }: &Denied) -> (&'static str, String) {
    let known = NEEDED_FOR.iter().find(|(start, _)| command.starts_with(start));
    (known.map_or("Parameters, users and the rate of writes", |it| it.1), format!("{command}: {error}"))
}

fn of_refusal(survey: &Survey, node: Examined) -> Option<(&'static str, String)> {
    let Some(Failure::Refused(why)) = &node.failure else { return None };
    let mut sentinels = survey.deployment.shards.iter().flat_map(|shard| &shard.sentinels);
    match sentinels.any(|place| survey.at(*place).address == node.address) {
        true => Some(("This sentinel (see --sentinel-password)", why.clone())),
        false => Some(("This server", why.clone())),
    }
}

/// A known stranger is a finding of `no-answer`.
fn of_identity(node: Examined) -> Option<(&'static str, String)> {
    let why = node.doubt.clone().filter(|_| node.failure.is_none())?;
    Some(("Whether this node belongs to the deployment", why))
}

/// Some providers answer CONFIG GET, and leave parameters out.
fn of_parameters(node: Examined) -> Option<(&'static str, String)> {
    let usual = ["save", "bind", "masterauth", "client-output-buffer-limit"];
    let missing: Vec<&str> =
        usual.into_iter().filter(|name| node.details.config.get(name).is_none()).collect();
    let has_answered = node.has_data()
        && node.details.denied.iter().all(|it| it.command != "CONFIG GET" && it.command != "INFO");
    (has_answered && !missing.is_empty())
        .then(|| ("Some parameters", format!("CONFIG GET leaves out {}", missing.join(", "))))
}

fn of_rate(node: Examined) -> Option<(&'static str, String)> {
    let is_needed = node.role() == Role::Primary && node.online_replicas().count() > 0;
    let is_missing = is_needed && node.details.written_bytes_per_second.is_none();
    is_missing.then(|| ("The backlog and the replica buffer", "the rate of writes was not measured".into()))
}

fn of_sentinel_user(survey: &Survey, node: Examined) -> Option<(&'static str, String)> {
    let why = "to find it, the doctor needs +client|list, and the sentinels +client|setname";
    (survey.is(Kind::Sentinel) && is_sentinel_user_unclear(node))
        .then(|| ("The rights of the sentinels' user", why.into()))
}

fn of_backups(survey: &Survey) -> Option<Gap> {
    let has_backup = |node: &Examined| node.info.get("last_backup_time").is_some();
    let shards =
        survey.shards().map(|shard| survey.servers_of(shard)).filter(|all| !all.iter().any(has_backup));
    let nodes: Vec<String> = shards.filter_map(|servers| Some(servers.first()?.address.clone())).collect();
    let (what, why) = ("The age of backups".into(), "no server of the shard knows of a backup".into());
    (!nodes.is_empty()).then_some(Gap { what, why, nodes })
}
