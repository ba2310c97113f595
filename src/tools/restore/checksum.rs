//! Checksums of decoded values, which do not depend on the server that has encoded them. Pure.
//!
//! Those of the keyspace do not fit. DEBUG DIGEST leaves out consumer groups and the times of expiries, and a
//! fingerprint covers what differs between products, such as the order of a vector set's graph.

use std::hash::{BuildHasher, DefaultHasher, Hash, Hasher, RandomState};

use seawall_data::types::list::End;
use seawall_data::types::module::DigestSum;
use seawall_data::types::stream::StreamId;
use seawall_data::types::{HashRef, Item, ObjectRef, SetRef, Stream, Value, View};

#[derive(Clone, Copy)]
pub enum Coverage {
    All,
    /// What any target keeps: no graphs of vector sets, no idempotent producers, and no hash fields that expire by
    /// this Unix time.
    Lasting {
        horizon_ms: i64,
    },
    /// What an AOF keeps exactly: the same, without idle consumers, and counts and times of deliveries.
    Logged {
        horizon_ms: i64,
    },
}

/// `None` if nothing of the value is covered.
pub fn of(value: Value<'_>, coverage: Coverage, secret: &RandomState) -> Option<u64> {
    let mut sum = Sum { secret, coverage, ordered: secret.build_hasher(), unordered: None };
    match value {
        Value::Int(number) => sum.next(Text::Int(number)),
        Value::Bytes(bytes) => sum.next(text(Item::Bytes(bytes))),
        Value::Object(object) => sum.object(object),
    }
    let is_empty = matches!(value, Value::Object(ObjectRef::Hash(_))) && sum.unordered.is_none();
    (!is_empty)
        .then(|| secret.hash_one((matches!(value, Value::Object(_)), sum.ordered.finish(), sum.unordered)))
}

#[derive(Hash)]
enum Text<'a> {
    Int(i64),
    Bytes(&'a [u8]),
}

/// One encoding stores digits where another stores the number.
fn text(item: Item<'_>) -> Text<'_> {
    match if let Item::Bytes(bytes) = item { Item::of(bytes) } else { item } {
        Item::Int(number) => Text::Int(number),
        Item::Bytes(bytes) => Text::Bytes(bytes),
    }
}

struct Sum<'a> {
    secret: &'a RandomState,
    coverage: Coverage,
    ordered: DefaultHasher,
    unordered: Option<u64>,
}

impl Sum<'_> {
    fn next(&mut self, part: impl Hash) {
        part.hash(&mut self.ordered);
    }

    fn member(&mut self, part: impl Hash) {
        self.unordered = Some(self.unordered.unwrap_or(0).wrapping_add(self.secret.hash_one(part)));
    }

    fn object(&mut self, object: ObjectRef<'_>) {
        self.next(std::mem::discriminant(&object));
        match object {
            ObjectRef::List(list) => list.take(End::Front, 0, list.len(), |element| self.next(text(element))),
            ObjectRef::Set(set) => self.set(set),
            // Adding 0 turns -0 into 0. Only a large sorted set keeps that sign.
            ObjectRef::SortedSet(set) => {
                set.elements(0..set.len(), false)
                    .for_each(|it| self.member((text(it.member), (it.score + 0.0).to_bits())));
            }
            ObjectRef::Hash(hash) => self.hash(hash),
            ObjectRef::Stream(stream) => self.stream(stream),
            ObjectRef::Module(module) => match (module.value_type().name, self.coverage) {
                ("vectorset", Coverage::Lasting { .. } | Coverage::Logged { .. }) => module.digest(self),
                _ => self.next(module.fingerprint()),
            },
        }
    }

    /// Fields and members that expire before this time are left out.
    fn since_ms(&self) -> i64 {
        match self.coverage {
            Coverage::Lasting { horizon_ms } | Coverage::Logged { horizon_ms } => horizon_ms,
            _ => i64::MIN,
        }
    }

    fn set(&mut self, set: SetRef<'_>) {
        set.each_with_expiry(|member, expiry_ms| {
            if expiry_ms.is_none_or(|at_ms| at_ms >= self.since_ms()) {
                self.member((text(member), expiry_ms));
            }
        });
    }

    fn hash(&mut self, hash: HashRef<'_>) {
        hash.each(self.since_ms(), |field| self.member((text(field.name), text(field.value), field.expiry)));
    }

    fn stream(&mut self, stream: &Stream) {
        self.next(stream.log().figures());
        for entry in stream.log().entries(StreamId::MIN, StreamId::MAX) {
            self.next(entry.id);
            entry.words().for_each(|word| self.next(text(word)));
        }
        self.consumer_groups(stream);
        if matches!(self.coverage, Coverage::All) && stream.producers().is_used() {
            self.next(stream.producers().figures().limits);
            stream
                .producers()
                .iter()
                .for_each(|(name, ids)| ids.iter().for_each(|id| self.member((name, id))));
        }
    }

    fn consumer_groups(&mut self, stream: &Stream) {
        let is_exact = !matches!(self.coverage, Coverage::Logged { .. });
        for (name, group) in stream.groups().iter() {
            self.member((name, group.last_id, is_exact.then_some(group.entries_read)));
            group.consumers().filter(|_| is_exact).for_each(|consumer| self.member((name, consumer.name())));
            for (id, pending) in group.pending_from(StreamId::MIN) {
                self.member((
                    name,
                    id,
                    group.consumer_name(pending),
                    is_exact.then_some((pending.deliveries, pending.delivered_ms)),
                ));
            }
        }
    }
}

impl DigestSum for Sum<'_> {
    fn ordered(&mut self, text: &[u8]) {
        self.next(text);
    }

    fn unordered(&mut self, words: &[&[u8]]) {
        self.member(words);
    }
}
