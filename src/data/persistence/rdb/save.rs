//! Writing an RDB file.
//!
//! A file begins with version 10, which Redis 7.0 reads. Its header is rewritten at the end if a value needs
//! a later one. A string above 1 MB is written in parts, so it is not compressed.

use std::collections::BTreeSet;

use super::finishing::{Draft, Finisher};
use super::parts::Used;
use super::{ACTIVITY, Activity, HEADER_BYTES, code};
use crate::dump::{
    self, BackLengths, Form, Format, Parts, VERSION_8_8, VERSION_8_12, VERSION_MIN, VERSION_VALKEY_9,
    Version, Writer,
};
use crate::types::stream::{Group, StreamPart};
use crate::types::{Head, ObjectRef, Part, Value};

/// How an RDB file is written.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// Whether long strings are compressed (`rdbcompression`).
    pub compress: bool,
    /// Whether the file ends with a checksum (`rdbchecksum`). Otherwise the checksum is zero.
    pub checksum: bool,
    /// The newest version that the intended readers know. Values are written for it if possible
    /// ([`Form::of`]).
    pub readers: Version,
    /// The version in the header, for a file whose header cannot be rewritten at the end. Then nothing in the
    /// file may need a newer version.
    pub header: Option<Version>,
}

/// Initial capacity of a buffer. It is more than callers usually let collect, except for single large values.
/// A buffer that grows is copied to untouched memory, which takes milliseconds.
const ROOM_BYTES: usize = (1 << 20) + (256 << 10);

/// Builds an RDB file in a buffer. The caller takes the bytes from time to time and writes them.
///
/// The file begins with the oldest version that we write, unless [`Options::header`] is set. If a value needs
/// a newer version, the caller must replace the header with the [final one](Saver::final_header).
pub struct Saver {
    writer: Writer,
    /// For [`Saver::take`].
    finisher: Finisher,
    /// Whether the buffer has the end of the file, which lacks its checksum.
    has_end: bool,
    /// The oldest version that supports everything in the file so far.
    version: Version,
    /// The first key that needs this version.
    newest: Vec<u8>,
    /// In a file for Valkey, the first key that only Redis can read, and the version that Redis needs for it. Valkey's
    /// version is the higher number, so it says nothing about such keys.
    unknown_to_valkey: Option<(Version, Vec<u8>)>,
    /// Whether the next key is protected from eviction.
    is_next_blessed: bool,
    /// The version in the header that was written.
    began_as: Version,
    database: Option<usize>,
    /// Databases whose numbers of keys have been written.
    sized: BTreeSet<usize>,
    /// The value that is being written in parts.
    parts: Option<Parts>,
    /// The key of the current stream, if its encoding lacks the time when consumers were last active.
    stream: Option<Vec<u8>>,
    /// AUX fields with these times. They are written after the stream.
    activity: Vec<Vec<u8>>,
    readers: Version,
    /// Present if short lengths in a listpack raise the file's version. It then has the key of the last stream.
    shortened_key: Option<Vec<u8>>,
}

fn header(version: Version) -> [u8; HEADER_BYTES] {
    let mut header = if version >= VERSION_VALKEY_9 { *b"VALKEY000" } else { *b"REDIS0000" };
    let mut rest = version;
    for digit in header.iter_mut().rev().take(3) {
        *digit = b'0' + (rest % 10) as u8;
        rest /= 10;
    }
    header
}

impl Saver {
    /// Starts a file with its header.
    pub fn new(options: Options) -> Saver {
        let mut out = Vec::with_capacity(ROOM_BYTES);
        let began_as = options.header.unwrap_or(VERSION_MIN);
        out.extend_from_slice(&header(began_as));
        Saver {
            writer: Writer::new(out, options.compress),
            finisher: Finisher::new(options.checksum),
            has_end: false,
            version: VERSION_MIN,
            newest: Vec::new(),
            unknown_to_valkey: None,
            is_next_blessed: false,
            began_as,
            database: None,
            sized: BTreeSet::new(),
            parts: None,
            stream: None,
            activity: Vec::new(),
            readers: options.readers,
            shortened_key: None,
        }
    }

