//! Strings as sequences of bits, and as integers of any width (BITCOUNT, BITOP, BITFIELD and others).
//!
//! Bit 0 is the highest bit of the first byte. Beyond its end, a string reads as zero bits.

use std::ops::RangeInclusive;

/// The number of set bits.
pub fn count(bytes: &[u8]) -> u64 {
    let (words, rest) = bytes.as_chunks::<8>();
    let whole: u64 = words.iter().map(|word| u64::from(u64::from_ne_bytes(*word).count_ones())).sum();
    whole + rest.iter().map(|byte| u64::from(byte.count_ones())).sum::<u64>()
}

/// The number of set bits in a range of bits, which must lie within the string.
pub fn count_bits(bytes: &[u8], bits: RangeInclusive<u64>) -> u64 {
    let (first, last) = (*bits.start(), *bits.end());
    let whole = &bytes[(first / 8) as usize..=(last / 8) as usize];
    let before = head(bytes, first);
    let behind = u64::from((bytes[(last / 8) as usize] & tail_mask(last)).count_ones());
    count(whole) - before - behind
}

/// The number of set bits before a bit, within its byte.
fn head(bytes: &[u8], bit: u64) -> u64 {
    let mask = !(0xFF_u8 >> (bit % 8));
    u64::from((bytes[(bit / 8) as usize] & mask).count_ones())
}

/// A mask for the bits after a bit, within its byte.
fn tail_mask(bit: u64) -> u8 {
    (0x7F_u16 >> (bit % 8)) as u8
}

/// The first bit with this value in a range of bits, which must lie within the string.
pub fn find(bytes: &[u8], value: bool, bits: RangeInclusive<u64>) -> Option<u64> {
    let (first, last) = (*bits.start(), *bits.end());
    let skipped = if value { 0 } else { 0xFF };
    let mut at = first;
    while at <= last {
        let byte = bytes[(at / 8) as usize];
        if at % 8 == 0 && byte == skipped {
            let rest = &bytes[(at / 8) as usize..=(last / 8) as usize];
            at += 8 * run(rest, skipped) as u64;
            continue;
        }
        if (byte >> (7 - at % 8) & 1 == 1) == value {
            return Some(at);
        }
        at += 1;
    }
    None
}

/// The number of bytes at the beginning that are equal to `byte`.
fn run(bytes: &[u8], byte: u8) -> usize {
    let (words, _) = bytes.as_chunks::<8>();
    let whole = 8 * words.iter().take_while(|word| **word == [byte; 8]).count();
    whole + bytes[whole..].iter().take_while(|other| **other == byte).count()
}

/// The bit at an offset.
pub fn get(bytes: &[u8], offset: u64) -> bool {
    let byte = usize::try_from(offset / 8).ok().and_then(|at| bytes.get(at));
    byte.is_some_and(|byte| byte >> (7 - offset % 8) & 1 == 1)
}

/// Sets the bit at an offset, which must lie within the string. Returns its old value.
pub fn set(bytes: &mut [u8], offset: u64, value: bool) -> bool {
    let byte = &mut bytes[(offset / 8) as usize];
    let mask = 0x80 >> (offset % 8);
    let old = *byte & mask != 0;
    *byte = if value { *byte | mask } else { *byte & !mask };
    old
}

/// The operations of BITOP.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs)] // the first four names explain themselves
pub enum Operation {
    And,
    Or,
    Xor,
    Not,
    /// Bits that are set in the first string, but in none of the others.
    Diff,
    /// Bits that are set in at least one of the others, but not in the first string.
    Diff1,
    /// Bits that are set in the first string and in at least one of the others.
    AndOr,
    /// Bits that are set in exactly one string.
    One,
}

