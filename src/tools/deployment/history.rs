//! Decides whether a node has all writes that a shard had at an earlier moment. Pure.

use crate::replies::Fields;

/// A replica may notice a restart of its primary this late, or may have restarted with it.
const NOTICED_WITHIN_S: u64 = 10;

/// How a node's data relate to those of an earlier moment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Relation {
    /// It has all of them.
    Continues,
    /// It is in their replication stream, and has not reached them.
    Lags,
    /// It has another history, as after a restart or a failover that has lost writes.
    Differs,
}

/// Both are replies to INFO: of the node that has defined the moment, and of any node now.
pub fn relation(then: &Fields, now: &Fields) -> Relation {
    let offset = |info: &Fields| info.number::<i64>("master_repl_offset");
    let is_stream = |field| now.get(field) == then.get("master_replid");
    match () {
        () if is_stream("master_replid") && offset(now) < offset(then) => Relation::Lags,
        () if is_stream("master_replid") => Relation::Continues,
        // That is the first offset which is no longer of the earlier stream.
        () if is_stream("master_replid2") && now.number("second_repl_offset") > offset(then) => {
            Relation::Continues
        }
        () if is_same_primary(then, now) => Relation::Continues,
        () => Relation::Differs,
    }
}

/// Whether a primary has all writes that an earlier one had. A group keeps them over any number of elections.
pub fn continues(then: &Fields, now: &Fields) -> bool {
    let is_later = |field| then.get(field).is_some() && now.number::<u64>(field) >= then.number(field);
    // Only their IDs tell the groups of a strong cluster apart.
    relation(then, now) == Relation::Continues
        || !now.is("cluster_enabled", "1") && is_later("group_epoch") && is_later("master_repl_offset")
}

/// Whether both have this ID. Some proxies fill IDs with zeros.
pub fn shares(one: &Fields, other: &Fields, field: &str) -> bool {
    one.get(field).is_some_and(|id| id.bytes().any(|digit| digit != b'0') && other.is(field, id))
}

/// A primary takes a new replication ID when it makes or frees its backlog.
fn is_same_primary(then: &Fields, now: &Fields) -> bool {
    let lacks_backlog = [then, now].iter().any(|info| info.is("repl_backlog_active", "0"));
    lacks_backlog
        && then.get("run_id") == now.get("run_id")
        && [then, now].iter().all(|it| it.is("role", "master"))
}

/// Whether a snapshot at this position has all writes of `then`. `now` is its node's INFO just before the request.
///
/// A server may pass on an earlier snapshot that it is making for a replica.
pub fn covers(then: &Fields, now: &Fields, id: &str, offset: u64) -> bool {
    match then.is("master_replid", id) || now.is("master_replid", id) {
        true => Some(offset) >= then.number("master_repl_offset"),
        false => now.is("role", "master") && now.is("repl_backlog_active", "0"),
    }
}

/// Whether a replica has applied and loaded nothing between two replies.
pub fn is_unchanged(then: &Fields, now: &Fields) -> bool {
    let fields = ["role", "master_replid", "master_repl_offset"];
    fields.iter().all(|it| then.get(it) == now.get(it)) && databases(then).eq(databases(now))
}

/// The databases that have keys, with the number of those.
pub fn databases(info: &Fields) -> impl Iterator<Item = (u64, u64)> {
    info.key_counts().map(|(db, count)| (db, count.all))
}

/// The keys of a node that is loading do not count.
pub fn has_keys(info: &Fields) -> bool {
    databases(info).next().is_some() && !info.is("loading", "1")
}

/// Whether a primary has started without an AOF since this replica last heard from it. Times are in whole seconds.
pub fn has_restarted(replica: &Fields, primary: &Fields) -> bool {
    let silence = ["master_link_down_since_seconds", "master_last_io_seconds_ago"];
    let silence_s = silence.iter().find_map(|it| replica.number::<u64>(it)).unwrap_or(0);
    let is_recent = |uptime_s: u64| uptime_s <= silence_s.saturating_add(NOTICED_WITHIN_S);
    primary.is("aof_enabled", "0") && primary.number("uptime_in_seconds").is_some_and(is_recent)
}

/// Whether a replica has writes that this primary lacks, and so may hold their only copy.
pub fn has_other_data(replica: &Fields, primary: &Fields) -> bool {
    has_keys(replica) && relation(replica, primary) == Relation::Differs
}

#[cfg(test)]
mod tests {
    use super::*;

    fn info(text: &str) -> Fields {
        let pairs = text.split(' ').filter_map(|it| it.split_once(':'));
        Fields(pairs.map(|(name, value)| (name.into(), value.into())).collect())
    }

    #[test]
    fn an_earlier_snapshot_or_one_of_another_stream_does_not_count() {
        let then = info("role:master master_replid:x master_repl_offset:50");
        assert!(covers(&then, &then, "x", 50));
        assert!(!covers(&then, &then, "x", 49) && !covers(&then, &then, "y", 99));
        assert!(covers(&then, &info("role:master master_replid:x repl_backlog_active:0"), "y", 0));
    }
}
