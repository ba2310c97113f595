//! LZF: fast compression, for the inner nodes of lists and for long strings in RDB files.
//!
//! Compressed data is a sequence of steps. If the first byte of a step is below 32, that many plain bytes
//! plus one follow. Otherwise the step repeats earlier bytes. The upper three bits of its first byte are the
//! length minus two. If they are 7, the next byte is added to the length. The lower five bits, followed by
//! the last byte of the step, are the distance minus one. So a repetition is 3 to 264 bytes long, and begins
//! at most 8192 bytes back.
//!
//! Source of the format: Marc Lehmann, liblzf 3.6.

use std::hint::select_unpredictable;

/// In RDB files this byte precedes the two lengths of a compressed text.
pub(crate) const RDB_CODE: u8 = 0xC3;

const LITERALS_MAX: usize = 32;
/// A repetition of three bytes would save nothing between plain bytes.
const REPEAT_MIN: usize = 4;
const REPEAT_MAX: usize = 264;
pub(crate) const DISTANCE_MAX: usize = 1 << 13;
const HASH_BITS: u32 = 13;
/// After so many plain bytes in a row, the search for a repetition only looks at every few positions.
const SEARCHED_BYTES: usize = 128;
const SPARSE_STEP: usize = 5;
/// A limit for how many bytes of text each compressed byte can produce.
pub(crate) const GROWTH_MAX: usize = REPEAT_MAX / 3 + 1;

/// Compresses a text. `None` if the result would take more than `bytes_max` bytes.
pub fn compress(text: &[u8], bytes_max: usize) -> Option<Vec<u8>> {
    let mut out = Vec::with_capacity(bytes_max.min(text.len()));
    Compressor::default().append(text, bytes_max, &mut out).then_some(out)
}

/// Compresses texts one after the other. It reuses its table, which is expensive to create.
pub struct Compressor {
    /// For each hash of four bytes, the position where they were last seen, plus one. Positions count
    /// through all texts so far, as if they were one.
    seen: Box<[u32; 1 << HASH_BITS]>,
    /// The total length of the earlier texts. Positions up to here belong to them and are ignored.
    before: u32,
}

impl Default for Compressor {
    fn default() -> Compressor {
        Compressor { seen: Box::new([0; 1 << HASH_BITS]), before: 0 }
    }
}

impl Compressor {
    /// Appends the compressed form of a text if it takes at most `bytes_max` bytes. Otherwise appends nothing
    /// and returns false.
    pub fn append(&mut self, text: &[u8], bytes_max: usize, out: &mut Vec<u8>) -> bool {
        // Positions are 32-bit numbers. No text that is compressed here is nearly as long as 4 GiB.
        let Ok(length) = u32::try_from(text.len()) else { return false };
        if self.before.checked_add(length).is_none() {
            self.seen.fill(0);
            self.before = 0;
        }
        let start = out.len();
        let fits = self.steps(text, start.saturating_add(bytes_max), out);
        self.before += length;
        if !fits {
            out.truncate(start);
        }
        fits
    }

    /// Appends the steps for a text. Returns false if `out` would become longer than `end_max`. Some steps
    /// may have been appended then.
    fn steps(&mut self, text: &[u8], end_max: usize, out: &mut Vec<u8>) -> bool {
        let mut plain_from = 0;
        while let Some((at, distance)) = self.find_repeat(text, plain_from) {
            if out.len() + (at - plain_from) > end_max {
                return false;
            }
            let length = common_length(&text[at - distance..], &text[at..text.len().min(at + REPEAT_MAX)]);
            write_plain(out, &text[plain_from..], at - plain_from);
            write_repeat(out, distance, length);
            plain_from = at + length;
            // The bytes at the end of a repetition are often the beginning of the next one.
            if let Some(four) = four_at(text, plain_from - 2) {
                self.note(four, plain_from - 2);
            }
        }
        let rest = &text[plain_from..];
        if out.len() + rest.len() <= end_max {
            write_plain(out, rest, rest.len());
            return out.len() <= end_max;
        }
        false
    }

    /// The position and the distance of the next repetition from `from` on.
    #[inline(always)]
    fn find_repeat(&mut self, text: &[u8], from: usize) -> Option<(usize, usize)> {
        let sparse_from = from + SEARCHED_BYTES;
        let near = text[from..].windows(REPEAT_MIN).take(SEARCHED_BYTES).zip(from..);
        let far = || {
            text.get(sparse_from..)
                .unwrap_or_default()
                .windows(REPEAT_MIN)
                .zip(sparse_from..)
                .step_by(SPARSE_STEP)
        };
        self.first_repeat(text, near).or_else(|| self.first_repeat(text, far()))
    }

    #[inline(always)]
    fn first_repeat<'t>(
        &mut self,
        text: &[u8],
        places: impl Iterator<Item = (&'t [u8], usize)>,
    ) -> Option<(usize, usize)> {
        for (four, at) in places {
            let four = four_at(four, 0)?;
            let distance = self.note(four, at);
            // Whether the bytes were seen within reach cannot be predicted, so it is no branch of its own.
            let is_near = distance <= at.min(DISTANCE_MAX);
            let earlier = four_at(text, select_unpredictable(is_near, at.wrapping_sub(distance), 0))?;
            if (earlier ^ four) | u32::from(!is_near) == 0 {
                return Some((at, distance));
            }
        }
        None
    }

