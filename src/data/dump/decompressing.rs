//! Decompresses a long string of a module's value as it arrives. The value's builder gets the bytes that it would get if
//! the string were not compressed.

use seawall_base::tuned;

use super::expansion::Expansion;
use super::reader::{Fault, Reader};
use super::writer::Writer;
use crate::types::lzf;

const PORTION_BYTES: usize = 32 << 10;

/// Shorter strings are decompressed at once.
pub(super) fn portion_bytes() -> usize {
    tuned!(PORTION_BYTES, 1..=128)
}

/// A string that is being decompressed.
#[derive(Debug)]
pub(super) struct Decompressing {
    /// The compressed bytes that have not been used, and the bytes that they must give.
    compressed_left: usize,
    text_left: usize,
    /// The end of the text so far, which later steps may repeat.
    window: Vec<u8>,
    /// What the builder has yet to read.
    unread: Vec<u8>,
}

impl Decompressing {
    /// Begins with the string whose code stands `rest_bytes` before the end of the reader's bytes. The builder may have
    /// gone back by some fields, and gets these again.
    pub fn begin(from: &mut Reader<'_>, rest_bytes: usize, is_sparse: bool) -> Option<Decompressing> {
        let mut head = Writer::new(from.raw(from.rest().len().checked_sub(rest_bytes)?)?.to_vec(), false);
        from.byte()?;
        let (compressed_left, text_left) = from.compressed_lengths()?;
        let stored_bytes = text_left.saturating_sub(compressed_left);
        // A builder may collect a long token before it copies it into the value.
        let allocated_bytes = if is_sparse { 0 } else { stored_bytes.saturating_mul(2) };
        from.expand(Expansion { stored_bytes, allocated_bytes })?;
        head.length(text_left as u64);
        Some(Decompressing { compressed_left, text_left, window: Vec::new(), unread: head.out })
    }

    /// Passes what has arrived to `build`. `Some` at the end of the string, with the value if that ends there too.
    pub fn go_on<T>(
        &mut self,
        from: &mut Reader<'_>,
        mut build: impl FnMut(&mut Reader<'_>) -> Option<T>,
    ) -> Option<Option<T>> {
        let mut value = None;
        while value.is_none() && self.compressed_left > 0 {
            self.decompress(from)?;
            let mut reader = Reader::of_part(&self.unread, u64::MAX);
            value = build(&mut reader);
            (value.is_some() || matches!(reader.fault(), Fault::Missing(_))).then_some(())?;
            self.unread.drain(..self.unread.len() - reader.rest().len());
        }
        (self.compressed_left == 0 && self.text_left == 0 && self.unread.is_empty()).then_some(value)
    }

    fn decompress(&mut self, from: &mut Reader<'_>) -> Option<()> {
        self.window.drain(..self.window.len().saturating_sub(lzf::DISTANCE_MAX));
        let (arrived, start) = (from.rest().len().min(self.compressed_left), self.window.len());
        let used = lzf::decompress_more(&from.rest()[..arrived], portion_bytes(), &mut self.window)?;
        (used > 0 || arrived < self.compressed_left).then_some(())?;
        // Without a complete step this fails, and notes that a byte is missing.
        from.raw(if used > 0 { used } else { arrived + 1 })?;
        let text = &self.window[start..];
        (self.compressed_left, self.text_left) =
            (self.compressed_left - used, self.text_left.checked_sub(text.len())?);
        from.decompressed_bytes += text.len();
        self.unread.extend_from_slice(text);
        Some(())
    }
}
