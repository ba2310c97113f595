//! Reads the registers of a HyperLogLog in Redis's format.

pub(super) const REGISTERS: usize = 1 << 14;
const REGISTER_BITS: usize = 6;
const HEADER_BYTES: usize = 16;

/// `None` if the string is no sound HyperLogLog.
pub(super) fn registers(string: &[u8]) -> Option<Vec<u8>> {
    match string.split_at_checked(HEADER_BYTES)? {
        ([b'H', b'Y', b'L', b'L', 0, ..], body) => dense(body),
        ([b'H', b'Y', b'L', b'L', 1, ..], body) => sparse(body),
        _ => None,
    }
}

pub(super) fn union(one: Vec<u8>, other: Vec<u8>) -> Vec<u8> {
    one.into_iter().zip(other).map(|(one, other)| one.max(other)).collect()
}

fn dense(body: &[u8]) -> Option<Vec<u8>> {
    let four = |three: &[u8]| {
        let bits = u32::from_le_bytes([three[0], three[1], three[2], 0]);
        [0, 1, 2, 3].map(|index| (bits >> (REGISTER_BITS * index)) as u8 & 0x3f)
    };
    (8 * body.len() == REGISTERS * REGISTER_BITS).then(|| body.chunks(3).flat_map(four).collect())
}

fn sparse(body: &[u8]) -> Option<Vec<u8>> {
    let (mut all, mut bytes) = (Vec::new(), body.iter().map(|byte| usize::from(*byte)));
    while let Some(code) = bytes.next() {
        let (value, repeats) = match code >> 6 {
            0 => (0, code),
            1 => (0, (code & 0x3f) << 8 | bytes.next()?),
            _ => (1 + (code >> 2 & 0x1f), code & 3),
        };
        all.resize(Some(all.len() + 1 + repeats).filter(|length| *length <= REGISTERS)?, value as u8);
    }
    (all.len() == REGISTERS).then_some(all)
}