    /// Remembers that four bytes stand at `at`. Returns the distance to the last ones with their hash, which is
    /// more than `at` if there were none in this text.
    #[inline(always)]
    fn note(&mut self, four: u32, at: usize) -> usize {
        let slot = (four.wrapping_mul(0x9E37_79B1) >> (32 - HASH_BITS)) as usize;
        let place = self.before + at as u32 + 1;
        (place - std::mem::replace(&mut self.seen[slot], place)) as usize
    }
}

#[inline(always)]
fn four_at(text: &[u8], at: usize) -> Option<u32> {
    text.get(at..)?.first_chunk().copied().map(u32::from_le_bytes)
}

/// The number of bytes at the start in which both are alike. The first [`REPEAT_MIN`] are known to be, and
/// `earlier` is the longer one.
#[inline(always)]
fn common_length(earlier: &[u8], later: &[u8]) -> usize {
    let mut length = REPEAT_MIN;
    while let (Some(one), Some(other)) = (earlier[length..].first_chunk(), later[length..].first_chunk()) {
        match u64::from_le_bytes(*one) ^ u64::from_le_bytes(*other) {
            0 => length += 8,
            bits => return length + bits.trailing_zeros() as usize / 8,
        }
    }
    length + earlier[length..].iter().zip(&later[length..]).take_while(|(one, other)| one == other).count()
}

/// Appends the first `count` bytes of `text` as plain ones.
#[inline(always)]
fn write_plain(out: &mut Vec<u8>, text: &[u8], count: usize) {
    if let (Some(window), 0..=LITERALS_MAX) = (text.first_chunk::<LITERALS_MAX>(), count) {
        // A copy of fixed size needs no function call.
        let end = out.len() + count + usize::from(count > 0);
        out.push((count as u8).wrapping_sub(1));
        out.extend_from_slice(window);
        return out.truncate(end);
    }
    for part in text[..count].chunks(LITERALS_MAX) {
        out.push(part.len() as u8 - 1);
        out.extend_from_slice(part);
    }
}

#[inline(always)]
fn write_repeat(out: &mut Vec<u8>, distance: usize, length: usize) {
    let (length, distance) = (length - 2, distance - 1);
    let (head, low, is_long) = ((length.min(7) << 5 | distance >> 8) as u8, distance as u8, length >= 7);
    let end = out.len() + 2 + usize::from(is_long);
    out.extend_from_slice(&[head, select_unpredictable(is_long, length.wrapping_sub(7) as u8, low), low]);
    out.truncate(end);
}

/// Decompresses a text of this length. `None` if `packed` is not its compressed form.
pub fn decompress(packed: &[u8], length: usize) -> Option<Vec<u8>> {
    let mut text = Vec::new();
    decompress_into(packed, length, &mut text).then_some(text)
}

/// Decompresses a text of this length into a buffer, whose contents are replaced. Returns false if `packed`
/// is not the compressed form of such a text.
pub fn decompress_into(packed: &[u8], length: usize, text: &mut Vec<u8>) -> bool {
    text.clear();
    decompress_onto(packed, length, text)
}

/// Like [`decompress_into`], but appends the text, or nothing.
pub(crate) fn decompress_onto(packed: &[u8], length: usize, out: &mut Vec<u8>) -> bool {
    if length > packed.len().saturating_mul(GROWTH_MAX) {
        return false;
    }
    let (start, mut rest, mut filled) = (out.len(), packed, 0);
    out.resize(start + length, 0);
    let text = &mut out[start..];
    while let Some((after, end)) = step(rest, text, filled) {
        (rest, filled) = (after, end);
    }
    let is_whole = rest.is_empty() && filled == length;
    out.truncate(if is_whole { start + length } else { start });
    is_whole
}

/// The first step has nothing to repeat.
pub(crate) fn may_begin(packed: &[u8]) -> bool {
    packed.first().is_some_and(|head| usize::from(*head) < LITERALS_MAX)
}

/// Appends the text of the complete steps at the start of `packed`, until it has `wanted` bytes. `text` must end with
/// the last [`DISTANCE_MAX`] bytes before it. Returns the number of bytes used, or `None` if a step is malformed.
pub(crate) fn decompress_more(packed: &[u8], wanted: usize, text: &mut Vec<u8>) -> Option<usize> {
    let (mut rest, mut filled, end) = (packed, text.len(), text.len() + wanted);
    text.resize(end + REPEAT_MAX, 0);
    while filled < end && rest.first().is_some_and(|head| step_bytes(*head) <= rest.len()) {
        (rest, filled) = step(rest, text, filled)?;
    }
    text.truncate(filled);
    Some(packed.len() - rest.len())
}

/// The length of the step that begins with this byte.
fn step_bytes(head: u8) -> usize {
    match head >> 5 {
        0 => usize::from(head) + 2,
        7 => 3,
        _ => 2,
    }
}

