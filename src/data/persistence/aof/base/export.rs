//! The snapshot of hash slots as commands for another server.
//!
//! It differs from a base in three ways. Bytes are taken only up to the end of a command. Small values are written as
//! RESTORE, which is faster and keeps their encoding. Long strings are written in parts.
//!
//! No commands can make a large stream or a module's value in parts. Such a payload may be *staged*: it is appended to a
//! string under its key, and a RESTORE with an empty payload then turns that string into the value.

use seawall_base::tuned;

use super::commands::{Commands, end_key};
use super::parts::Open;
use crate::dump::{Parts, VERSION_7_4, VERSION_MIN, Version, Writer, payload, sealed_as};
use crate::types::module::Piece;
use crate::types::{EntryRef, Head, ObjectRef, Part, Value};

/// A staged payload is appended in parts of about this size.
const STAGED_BYTES: usize = 64 << 10;

/// Builds the commands in a buffer.
#[doc(hidden)]
pub struct SlotCommands {
    commands: Commands,
    /// Where the last complete command ends.
    whole_bytes: usize,
    database: Option<usize>,
    open: Option<InParts>,
    /// The RDB version in which streams are written. Small ones always say when their consumers were last active.
    stream_version: Version,
    may_stage: bool,
}

enum InParts {
    Elements(Open),
    Text(Target),
    Payload(Target, Payload),
}

struct Target {
    key: Vec<u8>,
    expiry_ms: Option<i64>,
    /// The number of parts to come; for a string, of bytes.
    left: usize,
}

struct Payload {
    parts: Parts,
    writer: Writer,
    is_staged: bool,
    is_of_stream: bool,
}

impl SlotCommands {
    /// An empty buffer. Only Seawall understands staged payloads.
    pub fn new(stream_version: Version, may_stage: bool) -> SlotCommands {
        let commands = Commands::default();
        SlotCommands { commands, whole_bytes: 0, database: None, open: None, stream_version, may_stage }
    }

    /// Selects the database of the following keys.
    pub fn database(&mut self, db: usize) {
        if self.database.replace(db) != Some(db) {
            self.commands.begin(b"SELECT", 1).number(db);
        }
    }

    /// Makes room, so that the buffer is not copied while it grows.
    pub fn reserve(&mut self, bytes: usize) {
        self.commands.out.reserve(bytes);
    }

    /// The bytes that have been made and not taken, including those of an incomplete command.
    pub fn buffered(&self) -> usize {
        let payload = if let Some(InParts::Payload(_, it)) = &self.open { it.writer.out.len() } else { 0 };
        self.commands.out.len() + payload
    }

    /// What has been collected for the RESTORE of a stream.
    pub fn stream_payload_bytes(&self) -> usize {
        match &self.open {
            Some(InParts::Payload(_, it)) if it.is_of_stream => it.writer.out.len(),
            _ => 0,
        }
    }

    /// Takes the complete commands.
    pub fn take(&mut self) -> Vec<u8> {
        if self.whole_bytes == 0 {
            return Vec::new();
        }
        let incomplete = self.commands.out.split_off(std::mem::take(&mut self.whole_bytes));
        std::mem::replace(&mut self.commands.out, incomplete)
    }

    /// Marks the key that is added next as protected from eviction.
    pub fn bless_next(&mut self) {
        self.commands.is_blessed = true;
    }

    /// Adds a key with a complete value.
    pub fn entry(&mut self, entry: EntryRef<'_>) {
        let (commands, key, value, expiry_ms) =
            (&mut self.commands, entry.key(), entry.value(), entry.expiry());
        match value {
            Value::Int(number) => _ = commands.begin(b"SET", 2).word(key).number(number),
            Value::Bytes(text) => commands.whole(&[b"SET", key, text]),
            // Redis and Valkey have different payloads for it, but the same commands.
            Value::Object(ObjectRef::Hash(hash)) if hash.soonest().is_some() => {
                super::hash(commands, key, hash)
            }
            Value::Object(ObjectRef::Set(set)) if set.soonest().is_some() => super::set(commands, key, set),
            Value::Object(ObjectRef::Stream(_)) => {
                restore(commands, key, &payload(value, self.stream_version.max(VERSION_7_4), false))
            }
            Value::Object(_) => restore(commands, key, &payload(value, VERSION_MIN, false)),
        }
        end_key(commands, key, expiry_ms);
        self.whole_bytes = commands.out.len();
    }

