//! Checksums over all data, to compare data sets. They do not depend on the order of keys, on encodings or on
//! the secret of a table.
//!
//! [`Keyspace::fingerprint`] covers everything that replication must carry, including the times of expiries
//! and consumer groups. Only nodes of the same version can be compared by it. [`Keyspace::digest`] is what
//! DEBUG DIGEST answers in Redis (`computeDatasetDigest` in debug.c). It covers whether a key expires but not
//! when, and leaves out consumer groups. Scores count as Redis 8 and Valkey write them; Redis 7.0 has other
//! digits for some.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hash, Hasher};

use foldhash::fast::{FixedState, FoldHasher};
use seawall_base::text::DoubleText;
use sha1_smol::Sha1;

use super::{EntryRef, Keyspace, ObjectRef, Value};
use crate::types::list::End;
use crate::types::module::{DigestSum, Framing, ModuleRef};
use crate::types::stream::StreamId;
use crate::types::{Stream, View, hyperloglog};

/// A SHA-1 checksum, as Redis uses for DEBUG DIGEST.
type Digest = [u8; 20];

impl Keyspace {
    /// A checksum over all keys, values and expiries. Equal data have equal checksums. Different data almost
    /// never do.
    pub fn fingerprint(&self) -> u64 {
        let mut sum = 0_u64;
        for (number, database) in self.databases.iter().enumerate() {
            each(database, |entry| sum = sum.wrapping_add(print_of(number, entry)));
        }
        sum
    }

    /// The parts of [`Keyspace::fingerprint`], by database and key. They show where two data sets differ.
    pub fn fingerprints(&self) -> BTreeMap<(usize, Vec<u8>), u64> {
        let mut all = BTreeMap::new();
        for (number, database) in self.databases.iter().enumerate() {
            each(database, |entry| {
                all.insert((number, entry.key().to_vec()), print_of(number, entry));
            });
        }
        all
    }

    /// The answer of DEBUG DIGEST.
    pub fn digest(&self) -> Digest {
        let mut sum = [0; 20];
        for (number, database) in
            self.databases.iter().enumerate().filter(|(_, database)| !database.is_empty())
        {
            mix(&mut sum, &(number as u32).to_be_bytes());
            each(database, |entry| {
                let mut key = [0; 20];
                mix(&mut key, entry.key());
                xor(&mut sum, &sha1(&digest_of(key, entry)));
            });
        }
        sum
    }
}

/// A checksum of one entry, for a comparison between servers. Of a large value it has only the type and the length.
#[doc(hidden)]
pub fn entry_checksum(entry: EntryRef<'_>, is_large: bool) -> u64 {
    let size = match entry.value() {
        // Its bytes depend on a parameter, and on whether a client has counted it at this server.
        Value::Bytes(bytes) if !is_large && hyperloglog::is_sketch(bytes) => {
            hyperloglog::count(bytes).unwrap_or(0)
        }
        value if is_large => value.len() as u64,
        _ => return print_of(0, entry),
    };
    FixedState::default().hash_one((type_number(entry.value()), entry.expiry(), size))
}

/// Equal at servers whose [`entry_checksum`]s can be compared.
#[doc(hidden)]
pub fn checksum_method() -> u64 {
    /// Raise it when a checksum changes, also by a change in how a module's value is saved.
    const REVISION: u32 = 1;
    // The hash function may change with its library, and treats long texts differently.
    FixedState::default().hash_one((REVISION, cfg!(target_arch = "x86_64"), [7_u8; 300]))
}

/// The answer of DEBUG DIGEST-VALUE.
pub fn value_digest(entry: EntryRef<'_>) -> Digest {
    digest_of([0; 20], entry)
}

