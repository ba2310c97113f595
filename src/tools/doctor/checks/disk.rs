//! Whether the data reach a disk, and a backup.

use crate::deployment::{Role, Shard};
use crate::doctor::finding::Severity::{Danger, Warning};
use crate::doctor::finding::{Check, Finding, Severity, for_nodes};
use crate::doctor::survey::{Examined, Survey};

pub const CHECKS: &[Check] = &[
    Check {
        name: "no-persistence",
        run: no_persistence,
        risk: "After a restart it has no data. If it is the primary then, its replicas can drop theirs to follow it.",
        fix: "Send CONFIG SET appendonly yes, and then put 'appendonly yes' into its file.",
    },
    Check {
        name: "failed-save",
        run: failed_saves,
        risk: "A restart loses all since the last write to disk that has worked. The server may refuse writes.",
        fix: "Its log has the cause. Look at the free space, at the permissions of 'dir', and at free memory.",
    },
    Check {
        name: "old-backup",
        run: old_backups,
        risk: "A wrong command or the loss of all disks loses everything since then.",
        fix: "Take a backup, and find out why the regular one has stopped.",
    },
];

/// A server that may evict any key is a cache, whose loss is expected.
fn no_persistence(survey: &Survey) -> Vec<Finding> {
    for_nodes(survey, |node| {
        let is_primary = node.role() == Role::Primary;
        let can_be_primary = is_primary || survey.fails_over() && !node.info.is("slave_priority", "0");
        let has_none = node.info.is("aof_enabled", "0") && node.details.config.is("save", "");
        let is_cache = node.info.get("maxmemory_policy").is_some_and(|policy| policy.starts_with("allkeys"));
        let subject = if is_primary { "The primary" } else { "The replica can be promoted, and" };
        let problem = format!("{subject} has neither an AOF nor save points.");
        (can_be_primary && has_none).then_some((Severity::danger_if(is_primary && !is_cache), problem))
    })
}

fn failed_saves(survey: &Survey) -> Vec<Finding> {
    const STATUSES: [(&str, &str, &str); 4] = [
        ("rdb_last_bgsave_status", "err", "The last save has failed."),
        ("aof_last_write_status", "err", "The last write to the AOF has failed."),
        ("aof_last_bgrewrite_status", "err", "The last rewrite of the AOF has failed."),
        ("aof_files_lost", "1", "Files of the AOF were removed or replaced, and no rewrite has mended that."),
    ];
    for_nodes(survey, |node| {
        let failed: Vec<&str> =
            STATUSES.iter().filter(|(name, bad, _)| node.info.is(name, bad)).map(|it| it.2).collect();
        (!failed.is_empty()).then(|| (Danger, failed.join(" ")))
    })
}

/// A backup of any server of a shard counts.
fn old_backups(survey: &Survey) -> Vec<Finding> {
    let finding = |shard: &Shard| {
        let ages =
            survey.servers_of(shard).into_iter().filter_map(|it| Some((backup_age_seconds(survey, it)?, it)));
        let (age, node) =
            ages.min_by_key(|(age, _)| *age).filter(|(age, _)| *age > survey.backup_age_max_seconds)?;
        Some(Finding::at(
            [node],
            Warning,
            format!("The last backup of the shard is {} hours old.", age / 3600),
        ))
    };
    survey.shards().filter_map(finding).collect()
}

/// By the server's own clock, which has also given the time of the backup.
fn backup_age_seconds(survey: &Survey, node: Examined) -> Option<i64> {
    let now =
        node.info.number::<i64>("server_time_usec").map_or(survey.now_seconds, |micros| micros / 1_000_000);
    Some(now.saturating_sub(node.info.number("last_backup_time")?))
}
