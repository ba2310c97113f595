//! The end of `--into`. A reply says only that one server had a key in its memory for a moment.

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use super::contents::Contents;
use super::data::Data;
use crate::backup::TRANSFER_TIMEOUT;
use crate::connection::Connection;
use crate::deployment::Node;
use crate::deployment::history::{Relation, databases, relation};
use crate::indexes::{self, Name};
use crate::regions;
use crate::replies::{Fields, counted};
use crate::storage::terminal::note;

const POLL: Duration = Duration::from_millis(50);
/// With `appendfsync everysec`, a write is on disk after this time.
const SYNC_MAX: Duration = Duration::from_secs(2);

fn info(connection: &mut Connection) -> io::Result<Fields> {
    connection.ask_ok(&["INFO"]).map(|reply| Fields::of_lines(&reply))
}

/// With the counters of commands.
pub fn full_info(connection: &mut Connection) -> io::Result<Fields> {
    connection.ask_ok(&["INFO", "all"]).map(|reply| Fields::of_lines(&reply))
}

/// A primary that has got all its keys.
pub struct Written {
    pub address: String,
    /// Its INFO just after the last of them.
    pub info: Fields,
    /// How many keys it had already, and has kept.
    pub kept: u64,
}

/// Waits until the replicas and the AOF of a primary have all that was sent on this connection.
pub fn wait_for_copies(connection: &mut Connection, address: &str) -> io::Result<()> {
    if !wait_for_logs(connection)?.is("aof_enabled", "1") {
        note(&format!(
            "{address} has no AOF. Until its next save, a crash loses the new keys. BGSAVE saves them now."
        ));
    }
    Ok(())
}

/// Returns the INFO from before the wait.
fn wait_for_logs(connection: &mut Connection) -> io::Result<Fields> {
    let now = info(connection)?;
    wait_for_replicas(connection, now.number("master_repl_offset"))?;
    if let count @ 1.. = regions::present_peers(&now).len() {
        note(&format!(
            "The other regions get the keys, but no functions, indexes or users. REGION WAIT {count} 0 waits for them."
        ));
    }
    if now.is("aof_enabled", "1") { wait_for_aof(connection).map(|()| now) } else { Ok(now) }
}

/// Waits for replicas and AOF, or saves a server that has none. `before` is its [`full_info`] from before the first key.
/// Returns its INFO from just after the last. After an error of the kind `Other`, sending the keys again does not help.
pub(super) fn make_durable(
    connection: &mut Connection,
    address: &str,
    before: &Fields,
    all: &[Data],
) -> io::Result<Fields> {
    let now = wait_for_logs(connection)?;
    if !now.is("aof_enabled", "1")
        && let Some(why) = save(connection, all)?
    {
        note(&format!("{address} has no AOF, and {why}. Until it saves, a crash loses the restored keys."));
    }
    let after = full_info(connection)?;
    if !after.is("role", "master") {
        return Err(io::Error::new(io::ErrorKind::Interrupted, "it is no longer a primary."));
    } else if online(&after).count() < before.numbered("slave").count() {
        note(&format!("A replica of {address} is not online, and may not have the restored keys yet."));
    }
    loss(before, &after).map_or(Ok(now), |why| Err(io::Error::other(why)))
}

/// A new index finds the keys that the target had already only after its backfill. One that was left out has none.
pub(super) fn wait_for_backfill(connection: &mut Connection, index: &Name) -> io::Result<()> {
    let mut text = Some(format!("Waiting until {index} has all its documents."));
    let is_running = |reply| indexes::info::text(&reply, "indexing").is_some_and(|it| it != b"0");
    while is_running(connection.ask(&[b"FT.INFO", &index.1[..]])?) {
        text.take().iter().for_each(|it| note(it));
        std::thread::sleep(POLL);
    }
    Ok(())
}

/// What has removed keys that a server had accepted. Pure.
pub(super) fn loss(before: &Fields, after: &Fields) -> Option<String> {
    let count = |info: &Fields, name: &str| {
        info.get(name)?.trim_start_matches("calls=").split(',').next()?.parse::<u64>().ok()
    };
    let growth =
        |name: &str| count(after, name).unwrap_or(0).saturating_sub(count(before, name).unwrap_or(0));
    let flush = ["flushall", "flushdb", "swapdb"].into_iter().find(|it| growth(&format!("cmdstat_{it}")) > 0);
    match (growth("evicted_keys"), flush) {
        (0, flush) => flush.map(|it| format!("a client has sent {} meanwhile.", it.to_uppercase())),
        (count, _) => Some(format!("it has evicted {}. Raise its maxmemory.", counted(count, "key"))),
    }
}

fn online(info: &Fields) -> impl Iterator<Item = Fields> {
    info.numbered("slave").filter(|it| it.is("state", "online") && !it.is("port", "0"))
}

