//! Decides whether a replica visibly has other data than its primary. Pure.
//!
//! Nothing in INFO proves the opposite. A replica counts a command that it has skipped into its offset, and one that
//! was writable for a moment can have other values under the same keys.

use std::collections::BTreeSet;

use super::node::product_of;
use crate::replies::Fields;

/// A command that makes or removes a key has at least the key's name in the replication stream, as in `$0\r\n\r\n`.
const BYTES_PER_KEY_MIN: u64 = 6;

/// Why the replica's data cannot stand for the primary's. Both are replies to INFO, of nearly the same moment.
pub fn difference(primary: &Fields, replica: &Fields) -> Option<String> {
    skipped_writes(replica)
        .or_else(|| replica.is("slave_read_only", "0").then(|| "it takes writes of its own".into()))
        .or_else(|| other_program(primary, replica))
        .or_else(|| other_counts(primary, replica))
}

/// Says so if the replica has answered commands of its primary with an error.
pub fn skipped_writes(replica: &Fields) -> Option<String> {
    let count = replica.number::<u64>("unexpected_error_replies").filter(|count| *count > 0)?;
    Some(format!("it has failed to run {count} of its primary's commands"))
}

/// Another program or version may lack a command, or give it another effect.
fn other_program(primary: &Fields, replica: &Fields) -> Option<String> {
    let [theirs, own] = [primary, replica].map(|info| product_of(info).unwrap_or("unknown".into()));
    (own != theirs).then(|| format!("it is {own}, and its primary is {theirs}"))
}

/// The writes between the two offsets explain only so large a difference.
fn other_counts(primary: &Fields, replica: &Fields) -> Option<String> {
    let offset = |info: &Fields| info.number::<u64>("master_repl_offset").unwrap_or(0);
    let explained = offset(primary).abs_diff(offset(replica)) / BYTES_PER_KEY_MIN;
    let databases = BTreeSet::from_iter(primary.key_counts().chain(replica.key_counts()).map(|(db, _)| db));
    databases.into_iter().find_map(|db| {
        let [theirs, own] = [primary, replica].map(|info| info.key_count(db));
        let gap = own.all.abs_diff(theirs.all).max(own.without_ttl.abs_diff(theirs.without_ttl));
        (gap > explained).then(|| format!("in database {db} it has {own}, and its primary has {theirs}"))
    })
}
