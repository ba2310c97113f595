//! BITOP with a bitmap as its result. It works chunk by chunk, and skips the chunks in which no source has a set bit.

use std::borrow::Cow;

use roaring::RoaringBitmap;
use seawall_base::work::Work;
use seawall_data::types::bitmap::Operation;
use seawall_data::types::module::tree::Item;

use crate::chunk::{CHUNK_BITS, CHUNK_BYTES, Chunk};
use crate::{Bitmap, Bits};

/// The work of looking for a chunk in a source.
const SEEK_UNITS: usize = 20;
/// The work of making a chunk, without that on its bits.
const MAKING_UNITS: usize = 50;
/// Combining this many bytes of a container is a unit of work.
const BYTES_PER_UNIT: usize = 16;

/// What a result may take.
#[derive(Debug)]
pub struct Allowed {
    /// Its memory.
    pub bytes: usize,
    /// The work of making it.
    pub work: Work,
}

/// The part of [`Allowed`] that a result needs more of.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Exceeded {
    /// [`Allowed::bytes`].
    Memory,
    /// [`Allowed::work`].
    Time,
}

/// Combines sources bit by bit. The result is as long as the longest. `Not` takes one source.
pub fn combine(
    operation: Operation,
    sources: &[Bits<'_>],
    allowed: &mut Allowed,
) -> Result<Bitmap, Exceeded> {
    let len_bytes = sources.iter().map(|source| source.len_bytes()).max().unwrap_or(0);
    let (mut result, count) =
        (Bitmap { len_bytes, ..Bitmap::default() }, len_bytes.div_ceil(CHUNK_BYTES as u64));
    let next = |from: u64| match operation {
        Operation::Not => (from < count).then_some(from),
        _ => sources.iter().filter_map(|source| source.next_chunk(from)).min(),
    };
    // A payload of a few bytes can declare a length whose complement fills any memory.
    if operation == Operation::Not && !allowed.work.covers((count as usize).saturating_mul(MAKING_UNITS)) {
        return Err(Exceeded::Time);
    }
    let mut from = 0;
    while let Some(number) = next(from) {
        let mut units = MAKING_UNITS;
        let parts = sources.iter().map(|source| source.chunk(number)).inspect(|it| units += units_of(it));
        let bits = combine_chunk(operation, parts, (len_bytes * 8 - number * CHUNK_BITS).min(CHUNK_BITS));
        if let Some(chunk) = Chunk::compressed(number, bits) {
            result.chunks.push(chunk);
        }
        allowed.work.begin_step(units).ok_or(Exceeded::Time)?;
        if result.chunks.memory_bytes() > allowed.bytes {
            return Err(Exceeded::Memory);
        }
        from = number + 1;
    }
    Ok(result)
}

fn units_of(bits: &RoaringBitmap) -> usize {
    SEEK_UNITS + bits.serialized_size() / BYTES_PER_UNIT
}

/// `len_bits` is the part of the chunk that lies within the result.
fn combine_chunk<'a>(
    operation: Operation,
    mut parts: impl Iterator<Item = Cow<'a, RoaringBitmap>>,
    len_bits: u64,
) -> RoaringBitmap {
    let first = parts.next().unwrap_or_default().into_owned();
    match operation {
        Operation::And => parts.fold(first, |all, part| all & &*part),
        Operation::Or => union(first, parts),
        Operation::Xor => parts.fold(first, |odd, part| odd ^ &*part),
        Operation::Not => {
            let mut all = RoaringBitmap::new();
            all.insert_range(0..len_bits as u32);
            // The library takes a bitset from runs value by value, but from another bitset word by word.
            if first.serialized_size() > CHUNK_BYTES / 8 {
                all.remove_run_compression();
            }
            all - &first
        }
        Operation::Diff => first - &union(RoaringBitmap::new(), parts),
        Operation::Diff1 => union(RoaringBitmap::new(), parts) - &first,
        Operation::AndOr => first & &union(RoaringBitmap::new(), parts),
        Operation::One => {
            let (mut any, mut several) = (first, RoaringBitmap::new());
            for part in parts {
                several |= &(&any & &*part);
                any |= &*part;
            }
            any - &several
        }
    }
}

fn union<'a>(first: RoaringBitmap, parts: impl Iterator<Item = Cow<'a, RoaringBitmap>>) -> RoaringBitmap {
    parts.fold(first, |any, part| any | &*part)
}
