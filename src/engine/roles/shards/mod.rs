//! Queries without keys that answer for all shards of a cluster, such as TS.MGET.
//!
//! The node that a client asks runs the query for its own keys, and sends it to every other primary. CLUSTER LOCAL
//! comes before and after it there: the first makes the shard answer for itself alone, and both return its slots.
//!
//! The reply of a shard is an array of *rows*. A row is a key, or an array that begins with one.
//!
//! Guarantees:
//!
//! - The client gets an answer only if each slot was served by exactly one shard, before and after its query.
//! - A key that stays on one node throughout is among the rows, and no key is there twice. A key that MIGRATE moves
//!   meanwhile may be missed. The rows are not of one moment.

mod asking;
mod conducting;
mod memory;
mod probing;
pub(crate) mod rounds;

use std::fmt::Debug;

use seawall_base::protocol::client::{Decoder, Value};
use seawall_base::tuned;
use seawall_data::keyspace::{SLOT_COUNT, hash_slot};
use seawall_ha::cluster::SlotSet;

use crate::LongRead;
use crate::command::failure::Failure;
use memory::GatheredBytes;
#[doc(hidden)]
pub use probing::OpenProbe;

pub(crate) const UNCOVERED: Failure =
    Failure::fixed("TRYAGAIN Hash slots have changed their owner during the query");
const MALFORMED: Failure = Failure::fixed("ERR A shard has sent a reply that is not understood");
/// How much of its own reply the asking node decodes in one step.
const DECODED_BYTES: usize = 32 << 10;

/// Makes the reply to a query from the rows of all shards.
pub trait Merge: Debug {
    /// The rows are in RESP2, and sorted by their keys. `may_read` tells whether the client may read a key: other
    /// shards have not checked its permissions. The rows may be malformed.
    fn finish(
        self: Box<Self>,
        rows: Vec<Value>,
        may_read: &dyn Fn(&[u8]) -> bool,
    ) -> Result<Box<dyn LongRead>, Failure>;
}

/// What the node has to ask.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShardQuery {
    /// The request.
    pub words: Vec<Vec<u8>>,
    /// The other primaries.
    pub shards: Vec<Shard>,
}

/// A primary with slots.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Shard {
    /// Its host and port.
    pub address: (String, u16),
    /// Its slots, as far as this node knows.
    pub slots: SlotSet,
}

/// The rows of a shard, and the slots for which it has answered.
#[derive(Debug)]
pub struct ShardAnswer {
    rows: Vec<Value>,
    slots: SlotSet,
}

/// A client's query while the other shards are asked.
#[derive(Debug)]
pub(crate) struct Asking {
    slots: SlotSet,
    own: OwnReply,
    gathered: GatheredBytes,
    merge: Box<dyn Merge>,
}

/// The question that a client's request has for the other shards before it writes.
#[derive(Debug)]
pub(crate) struct Probe {
    /// The number of that request among the client's.
    command: u64,
    unsent: Option<Vec<Vec<u8>>>,
    answers: Vec<Result<Value, Failure>>,
}

/// What the asking node has answered for its own keys.
#[derive(Debug, Default)]
struct OwnReply {
    bytes: Vec<u8>,
    decoded_bytes: usize,
    decoder: Decoder,
    value: Option<Value>,
}

impl OwnReply {
    /// Decodes a part. True if nothing is left.
    fn decode(&mut self, gathered: &mut GatheredBytes) -> bool {
        let mut parts = self.bytes[self.decoded_bytes..].chunks(tuned!(DECODED_BYTES, 1..=64));
        let Some(part) = parts.next() else { return true };
        if let Err(failure) = gathered.count(part) {
            self.value = Some(Value::Error(failure.text().into()));
            return true;
        }
        self.decoded_bytes += part.len();
        self.decoder.feed(part);
        let Ok(value) = self.decoder.next() else { return true };
        self.value = value;
        if self.value.is_some() {
            (self.bytes, self.decoded_bytes) = (Vec::new(), 0);
        }
        self.value.is_some()
    }
}

