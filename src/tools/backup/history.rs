//! Decides whether a node has all writes that a shard had when the backup began. Pure.

use crate::replies::Fields;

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

/// A primary takes a new replication ID when it makes or frees its backlog.
fn is_same_primary(then: &Fields, now: &Fields) -> bool {
    let lacks_backlog = [then, now].iter().any(|info| info.is("repl_backlog_active", "0"));
    lacks_backlog
        && then.get("run_id") == now.get("run_id")
        && [then, now].iter().all(|it| it.is("role", "master"))
}

/// Whether a replica follows a primary that has none of its replication stream, and so may hold the only copy.
pub fn has_other_data(replica: &Fields, primary: &Fields) -> bool {
    let is_stream = |field| primary.get(field) == replica.get("master_replid");
    let has_keys = replica.0.iter().any(|(name, value)| name.starts_with("db") && value.starts_with("keys="));
    has_keys && !is_stream("master_replid") && !is_stream("master_replid2")
}