fn each(database: &super::Database, mut each: impl FnMut(EntryRef<'_>)) {
    let mut cursor = 0;
    loop {
        cursor = database.scan(cursor, |entry| database.with_value(entry, &mut each));
        if cursor == 0 {
            return;
        }
    }
}

/// Receives the parts of a value and adds them to a checksum.
trait Sum {
    /// Adds a part whose position matters.
    fn next(&mut self, text: &[u8]);
    /// Adds a part whose position does not matter, such as a member of a set. The order of `words` within it
    /// does matter.
    fn member(&mut self, words: &[&[u8]]);
    /// Adds a field or member that has a TTL.
    fn expiring_member(&mut self, words: &[&[u8]]) {
        self.member(words);
    }

    /// Adds a member of a sorted set.
    fn scored_member(&mut self, member: &[u8], score: f64) {
        self.member(&[member, &DoubleText::shortest(score)]);
    }

    /// Begins an entry of a stream.
    fn entry(&mut self, id: StreamId) {
        self.next(format!("{}.{}", id.ms, id.seq).as_bytes());
    }

    /// Adds a value of a module.
    fn module(&mut self, value: ModuleRef<'_>);

    /// Adds something that DEBUG DIGEST leaves out in Redis.
    fn extra(&mut self, _what: impl Hash) {}
}

/// The checksum behind [`Keyspace::fingerprint`]. It hashes numbers without formatting them as text, because
/// a simulated run computes it thousands of times over all data.
struct Print {
    ordered: FoldHasher<'static>,
    unordered: u64,
}

impl Print {
    /// The hash uses a fixed secret: it only compares data, and does not have to withstand attacks.
    fn hasher() -> FoldHasher<'static> {
        FixedState::default().build_hasher()
    }

    fn add(hasher: &mut FoldHasher<'static>, text: &[u8]) {
        hasher.write_usize(text.len());
        hasher.write(text);
    }
}

impl Sum for Print {
    fn next(&mut self, text: &[u8]) {
        Print::add(&mut self.ordered, text);
    }

    fn member(&mut self, words: &[&[u8]]) {
        let mut own = Print::hasher();
        words.iter().for_each(|word| Print::add(&mut own, word));
        self.unordered = self.unordered.wrapping_add(own.finish());
    }

    fn scored_member(&mut self, member: &[u8], score: f64) {
        // Adding 0 turns -0 into 0. Only a large sorted set keeps that sign.
        self.member(&[member, &(score + 0.0).to_bits().to_le_bytes()]);
    }

    fn entry(&mut self, id: StreamId) {
        id.hash(&mut self.ordered);
    }

    fn module(&mut self, value: ModuleRef<'_>) {
        self.extra(value.fingerprint());
    }

    fn extra(&mut self, what: impl Hash) {
        what.hash(&mut self.ordered);
    }
}

fn print_of(database: usize, entry: EntryRef<'_>) -> u64 {
    let mut print = Print { ordered: Print::hasher(), unordered: 0 };
    print.next(&database.to_le_bytes());
    print.next(entry.key());
    print.next(&entry.expiry().unwrap_or(-1).to_le_bytes());
    print.next(&type_number(entry.value()).to_le_bytes());
    visit(entry.value(), &mut print);
    if let Value::Object(ObjectRef::Hash(hash)) = entry.value() {
        hash.each(i64::MIN, |field| {
            if let Some(expiry_ms) = field.expiry {
                print.member(&[b"deadline", &field.name.to_vec(), &expiry_ms.to_le_bytes()]);
            }
        });
    }
    if let Value::Object(ObjectRef::Set(set)) = entry.value()
        && set.soonest().is_some()
    {
        set.each_with_expiry(|member, expiry_ms| {
            print.member(&[b"expiry", &member.to_vec(), &expiry_ms.unwrap_or(0).to_le_bytes()]);
        });
    }
    print.ordered.write_u64(print.unordered);
    print.ordered.finish()
}

impl Sum for Digest {
    fn next(&mut self, text: &[u8]) {
        mix(self, text);
    }

    fn member(&mut self, words: &[&[u8]]) {
        match words {
            [word] => xor(self, &sha1(word)),
            words => xor(self, &sha1(&mixed(words))),
        }
    }

    /// Redis 8 marks such a field in its checksum. Valkey does not.
    fn expiring_member(&mut self, words: &[&[u8]]) {
        let mut own = mixed(words);
        xor(&mut own, &sha1(b"!!hexpire!!"));
        xor(self, &sha1(&own));
    }

    fn module(&mut self, value: ModuleRef<'_>) {
        if value.value_type().framing != Framing::Module {
            return value.digest(self);
        }
        // Redis gives a module a sum of its own, and leaves it out if the module adds nothing.
        let mut own = [0; 20];
        value.digest(&mut own);
        if own != [0; 20] {
            xor(self, &sha1(&own));
        }
    }
}

impl DigestSum for Digest {
    fn ordered(&mut self, text: &[u8]) {
        mix(self, text);
    }

    fn unordered(&mut self, words: &[&[u8]]) {
        xor(self, &sha1(&mixed(words)));
    }
}

fn digest_of(mut sum: Digest, entry: EntryRef<'_>) -> Digest {
    mix(&mut sum, &type_number(entry.value()).to_be_bytes());
    visit(entry.value(), &mut sum);
    if entry.expiry().is_some() {
        xor(&mut sum, &sha1(b"!!expire!!"));
    }
    sum
}

fn sha1(text: &[u8]) -> Digest {
    Sha1::from(text).digest().bytes()
}

fn mixed(words: &[&[u8]]) -> Digest {
    let mut sum = [0; 20];
    words.iter().for_each(|word| mix(&mut sum, word));
    sum
}

fn xor(sum: &mut Digest, other: &Digest) {
    sum.iter_mut().zip(other).for_each(|(byte, other)| *byte ^= other);
}

fn mix(sum: &mut Digest, text: &[u8]) {
    xor(sum, &sha1(text));
    *sum = sha1(sum);
}

/// The number that Redis gives to each type.
fn type_number(value: Value<'_>) -> u32 {
    match value {
        Value::Int(_) | Value::Bytes(_) => 0,
        Value::Object(ObjectRef::List(_)) => 1,
        Value::Object(ObjectRef::Set(_)) => 2,
        Value::Object(ObjectRef::SortedSet(_)) => 3,
        Value::Object(ObjectRef::Hash(_)) => 4,
        Value::Object(ObjectRef::Stream(_)) => 6,
        Value::Object(ObjectRef::Module(module)) => match module.value_type().framing {
            Framing::Module => 5,
            Framing::Own { number, .. } => number,
        },
    }
}

fn visit(value: Value<'_>, sum: &mut impl Sum) {
    let (mut one, mut two) = (itoa::Buffer::new(), itoa::Buffer::new());
    match value {
        Value::Int(number) => sum.next(one.format(number).as_bytes()),
        Value::Bytes(bytes) => sum.next(bytes),
        Value::Object(ObjectRef::List(list)) => {
            list.take(End::Front, 0, list.len(), |element| sum.next(element.text(&mut one)));
        }
        Value::Object(ObjectRef::Set(set)) => set.each_with_expiry(|member, expiry_ms| {
            let words = [member.text(&mut one)];
            if expiry_ms.is_some() { sum.expiring_member(&words) } else { sum.member(&words) }
        }),
        Value::Object(ObjectRef::SortedSet(set)) => {
            for element in set.elements(0..set.len(), false) {
                sum.scored_member(element.member.text(&mut one), element.score);
            }
        }
        Value::Object(ObjectRef::Hash(hash)) => hash.each(i64::MIN, |field| {
            let words = [field.name.text(&mut one), field.value.text(&mut two)];
            if field.expiry.is_some() { sum.expiring_member(&words) } else { sum.member(&words) }
        }),
        Value::Object(ObjectRef::Stream(stream)) => visit_stream(stream, sum),
        Value::Object(ObjectRef::Module(module)) => sum.module(module),
    }
}

fn visit_stream(stream: &Stream, sum: &mut impl Sum) {
    let mut digits = itoa::Buffer::new();
    stream.log().visit(StreamId::MIN..=StreamId::MAX, usize::MAX, |entry| {
        sum.entry(entry.id);
        entry.words().for_each(|word| sum.next(word.text(&mut digits)));
    });
    sum.extra(stream.log().figures());
    // Idempotent IDs are left out, because each server forgets them by its own clock.
    sum.extra(stream.producers().figures().limits);
    for (name, group) in stream.groups().iter() {
        sum.extra(name);
        sum.extra((group.last_id, group.entries_read));
        for consumer in group.consumers() {
            sum.extra(consumer.name());
            consumer.pending_from(StreamId::MIN).for_each(|id| sum.extra(id));
            sum.extra("their end");
        }
        for (id, pending) in group.pending_from(StreamId::MIN) {
            sum.extra((id, pending.deliveries, pending.delivered_ms));
        }
        group.nacked().for_each(|id| sum.extra(id));
    }
}
