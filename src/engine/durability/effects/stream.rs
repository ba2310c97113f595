//! A part of the stream of effects: commands in RESP, some of them only for the AOF or only for replicas.
//! Large arguments that have been copied already are kept apart, in blocks that the last reader takes over.

use std::borrow::Cow;
use std::ops::Range;

use seawall_base::protocol::client::{begin_argument, encode_argument, encode_count};
use seawall_base::tuned;
use seawall_ha::replication::Blocks;

use super::{Audience, Reader};

/// A larger buffer is not copied if its reader can keep it.
const COPIED_BYTES_MAX: usize = 1024 * 1024;

/// A part of the stream that is only for some readers.
#[derive(Debug)]
struct Part {
    at: Range<usize>,
    audience: Audience,
}

/// A part of the stream of effects, consisting of complete atomic batches.
#[derive(Debug, Default)]
pub struct Stream {
    bytes: Vec<u8>,
    /// The parts for only some readers, in order. They do not overlap.
    parts: Vec<Part>,
    /// The number of bytes that are not for the AOF. `not_for_replicas` counts those that are not for
    /// replicas.
    not_for_log: usize,
    not_for_replicas: usize,
    /// Blocks that belong between the bytes, in order, each with its position in `bytes`. They are for all
    /// readers.
    apart: Vec<(usize, Blocks)>,
    apart_bytes: usize,
}

/// What a reader gets of a stream.
#[derive(Debug)]
pub enum Piece<'a> {
    /// Bytes that the reader has to copy.
    Bytes(&'a [u8]),
    /// A large buffer that the reader may keep.
    Buffer(Vec<u8>),
    /// Blocks that the reader may keep.
    Blocks(Blocks),
}

/// A large argument of the request that is running, with a copy of it.
#[derive(Debug)]
pub(super) struct Copied {
    /// The argument's address, which tells it from equal arguments.
    address: usize,
    blocks: Blocks,
}

impl Copied {
    pub(super) fn new(argument: &[u8], blocks: Blocks) -> Copied {
        Copied { address: argument.as_ptr().addr(), blocks }
    }

    fn is_of(&self, argument: &[u8]) -> bool {
        argument.as_ptr().addr() == self.address && argument.len() == self.blocks.len()
    }

    pub(super) fn into_blocks(self) -> Blocks {
        self.blocks
    }
}

impl Stream {
    /// The position at which the next command begins. 0 if the stream is empty.
    #[inline]
    pub(super) fn end(&self) -> usize {
        self.bytes.len()
    }

    /// The buffer to which commands are written.
    #[inline]
    pub(super) fn out(&mut self) -> &mut Vec<u8> {
        &mut self.bytes
    }

    /// Adds a command for all readers. If one of its arguments has been copied already, that copy is used.
    #[cold]
    pub(super) fn encode_with(&mut self, copied: &mut Option<Copied>, arguments: &[&[u8]]) {
        encode_count(&mut self.bytes, arguments.len());
        for argument in arguments {
            let Some(Copied { blocks, .. }) = copied.take_if(|copied| copied.is_of(argument)) else {
                encode_argument(&mut self.bytes, argument);
                continue;
            };
            begin_argument(&mut self.bytes, argument.len());
            self.apart_bytes += blocks.len();
            self.apart.push((self.bytes.len(), blocks));
            self.bytes.extend_from_slice(b"\r\n");
        }
    }

    /// Inserts a command for all readers before those that begin at `start`.
    pub(super) fn insert(&mut self, start: usize, command: &[u8]) {
        self.bytes.splice(start..start, command.iter().copied());
        for part in self.parts.iter_mut().rev().take_while(|part| part.at.start >= start) {
            part.at = part.at.start + command.len()..part.at.end + command.len();
        }
        for (at, _) in self.apart.iter_mut().rev().take_while(|(at, _)| *at > start) {
            *at += command.len();
        }
    }

    /// Limits the bytes from `start` to the end to these readers.
    pub(super) fn mark(&mut self, start: usize, audience: Audience) {
        let at = start..self.bytes.len();
        self.count(&at, audience);
        self.parts.push(Part { at, audience });
    }

    fn count(&mut self, at: &Range<usize>, audience: Audience) {
        self.not_for_log += if audience.log { 0 } else { at.len() };
        self.not_for_replicas += if audience.replicas { 0 } else { at.len() };
    }

    /// The number of bytes for a reader.
    pub(super) fn bytes_for(&self, reader: Reader) -> usize {
        let others = match reader {
            Reader::Log => self.not_for_log,
            Reader::Replicas => self.not_for_replicas,
        };
        self.bytes.len() + self.apart_bytes - others
    }

