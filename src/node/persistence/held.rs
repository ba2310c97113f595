//! Effects that are not written yet, in chunks. Adding more copies nothing that is there already, however
//! much collects while a sync delays writes. Memory is freed chunk by chunk as the effects are written.

use std::collections::VecDeque;

use seawall_base::tuned;
use seawall_engine::effects::Piece;

/// When a chunk has reached this size, further effects go to a new one.
const CHUNK_BYTES: usize = 64 * 1024;
/// Limit on the capacity of the chunk that is reused.
const KEPT_BYTES: usize = 256 * 1024;

#[derive(Debug, Default)]
struct Chunk {
    bytes: Vec<u8>,
    /// Whether the chunk ends at the end of an atomic batch.
    ends_batch: bool,
}

/// Effects that are not written yet.
#[derive(Debug, Default)]
pub(super) struct Held {
    /// The chunks. None is empty, unless it is the only one.
    chunks: VecDeque<Chunk>,
    /// Number of bytes at the beginning of the first chunk that have been written.
    gone: usize,
    /// Whether the last written byte may lie within an atomic batch.
    is_within_batch: bool,
    bytes: usize,
}

impl Held {
    #[cfg(test)]
    fn len(&self) -> usize {
        self.bytes
    }

    /// Lets `append` add bytes, and returns their number. [`Held::end_batch`] must follow.
    pub fn extend(&mut self, append: impl FnOnce(&mut Vec<u8>)) -> usize {
        if self.chunks.back().is_none_or(|last| last.bytes.len() >= tuned!(CHUNK_BYTES, 1..=512)) {
            self.chunks.push_back(Chunk::default());
        }
        // There is always one now.
        let Some(last) = self.chunks.back_mut() else { return 0 };
        let before = last.bytes.len();
        append(&mut last.bytes);
        last.ends_batch = false;
        let appended = last.bytes.len() - before;
        self.bytes += appended;
        appended
    }

    /// Adds a piece of the effects and returns its length. Buffers are kept without copying.
    pub fn push(&mut self, piece: Piece<'_>) -> usize {
        match piece {
            Piece::Bytes(bytes) => self.extend(|chunk| chunk.extend_from_slice(bytes)),
            Piece::Buffer(bytes) => self.push_chunk(bytes),
            Piece::Blocks(blocks) => blocks.into_vecs().map(|bytes| self.push_chunk(bytes)).sum(),
        }
    }

    /// Gives away the chunk that is kept for reuse, if all effects are written.
    pub fn take_spare(&mut self) -> Option<Vec<u8>> {
        self.chunks.pop_back_if(|_| self.bytes == 0).map(|last| last.bytes)
    }

    fn push_chunk(&mut self, bytes: Vec<u8>) -> usize {
        let length = bytes.len();
        if length > 0 {
            self.chunks.pop_back_if(|last| last.bytes.is_empty());
            self.chunks.push_back(Chunk { bytes, ends_batch: false });
            self.bytes += length;
        }
        length
    }

    /// Marks the end of an atomic batch.
    pub fn end_batch(&mut self) {
        if let Some(last) = self.chunks.back_mut() {
            last.ends_batch = true;
        }
    }

    /// The first pending bytes: at most `limit`, and from one chunk.
    pub fn first(&self, limit: usize) -> &[u8] {
        let first = self.chunks.front().map_or(&[][..], |first| &first.bytes[self.gone..]);
        &first[..limit.min(first.len())]
    }

    /// A copy of the first pending bytes.
    pub fn copy(&self, bytes: usize) -> Vec<u8> {
        let mut copy = Vec::with_capacity(bytes);
        copy.extend_from_slice(self.first(bytes));
        for chunk in self.chunks.iter().skip(1) {
            copy.extend_from_slice(&chunk.bytes[..chunk.bytes.len().min(bytes - copy.len())]);
        }
        copy
    }

    /// Whether the written bytes may end within an atomic batch.
    pub fn is_within_batch(&self) -> bool {
        self.is_within_batch
    }

    /// Maximum length of the rest of this batch.
    pub fn batch_rest_bytes(&self) -> usize {
        let end =
            self.chunks.iter().position(|chunk| chunk.ends_batch).map_or(self.chunks.len(), |last| last + 1);
        self.chunks.range(..end).map(|chunk| chunk.bytes.len()).sum::<usize>() - self.gone
    }

    /// Drops the first `bytes`, because they have been written.
    pub fn forget(&mut self, bytes: usize) {
        let mut left = bytes.min(self.bytes);
        self.bytes -= left;
        let mut others = self.chunks.len().saturating_sub(1);
        while let Some(first) = self.chunks.front_mut() {
            let there = first.bytes.len() - self.gone;
            if left < there {
                self.gone += left;
                self.is_within_batch |= left > 0;
                return;
            }
            (left, self.gone) = (left - there, 0);
            if there > 0 {
                self.is_within_batch = !first.ends_batch;
            }
            if others == 0 {
                first.bytes.clear();
                first.bytes.shrink_to(KEPT_BYTES);
                return;
            }
            others -= 1;
            self.chunks.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use seawall_ha::replication::Blocks;

    /// Adds bytes of this value, in one of the forms in which effects arrive.
    fn push(held: &mut Held, form: u8, number: u8, bytes: usize) -> usize {
        let all = vec![number; bytes];
        let mut blocks = Blocks::default();
        blocks.extend(&all);
        let appended = match form {
            0 => held.extend(|chunk| chunk.resize(chunk.len() + bytes, number)),
            1 => held.push(Piece::Bytes(&all)),
            2 => held.push(Piece::Buffer(all)),
            _ => held.push(Piece::Blocks(blocks)),
        };
        held.end_batch();
        appended
    }

    proptest! {
        #[test]
        fn what_is_held_comes_out_as_it_went_in(
            steps in prop::collection::vec((0..8u8, 0..200_000usize), 1..40),
        ) {
            let (mut held, mut expected, mut number) = (Held::default(), VecDeque::new(), 0u8);
            for (step, bytes) in steps {
                if step < 4 {
                    number = number.wrapping_add(1);
                    prop_assert_eq!(push(&mut held, step, number, bytes), bytes);
                    expected.extend(std::iter::repeat_n(number, bytes));
                } else {
                    prop_assert!(held.copy(bytes).iter().eq(expected.iter().take(bytes)));
                    let first = held.first(bytes);
                    prop_assert!(!first.is_empty() || bytes == 0 || expected.is_empty());
                    let taken: Vec<u8> = expected.drain(..first.len()).collect();
                    prop_assert_eq!(first, &taken);
                    held.forget(taken.len());
                    // Each batch consists of one value. So equal bytes on both sides mean that this is the
                    // middle of a batch.
                    if taken.last().is_some_and(|last| expected.front() == Some(last)) {
                        let rest = expected.iter().take_while(|byte| Some(*byte) == taken.last()).count();
                        prop_assert!(held.is_within_batch() && held.batch_rest_bytes() >= rest);
                    }
                }
                prop_assert_eq!(held.len(), expected.len());
            }
        }
    }

    #[test]
    fn a_batch_ends_with_the_last_of_its_chunks() {
        let mut held = Held::default();
        held.extend(|chunk| chunk.extend_from_slice(b"head"));
        push(&mut held, 3, 1, 100_000);
        held.forget(4);
        assert_eq!((held.is_within_batch(), held.batch_rest_bytes()), (true, 100_000));
        push(&mut held, 2, 2, 100_000);
        held.forget(100_000);
        assert!(!held.is_within_batch());
    }
}
