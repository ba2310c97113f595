//! A run of samples in the order of time, compressed or plain.
//!
//! A chunk has a nominal size, which decides when it is full and which TS.INFO and files show. It allocates only what
//! it uses.

use std::ops::Range;

use seawall_data::dump::Reader;
use seawall_data::types::module::Fields;
use seawall_data::types::size_class;
use seawall_data::types::{Movable, Moves};

use super::gorilla::{Code, Position, low};
use crate::sample::{Sample, TIME_MAX};

/// The two counts of an `Rc`.
pub const RC_BYTES: usize = 2 * size_of::<usize>();
const PLAIN_SAMPLE_BYTES: u32 = 16;
/// A full compressed chunk that must take a late sample grows by this much.
const GROWTH_BYTES: u32 = 32;
/// The limit for loaded chunks. It keeps positions of bits within 32 bits.
const LOADED_BYTES_MAX: usize = 64 << 20;

/// Samples with rising timestamps.
#[derive(Clone, Debug)]
pub struct Chunk {
    /// Exactly the words that have used bits. All other bits are 0.
    words: Vec<u64>,
    first: Sample,
    end: Position,
    size_bytes: u32,
    is_compressed: bool,
    has_nan: bool,
}

impl Chunk {
    pub fn new(size_bytes: u32, is_compressed: bool) -> Chunk {
        let (words, first, end) = (Vec::new(), Sample::default(), Position::START);
        Chunk { words, first, end, size_bytes, is_compressed, has_nan: false }
    }

    /// An empty chunk of the same size and encoding.
    pub fn emptied(&self) -> Chunk {
        Chunk::new(self.size_bytes, self.is_compressed)
    }

    pub fn len(&self) -> usize {
        self.end.samples as usize
    }

    pub fn is_empty(&self) -> bool {
        self.end.samples == 0
    }

    pub fn first(&self) -> Sample {
        self.first
    }

    pub fn last(&self) -> Sample {
        self.end.last
    }

    pub fn size_bytes(&self) -> u32 {
        self.size_bytes
    }

    pub fn is_compressed(&self) -> bool {
        self.is_compressed
    }

    pub fn has_nan(&self) -> bool {
        self.has_nan
    }

    pub fn lies_within(&self, times: &Range<u64>) -> bool {
        times.contains(&self.first.time) && times.contains(&self.last().time)
    }

    /// What it takes behind an `Rc`.
    pub fn memory_bytes(&self) -> usize {
        size_class(RC_BYTES + size_of::<Chunk>()) + size_class(self.words.capacity() * 8)
    }

    /// The sample after a position, which moves on.
    #[inline]
    pub fn read(&self, at: &mut Position) -> Option<Sample> {
        if at.samples == self.end.samples {
            return None;
        }
        if !self.is_compressed {
            at.last =
                Sample { time: at.take(&self.words, 64), value: f64::from_bits(at.take(&self.words, 64)) };
        } else if at.samples == 0 {
            at.last = self.first;
        } else {
            at.decode(&self.words)?;
        }
        at.samples += 1;
        Some(at.last)
    }

    /// The samples after a position.
    pub fn after(&self, mut at: Position) -> impl Iterator<Item = Sample> {
        std::iter::from_fn(move || self.read(&mut at))
    }

    /// The position before the last sample, if that is a number with this time and the others need not be read for it.
    fn shortcut_to(&self, time: u64) -> Option<Position> {
        if time != self.last().time || self.last().value.is_nan() {
            return None;
        }
        if self.is_compressed {
            return self.end.previous(&self.words);
        }
        let samples = self.end.samples.checked_sub(2)?;
        let mut at = Position { bits: samples * PLAIN_SAMPLE_BYTES * 8, samples, ..Position::START };
        self.read(&mut at).map(|_| at)
    }