    /// Removes all content and keeps the memory.
    pub(super) fn clear(&mut self) {
        self.bytes.clear();
        self.parts.clear();
        (self.not_for_log, self.not_for_replicas) = (0, 0);
        self.apart.clear();
        self.apart_bytes = 0;
    }

    /// Removes and returns what begins at `start`.
    pub(super) fn split_off(&mut self, start: usize) -> Stream {
        let mut rest = Stream { bytes: self.bytes.split_off(start), ..Stream::default() };
        let first = self.parts.partition_point(|part| part.at.start < start);
        for Part { at, audience } in self.parts.drain(first..) {
            let at = at.start - start..at.end - start;
            rest.count(&at, audience);
            rest.parts.push(Part { at, audience });
        }
        self.not_for_log -= rest.not_for_log;
        self.not_for_replicas -= rest.not_for_replicas;
        let first = self.apart.partition_point(|(at, _)| *at <= start);
        rest.apart = self.apart.drain(first..).map(|(at, blocks)| (at - start, blocks)).collect();
        rest.apart_bytes = rest.apart.iter().map(|(_, blocks)| blocks.len()).sum();
        self.apart_bytes -= rest.apart_bytes;
        rest
    }

    /// Whether the buffer is exactly what this reader gets.
    pub(super) fn is_plain_for(&self, reader: Reader) -> bool {
        self.apart.is_empty() && self.parts.iter().all(|part| part.audience.has(reader))
    }

    /// The commands for a reader, in RESP.
    pub fn for_reader(&self, reader: Reader) -> Cow<'_, [u8]> {
        if self.is_plain_for(reader) {
            return Cow::Borrowed(&self.bytes);
        }
        let mut all = Vec::with_capacity(self.bytes_for(reader));
        self.each_for(reader, &mut |bytes| all.extend_from_slice(bytes));
        Cow::Owned(all)
    }

    /// Passes the bytes for a reader to `each`, piece by piece.
    pub(super) fn each_for(&self, reader: Reader, each: &mut impl FnMut(&[u8])) {
        self.each_before(None, reader, each);
    }

    /// [`Stream::each_for`] without the open batch that begins at `open`.
    pub(super) fn each_before(&self, open: Option<usize>, reader: Reader, each: &mut impl FnMut(&[u8])) {
        let (mut from, end) = (0, open.unwrap_or(self.bytes.len()));
        for (at, blocks) in self.apart.iter().take_while(|(at, _)| *at <= end) {
            self.stretch(from..*at, reader, each);
            blocks.iter().for_each(&mut *each);
            from = *at;
        }
        self.stretch(from..end, reader, each);
    }

    /// Passes the bytes for the last reader to `each`, piece by piece. That reader may keep buffers and
    /// blocks.
    pub(super) fn take_for(&mut self, reader: Reader, mut each: impl FnMut(Piece<'_>)) {
        if self.is_plain_for(reader) && self.bytes.len() > tuned!(COPIED_BYTES_MAX, 64..=1024) {
            return each(Piece::Buffer(std::mem::take(&mut self.bytes)));
        }
        let mut from = 0;
        for (at, blocks) in std::mem::take(&mut self.apart) {
            self.stretch(from..at, reader, &mut |bytes| each(Piece::Bytes(bytes)));
            each(Piece::Blocks(blocks));
            from = at;
        }
        self.stretch(from..self.bytes.len(), reader, &mut |bytes| each(Piece::Bytes(bytes)));
    }

    /// Passes the bytes for a reader within `range` to `each`. Neither end of the range may be within a part.
    fn stretch(&self, range: Range<usize>, reader: Reader, each: &mut impl FnMut(&[u8])) {
        let mut from = range.start;
        let first = self.parts.partition_point(|part| part.at.end <= range.start);
        let parts = self.parts[first..].iter().take_while(|part| part.at.start < range.end);
        for part in parts.filter(|part| !part.audience.has(reader)) {
            each(&self.bytes[from..part.at.start]);
            from = part.at.end;
        }
        each(&self.bytes[from..range.end]);
    }
}

#[cfg(test)]
mod tests {
    use super::super::Effects;
    use super::*;

    /// Effects for the AOF and the replicas.
    fn effects() -> Effects {
        let mut effects = Effects::default();
        effects.set_readers(Audience::ALL);
        effects
    }