impl ShardAnswer {
    /// Reads the replies to CLUSTER LOCAL, the query, and CLUSTER LOCAL.
    pub fn of_replies(shard: &Shard, [before, rows, after]: [Value; 3]) -> Result<ShardAnswer, Failure> {
        if before.as_error().is_some_and(|error| error.starts_with(b"ERR unknown subcommand")) {
            // A server of another kind. It may have asked other shards by itself.
            let mut rows = rows_of(rows)?;
            rows.retain(|row| shard.slots.contains(hash_slot(key_of(row))));
            return Ok(ShardAnswer { rows, slots: shard.slots.clone() });
        }
        let slots = slots_of(before)?;
        // A former primary of a group refuses the query.
        let rows = rows_of(rows).map_err(|it| if it.code() == "READONLY" { UNCOVERED } else { it })?;
        if slots_of(after)? == slots { Ok(ShardAnswer { rows, slots }) } else { Err(UNCOVERED) }
    }
}

fn rows_of(reply: Value) -> Result<Vec<Value>, Failure> {
    match reply {
        Value::Array(rows) => Ok(rows),
        Value::Error(text) => Err(Failure::new(text)),
        _ => Err(MALFORMED),
    }
}

fn slots_of(reply: Value) -> Result<SlotSet, Failure> {
    let slot =
        |end: &Value| end.as_integer().and_then(|it| u16::try_from(it).ok()).filter(|it| *it < SLOT_COUNT);
    let ends: Vec<u16> = rows_of(reply)?.iter().map(slot).collect::<Option<_>>().ok_or(MALFORMED)?;
    let ranges = ends.as_chunks().0.iter().map(|[first, last]| *first..=*last);
    if ends.is_sorted() { Ok(ranges.flatten().collect()) } else { Err(MALFORMED) }
}

fn key_of(row: &Value) -> &[u8] {
    row.as_values().and_then(<[Value]>::first).unwrap_or(row).as_bytes().unwrap_or_default()
}

/// The rows of all shards, sorted by key. While a slot is being moved both ends may have a key, and the owner's counts.
fn joined(answers: Vec<ShardAnswer>) -> Result<Vec<Value>, Failure> {
    let (mut covered, mut all) = (SlotSet::default(), Vec::new());
    for ShardAnswer { rows, slots } in answers {
        if covered.overlaps(&slots) {
            return Err(UNCOVERED);
        }
        covered = covered.or(&slots);
        all.extend(rows.into_iter().map(|row| (!slots.contains(hash_slot(key_of(&row))), row)));
    }
    if covered.len() < usize::from(SLOT_COUNT) {
        return Err(UNCOVERED);
    }
    all.sort_by(|a, b| (key_of(&a.1), a.0).cmp(&(key_of(&b.1), b.0)));
    all.dedup_by(|a, b| key_of(&a.1) == key_of(&b.1));
    Ok(all.into_iter().map(|(_, row)| row).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(slots: [i64; 2], after: [i64; 2], rows: &[(&str, i64)]) -> Result<ShardAnswer, Failure> {
        let ends = |ends: [i64; 2]| Value::Array(ends.map(Value::Integer).to_vec());
        let row = |(key, value): &(&str, i64)| {
            Value::Array(vec![Value::Bulk((*key).into()), Value::Integer(*value)])
        };
        let shard = Shard { address: Default::default(), slots: SlotSet::default() };
        ShardAnswer::of_replies(
            &shard,
            [ends(slots), Value::Array(rows.iter().map(row).collect()), ends(after)],
        )
    }

    fn steady(slots: [i64; 2], rows: &[(&str, i64)]) -> ShardAnswer {
        answer(slots, slots, rows).unwrap()
    }

    /// The slot of `a` is 15495, and that of `b` 3300.
    #[test]
    fn a_key_at_both_ends_of_a_migration_comes_once_from_the_owner() {
        let rows = joined(vec![steady([0, 8000], &[("b", 1), ("a", 1)]), steady([8001, 16383], &[("a", 2)])]);
        assert_eq!(format!("{:?}", rows.unwrap()), r#"[["a", 2], ["b", 1]]"#);
    }

    #[test]
    fn no_answer_is_given_in_part() {
        assert_eq!(joined(vec![steady([0, 8000], &[]), steady([8002, 16383], &[])]), Err(UNCOVERED));
        assert_eq!(joined(vec![steady([0, 8001], &[]), steady([8001, 16383], &[])]), Err(UNCOVERED));
        assert_eq!(answer([0, 8000], [0, 7999], &[]).err(), Some(UNCOVERED));
        assert_eq!(answer([0, 16384], [0, 16384], &[]).err(), Some(MALFORMED));
    }
}
