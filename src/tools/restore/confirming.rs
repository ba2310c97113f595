//! The end of `--into`. A reply says only that one server had a key in its memory for a moment.

use std::io;
use std::time::{Duration, Instant};

use super::contents::Contents;
use crate::backup::terminal::note;
use crate::backup::{TRANSFER_TIMEOUT, choice};
use crate::connection::Connection;
use crate::deployment::{Deployment, Node};
use crate::replies::Fields;

const POLL: Duration = Duration::from_millis(50);
/// With `appendfsync everysec`, a write is on disk after this time.
const SYNC_MAX: Duration = Duration::from_secs(2);

fn info(connection: &mut Connection) -> io::Result<Fields> {
    connection.ask_ok(&["INFO"]).map(|reply| Fields::of_lines(&reply))
}

/// Waits until the replicas and the disk of a primary have all that was sent on this connection.
pub fn wait_for_copies(connection: &mut Connection, address: &str) -> io::Result<()> {
    let now = info(connection)?;
    wait_for_replicas(connection, now.number("master_repl_offset"))?;
    if now.is("aof_enabled", "1") {
        return wait_for_aof(connection);
    }
    note(&format!(
        "{address} has no AOF. Until its next save, a crash loses the restored keys. BGSAVE saves them now."
    ));
    Ok(())
}

/// It asks INFO and not WAIT, for which the user may lack the right. A replica may take long while it makes progress.
fn wait_for_replicas(connection: &mut Connection, goal: Option<u64>) -> io::Result<()> {
    let (mut before, mut since) = (None, Instant::now());
    while since.elapsed() < TRANSFER_TIMEOUT {
        let now = info(connection)?;
        let least = now
            .numbered("slave")
            .filter(|it| it.is("state", "online"))
            .filter_map(|it| it.number("offset"))
            .min();
        if least.is_none() || least >= goal {
            return Ok(());
        } else if std::mem::replace(&mut before, least) != least {
            since = Instant::now();
        }
        std::thread::sleep(POLL);
    }
    Err(io::Error::other("a replica does not take the keys."))
}

/// Older servers lack WAITAOF. With `appendfsync no` it times out, and the system decides when the file is synced.
fn wait_for_aof(connection: &mut Connection) -> io::Result<()> {
    if connection.ask(&["WAITAOF", "1", "0", &SYNC_MAX.as_millis().to_string()])?.as_error().is_some() {
        std::thread::sleep(SYNC_MAX);
    }
    match info(connection)?.is("aof_last_write_status", "err") {
        true => Err(io::Error::other("it cannot write its AOF.")),
        false => Ok(()),
    }
}

/// `found` is the target after the last reply. Its primaries may be others than those that have got the keys.
pub fn check_counts(found: &Deployment, contents: &Contents) -> Result<(), String> {
    let primaries = choice::shards(found)?.into_iter().map(|shard| choice::primary_of(found, shard));
    let primaries: Vec<&Node> =
        primaries.collect::<Option<_>>().ok_or("The target has lost a primary meanwhile.")?;
    let clocks = primaries.iter().filter_map(|node| node.info.number::<i64>("server_time_usec"));
    let now_ms = clocks.fold(chrono::Utc::now().timestamp_micros(), i64::max) / 1000;
    contents.databases.keys().try_for_each(|db| {
        let (has, needs) = (
            primaries.iter().filter_map(|node| keys_in(node, *db)).sum::<u64>(),
            contents.lasting(*db, now_ms),
        );
        let why = format!(
            "The target has only {has} of {needs} keys in database {db}. Was there a failover or a flush?"
        );
        if has >= needs { Ok(()) } else { Err(why) }
    })
}

fn keys_in(node: &Node, db: u64) -> Option<u64> {
    node.info.get(&format!("db{db}"))?.strip_prefix("keys=")?.split(',').next()?.parse().ok()
}