    /// The effects of a SET with a large argument that has been copied, between two PUBLISH.
    fn leave(effects: &mut Effects, argument: &[u8], is_copied: bool) {
        effects.begin();
        effects.push_for(Audience::REPLICAS, 0, &[b"PUBLISH", b"c", b"1"]);
        if is_copied {
            let mut blocks = Blocks::default();
            blocks.extend(argument);
            effects.offer_copy(argument, blocks);
        }
        effects.push(0, &[b"SET", b"k", argument]);
        assert!(effects.withdraw_copy().is_none(), "the copy was taken");
        effects.push_for(Audience::REPLICAS, 0, &[b"PUBLISH", b"c", b"2"]);
        effects.end();
    }

    #[test]
    fn a_copied_argument_reads_like_any_other() {
        let argument = vec![b'x'; 200_000];
        let (mut plain, mut copied) = (effects(), effects());
        for _ in 0..2 {
            leave(&mut plain, &argument, false);
            leave(&mut copied, &argument, true);
        }
        for reader in [Reader::Log, Reader::Replicas] {
            assert_eq!(plain.pending_bytes(reader), copied.pending_bytes(reader));
        }
        // The commands of an open batch stay.
        copied.begin();
        copied.push(0, &[b"DEL", b"k"]);
        let (plain, copied) = (plain.take(), copied.take());
        for reader in [Reader::Log, Reader::Replicas] {
            assert!(plain.for_reader(reader) == copied.for_reader(reader), "{reader:?}");
            assert_eq!(copied.for_reader(reader).len(), copied.bytes_for(reader));
        }
    }

    #[test]
    fn a_backup_gets_the_complete_batches_of_the_aof() {
        let argument = vec![b'x'; 200_000];
        let mut effects = effects();
        effects.begin_copy();
        leave(&mut effects, &argument, true);
        let expected = effects.stream.for_reader(Reader::Log).into_owned();
        effects.begin();
        leave(&mut effects, &argument, true);
        effects.drain(|_| (), |_| ());
        assert!(effects.take_copied() == expected);
    }

    #[test]
    fn a_new_reader_gets_nothing_that_was_collected_for_a_backup() {
        let mut effects = Effects::default();
        effects.begin_copy();
        leave(&mut effects, b"v", false);
        effects.set_readers(Audience::REPLICAS);
        assert!(effects.is_empty());
        assert!(effects.end_copy().ends_with(b"SET\r\n$1\r\nk\r\n$1\r\nv\r\n"));
    }

    /// The bytes of a piece, and whether its reader may keep them.
    fn bytes_of(piece: Piece<'_>) -> (Vec<u8>, bool) {
        match piece {
            Piece::Bytes(bytes) => (bytes.to_vec(), false),
            Piece::Buffer(bytes) => (bytes, true),
            Piece::Blocks(blocks) => (blocks.iter().collect::<Vec<_>>().concat(), true),
        }
    }

    #[test]
    fn replicas_are_given_the_copy_itself() {
        let argument = vec![b'x'; 200_000];
        let mut effects = effects();
        leave(&mut effects, &argument, true);
        let (mut log, mut replicas, mut kept) = (Vec::new(), Vec::new(), 0);
        let expected = effects.stream.for_reader(Reader::Replicas).into_owned();
        effects.drain(
            |piece| log.extend_from_slice(&bytes_of(piece).0),
            |piece| {
                let (bytes, is_kept) = bytes_of(piece);
                kept += if is_kept { bytes.len() } else { 0 };
                replicas.extend_from_slice(&bytes);
            },
        );
        assert!(replicas == expected && log.len() < replicas.len());
        assert_eq!(kept, argument.len());
        assert!(effects.is_empty());
    }

    #[test]
    fn the_copy_of_another_argument_is_not_taken() {
        let (argument, equal) = (vec![b'x'; 100], vec![b'x'; 100]);
        let mut effects = effects();
        let mut blocks = Blocks::default();
        blocks.extend(&argument);
        effects.offer_copy(&argument, blocks);
        effects.push(0, &[b"SET", b"k", &equal]);
        assert_eq!(effects.withdraw_copy().map(|blocks| blocks.len()), Some(100));
    }

    #[test]
    fn a_log_that_reads_alone_copies_no_large_argument() {
        let argument = vec![b'x'; 1 << 20];
        for is_copied in [false, true] {
            let mut effects = Effects::default();
            effects.set_readers(Audience::LOG);
            leave(&mut effects, &argument, is_copied);
            let expected = effects.stream.for_reader(Reader::Log).into_owned();
            let (mut log, mut kept) = (Vec::new(), 0);
            let to_log = |piece: Piece<'_>| {
                let (bytes, is_kept) = bytes_of(piece);
                kept += if is_kept { bytes.len() } else { 0 };
                log.extend_from_slice(&bytes);
            };
            effects.drain(to_log, |_| panic!("there are no replicas"));
            assert!(log == expected && kept >= argument.len() && effects.is_empty());
        }
    }
}