    /// The work of changing the sample at a time, in decoded samples.
    pub fn rewrite_units(&self, time: u64) -> usize {
        if self.shortcut_to(time).is_some() { self.words.len() / 8 } else { self.len() * 3 }
    }

    pub fn within(&self, times: Range<u64>) -> impl Iterator<Item = Sample> {
        let early = self
            .after(self.shortcut_to(times.start).unwrap_or(Position::START))
            .take_while(move |sample| sample.time < times.end);
        early.filter(move |sample| sample.time >= times.start)
    }

    /// Adds a sample that is later than all others. False if it does not fit.
    pub fn append(&mut self, sample: Sample) -> bool {
        let mut end = self.end;
        let codes = match self.is_compressed {
            true if self.is_empty() => [(0, 0); 4],
            true => end.encode(sample),
            false => [(sample.time, 64), (sample.value.to_bits(), 64), (0, 0), (0, 0)],
        };
        if end.bits + codes.iter().map(|code| code.1).sum::<u32>() > self.size_bytes * 8 {
            return false;
        }
        codes.into_iter().filter(|code| code.1 > 0).for_each(|code| self.write(&mut end.bits, code));
        if self.is_empty() {
            self.first = sample;
        }
        let undo = Some([(end.bits - self.end.bits) as u8, self.end.leading, self.end.trailing]);
        self.end = Position { last: sample, samples: end.samples + 1, undo, ..end };
        self.has_nan |= sample.value.is_nan();
        true
    }

    fn write(&mut self, bits: &mut u32, (code, width): Code) {
        let shift = *bits % 64;
        *bits += width;
        match self.words.last_mut() {
            Some(word) if shift > 0 => *word |= code << shift,
            _ => self.push(code),
        }
        if shift + width > 64 {
            self.push(code >> (64 - shift));
        }
    }

    /// Grows by size classes, and never beyond the nominal size.
    fn push(&mut self, word: u64) {
        let len = self.words.len();
        if len == self.words.capacity() {
            let bytes = size_class((len + 1) * 8).min(self.size_bytes as usize);
            self.words.reserve_exact(bytes / 8 - len);
        }
        self.words.push(word);
    }

    /// Appends samples, and raises the nominal size where they do not fit.
    pub fn extend(&mut self, samples: impl Iterator<Item = Sample>) {
        for sample in samples {
            while !self.append(sample) {
                self.size_bytes += if self.is_compressed { GROWTH_BYTES } else { PLAIN_SAMPLE_BYTES };
            }
        }
    }

    /// A chunk with the samples before a time, and the position of the others in this one. Nothing is encoded again.
    pub fn before(&self, time: u64) -> (Chunk, Position) {
        let (mut head, mut at) = (self.emptied(), Position::START);
        if let Some(end) = self.shortcut_to(time) {
            (head.first, head.end, head.has_nan, at) = (self.first, end, self.has_nan, end);
        }
        while let Some(sample) = self.read(&mut at).filter(|sample| sample.time < time) {
            (head.first, head.end) = (self.first, at);
            head.has_nan |= sample.value.is_nan();
        }
        head.words = self.words[..head.end.bits.div_ceil(64) as usize].to_vec();
        head.clear_unused_bits();
        let rest = head.end;
        (head, rest)
    }

    fn clear_unused_bits(&mut self) {
        if let (Some(word), used @ 1..) = (self.words.last_mut(), self.end.bits % 64) {
            *word = low(*word, used);
        }
    }

    /// Two chunks with half of the samples each, and little room for more.
    pub fn halves(&self) -> [Chunk; 2] {
        let (mut samples, mut halves) = (self.after(Position::START), [self.emptied(), self.emptied()]);
        halves[0].extend(samples.by_ref().take(self.len().div_ceil(2)));
        halves[1].extend(samples);
        halves.map(|half| Chunk { size_bytes: half.trimmed_bytes(), ..half })
    }