/// Combines strings bit by bit. `length` must be that of the longest string, and the result has the same
/// length. `Not` takes one string.
pub fn combine<'s>(
    operation: Operation,
    mut sources: impl Iterator<Item = &'s [u8]>,
    length: usize,
) -> Vec<u8> {
    match operation {
        Operation::Diff | Operation::Diff1 | Operation::AndOr => {
            let first = sources.next().unwrap_or_default();
            return against(operation, first, combine(Operation::Or, sources, length));
        }
        Operation::One => return exactly_one(sources, length),
        Operation::And | Operation::Or | Operation::Xor | Operation::Not => {}
    }
    let mut result = sources.next().unwrap_or_default().to_vec();
    result.resize(length, 0);
    if operation == Operation::Not {
        result.iter_mut().for_each(|byte| *byte = !*byte);
    }
    for source in sources {
        let (both, rest) = result.split_at_mut(source.len());
        let pairs = both.iter_mut().zip(source);
        match operation {
            Operation::And => {
                pairs.for_each(|(byte, other)| *byte &= other);
                rest.fill(0);
            }
            Operation::Or => pairs.for_each(|(byte, other)| *byte |= other),
            Operation::Xor => pairs.for_each(|(byte, other)| *byte ^= other),
            _ => {}
        }
    }
    result
}

/// Combines the first string with the bits that are set in any of the others. The first string must not be
/// longer than `others`.
fn against(operation: Operation, first: &[u8], mut others: Vec<u8>) -> Vec<u8> {
    let (both, rest) = others.split_at_mut(first.len());
    let pairs = both.iter_mut().zip(first);
    match operation {
        Operation::Diff1 => pairs.for_each(|(byte, first)| *byte &= !first),
        Operation::Diff => {
            pairs.for_each(|(byte, first)| *byte = first & !*byte);
            rest.fill(0);
        }
        _ => {
            pairs.for_each(|(byte, first)| *byte &= first);
            rest.fill(0);
        }
    }
    others
}

fn exactly_one<'s>(sources: impl Iterator<Item = &'s [u8]>, length: usize) -> Vec<u8> {
    let (mut some, mut several) = (vec![0; length], vec![0; length]);
    for source in sources {
        for ((some, several), byte) in some.iter_mut().zip(&mut several).zip(source) {
            *several |= *some & byte;
            *some |= byte;
        }
    }
    some.iter_mut().zip(&several).for_each(|(some, several)| *some &= !several);
    some
}

/// The type of an integer in BITFIELD.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Field {
    /// Whether the integer is signed (two's complement).
    pub signed: bool,
    /// The width: 1 to 64 bits if signed, otherwise 1 to 63.
    pub bits: u32,
}

/// What to do with a number that does not fit its field: the OVERFLOW option of BITFIELD.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs)] // the names are those of BITFIELD
pub enum Overflow {
    Wrap,
    Saturate,
    Fail,
}

impl Field {
    /// The smallest and the greatest number that the field can hold.
    fn bounds(self) -> (i128, i128) {
        match self.signed {
            true => (-(1 << (self.bits - 1)), (1 << (self.bits - 1)) - 1),
            false => (0, (1 << self.bits) - 1),
        }
    }

    /// The number that the low bits of `raw` encode.
    fn of_bits(self, raw: u64) -> i64 {
        let unused = 64 - self.bits;
        if self.signed { (raw << unused) as i64 >> unused } else { (raw << unused >> unused) as i64 }
    }

    /// Reads the number at a bit offset.
    pub fn read(self, bytes: &[u8], offset: u64) -> i64 {
        let (mut window, end) = (0_u128, offset + u64::from(self.bits));
        let last = (end - 1) / 8;
        for at in offset / 8..=last {
            let byte = usize::try_from(at).ok().and_then(|at| bytes.get(at));
            window = window << 8 | u128::from(byte.copied().unwrap_or(0));
        }
        self.of_bits((window >> ((last + 1) * 8 - end)) as u64)
    }

    /// Writes a number at a bit offset. The string must be long enough.
    pub fn write(self, bytes: &mut [u8], offset: u64, number: i64) {
        for bit in 0..self.bits {
            set(bytes, offset + u64::from(bit), number >> (self.bits - 1 - bit) & 1 == 1);
        }
    }