/// Saves a server that has save points. Returns why it has not.
fn save(connection: &mut Connection, all: &[Data]) -> io::Result<Option<&'static str>> {
    let config = Fields::of_pairs(&connection.ask(&["CONFIG", "GET", "save", "dir", "dbfilename"])?);
    let file = config.get("dir").zip(config.get("dbfilename")).map(|(dir, name)| Path::new(dir).join(name));
    let mut sources = all.iter().flat_map(|it| &it.inputs).filter_map(|it| it.path.canonicalize().ok());
    match config.get("save") {
        None => Ok(Some("refuses CONFIG GET")),
        Some("") => Ok(Some("no save points")),
        _ if sources.any(|path| Some(path) == file) => Ok(Some("a save would replace the source")),
        _ if !begin_save(connection)? => Ok(Some("refuses BGSAVE")),
        _ if wait_for_save(connection)?.is("rdb_last_bgsave_status", "ok") => Ok(None),
        _ => Err(io::Error::new(io::ErrorKind::Interrupted, "it cannot save the keys. See its log.")),
    }
}

/// A save that runs already may lack keys.
fn begin_save(connection: &mut Connection) -> io::Result<bool> {
    loop {
        wait_for_save(connection)?;
        match connection.ask(&["BGSAVE"])?.as_error() {
            Some(why) if why.ends_with(b"already in progress") => std::thread::sleep(POLL),
            refusal => return Ok(refusal.is_none()),
        }
    }
}

fn wait_for_save(connection: &mut Connection) -> io::Result<Fields> {
    loop {
        match info(connection)? {
            now if now.is("rdb_bgsave_in_progress", "1") => std::thread::sleep(POLL),
            now => return Ok(now),
        }
    }
}

/// It asks INFO and not WAIT, for which the user may lack the right. A replica may take long while it makes progress.
fn wait_for_replicas(connection: &mut Connection, goal: Option<u64>) -> io::Result<()> {
    let (mut before, mut since) = (None, Instant::now());
    while since.elapsed() < TRANSFER_TIMEOUT {
        let now = info(connection)?;
        let least = online(&now).filter_map(|it| it.number("offset")).min();
        if least.is_none() || least >= goal {
            return Ok(());
        } else if std::mem::replace(&mut before, least) != least {
            since = Instant::now();
        }
        std::thread::sleep(POLL);
    }
    Err(io::Error::other("a replica does not take the keys."))
}

/// Older servers lack WAITAOF. With `appendfsync no`, the system decides when the file is synced.
fn wait_for_aof(connection: &mut Connection) -> io::Result<()> {
    let config = Fields::of_pairs(&connection.ask(&["CONFIG", "GET", "appendfsync"])?);
    let must_sync = config.get("appendfsync").is_some_and(|it| it != "no");
    let timeout = if must_sync { TRANSFER_TIMEOUT / 2 } else { SYNC_MAX };
    match connection.ask(&["WAITAOF", "1", "0", &timeout.as_millis().to_string()])? {
        reply if reply.as_error().is_some() => std::thread::sleep(SYNC_MAX),
        reply if must_sync && reply.integers().first() == Some(&0) => {
            return Err(io::Error::new(io::ErrorKind::TimedOut, "it has not synced its AOF in time."));
        }
        _ => {}
    }
    match info(connection)?.is("aof_last_write_status", "err") {
        true => Err(io::Error::new(io::ErrorKind::Interrupted, "it cannot write its AOF.")),
        false => Ok(()),
    }
}

/// `primaries` are those of a later search. They may be others than those that have got the keys. Pure.
pub fn check_history(primaries: &[&Node], written: &[Written]) -> Result<(), String> {
    let is_kept =
        |it: &&Written| primaries.iter().any(|node| relation(&it.info, &node.info) == Relation::Continues);
    written.iter().find(|it| !is_kept(it)).map_or(Ok(()), |lost| {
        Err(format!("After a failover or a restart, the target may lack keys that {} has got.", lost.address))
    })
}

/// For a target that was empty. In another, clients may have deleted keys.
pub fn check_counts(primaries: &[&Node], contents: &Contents) -> Result<(), String> {
    let all: u64 = primaries.iter().flat_map(|node| databases(&node.info)).map(|(_, keys)| keys).sum();
    if all > contents.databases.values().map(|(keys, _)| *keys as u64).sum() {
        note("The target also has keys that are not from the source.");
    }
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
    databases(&node.info).find_map(|(number, keys)| (number == db).then_some(keys))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_flush_that_has_run_meanwhile_is_a_loss() {
        let stats = |text: &str| Fields([("cmdstat_flushdb".into(), text.into())].into());
        let once = stats("calls=1,usec=9,rejected_calls=0");
        assert!(loss(&Fields::default(), &once).is_some_and(|why| why.contains("FLUSHDB")));
        assert_eq!(loss(&once, &stats("calls=1,usec=9,rejected_calls=1")), None);
    }
}
