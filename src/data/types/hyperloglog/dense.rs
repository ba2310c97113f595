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

/// Raises each of `bytes` to its register. Blocks are unpacked first, so that the comparisons use vector instructions.
pub(super) fn merge_into(registers: &[u8], bytes: &mut [u8; REGISTERS]) {
    let mut block = [[0; 8]; 32];
    for (packed, bytes) in registers.as_chunks::<192>().0.iter().zip(bytes.as_chunks_mut::<256>().0) {
        block.iter_mut().zip(packed.as_chunks().0).for_each(|(eight, six)| *eight = unpack(*six));
        bytes.iter_mut().zip(block.as_flattened()).for_each(|(byte, value)| *byte = (*byte).max(*value));
    }
}

/// Gives each of eight registers a byte, by moving halves apart three times.
#[inline]
fn unpack([a, b, c, d, e, f]: [u8; 6]) -> [u8; 8] {
    let all = u64::from_le_bytes([a, b, c, d, e, f, 0, 0]);
    let fours = all & 0xFF_FFFF | all >> 24 << 32;
    let twos = fours & 0x0000_0FFF_0000_0FFF | fours << 4 & 0x0FFF_0000_0FFF_0000;
    (twos & 0x003F_003F_003F_003F | twos << 2 & 0x3F00_3F00_3F00_3F00).to_le_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merge_reads_the_same_registers_as_each() {
        let registers = Vec::from_iter((0..BYTES).map(|at| (at * at % 257) as u8));
        let mut merged = [5; REGISTERS];
        merge_into(&registers, &mut merged);
        each(&registers, |index, value| assert_eq!(merged[index], value.max(5)));
    }
}
