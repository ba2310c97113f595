//! What a server lacks when it starts from its own files.

use super::loss::Extent::{self, Everything, Nothing, Seconds, Unbounded, Unknown};
use crate::doctor::survey::Examined;
use crate::replies::counted;

/// How a server ends.
#[derive(Clone, Copy, PartialEq)]
pub enum End {
    Crash,
    PowerLoss,
}

/// The extent, and a phrase for it.
pub fn lost(server: Examined, end: End) -> (Extent, String) {
    if !has_aof(server) {
        return without_aof(server);
    }
    let (extent, text) = match server.details.config.get("appendfsync") {
        _ if server.info.is("aof_files_lost", "1") => {
            (Everything, "up to all data, since files of the AOF were removed or replaced (see the log)")
        }
        _ if server.info.is("aof_last_write_status", "err") => {
            (Unbounded, "the writes that the AOF has failed to take")
        }
        // Redis and Valkey show the size of an earlier AOF until then.
        _ if is_rewriting(server) && !server.is_seawall() => (
            Unknown,
            "what appendfsync allows, or more if the AOF was just turned on: its rewrite has not ended",
        ),
        None => (Unknown, "what appendfsync allows, which the server does not tell"),
        Some(policy) if end == End::PowerLoss => unsynced(server, policy),
        Some("everysec") => {
            (Seconds(2), "nothing, or up to 2 s of writes while the disk is busy (appendfsync everysec)")
        }
        Some(_) => (Nothing, "nothing, since each write is in the AOF before its reply"),
    };
    (extent, text.into())
}

/// An AOF that has just been turned on holds nothing until its first rewrite has ended.
pub fn has_aof(server: Examined) -> bool {
    server.info.is("aof_enabled", "1") && !(is_rewriting(server) && server.info.is("aof_base_size", "0"))
}

fn is_rewriting(server: Examined) -> bool {
    ["aof_rewrite_in_progress", "aof_rewrite_scheduled"].iter().any(|it| server.info.is(it, "1"))
}

fn unsynced(server: Examined, policy: &str) -> (Extent, &'static str) {
    match policy {
        "no" => {
            (Unbounded, "what the system has not written to disk, on Linux usually 30 s (appendfsync no)")
        }
        _ if server.details.config.is("no-appendfsync-on-rewrite", "yes") => (
            Unbounded,
            "during a save or a rewrite, what the system has not written to disk, on Linux usually 30 s \
             (no-appendfsync-on-rewrite yes)",
        ),
        "always" => (Nothing, "nothing (appendfsync always)"),
        _ if server.is_seawall() => (Seconds(2), "up to 2 s of writes (appendfsync everysec)"),
        _ => (Seconds(2), "about 2 s of writes, and more if the disk is slow (appendfsync everysec)"),
    }
}

fn without_aof(server: Examined) -> (Extent, String) {
    let has_snapshot =
        ["rdb_saves", "rdb_last_load_keys_loaded"].iter().any(|it| server.info.number(it) > Some(0u64));
    let (extent, limit) = match server.details.config.get("save") {
        Some("") if !has_snapshot => {
            return (Everything, "all data, since there is no AOF and no save point".into());
        }
        Some("") => (Unbounded, "however old that is, since there is no save point".into()),
        _ if server.info.is("rdb_last_bgsave_status", "err") => {
            (Unbounded, "however old that is, since saves fail".into())
        }
        None => (Unknown, "whose save points the server does not tell".into()),
        Some(points) => between_saves(points),
    };
    (extent, format!("all writes since the last snapshot, {limit} (no AOF)"))
}

/// Only a save point that a single change sets off limits the time.
fn between_saves(points: &str) -> (Extent, String) {
    let numbers: Vec<u64> = points.split(' ').filter_map(|word| word.parse().ok()).collect();
    match numbers.as_chunks::<2>().0.iter().filter(|point| point[1] <= 1).map(|point| point[0]).min() {
        Some(seconds) => (
            Seconds(seconds),
            format!("up to {} and the time of a save, with 'save {points}'", time_text(seconds)),
        ),
        None => {
            (Unbounded, format!("however old that is while there are too few changes for 'save {points}'"))
        }
    }
}

fn time_text(seconds: u64) -> String {
    let unit =
        [(3600, "hour"), (60, "minute")].into_iter().find(|(length, _)| seconds.is_multiple_of(*length));
    unit.map_or_else(|| format!("{seconds} s"), |(length, name)| counted(seconds / length, name))
}
