//! Writes replies directly into a connection's output buffer.
//!
//! A [`Reply`] consists of that buffer and the session's protocol version. Each method writes one value.
//! After a method with a length, the caller must write that many values (for a map twice as many).
//!
//! RESP2 has no maps, sets, doubles and some other types. They are written as the RESP2 types that Redis uses
//! for them.

mod limit;

use std::ops::Range;
use std::sync::Arc;

use super::append::{self, LINE_BYTES_MAX};
use crate::{text, tuned};

/// Further strings of a reply are copied, and so count for its limit.
const GAPS_MAX: usize = 16 << 10;
/// A socket usually takes this much output at once.
const AHEAD_BYTES_MAX: usize = 256 << 10;
/// A reply in slices moves at most this much to insert a length.
const MOVED_BYTES_MAX: usize = 1 << 20;

/// The RESP version of a session.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Version {
    /// The version of a new connection.
    #[default]
    Resp2,
    /// The version after `HELLO 3`.
    Resp3,
}

/// The type of an aggregate whose length is written later.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Aggregate {
    Array,
    Map,
    Set,
}

/// The position of a length that is written later, by [`Reply::close`].
#[derive(Debug)]
#[must_use = "an aggregate without a length breaks the connection"]
pub struct Mark {
    at: usize,
    aggregate: Aggregate,
}

/// A position in the output at which a large string belongs. The string is not copied: the connection sends
/// it from the shared memory.
#[derive(Debug)]
pub struct Gap {
    /// The number of output bytes before the string.
    pub at: usize,
    /// The shared string.
    pub string: Arc<Vec<u8>>,
    /// The part of the string to send.
    pub part: Range<usize>,
}

/// The gaps in a reply, ordered by position. There are none in nearly all replies, so they take one word: a
/// reply is made and moved for every command.
pub type Gaps = Option<Box<Vec<Gap>>>;

/// Whether a reply may have gaps in place of strings.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Sharing {
    /// The output must be complete.
    #[default]
    Never,
    /// The reply will probably be sent at once, so a gap pays only for a long string.
    Allowed,
    /// Earlier replies are still unsent, so a copy would stay in memory.
    Preferred,
}

/// Writes the replies of one session.
#[derive(Debug)]
pub struct Reply<'a> {
    out: &'a mut Vec<u8>,
    version: Version,
    sharing: Sharing,
    /// Whether a length that would move much of the output becomes a gap instead.
    defers_lengths: bool,
    gaps: Gaps,
    /// The output does not grow beyond this length.
    limit: usize,
    /// The bytes that were left out, because of the limit or because the system had no memory.
    missing: usize,
}

impl<'a> Reply<'a> {
    /// Creates a writer that appends to `out`.
    #[inline]
    pub fn new(out: &'a mut Vec<u8>, version: Version) -> Reply<'a> {
        Reply {
            out,
            version,
            sharing: Sharing::Never,
            defers_lengths: false,
            gaps: None,
            limit: usize::MAX,
            missing: 0,
        }
    }

    /// If `allowed`, [`Reply::shared`] may leave gaps. The caller must then take them with
    /// [`Reply::take_gaps`].
    #[inline]
    pub fn with_gaps(self, allowed: bool) -> Reply<'a> {
        self.with_sharing(if allowed { Sharing::Allowed } else { Sharing::Never })
    }