    /// Starts a file whose pieces are taken as [drafts](Saver::take_draft), for this finisher.
    #[doc(hidden)]
    pub fn with_drafts(options: Options) -> (Saver, Finisher) {
        let mut saver = Saver::new(options);
        saver.writer.deferred = Some(Vec::new());
        (saver, Finisher::new(options.checksum))
    }

    /// Sets the form that the readers need. If that is not known, the file gets the short one, and needs the version of
    /// Redis 8.8 if the forms differ in it. So each Redis that would misread the file refuses it.
    pub fn set_back_lengths(&mut self, back_lengths: Option<BackLengths>) {
        self.writer.back_lengths = back_lengths.unwrap_or(BackLengths::Short);
        self.shortened_key = back_lengths.is_none().then(Vec::new);
    }

    fn note_shortened(&mut self) {
        if std::mem::take(&mut self.writer.has_shortened)
            && let Some(key) = self.shortened_key.clone()
        {
            self.note_version(&key, VERSION_8_8, true);
        }
    }

    /// Adds an AUX field. Integer values are stored compactly.
    pub fn aux(&mut self, name: &str, value: &[u8]) {
        self.writer.out.push(code::AUX);
        self.writer.text(name.as_bytes());
        self.writer.text(value);
    }

    /// Adds auxiliary data of a module, as `ModuleAux::encode` makes it.
    #[doc(hidden)]
    pub fn module_aux(&mut self, bytes: &[u8]) {
        self.writer.out.push(code::MODULE);
        self.writer.raw(bytes);
    }

    /// Adds a library of functions, given its source code.
    pub fn library(&mut self, code: &[u8]) {
        self.writer.out.push(code::LIBRARY);
        self.writer.packed(code);
    }

    /// Selects the database of the following entries. `keys` and `volatile` are the numbers of all its keys
    /// and of those with an expiry. Does nothing if it is the current database.
    pub fn database(&mut self, database: usize, keys: usize, volatile: usize) {
        if self.database.replace(database) == Some(database) {
            return;
        }
        self.end_value();
        self.writer.out.push(code::DATABASE);
        self.writer.length(database as u64);
        if self.sized.insert(database) {
            self.writer.out.push(code::SIZES);
            self.writer.length(keys as u64);
            self.writer.length(volatile as u64);
        }
    }

    /// Marks the key that is added next as protected from eviction.
    #[doc(hidden)]
    pub fn bless_next(&mut self) {
        self.is_next_blessed = true;
    }

    /// Adds a key with a complete value.
    pub fn entry(&mut self, key: &[u8], value: Value<'_>, expiry_ms: Option<i64>, used: Used) {
        let format = Format::of(value, self.readers);
        self.before_value(key, format, expiry_ms, used);
        dump::save_as(&mut self.writer, format, value);
        if let Value::Object(ObjectRef::Stream(stream)) = value {
            self.shortened_key.iter_mut().for_each(|it| key.clone_into(it));
            self.note_shortened();
            stream.groups().iter().for_each(|(name, group)| self.note_activity(name, group));
        }
    }

    /// Adds a key whose value follows in [parts](Saver::part).
    pub fn begin(&mut self, key: &[u8], head: Head, expiry_ms: Option<i64>, used: Used) {
        let parts = Parts::new(head, self.readers);
        self.before_value(key, parts.format(), expiry_ms, used);
        parts.head(&mut self.writer, head);
        self.parts = Some(parts);
        self.shortened_key.iter_mut().for_each(|it| key.clone_into(it));
    }

    /// Adds a part of the value that [`begin`](Saver::begin) started.
    pub fn part(&mut self, part: Part<'_>) {
        if let Some(parts) = &self.parts {
            parts.part(&mut self.writer, part);
        }
        match part {
            Part::Stream(StreamPart::Node(_)) => self.note_shortened(),
            Part::Stream(StreamPart::Group(name, group)) => self.note_activity(name, group),
            _ => {}
        }
    }

