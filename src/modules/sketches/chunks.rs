//! The chunks of SCANDUMP and LOADCHUNK. The cursor of a chunk is 1 plus the offset of its end in the bytes of all
//! layers. The cursor 1 belongs to the header.

use std::ops::Range;

use crate::pages::{Pages, locate};

const CHUNK_BYTES_MAX: usize = 16 << 20;

pub const HEADER_CURSOR: i64 = 1;

/// A part of a layer.
#[derive(Debug)]
pub struct Chunk {
    pub cursor: i64,
    pub layer: Pages,
    pub range: Range<usize>,
}

/// The chunk after the one with this cursor.
pub fn chunk_after<'a>(mut layers: impl Iterator<Item = &'a Pages> + Clone, cursor: i64) -> Option<Chunk> {
    let (number, offset) = locate(layers.clone(), u64::try_from(cursor).ok()?.checked_sub(1)?)?;
    let layer = layers.nth(number)?;
    let range = offset..layer.len().min(offset + CHUNK_BYTES_MAX);
    Some(Chunk { cursor: cursor + range.len() as i64, layer: layer.clone(), range })
}

/// Why a chunk has no place in a filter.
#[derive(Clone, Copy, Debug)]
pub enum Misfit {
    /// It is longer than its cursor allows.
    Cursor,
    /// It begins outside the layers.
    Outside,
    /// It ends beyond the layer in which it begins.
    TooLong,
}

/// The layer of a chunk, and its offset there.
pub fn place_of<'a>(
    mut layers: impl Iterator<Item = &'a Pages> + Clone,
    cursor: i64,
    chunk: &[u8],
) -> Result<(usize, usize), Misfit> {
    let end = u64::try_from(cursor).ok().filter(|end| *end > 0);
    let start = end.and_then(|end| end.checked_sub(chunk.len() as u64)).ok_or(Misfit::Cursor)?;
    let place = start.checked_sub(1).and_then(|offset| locate(layers.clone(), offset));
    let (number, offset) = place.ok_or(Misfit::Outside)?;
    let fits = layers.nth(number).is_some_and(|layer| offset + chunk.len() <= layer.len());
    if fits { Ok((number, offset)) } else { Err(Misfit::TooLong) }
}
