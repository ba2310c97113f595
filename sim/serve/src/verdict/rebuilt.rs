//! Finds retries whose bytes differ from their first attempt. A queue's library may build its message again, with a new
//! timestamp or delivery tag. The job's ID stays the same, and stands in no other such message.
//!
//! An *ID* is a long word of letters and digits in a write's arguments. A write *adds* if a second run leaves more
//! behind, as RPUSH does. The program has *given it up* if it got no reply, or its WAIT failed. Writes are named by
//! their places in the log.

use std::collections::{BTreeMap, BTreeSet};

use super::evidence::Evidence;
use super::operation::Operation;
use crate::request;

/// A shorter word may be a date or an amount, which two jobs share by chance.
const ID_BYTES_MIN: usize = 16;
/// Fewer writes do not show which words differ from job to job.
const WRITES_MIN: usize = 4;

/// A write that the program has given up, and a later one with the same ID.
pub(super) struct Rebuilt {
    pub first: usize,
    pub second: usize,
    /// Whether the program also sends two such writes with one ID when the first has succeeded.
    pub is_habit: bool,
}

/// The pairs of writes that may be a first attempt and its retry. Only writes of one process that add to keys of the
/// same patterns are compared, since a job's ID also travels on to workers and into other keys.
pub(super) fn find(evidence: &Evidence<'_>) -> Vec<Rebuilt> {
    let mut kinds = BTreeMap::<_, Vec<usize>>::new();
    for (id, write) in evidence.all().filter(|(_, it)| it.adds()) {
        let added =
            write.changes.iter().filter(|it| it.adds()).map(|it| (it.name, request::pattern(&it.key)));
        kinds.entry((evidence.process(id), BTreeSet::from_iter(added))).or_default().push(id);
    }
    let may_have_one =
        |all: &Vec<usize>| all.len() >= WRITES_MIN && all.iter().any(|id| evidence.given_up(*id).is_some());
    kinds.into_values().filter(may_have_one).flat_map(|writes| among(evidence, &writes)).collect()
}

/// The pairs among these writes that share an ID. The writes are those of one process that add to keys of the same
/// patterns.
fn among(evidence: &Evidence<'_>, writes: &[usize]) -> Vec<Rebuilt> {
    let mut users = BTreeMap::<&[u8], Vec<usize>>::new();
    for write in writes {
        for id in ids_in(evidence.operation(*write)) {
            users.entry(id).or_default().push(*write);
        }
    }
    // An ID that all of them have names the process, and not a job.
    let shared = users.into_values().filter(|it| (2..writes.len()).contains(&it.len()));
    // Each write but the last must have been given up. An ID that is sent again after a success is repeated on purpose.
    let is_retry =
        |users: &Vec<usize>| users[..users.len() - 1].iter().all(|id| evidence.given_up(*id).is_some());
    let (retried, on_purpose): (BTreeSet<_>, BTreeSet<_>) = shared.partition(is_retry);
    let pairs =
        BTreeSet::from_iter(retried.iter().flat_map(|users| users.windows(2)).map(|pair| (pair[0], pair[1])));
    pairs
        .into_iter()
        .map(|(first, second)| Rebuilt { first, second, is_habit: !on_purpose.is_empty() })
        .collect()
}

/// The words in a write's arguments that may be IDs: long ones with both letters and digits, such as UUIDs. A script's
/// source or digest is left out, since all its calls share it.
fn ids_in(write: &Operation) -> BTreeSet<&[u8]> {
    let arguments = write
        .commands
        .iter()
        .flat_map(|words| &words[1 + usize::from(request::script_of(words).is_some())..]);
    let parts = arguments.flat_map(|word| word.split(|byte| !byte.is_ascii_alphanumeric() && *byte != b'-'));
    let is_mixed =
        |part: &[u8]| part.iter().any(u8::is_ascii_digit) && part.iter().any(u8::is_ascii_alphabetic);
    parts.filter(|part| part.len() >= ID_BYTES_MIN && is_mixed(part)).collect()
}