/// Decodes one step into `text`. Returns the remaining input, and up to where the text is filled then. `None`
/// if there is no step left or it is malformed.
#[inline]
fn step<'a>(packed: &'a [u8], text: &mut [u8], filled: usize) -> Option<(&'a [u8], usize)> {
    let (&head, rest) = packed.split_first()?;
    let head = usize::from(head);
    if head < LITERALS_MAX {
        let end = filled + head + 1;
        // Copies 32 bytes if there is space, even if fewer are needed. A copy of fixed size needs no function
        // call. Later steps overwrite the surplus.
        match (rest.first_chunk::<LITERALS_MAX>(), text[filled..].first_chunk_mut::<LITERALS_MAX>()) {
            (Some(from), Some(to)) => *to = *from,
            _ => text.get_mut(filled..end)?.copy_from_slice(rest.get(..head + 1)?),
        }
        return Some((&rest[head + 1..], end));
    }
    let (more, rest) = if head >> 5 == 7 { rest.split_first()? } else { (&0, rest) };
    let (&low, rest) = rest.split_first()?;
    let length = (head >> 5) + usize::from(*more) + 2;
    let from = filled.checked_sub(((head & 0x1F) << 8 | usize::from(low)) + 1)?;
    if length > text.len() - filled {
        return None;
    }
    repeat(text, filled, from, length);
    Some((rest, filled + length))
}

/// How many bytes of a repetition are copied at once.
const PIECE: usize = 16;

/// Copies `length` bytes from an earlier position to the end of the filled part. The ranges may overlap. Then
/// the copied bytes are repeated.
#[inline]
fn repeat(text: &mut [u8], filled: usize, from: usize, length: usize) {
    let (end, distance) = (filled + length, filled - from);
    let mut at = filled;
    if distance >= PIECE && end + PIECE <= text.len() {
        // The last copy may write too many bytes. Later steps overwrite them.
        while at < end {
            text.copy_within(at - distance..at - distance + PIECE, at);
            at += PIECE;
        }
        return;
    }
    while at < end {
        // Each round doubles the number of bytes that can be copied at once.
        let part = (at - from).min(end - at);
        text.copy_within(from..from + part, at);
        at += part;
    }
}

#[cfg(test)]
mod tests {
    use super::{Compressor, compress, decompress};
    use proptest::collection::vec;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn texts_come_back(parts in vec((vec(any::<u8>(), 0..12), 0..50_usize), 0..40)) {
            let text: Vec<u8> = parts.iter().flat_map(|(part, times)| part.repeat(*times)).collect();
            let packed = compress(&text, usize::MAX).expect("no limit");
            prop_assert_eq!(decompress(&packed, text.len()), Some(text.clone()));
            prop_assert_eq!(decompress(&packed, text.len() + 1), None);
            prop_assert_eq!(compress(&text, packed.len()), Some(packed.clone()));
            if let Some(less) = packed.len().checked_sub(1) {
                prop_assert_eq!(compress(&text, less), None);
            }
        }

        #[test]
        fn texts_before_do_not_matter(texts in vec(vec(0..3_u8, 0..200), 1..6), before in prop_oneof![Just(0), (u32::MAX - 500)..=u32::MAX], room in 0..100_usize) {
            let mut compressor = Compressor { before, ..Compressor::default() };
            let mut out = Vec::new();
            for text in texts {
                let start = out.len();
                let fits = compressor.append(&text, room, &mut out);
                prop_assert_eq!(fits.then(|| out[start..].to_vec()), compress(&text, room));
                prop_assert!(fits || out.len() == start);
            }
        }

        #[test]
        fn any_bytes_are_refused_or_give_the_length(packed in vec(any::<u8>(), 0..60), length in 0..400_usize) {
            prop_assert!(decompress(&packed, length).is_none_or(|text| text.len() == length));
        }
    }

    #[test]
    fn the_longest_repetition_and_distance_are_used() {
        let mut text = b"abcdefgh".to_vec();
        text.extend([0; 8184]);
        text.extend_from_slice(b"abcdefgh");
        let packed = compress(&text, usize::MAX).expect("no limit");
        assert!(packed.ends_with(&[6 << 5 | 0x1F, 0xFF]), "a distance of 8192");
        let packed = compress(&[b'x'; 265], 5).expect("one byte and one repetition");
        assert_eq!(packed, [0, b'x', 0xE0, 255, 0]);
    }

    /// Taken from the `DUMP` of such a string by redis-server 7.0.15.
    #[test]
    fn what_redis_has_compressed_is_read() {
        let text =
            ["abc".repeat(40).as_str(), "hello world, hello world; ", &"z".repeat(300), "tail"].concat();
        let packed = [
            b"\x03abca\xE0\x6B\x02\x0Chello world, \xE0\x02\x0C".as_slice(),
            b"\x02; z\xE0\xFF\x00\xE0\x1A\x00\x03tail",
        ];
        assert_eq!(decompress(&packed.concat(), 450), Some(text.into_bytes()));
    }

    #[test]
    fn a_length_beyond_all_growth_takes_no_memory() {
        assert_eq!(decompress(&[0xFF; 10], usize::MAX), None);
    }
}
