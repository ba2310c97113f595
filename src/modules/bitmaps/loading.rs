//! Reading the form that `saving` describes, a container at a time.
//!
//! A value is malformed if its buckets or chunks are out of order, a container differs from its head, a set bit lies
//! beyond the length, or the text is not used up exactly. As in Redis, the offsets of containers are not looked at.

use seawall_data::dump::{LongString, Reader, TypeLoader, ValueBuilder};
use seawall_data::types::module::Module;

use crate::Bitmap;
use crate::chunk::{ARRAY_VALUES_MAX, CHUNK_BYTES, COOKIE, COOKIE_WITH_RUNS, Chunk};
use crate::saving::{KEY_BITS, TYPE, has_offsets};

/// Reads bitmaps.
pub const LOADER: TypeLoader = TypeLoader { value_type: &TYPE, begin: |_| Some(Box::<Builder>::default()) };

#[derive(Debug, Default)]
struct Builder {
    bitmap: Bitmap,
    /// The bytes that are left of the text; `None` before it.
    text_left: Option<usize>,
    /// The buckets that have not begun; `None` before their number.
    buckets_left: Option<u64>,
    /// The high bits of the current bucket.
    high: Option<u32>,
    /// The chunks that are left of the current bucket, the last first.
    heads: Vec<Head>,
}

/// What the head of a bucket says of a chunk.
#[derive(Clone, Copy, Debug)]
struct Head {
    number: u64,
    ones: usize,
    has_runs: bool,
}

/// A reader that does not go beyond the text.
struct Text<'r, 'a> {
    from: &'r mut Reader<'a>,
    left: usize,
}

impl<'a> Text<'_, 'a> {
    fn raw(&mut self, count: usize) -> Option<&'a [u8]> {
        self.left = self.left.checked_sub(count)?;
        self.from.raw(count)
    }

    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.raw(N)?.try_into().ok()
    }
}

impl ValueBuilder for Builder {
    fn go_on(&mut self, from: &mut Reader<'_>) -> Option<Module> {
        if self.text_left.is_none() {
            let (len_bytes, text) = from.whole(|from| {
                Some((from.length().filter(|bytes| *bytes <= Bitmap::BYTES_MAX)?, from.begin_text()?))
            })?;
            self.bitmap.len_bytes = len_bytes;
            match text {
                LongString::Follows(bytes) => self.text_left = Some(bytes),
                LongString::Whole(text) => {
                    self.text_left = Some(text.len());
                    return self.read_text(&mut Reader::new(&text));
                }
            }
        }
        self.read_text(from)
    }
}

impl Builder {
    fn read_text(&mut self, from: &mut Reader<'_>) -> Option<Module> {
        while self.buckets_left != Some(0) || !self.heads.is_empty() {
            let left = self.text_left?;
            self.text_left = Some(from.whole(|from| {
                let mut text = Text { from, left };
                self.read_unit(&mut text).map(|()| text.left)
            })?);
        }
        (self.text_left == Some(0)).then(|| Module::new(std::mem::take(&mut self.bitmap)))
    }

    /// Reads a container, the head of a bucket, or the number of buckets. It changes nothing unless it succeeds.
    fn read_unit(&mut self, text: &mut Text<'_, '_>) -> Option<()> {
        if let Some(head) = self.heads.last() {
            let chunk = read_chunk(text, *head)?;
            let is_in_order = self.bitmap.chunks.last().is_none_or(|last| last.number < chunk.number);
            let last_byte = (chunk.start() + u64::from(chunk.bits().max()?)) / 8;
            (is_in_order && last_byte < self.bitmap.len_bytes).then(|| self.bitmap.chunks.push(chunk))?;
            self.heads.pop();
        } else if let Some(buckets) = self.buckets_left {
            let high = Some(u32::from_le_bytes(text.array()?)).filter(|high| Some(*high) > self.high)?;
            (self.heads, self.high, self.buckets_left) =
                (read_heads(text, high)?, Some(high), Some(buckets - 1));
        } else {
            self.buckets_left = Some(u64::from_le_bytes(text.array()?));
        }
        Some(())
    }
}

fn read_heads(text: &mut Text<'_, '_>, high: u32) -> Option<Vec<Head>> {
    let cookie = u32::from_le_bytes(text.array()?);
    let has_runs = cookie as u16 == COOKIE_WITH_RUNS;
    let count = match cookie {
        COOKIE => Some(u32::from_le_bytes(text.array()?) as usize).filter(|count| *count <= 1 << KEY_BITS)?,
        _ if has_runs => (cookie >> 16) as usize + 1,
        _ => return None,
    };
    let flags = text.raw(if has_runs { count.div_ceil(8) } else { 0 })?;
    let (pairs, _) = text.raw(4 * count)?.as_chunks::<4>();
    text.raw(if has_offsets(count, has_runs) { 4 * count } else { 0 })?;
    let head = |(at, &[a, b, c, d]): (usize, &[u8; 4])| Head {
        number: u64::from(high) << KEY_BITS | u64::from(u16::from_le_bytes([a, b])),
        ones: usize::from(u16::from_le_bytes([c, d])) + 1,
        has_runs: flags.get(at / 8).is_some_and(|byte| byte >> (at % 8) & 1 == 1),
    };
    Some(pairs.iter().enumerate().rev().map(head).collect())
}

fn read_chunk(text: &mut Text<'_, '_>, Head { number, ones, has_runs }: Head) -> Option<Chunk> {
    if has_runs {
        let count = text.array()?;
        let runs = text.raw(4 * usize::from(u16::from_le_bytes(count)))?;
        return Chunk::of_container(number, ones, true, &[&count, runs].concat());
    }
    let container = text.raw(if ones <= ARRAY_VALUES_MAX { 2 * ones } else { CHUNK_BYTES })?;
    Chunk::of_container(number, ones, false, container)
}