    fn trimmed_bytes(&self) -> u32 {
        let used = self.end.bits.div_ceil(8);
        match self.is_compressed {
            true if self.size_bytes - used > 1 => (used + 2).next_multiple_of(8),
            true => self.size_bytes,
            false => used,
        }
    }

    pub fn save(&self, out: &mut Fields<'_>) {
        let (first, end, size) = (self.first, self.end, u64::from(self.size_bytes));
        let (samples, values) = (u64::from(end.samples), [first.value.to_bits(), end.last.value.to_bits()]);
        let mut numbers = |numbers: &[u64]| numbers.iter().for_each(|number| out.unsigned(*number));
        if self.is_compressed {
            numbers(&[size, samples, end.bits.into(), values[0], first.time, end.last.time]);
            numbers(&[end.distance, values[1], end.leading.into(), end.trailing.into()]);
        } else {
            numbers(&[first.time, samples, size]);
        }
        let mut bytes = vec![0; self.size_bytes as usize];
        bytes.as_chunks_mut().0.iter_mut().zip(&self.words).for_each(|(to, word)| *to = word.to_le_bytes());
        out.string(&bytes);
    }

    pub fn load(from: &mut Reader<'_>, is_compressed: bool) -> Option<Chunk> {
        if is_compressed { Chunk::load_compressed(from) } else { Chunk::load_plain(from) }
    }

    fn load_plain(from: &mut Reader<'_>) -> Option<Chunk> {
        let (_first_time, samples, size) = (from.unsigned()?, from.unsigned()?, from.unsigned()?);
        let bits = samples.checked_mul(u64::from(PLAIN_SAMPLE_BYTES) * 8)?;
        Chunk::of_bytes(&from.string()?, size, bits, false)?.verified(samples, bits)
    }

    fn load_compressed(from: &mut Reader<'_>) -> Option<Chunk> {
        let mut next = || from.unsigned();
        let (size, samples, bits) = (next()?, next()?, next()?);
        let first = Sample { value: f64::from_bits(next()?), time: next()? };
        let (last_time, _distance, last_value, _window) = (next()?, next()?, next()?, (next()?, next()?));
        let chunk = Chunk { first, ..Chunk::of_bytes(&from.string()?, size, bits, true)? };
        let chunk = chunk.verified(samples, bits)?;
        let ends_alike = (chunk.last().time, chunk.last().value.to_bits()) == (last_time, last_value);
        (ends_alike || chunk.is_empty()).then_some(chunk)
    }

    fn of_bytes(bytes: &[u8], size: u64, bits: u64, is_compressed: bool) -> Option<Chunk> {
        if bytes.len() as u64 != size || !(1..=LOADED_BYTES_MAX).contains(&bytes.len()) || bits > size * 8 {
            return None;
        }
        let word = |bytes: &[u8]| bytes.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte));
        let words = bytes[..bits.div_ceil(8) as usize].chunks(8).map(word).collect();
        Some(Chunk { words, ..Chunk::new(size.next_multiple_of(8) as u32, is_compressed) })
    }

    /// Reads all samples of a loaded chunk, and takes the state of the writer from that.
    fn verified(mut self, samples: u64, bits: u64) -> Option<Chunk> {
        let (mut at, mut earliest, mut first) = (Position::START, 0, None);
        self.end.samples = u32::try_from(samples).ok()?;
        for _ in 0..samples {
            let sample = self.read(&mut at).filter(|it| (earliest..=TIME_MAX).contains(&it.time))?;
            (earliest, first) = (sample.time + 1, first.or(Some(sample)));
            self.has_nan |= sample.value.is_nan();
            if u64::from(at.bits) > bits {
                return None;
            }
        }
        (self.first, self.end) = (first.unwrap_or_default(), at);
        self.clear_unused_bits();
        (u64::from(at.bits) == bits).then_some(self)
    }
}

impl Movable for Chunk {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        self.words.defrag(moves)
    }
}