    /// [`Reply::with_gaps`] for a caller that knows whether earlier replies are unsent.
    #[doc(hidden)]
    #[inline]
    pub fn with_sharing(mut self, sharing: Sharing) -> Reply<'a> {
        self.sharing = sharing;
        self
    }

    /// Whether the socket is unlikely to take a further string at once, since much output is ahead of it.
    #[doc(hidden)]
    pub fn is_behind(&self) -> bool {
        self.sharing == Sharing::Preferred || self.has_gaps() || self.out.len() >= AHEAD_BYTES_MAX
    }

    /// Goes on with a reply that is written in slices, and has these gaps so far. They stand for lengths.
    #[doc(hidden)]
    pub fn in_slices(self, gaps: Gaps) -> Reply<'a> {
        Reply { defers_lengths: true, gaps, ..self }
    }

    /// Whether a large string may be shared instead of copied.
    #[inline]
    pub fn may_have_gaps(&self) -> bool {
        self.sharing != Sharing::Never
    }

    /// Whether a large string was shared instead of copied.
    #[inline]
    pub fn has_gaps(&self) -> bool {
        self.gaps.is_some()
    }

    /// The gaps, ordered by position.
    #[inline]
    pub fn take_gaps(&mut self) -> Gaps {
        self.gaps.take()
    }

    /// The protocol version in use.
    #[inline]
    pub fn version(&self) -> Version {
        self.version
    }

    /// Changes the version for the following values. HELLO uses this.
    pub fn set_version(&mut self, version: Version) {
        self.version = version;
    }

    /// The output buffer, for appending complete replies, as EXEC does.
    #[inline]
    pub fn out(&mut self) -> &mut Vec<u8> {
        self.out
    }

    /// The number of bytes in the output, including earlier replies.
    #[inline]
    pub fn position(&self) -> usize {
        self.out.len()
    }

    /// Removes everything that was written after `position`, which comes from [`Reply::position`].
    pub fn rewind(&mut self, position: usize) {
        self.out.truncate(position);
        if let Some(gaps) = &mut self.gaps {
            gaps.retain(|gap| gap.at < position);
        }
    }

    /// Appends a complete, encoded reply.
    #[inline]
    pub fn raw(&mut self, reply: &[u8]) {
        self.write(reply.len(), |out| out.extend_from_slice(reply));
    }

    /// Writes a simple string.
    #[inline]
    pub fn simple(&mut self, text: &str) {
        self.line(b'+', text.as_bytes());
    }

    /// Writes a simple string of any bytes. Line breaks in it are replaced by spaces.
    pub fn simple_bytes(&mut self, text: &[u8]) {
        self.line(b'+', text);
    }

    /// Writes the simple string `OK`.
    #[inline]
    pub fn ok(&mut self) {
        self.raw(b"+OK\r\n");
    }

    /// Writes an error. The text begins with the error code, as in `ERR syntax error`. Line breaks in it are
    /// replaced by spaces.
    pub fn error(&mut self, text: impl AsRef<[u8]>) {
        self.line(b'-', text.as_ref());
    }

    /// Writes an integer.
    #[inline]
    pub fn integer(&mut self, value: i64) {
        self.write(LINE_BYTES_MAX, |out| append::line(out, b':', value));
    }

    /// Writes a bulk string.
    #[inline]
    pub fn bulk(&mut self, bytes: &[u8]) {
        self.write(LINE_BYTES_MAX + bytes.len() + 2, |out| append::bulk(out, bytes));
    }

    /// Writes a part of a large string as a bulk string. If gaps are allowed it is not copied.
    pub fn shared(&mut self, string: Arc<Vec<u8>>, part: Range<usize>) {
        if !self.may_have_gaps() || self.gaps.as_ref().is_some_and(|gaps| gaps.len() >= GAPS_MAX) {
            return self.bulk(&string[part]);
        }
        self.length(b'$', part.len());
        self.gaps.get_or_insert_default().push(Gap { at: self.out.len(), string, part });
        self.out.extend_from_slice(b"\r\n");
    }

    /// Writes an integer as a bulk string.
    pub fn bulk_integer(&mut self, value: i64) {
        self.bulk(itoa::Buffer::new().format(value).as_bytes());
    }

    /// Writes null in place of a value.
    #[inline]
    pub fn null(&mut self) {
        self.raw(match self.version {
            Version::Resp2 => b"$-1\r\n",
            Version::Resp3 => b"_\r\n",
        });
    }

    /// Writes null in place of an array. RESP2 distinguishes it from other nulls.
    #[inline]
    pub fn null_array(&mut self) {
        self.raw(match self.version {
            Version::Resp2 => b"*-1\r\n",
            Version::Resp3 => b"_\r\n",
        });
    }

    /// Begins an array. `length` values must follow.
    #[inline]
    pub fn array(&mut self, length: usize) {
        self.length(b'*', length);
    }

    /// Begins a map. `length` pairs of a key and a value must follow.
    #[inline]
    pub fn map(&mut self, length: usize) {
        self.aggregate(Aggregate::Map, length);
    }

    /// A name and a string, as an element of a map.
    pub fn text_field(&mut self, name: &str, value: impl AsRef<[u8]>) {
        self.bulk(name.as_bytes());
        self.bulk(value.as_ref());
    }

    /// A name and an integer, as an element of a map.
    pub fn integer_field(&mut self, name: &str, value: i64) {
        self.bulk(name.as_bytes());
        self.integer(value);
    }

    /// Begins a set. `length` values must follow.
    #[inline]
    pub fn set(&mut self, length: usize) {
        self.aggregate(Aggregate::Set, length);
    }

    /// Begins a push message, which does not answer a request. `length` values must follow.
    #[inline]
    pub fn push(&mut self, length: usize) {
        match self.version {
            Version::Resp2 => self.length(b'*', length),
            Version::Resp3 => self.length(b'>', length),
        }
    }

    /// Begins attributes of the value that comes after them. `length` pairs must follow.
    ///
    /// RESP2 has no attributes. Then nothing is written, the result is `false`, and the caller must leave out
    /// the pairs.
    #[must_use = "in RESP2 the pairs must be left out"]
    pub fn attribute(&mut self, length: usize) -> bool {
        if self.version == Version::Resp3 {
            self.length(b'|', length);
        }
        self.version == Version::Resp3
    }

    /// Writes a double.
    #[inline]
    pub fn double(&mut self, value: f64) {
        match text::float::whole(value) {
            Some(whole) => self.decimal(itoa::Buffer::new().format(whole).as_bytes()),
            None => self.decimal(&text::DoubleText::shortest(value)),
        }
    }

    /// Writes a double that is text already.
    #[inline]
    pub fn decimal(&mut self, text: &[u8]) {
        match self.version {
            Version::Resp2 => self.bulk(text),
            Version::Resp3 => self.line(b',', text),
        }
    }

    /// Writes a boolean.
    #[inline]
    pub fn boolean(&mut self, value: bool) {
        self.raw(match (self.version, value) {
            (Version::Resp2, false) => b":0\r\n",
            (Version::Resp2, true) => b":1\r\n",
            (Version::Resp3, false) => b"#f\r\n",
            (Version::Resp3, true) => b"#t\r\n",
        });
    }

    /// Writes an integer of any size, given as decimal digits.
    pub fn big_number(&mut self, digits: &str) {
        match self.version {
            Version::Resp2 => self.bulk(digits.as_bytes()),
            Version::Resp3 => self.line(b'(', digits.as_bytes()),
        }
    }

    /// Writes a verbatim string. `format` has three letters: `txt` or `mkd`.
    pub fn verbatim(&mut self, format: &str, bytes: &[u8]) {
        debug_assert_eq!(format.len(), 3);
        if self.version == Version::Resp2 {
            return self.bulk(bytes);
        }
        self.length(b'=', bytes.len() + 4);
        for part in [format.as_bytes(), b":", bytes, b"\r\n"] {
            self.raw(part);
        }
    }

    /// Begins an array whose length is not known yet. [`Reply::close`] writes it after the values.
    pub fn deferred_array(&mut self) -> Mark {
        Mark { at: self.out.len(), aggregate: Aggregate::Array }
    }

    /// Begins a map whose length is not known yet. [`Reply::close`] writes it after the pairs.
    pub fn deferred_map(&mut self) -> Mark {
        Mark { at: self.out.len(), aggregate: Aggregate::Map }
    }

    /// Begins a set whose length is not known yet. [`Reply::close`] writes it after the values.
    pub fn deferred_set(&mut self) -> Mark {
        Mark { at: self.out.len(), aggregate: Aggregate::Set }
    }

    /// Writes the length of a deferred aggregate: the number of values, or of pairs for a map. Inner
    /// aggregates must be closed before outer ones. This moves everything that was written since the
    /// aggregate began.
    pub fn close(&mut self, mark: Mark, length: usize) {
        self.insert(mark.at, |reply| reply.aggregate(mark.aggregate, length));
    }

    /// Like [`Reply::close`], for a head that has more than a length. `write` writes all of it.
    #[doc(hidden)]
    pub fn close_with(&mut self, mark: Mark, write: impl FnOnce(&mut Self)) {
        self.insert(mark.at, write);
    }

    /// Inserts what `write` writes at position `at`.
    fn insert(&mut self, at: usize, write: impl FnOnce(&mut Self)) {
        let end = self.out.len();
        write(self);
        let written = self.out.len() - end;
        if self.defers_lengths && end - at > tuned!(MOVED_BYTES_MAX, 0..=64) {
            let (string, gaps) = (Arc::new(self.out.split_off(end)), self.gaps.get_or_insert_default());
            return gaps
                .insert(gaps.partition_point(|gap| gap.at < at), Gap { at, string, part: 0..written });
        }
        self.out[at..].rotate_right(written);
        for gap in self.gaps.iter_mut().flat_map(|gaps| gaps.iter_mut()).filter(|gap| gap.at > at) {
            gap.at += written;
        }
    }

    #[inline]
    fn aggregate(&mut self, aggregate: Aggregate, length: usize) {
        match (aggregate, self.version) {
            (Aggregate::Map, Version::Resp2) => self.length(b'*', length * 2),
            (Aggregate::Map, Version::Resp3) => self.length(b'%', length),
            (Aggregate::Set, Version::Resp3) => self.length(b'~', length),
            (Aggregate::Array, _) | (Aggregate::Set, Version::Resp2) => self.length(b'*', length),
        }
    }

    /// Writes a line of text after the type byte `mark`. Line breaks in it are replaced by spaces.
    fn line(&mut self, mark: u8, text: &[u8]) {
        if !self.reserve(text.len() + 3) {
            return;
        }
        self.out.push(mark);
        let start = self.out.len();
        self.out.extend_from_slice(text);
        for byte in &mut self.out[start..] {
            if matches!(byte, b'\r' | b'\n') {
                *byte = b' ';
            }
        }
        self.out.extend_from_slice(b"\r\n");
    }

    #[inline]
    fn length(&mut self, mark: u8, length: usize) {
        self.write(LINE_BYTES_MAX, |out| append::line(out, mark, length as i64));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What `write` writes in RESP2 and in RESP3, with spaces instead of line breaks.
    fn written(write: impl Fn(&mut Reply<'_>)) -> [String; 2] {
        [Version::Resp2, Version::Resp3].map(|version| {
            let mut out = Vec::new();
            write(&mut Reply::new(&mut out, version));
            String::from_utf8(out).unwrap().trim_end().replace("\r\n", " ")
        })
    }

    #[test]
    fn scalars_have_the_form_of_their_version() {
        assert_eq!(written(|reply| reply.ok()), ["+OK", "+OK"]);
        assert_eq!(written(|reply| reply.null()), ["$-1", "_"]);
        assert_eq!(written(|reply| reply.null_array()), ["*-1", "_"]);
        assert_eq!(written(|reply| reply.boolean(true)), [":1", "#t"]);
        assert_eq!(written(|reply| reply.double(-0.5)), ["$4 -0.5", ",-0.5"]);
        assert_eq!(written(|reply| reply.double(f64::INFINITY)), ["$3 inf", ",inf"]);
        assert_eq!(written(|reply| reply.big_number("12")), ["$2 12", "(12"]);
        assert_eq!(written(|reply| reply.verbatim("txt", b"a")), ["$1 a", "=5 txt:a"]);
        assert_eq!(written(|reply| reply.bulk_integer(-7)), ["$2 -7", "$2 -7"]);
    }

    #[test]
    fn integers_of_every_length_are_whole() {
        for value in [0, 9, 10, 99, 100, -1, i64::MAX, i64::MIN] {
            assert_eq!(written(|reply| reply.integer(value)), [format!(":{value}"), format!(":{value}")]);
        }
    }

    #[test]
    fn an_error_is_one_line() {
        let text = "ERR unknown command 'a\r\n+OK'";
        assert_eq!(written(|reply| reply.error(text))[0], "-ERR unknown command 'a  +OK'");
    }

    #[test]
    fn deferred_lengths_nest() {
        let write = |reply: &mut Reply<'_>| {
            reply.integer(1);
            let outer = reply.deferred_array();
            let inner = reply.deferred_map();
            reply.bulk(b"key");
            reply.integer(2);
            reply.close(inner, 1);
            (0..11).for_each(|value| reply.integer(value));
            reply.close(outer, 12);
        };
        let tail = "$3 key :2 :0 :1 :2 :3 :4 :5 :6 :7 :8 :9 :10";
        assert_eq!(written(write), [format!(":1 *12 *2 {tail}"), format!(":1 *12 %1 {tail}")]);
    }

    #[test]
    fn attributes_exist_only_in_resp3() {
        let write = |reply: &mut Reply<'_>| {
            if reply.attribute(1) {
                reply.simple("ttl");
                reply.integer(3);
            }
            reply.ok();
        };
        assert_eq!(written(write), ["+OK", "|1 +ttl :3 +OK"]);
    }

    #[test]
    fn a_reply_can_be_taken_back() {
        let write = |reply: &mut Reply<'_>| {
            reply.ok();
            let position = reply.position();
            reply.integer(5);
            reply.rewind(position);
        };
        assert_eq!(written(write)[0], "+OK");
    }
}
