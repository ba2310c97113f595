//! A base as commands (`aof-use-rdb-preamble no`): commands that recreate the data of one moment.
//!
//! The commands are those of Redis (`rewriteAppendOnlyFileRio` in its `aof.c`). So each of its versions that
//! supports the values can load them. Not all data can be written in this way:
//!
//! - Some streams cannot be made by commands, such as one with a pending entry that has been deleted. They
//!   are written as RESTORE, while Redis loses the entry.
//! - Values of modules are written as RESTORE, too, and so are large sets whose members have TTLs.
//! - What no command can set is lost, as in Redis: when a consumer was last seen, and how a value is encoded.

mod commands;
mod export;
mod parts;
mod stream;
#[cfg(test)]
mod tests;

use commands::{Commands, Row, end_key, expire_field};
pub use export::SlotCommands;
use parts::Open;
use seawall_base::text::DoubleText;

use super::log::{Annotator, Sums};
use crate::dump::{VERSION_MIN, payload};
use crate::types::list::End;
use crate::types::{HashRef, Head, ListRef, ObjectRef, Part, SetRef, SortedSetRef, Value, View};

/// Initial capacity of a buffer. It is more than callers usually let collect, except for single large values.
/// A buffer that grows is copied to untouched memory, which takes milliseconds.
const ROOM_BYTES: usize = (1 << 20) + (256 << 10);

/// Builds a base in a buffer. The caller takes the bytes from time to time and writes them. The format needs
/// no end mark.
#[derive(Default)]
pub struct LogBase {
    commands: Commands,
    database: Option<usize>,
    /// A value that is being written in parts.
    open: Option<Open>,
    /// Checksum of the bytes taken, if the base gets checksums (`aof-checksum`).
    sums: Option<Sums>,
    is_uncompressed: bool,
}

impl LogBase {
    /// Starts an empty base. `timestamp` adds a time annotation, in seconds since 1970
    /// (`aof-timestamp-enabled`).
    pub fn new(timestamp: Option<i64>, has_sums: bool) -> LogBase {
        let mut base = LogBase { sums: has_sums.then(Sums::default), ..LogBase::default() };
        base.commands.out.reserve(ROOM_BYTES);
        if let Some(seconds) = timestamp {
            Annotator::default().annotate(seconds, &mut base.commands.out);
        }
        base
    }

    /// Sets whether the values of modules are compressed (`rdbcompression`). At first they are.
    #[doc(hidden)]
    pub fn set_compression(&mut self, compress: bool) {
        self.is_uncompressed = !compress;
    }

    /// Adds a library of functions, given its source code.
    pub fn library(&mut self, code: &[u8]) {
        self.commands.whole(&[b"FUNCTION", b"LOAD", code]);
    }

    /// Adds a command before the entries.
    #[doc(hidden)]
    pub fn command(&mut self, words: &[&[u8]]) {
        self.commands.whole(words);
    }

    /// Selects the database of the following entries. Does nothing if it is the current one.
    pub fn database(&mut self, db: usize) {
        if self.database.replace(db) != Some(db) {
            self.commands.begin(b"SELECT", 1).number(db);
        }
    }

    /// Marks the key that is added next as protected from eviction.
    #[doc(hidden)]
    pub fn bless_next(&mut self) {
        self.commands.is_blessed = true;
    }

    /// Adds a key with a complete value.
    pub fn entry(&mut self, key: &[u8], value: Value<'_>, expiry_ms: Option<i64>) {
        let commands = &mut self.commands;
        match value {
            Value::Int(number) => _ = commands.begin(b"SET", 2).word(key).number(number),
            Value::Bytes(text) => commands.whole(&[b"SET", key, text]),
            Value::Object(object) => match object {
                ObjectRef::List(value) => list(commands, key, value),
                ObjectRef::Set(value) => set(commands, key, value),
                ObjectRef::SortedSet(value) => sorted_set(commands, key, value),
                ObjectRef::Hash(value) => hash(commands, key, value),
                ObjectRef::Stream(value) => stream::write(commands, key, value),
                ObjectRef::Module(_) => commands.whole(&[
                    b"RESTORE",
                    key,
                    b"0",
                    &payload(value, VERSION_MIN, !self.is_uncompressed),
                ]),
            },
        }
        end_key(commands, key, expiry_ms);
    }

    /// Adds a key whose value follows in [parts](Self::part). `head` says how many there are.
    pub fn begin(&mut self, key: &[u8], head: Head, expiry_ms: Option<i64>) {
        self.open = Some(Open::begin(&mut self.commands, key, head, expiry_ms, !self.is_uncompressed));
    }

    /// Adds a part of the value that [`begin`](Self::begin) started.
    pub fn part(&mut self, part: Part<'_>) {
        let Some(open) = &mut self.open else { return };
        if open.part(&mut self.commands, part) {
            self.open = None;
        }
    }

    /// Number of bytes that can be [taken](Self::take).
    pub fn buffered(&self) -> usize {
        self.commands.out.len()
    }

    /// Takes the bytes that were written since the last call.
    pub fn take(&mut self) -> Vec<u8> {
        if let Some(sums) = &mut self.sums {
            sums.add(&self.commands.out);
            // Between the parts of a value, a command may be incomplete, and a checksum would not be valid
            // there.
            if self.open.is_none() && !sums.is_empty() {
                sums.write(&mut self.commands.out);
            }
        }
        std::mem::replace(&mut self.commands.out, Vec::with_capacity(ROOM_BYTES))
    }
}

fn list(commands: &mut Commands, key: &[u8], list: ListRef<'_>) {
    let mut row = Row::new(b"RPUSH", 1, list.len());
    list.take(End::Front, 0, list.len(), |item| _ = row.element(commands, key).item(item));
}

fn set(commands: &mut Commands, key: &[u8], set: SetRef<'_>) {
    let mut row = Row::new(b"SADD", 1, set.len());
    set.for_each(|member| _ = row.element(commands, key).item(member));
    if set.soonest().is_some() {
        set.each_with_expiry(|member, expiry_ms| {
            let Some(at_ms) = expiry_ms else { return };
            commands.begin(b"SPEXPIREAT", 5).word(key).number(at_ms).word(b"MEMBERS").word(b"1").item(member);
        });
    }
}

fn sorted_set(commands: &mut Commands, key: &[u8], set: SortedSetRef<'_>) {
    let mut row = Row::new(b"ZADD", 2, set.len());
    for element in set.elements(0..set.len(), false) {
        row.element(commands, key).word(&DoubleText::of(element.score)).item(element.member);
    }
}

/// Writes a hash. As in Redis 8, each field with an expiry takes two separate commands.
fn hash(commands: &mut Commands, key: &[u8], hash: HashRef<'_>) {
    let lasting = hash.len() - if hash.soonest().is_some() { timed_fields(hash) } else { 0 };
    let mut row = Row::new(b"HMSET", 2, lasting);
    hash.each(i64::MIN, |field| {
        if field.expiry.is_none() {
            row.element(commands, key).item(field.name).item(field.value);
        }
    });
    if lasting < hash.len() {
        hash.each(i64::MIN, |field| {
            let Some(at_ms) = field.expiry else { return };
            commands.begin(b"HMSET", 3).word(key).item(field.name).item(field.value);
            expire_field(commands, key, at_ms, field.name);
        });
    }
}

fn timed_fields(hash: HashRef<'_>) -> usize {
    let mut fields = 0;
    hash.each(i64::MIN, |field| fields += usize::from(field.expiry.is_some()));
    fields
}
