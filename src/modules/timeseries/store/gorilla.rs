//! The compression of samples: RedisTimeSeries's variant of Gorilla
//! (<https://www.vldb.org/pvldb/vol8/p1816-teller.pdf>). The lowest bit of a word comes first.
//!
//! | part | bits |
//! |---|---|
//! | timestamp | up to six 1s, and a 0 if fewer. Their number selects the width of the change of the distance |
//! | the same value | `0` |
//! | another value, xor the previous | `1 0` and the bits within the window |
//! | another value, with a new window | `1 1`, the leading zeros (5 bits), the width minus 1 (6 bits), and the bits |

use crate::sample::Sample;

const TIME_WIDTHS: [u32; 7] = [0, 5, 8, 11, 15, 32, 64];
const LEADING_BITS: u32 = 5;
const WIDTH_BITS: u32 = 6;

/// A number, and how many of its low bits are written.
pub type Code = (u64, u32);

/// The state of a reader or a writer after some samples of a chunk.
#[derive(Clone, Copy, Debug)]
pub struct Position {
    pub last: Sample,
    /// The time between the last two samples.
    pub distance: u64,
    pub bits: u32,
    pub samples: u32,
    /// The zeros above the window.
    pub leading: u8,
    /// The zeros below the window.
    pub trailing: u8,
    /// The number of bits of the last sample, and `leading` and `trailing` before it. Only a writer knows them.
    pub undo: Option<[u8; 3]>,
}

impl Position {
    pub const START: Position = Position {
        last: Sample { time: 0, value: 0.0 },
        distance: 0,
        bits: 0,
        samples: 0,
        leading: 32,
        trailing: 32,
        undo: None,
    };

    /// The codes of a later sample. Moves on in all but `bits` and `samples`.
    pub fn encode(&mut self, sample: Sample) -> [Code; 4] {
        let distance = sample.time - self.last.time;
        let [class, change] = encode_change(distance.wrapping_sub(self.distance) as i64);
        let [head, body] = self.encode_value(sample.value.to_bits() ^ self.last.value.to_bits());
        (self.last, self.distance) = (sample, distance);
        [class, change, head, body]
    }

    fn encode_value(&mut self, xor: u64) -> [Code; 2] {
        if xor == 0 {
            return [(0, 1), (0, 0)];
        }
        let (leading, trailing) = (xor.leading_zeros().min(31), xor.trailing_zeros());
        let width = 64 - leading - trailing;
        let is_within = leading >= self.leading.into() && trailing >= self.trailing.into();
        if is_within && self.width() < LEADING_BITS + WIDTH_BITS + width {
            return [(0b01, 2), (xor >> self.trailing, self.width())];
        }
        (self.leading, self.trailing) = (leading as u8, trailing as u8);
        let head = 0b11 | leading << 2 | (width - 1) << (2 + LEADING_BITS);
        [(head.into(), 2 + LEADING_BITS + WIDTH_BITS), (xor >> trailing, width)]
    }

    fn width(&self) -> u32 {
        64 - u32::from(self.leading + self.trailing)
    }

    /// The position before the last sample, if it is known and not the start.
    pub fn previous(&self, words: &[u64]) -> Option<Position> {
        let [width, leading, trailing] = self.undo.filter(|_| self.samples > 1)?;
        let (bits, samples) = (self.bits - u32::from(width), self.samples - 1);
        let blank = Position { bits, samples, leading, trailing, ..Position::START };
        // Decoding from zeros gives the change of the distance, and the xor of the values.
        let mut change = blank;
        change.decode(words)?;
        let value = f64::from_bits(self.last.value.to_bits() ^ change.last.value.to_bits());
        let last = Sample { time: self.last.time - self.distance, value };
        Some(Position { last, distance: self.distance.wrapping_sub(change.distance), ..blank })
    }

    /// Reads the next sample into `last`. `None` if the bits are malformed.
    #[inline]
    pub fn decode(&mut self, words: &[u64]) -> Option<()> {
        let class = peek(words, self.bits).trailing_ones().min(6);
        self.bits += (class + 1).min(6);
        if class > 0 {
            let width = TIME_WIDTHS[class as usize];
            let change = (self.take(words, width) << (64 - width)) as i64 >> (64 - width);
            self.distance = self.distance.wrapping_add_signed(change);
        }
        self.last.time = self.last.time.wrapping_add(self.distance);
        self.last.value = f64::from_bits(self.last.value.to_bits() ^ self.decode_xor(words)?);
        Some(())
    }

    #[inline]
    fn decode_xor(&mut self, words: &[u64]) -> Option<u64> {
        let head = peek(words, self.bits);
        self.bits += 1 + (head & 1) as u32;
        if head & 1 == 0 {
            return Some(0);
        }
        if head & 2 != 0 {
            let (leading, width) =
                (low(head >> 2, LEADING_BITS), low(head >> (2 + LEADING_BITS), WIDTH_BITS) + 1);
            (self.leading, self.trailing) = (leading as u8, 64_u64.checked_sub(leading + width)? as u8);
            self.bits += LEADING_BITS + WIDTH_BITS;
        }
        Some(self.take(words, self.width()) << self.trailing)
    }

    #[inline]
    pub fn take(&mut self, words: &[u64], width: u32) -> u64 {
        self.bits += width;
        low(peek(words, self.bits - width), width)
    }
}

fn encode_change(change: i64) -> [Code; 2] {
    let needed = if change == 0 { 0 } else { 65 - (change ^ (change >> 63)).leading_zeros() };
    let class = TIME_WIDTHS.iter().take_while(|width| **width < needed).count();
    let (ones, width) = (class as u32, TIME_WIDTHS[class]);
    [((1 << ones) - 1, (ones + 1).min(6)), (low(change as u64, width), width)]
}

/// The lowest `width` bits.
#[inline]
pub fn low(bits: u64, width: u32) -> u64 {
    bits & !u64::MAX.unbounded_shl(width)
}

/// The 64 bits from this one on. Zeros follow the words.
#[inline]
fn peek(words: &[u64], bit: u32) -> u64 {
    let (index, shift) = (bit as usize / 64, bit % 64);
    let word = |index: usize| words.get(index).copied().unwrap_or(0);
    word(index) >> shift | word(index + 1).unbounded_shl(64 - shift)
}