    /// Makes a number fit the field. `None` if it does not fit and `overflow` is `Fail`. For an unsigned
    /// field, the 64 bits of `number` are taken as an unsigned number.
    pub fn fit(self, number: i64, overflow: Overflow) -> Option<i64> {
        let number = if self.signed { i128::from(number) } else { i128::from(number as u64) };
        self.fit_wide(number, overflow)
    }

    /// Adds an increment to the number in the field. `None` if the sum does not fit and `overflow` is `Fail`.
    pub fn add(self, number: i64, increment: i64, overflow: Overflow) -> Option<i64> {
        self.fit_wide(i128::from(number) + i128::from(increment), overflow)
    }

    fn fit_wide(self, number: i128, overflow: Overflow) -> Option<i64> {
        let (least, greatest) = self.bounds();
        match overflow {
            _ if (least..=greatest).contains(&number) => Some(number as i64),
            Overflow::Wrap => Some(self.of_bits(number as u64)),
            Overflow::Saturate => Some(number.clamp(least, greatest) as i64),
            Overflow::Fail => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    fn bits(bytes: &[u8]) -> Vec<bool> {
        (0..bytes.len() as u64 * 8).map(|bit| get(bytes, bit)).collect()
    }

    proptest! {
        #[test]
        fn counting_and_finding_agree_with_single_bits(
            bytes in vec(prop_oneof![Just(0_u8), Just(0xFF), any::<u8>()], 1..40),
            ends in any::<(u64, u64)>(),
            value: bool,
        ) {
            let (a, b) = (ends.0 % (bytes.len() as u64 * 8), ends.1 % (bytes.len() as u64 * 8));
            let (first, last) = (a.min(b), a.max(b));
            let part = &bits(&bytes)[first as usize..=last as usize];
            prop_assert_eq!(count_bits(&bytes, first..=last), part.iter().filter(|bit| **bit).count() as u64);
            let found = part.iter().position(|bit| *bit == value).map(|at| first + at as u64);
            prop_assert_eq!(find(&bytes, value, first..=last), found);
        }

        #[test]
        fn combining_agrees_with_single_bits(sources in vec(vec(any::<u8>(), 0..20), 2..5)) {
            let length = sources.iter().map(Vec::len).max().unwrap_or(0);
            let set = |source: &Vec<u8>, bit: u64| get(source, bit);
            for (operation, expected) in [
                (Operation::And, (|first, others, all| first && others == all) as fn(bool, usize, usize) -> bool),
                (Operation::Or, |first, others, _| first || others > 0),
                (Operation::Xor, |first, others, _| (usize::from(first) + others) % 2 == 1),
                (Operation::Diff, |first, others, _| first && others == 0),
                (Operation::Diff1, |first, others, _| !first && others > 0),
                (Operation::AndOr, |first, others, _| first && others > 0),
                (Operation::One, |first, others, _| usize::from(first) + others == 1),
            ] {
                let result = combine(operation, sources.iter().map(Vec::as_slice), length);
                prop_assert_eq!(result.len(), length);
                for bit in 0..length as u64 * 8 {
                    let others = sources[1..].iter().filter(|source| set(source, bit)).count();
                    let wanted = expected(set(&sources[0], bit), others, sources.len() - 1);
                    prop_assert_eq!(get(&result, bit), wanted, "{:?}, bit {}", operation, bit);
                }
            }
        }

        #[test]
        fn a_field_reads_what_was_written(
            mut bytes in vec(any::<u8>(), 20),
            offset in 0..90_u64,
            (signed, bits) in prop_oneof![(Just(true), 1..=64_u32), (Just(false), 1..=63_u32)],
            number: i64,
        ) {
            let field = Field { signed, bits };
            let before = super::tests::bits(&bytes);
            let fitted = field.fit(number, Overflow::Wrap).expect("wrapped");
            field.write(&mut bytes, offset, fitted);
            prop_assert_eq!(field.read(&bytes, offset), fitted);
            let after = super::tests::bits(&bytes);
            let field = offset as usize..offset as usize + bits as usize;
            prop_assert!((0..160).all(|bit| field.contains(&bit) || before[bit] == after[bit]));
        }
    }
}
