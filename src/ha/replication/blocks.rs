//! Bytes in blocks of equal size. Memory is allocated as they arrive, and the backlog takes the blocks over
//! without copying.

use std::cell::Cell;
use std::rc::Rc;

use crc_fast::{CrcAlgorithm::Crc64Redis, Digest};
use seawall_base::tuned;

/// The size of a block in bytes.
pub(super) const BLOCK_BYTES: usize = 64 * 1024;

/// The most bytes in a block.
#[inline]
pub(super) fn block_bytes() -> usize {
    tuned!(BLOCK_BYTES, 200..=4096)
}

/// A growing sequence of bytes in blocks.
#[derive(Default, Debug)]
pub struct Blocks {
    /// All blocks but the last are full, and none is empty.
    blocks: Vec<Vec<u8>>,
    bytes: usize,
    /// The state behind [`Blocks::checksum`].
    checksum: Option<Box<Digest>>,
    share: Option<Share>,
}

/// The part of a shared memory counter that belongs to one [`Blocks`]. It is subtracted on drop.
#[derive(Debug)]
struct Share {
    all_bytes: Rc<Cell<usize>>,
    bytes: usize,
}

impl Share {
    fn add(&mut self, bytes: usize) {
        self.bytes += bytes;
        self.all_bytes.set(self.all_bytes.get() + bytes);
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.all_bytes.set(self.all_bytes.get() - self.bytes);
    }
}

impl Blocks {
    /// An empty sequence. Its memory is counted in `all_bytes` until the blocks are taken over.
    pub fn counted(all_bytes: &Rc<Cell<usize>>) -> Blocks {
        Blocks { share: Some(Share { all_bytes: all_bytes.clone(), bytes: 0 }), ..Blocks::default() }
    }

    /// Also computes the checksum of the bytes as they arrive.
    pub fn with_checksum(self) -> Blocks {
        Blocks { checksum: Some(Box::new(Digest::new(Crc64Redis))), ..self }
    }

    /// The CRC-64 of all bytes, if [`Blocks::with_checksum`] was called.
    pub fn checksum(&self) -> Option<&Digest> {
        self.checksum.as_deref()
    }

    /// The number of bytes.
    pub fn len(&self) -> usize {
        self.bytes
    }

    /// Whether there are no bytes.
    pub fn is_empty(&self) -> bool {
        self.bytes == 0
    }

    /// The memory that the blocks take, in bytes.
    pub fn memory_bytes(&self) -> usize {
        self.blocks.len() * block_bytes()
    }

    /// Appends a copy of these bytes.
    pub fn extend(&mut self, mut bytes: &[u8]) {
        self.bytes += bytes.len();
        if let Some(checksum) = &mut self.checksum {
            checksum.update(bytes);
        }
        while !bytes.is_empty() {
            let mut last = self.with_room();
            let (now, later) = bytes.split_at(bytes.len().min(block_bytes() - last.len()));
            last.extend_from_slice(now);
            self.blocks.push(last);
            bytes = later;
        }
    }

    /// Takes out the last block if it has free space, or else makes a new one.
    fn with_room(&mut self) -> Vec<u8> {
        let last = self.blocks.pop_if(|last| last.len() < block_bytes());
        last.unwrap_or_else(|| {
            self.share.iter_mut().for_each(|share| share.add(block_bytes()));
            Vec::with_capacity(BLOCK_BYTES)
        })
    }

    /// The bytes in order, a block at a time.
    pub fn iter(&self) -> impl Iterator<Item = &[u8]> {
        self.blocks.iter().map(Vec::as_slice)
    }

    /// The blocks in order.
    pub fn into_vecs(self) -> impl Iterator<Item = Vec<u8>> {
        self.blocks.into_iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn what_comes_stays_in_order_and_takes_little_more_than_its_size(
            lengths in prop::collection::vec(0_usize..200_000, 0..8),
        ) {
            let counted = Rc::default();
            let (mut blocks, mut all) = (Blocks::counted(&counted).with_checksum(), Vec::new());
            for (i, length) in lengths.into_iter().enumerate() {
                let bytes = vec![i as u8; length];
                blocks.extend(&bytes);
                all.extend_from_slice(&bytes);
            }
            prop_assert_eq!(blocks.len(), all.len());
            prop_assert!(blocks.iter().all(|block| !block.is_empty()));
            prop_assert!(blocks.memory_bytes() < all.len() + BLOCK_BYTES);
            prop_assert!(blocks.iter().collect::<Vec<_>>().concat() == all);
            prop_assert_eq!(counted.get(), blocks.memory_bytes());
            let checksum = blocks.checksum().map(Digest::finalize);
            prop_assert_eq!(checksum, Some(crc_fast::checksum(Crc64Redis, &all)));
            drop(blocks.into_vecs());
            prop_assert_eq!(counted.get(), 0);
        }
    }
}
