//! Whether each replica gets its primary's data, and would lose none by that.

use seawall_base::text::size::human;

use crate::deployment::Role;
use crate::doctor::finding::Severity::{Danger, Warning};
use crate::doctor::finding::{Check, Finding, Severity, for_nodes};
use crate::doctor::survey::{Examined, Survey};
use crate::replies::counted;

pub const CHECKS: &[Check] = &[
    Check {
        name: "primary-lacks-data",
        run: |survey| for_nodes(survey, |node| Some((Danger, what_primary_lacks(survey, node)?))),
        risk: "The replica may have the only copy. Its next full resync deletes that, and can begin at any moment.",
        fix: "To keep its data, send it REPLICAOF NO ONE now (in a cluster CLUSTER FAILOVER FORCE), and let the old \
              primary follow it. Sentinels undo that: with them send SENTINEL FAILOVER NAME. What the primary alone \
              has is lost then.",
    },
    Check {
        name: "replica-differs",
        run: |survey| {
            for_nodes(survey, |it| {
                Some((Danger, format!("Its data differ: {}.", it.details.other_data.as_ref()?)))
            })
        },
        risk: "Its reads are wrong. If it is promoted, all that it lacks is lost, however old.",
        fix: "Give it the program and modules of its primary, replica-read-only yes and replica-ignore-maxmemory yes. \
              Then start it without its RDB file and AOF, for a full resync.",
    },
    Check {
        name: "link-down",
        run: link_down,
        risk: "Its reads are stale, and it has no copy of what the primary has accepted since the link went down.",
        fix: "Read the replica's log. Common causes are a wrong masterauth, and a full resync that overflows the \
              primary's client-output-buffer-limit.",
    },
    Check {
        name: "replica-behind",
        run: replicas_behind,
        risk: "Its reads are stale. If it is promoted, the writes that it lacks can be lost.",
        fix: "Look for a pause (CLIENT UNPAUSE ends it) and for slow commands at the replica, and at the network.",
    },
];

/// The address of the primary to which a replica has no link. Members of a group have their own checks.
fn unlinked_primary(replica: Examined) -> Option<String> {
    replica.primary_address().filter(|_| !replica.is_member() && !replica.is_following())
}

fn examined_primary<'a>(survey: &'a Survey, replica: Examined) -> Option<Examined<'a>> {
    Some(survey.at(survey.deployment.at(&replica.primary_address()?)?))
        .filter(|it| it.role() == Role::Primary)
}

fn what_primary_lacks(survey: &Survey, replica: Examined) -> Option<String> {
    let (address, keys) = (unlinked_primary(replica)?, replica.count_of("keys"));
    let own = format!("The replica has {}", counted(keys, "key"));
    if let Some(why) = replica.info.get("master_sync_refused").filter(|why| !why.is_empty()) {
        return Some(format!("{own}, and refuses to copy {address}: {}.", why.trim_end_matches('.')));
    }
    let is_loaded = |server: &Examined| !server.info.is("loading", "1");
    let primary = examined_primary(survey, replica).filter(|it| is_loaded(it) && is_loaded(&replica))?;
    let theirs = primary.count_of("keys");
    let has_less = theirs < keys || keys > 0 && has_restarted_without_aof(primary, replica);
    (has_less && !continues(primary, replica)?).then(|| {
        format!("{own} and no link. Its primary {address} has {theirs}, and does not continue its replication stream.")
    })
}

/// Whether the primary's replication stream contains all of the replica's.
fn continues(primary: Examined, replica: Examined) -> Option<bool> {
    let (id, offset) =
        (replica.info.get("master_replid")?, replica.info.number::<i64>("master_repl_offset")?);
    let has_inherited =
        primary.info.is("master_replid2", id) && primary.info.number("second_repl_offset") > Some(offset);
    Some(primary.info.is("master_replid", id) || has_inherited)
}

/// A restart from an AOF begins a new stream too, but with all data. Both times are in whole seconds.
fn has_restarted_without_aof(primary: Examined, replica: Examined) -> bool {
    let down = replica.info.number::<u64>("master_link_down_since_seconds");
    let times = primary.info.number::<u64>("uptime_in_seconds").zip(down);
    primary.info.is("aof_enabled", "0") && times.is_some_and(|(up, down)| up.saturating_sub(1) <= down)
}

fn link_down(survey: &Survey) -> Vec<Finding> {
    for_nodes(survey, |node| {
        let primary = unlinked_primary(node).filter(|_| what_primary_lacks(survey, node).is_none())?;
        let reason = node.info.get("master_link_down_reason");
        let reason = reason.map(|it| format!(": {}", it.trim_end_matches('.'))).unwrap_or_default();
        Some(match node.info.is("master_sync_in_progress", "1") {
            true => (Warning, format!("The replica is in a full resync from {primary}.")),
            false => (Warning, format!("The replica has no link to {primary}{reason}.")),
        })
    })
}

fn replicas_behind(survey: &Survey) -> Vec<Finding> {
    for_nodes(survey, |node| {
        let (missing, primary) = (human(node.details.behind_bytes?), node.primary_address()?);
        let is_only_copy = examined_primary(survey, node).is_some_and(|it| survey.copies(it) == 0);
        let problem = format!(
            "Its link is up, but it has not applied {missing} that {primary} had written 2 s before."
        );
        Some((Severity::danger_if(is_only_copy), problem))
    })
}
