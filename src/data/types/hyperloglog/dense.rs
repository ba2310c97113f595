//! The dense form of registers: six bits each, beginning with the lowest bits of the first byte.

use super::hash::REGISTERS;

/// The bytes that all registers take.
pub(super) const BYTES: usize = REGISTERS * 6 / 8;
const MASK: u16 = 0x3F;

/// Raises a register to a value, if it is lower. Returns true if it was.
pub(super) fn raise(registers: &mut [u8], index: usize, value: u8) -> bool {
    let (at, shift) = (index * 6 / 8, index * 6 % 8);
    // The last register ends in the last byte, so no byte follows.
    let high = registers.get(at + 1).copied().unwrap_or(0);
    let pair = u16::from_le_bytes([registers[at], high]);
    if (pair >> shift & MASK) as u8 >= value {
        return false;
    }
    let [low, high] = (pair & !(MASK << shift) | u16::from(value) << shift).to_le_bytes();
    registers[at] = low;
    if let Some(next) = registers.get_mut(at + 1) {
        *next = high;
    }
    true
}

/// Calls `each` with the index and value of every register.
pub(super) fn each(registers: &[u8], mut each: impl FnMut(usize, u8)) {
    let (threes, _) = registers.as_chunks::<3>();
    for (three, [a, b, c]) in threes.iter().enumerate() {
        let four = u32::from_le_bytes([*a, *b, *c, 0]);
        for part in 0..4 {
            each(three * 4 + part, (four >> (6 * part) & u32::from(MASK)) as u8);
        }
    }
}