    /// Adds a key whose value follows in [parts](Self::part).
    pub fn begin(&mut self, key: &[u8], head: Head, expiry_ms: Option<i64>) {
        let target = |left| Target { key: key.to_vec(), expiry_ms, left };
        self.open = Some(match head {
            Head::Text { len } => InParts::Text(target(len)),
            Head::Stream { counts, .. } => {
                InParts::Payload(target(counts.total()), Payload::new(head, self.stream_version))
            }
            Head::Module { .. } => InParts::Payload(target(usize::MAX), Payload::new(head, VERSION_MIN)),
            _ => InParts::Elements(Open::begin(&mut self.commands, key, head, expiry_ms, false)),
        });
    }

    /// Adds a part of the value that has begun.
    pub fn part(&mut self, part: Part<'_>) {
        let commands = &mut self.commands;
        self.open.take_if(|open| match (open, part) {
            (InParts::Elements(open), _) => open.part(commands, part),
            (InParts::Text(target), Part::Text(text)) => {
                commands.whole(&[b"APPEND", &target.key, text]);
                target.count(commands, text.len())
            }
            (InParts::Payload(target, payload), _) => payload.part(commands, target, part, self.may_stage),
            // Does not occur: the head has fixed the type of the parts.
            (InParts::Text(_), _) => false,
        });
        if !matches!(&self.open, Some(InParts::Elements(open)) if open.is_within_command()) {
            self.whole_bytes = commands.out.len();
        }
    }
}

impl Target {
    /// Counts parts that have been written. True if they were the last.
    fn count(&mut self, commands: &mut Commands, parts: usize) -> bool {
        self.left = self.left.saturating_sub(parts);
        if self.left == 0 {
            end_key(commands, &self.key, self.expiry_ms);
        }
        self.left == 0
    }
}

impl Payload {
    fn new(head: Head, version: Version) -> Payload {
        let parts = Parts::new(head, version);
        let mut writer = Writer::new(vec![parts.format().code()], false);
        parts.head(&mut writer, head);
        Payload { parts, writer, is_staged: false, is_of_stream: matches!(head, Head::Stream { .. }) }
    }

    fn part(
        &mut self,
        commands: &mut Commands,
        target: &mut Target,
        part: Part<'_>,
        may_stage: bool,
    ) -> bool {
        self.parts.part(&mut self.writer, part);
        let is_last = target.left == 1 || matches!(part, Part::Module(Piece::End));
        if is_last {
            self.end(commands, &target.key);
        } else if may_stage && self.writer.out.len() >= tuned!(STAGED_BYTES, 16..=256) {
            self.stage(commands, &target.key);
        }
        target.count(commands, if is_last { usize::MAX } else { 1 })
    }

    fn stage(&mut self, commands: &mut Commands, key: &[u8]) {
        commands.whole(&[b"APPEND", key, &self.writer.out]);
        self.writer.out.clear();
        self.is_staged = true;
    }

    fn end(&mut self, commands: &mut Commands, key: &[u8]) {
        if !self.is_staged {
            let writer = std::mem::replace(&mut self.writer, Writer::new(Vec::new(), false));
            return restore(commands, key, &sealed_as(writer, self.parts.format()));
        }
        // A checksum of zero stands for none.
        self.writer.out.extend(self.parts.format().version().to_le_bytes().into_iter().chain([0; 8]));
        self.stage(commands, key);
        commands.whole(&[b"RESTORE", key, b"0", b"", b"REPLACE"]);
    }
}

fn restore(commands: &mut Commands, key: &[u8], payload: &[u8]) {
    commands.whole(&[b"RESTORE", key, b"0", payload]);
}
