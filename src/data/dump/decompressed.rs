//! The compressed texts in a chunk of a file, decompressed before a reader comes to them. Another thread can do that.
//!
//! It needs no parser: whatever looks like a compressed text is tried. The result depends only on the bytes. So a wrong
//! guess is never asked for, and a text that was missed is decompressed by the reader.

use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

use super::reader::Reader;
use crate::types::lzf;

/// All attempts together may give this multiple of a chunk's size, which bounds time and memory.
const GROWTH_MAX: usize = 8;

/// Where a compressed text is, and what it claims.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Source {
    /// The position in the file behind its last byte.
    pub end: u64,
    pub compressed_bytes: usize,
    pub text_bytes: usize,
}

#[derive(Debug, Default)]
pub(crate) struct Decompressed {
    /// In the order of the file, each with the start of its text.
    sources: Vec<(Source, usize)>,
    texts: Vec<u8>,
    /// The first source that the reader has not passed. With a `Cell`, readers would not be `Send`.
    next: AtomicUsize,
    /// The position in the file at which the reader's input ends.
    pub input_end: u64,
}

impl Decompressed {
    /// `end` is the position in the file behind the chunk.
    pub fn of(chunk: &[u8], end: u64) -> Decompressed {
        let (mut all, mut rest, mut left_bytes) = (Decompressed::default(), chunk, chunk.len() * GROWTH_MAX);
        while let Some(at) = memchr::memchr(lzf::RDB_CODE, rest) {
            rest = &rest[at + 1..];
            rest = all.attempt(Reader::new(rest), end, &mut left_bytes).unwrap_or(rest);
        }
        all
    }

    /// If a compressed text begins here, returns what follows it.
    fn attempt<'a>(&mut self, mut from: Reader<'a>, end: u64, left_bytes: &mut usize) -> Option<&'a [u8]> {
        let (compressed_bytes, text_bytes) = from.compressed_lengths()?;
        let compressed =
            from.raw(compressed_bytes).filter(|it| it.len() < text_bytes && lzf::may_begin(it))?;
        self.texts.reserve_exact(*left_bytes);
        *left_bytes = left_bytes.checked_sub(text_bytes)?;
        let source = Source { end: end - from.rest().len() as u64, compressed_bytes, text_bytes };
        let start = self.texts.len();
        lzf::decompress_onto(compressed, text_bytes, &mut self.texts)
            .then(|| self.sources.push((source, start)))?;
        Some(from.rest())
    }

    #[inline]
    pub(super) fn get(&self, source: Source) -> Option<&[u8]> {
        let mut next = self.next.load(Relaxed);
        next += self.sources[next..].iter().take_while(|(it, _)| it.end < source.end).count();
        self.next.store(next, Relaxed);
        let (_, start) = self.sources.get(next).filter(|(it, _)| *it == source)?;
        Some(&self.texts[*start..][..source.text_bytes])
    }
}