    fn note_activity(&mut self, name: &[u8], group: &Group) {
        if let Some(key) = &self.stream {
            let fields = group.consumers().filter_map(|consumer| Activity::text(key, name, consumer));
            self.activity.extend(fields);
        }
    }

    /// Ends the last value, and writes the AUX fields that follow it.
    fn end_value(&mut self) {
        self.stream = None;
        for text in std::mem::take(&mut self.activity) {
            self.writer.out.push(code::AUX);
            self.writer.text(ACTIVITY);
            self.writer.text(&text);
        }
    }

    /// Writes everything that precedes a value.
    fn before_value(&mut self, key: &[u8], format: Format, expiry_ms: Option<i64>, used: Used) {
        self.end_value();
        self.stream = (format == Format::Form(Form::Stream)).then(|| key.to_vec());
        let writer = &mut self.writer;
        if let Some(at_ms) = expiry_ms {
            writer.out.push(code::EXPIRY_MS);
            writer.raw(&at_ms.to_le_bytes());
        }
        match used {
            Used::Unknown => {}
            Used::IdleSeconds(seconds) => {
                writer.out.push(code::IDLE);
                writer.length(seconds);
            }
            Used::Frequency(frequency) => writer.out.extend([code::FREQUENCY, frequency]),
        }
        if std::mem::take(&mut self.is_next_blessed) {
            self.writer.out.push(code::NO_EVICT);
            self.note_version(key, VERSION_8_12, true);
        }
        self.writer.out.push(format.code());
        self.writer.text(key);
        if format.version() > VERSION_MIN {
            self.note_version(key, format.version(), format.is_only_of_redis());
        }
    }

    fn note_version(&mut self, key: &[u8], version: Version, is_only_of_redis: bool) {
        if version > self.version {
            (self.version, self.newest) = (version, key.to_vec());
        }
        if is_only_of_redis && self.readers == VERSION_VALKEY_9 {
            self.unknown_to_valkey.get_or_insert_with(|| (version, key.to_vec()));
        }
    }

    /// The oldest version that supports the whole file, and the first key that needs it. `None` if the
    /// intended readers can read the file.
    pub fn needs(&self) -> Option<(Version, &[u8])> {
        let of_redis = self.unknown_to_valkey.as_ref().map(|(version, key)| (*version, &key[..]));
        of_redis.or((self.version > self.readers).then_some((self.version, &self.newest)))
    }

    /// Like [`Self::needs`], but compared with the version in the header. For files whose header cannot be
    /// rewritten.
    pub fn exceeds_header(&self) -> Option<(Version, &[u8])> {
        (self.version > self.began_as).then_some((self.version, &self.newest))
    }

    /// Adds the end and the checksum. The checksum assumes the [final header](Self::final_header).
    pub fn end(&mut self) {
        self.end_value();
        self.writer.out.push(code::END);
        self.has_end = true;
    }

    /// Number of bytes that can be [taken](Self::take).
    pub fn buffered(&self) -> usize {
        self.writer.out.len() + if self.has_end { size_of::<u64>() } else { 0 }
    }

    /// Takes the bytes that were written since the last call.
    pub fn take(&mut self) -> Vec<u8> {
        let draft = self.take_draft();
        self.finisher.finish(draft)
    }

    /// Takes what was written since the last call.
    #[doc(hidden)]
    pub fn take_draft(&mut self) -> Draft {
        let texts =
            self.writer.deferred.as_mut().map(|it| std::mem::replace(it, Vec::with_capacity(it.len())));
        Draft {
            bytes: std::mem::replace(&mut self.writer.out, Vec::with_capacity(ROOM_BYTES)),
            texts: texts.unwrap_or_default(),
            final_header: std::mem::take(&mut self.has_end).then(|| header(self.version.max(self.began_as))),
        }
    }

    /// The header that must replace the one at the beginning of the file; `None` if that is right. Call it
    /// after [`end`](Self::end). Without the replacement the checksum is wrong.
    pub fn final_header(&self) -> Option<[u8; HEADER_BYTES]> {
        (self.version > self.began_as).then(|| header(self.version))
    }
}
