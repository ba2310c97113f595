//! The chunks of a HyperLogLog. A payload has 64 registers in the dense form. Concurrent ones join by the higher register.
//!
//! A sparse sketch has other bytes if its registers were raised in another order. Servers with the same cells must have
//! the same string, so a region keeps one form for each set of registers ([`normalize`]).

use std::borrow::Cow;

use seawall_data::keyspace::hyperloglog::{self, REGISTERS};

use super::codec::Buffer;

pub const CHUNK_BYTES: usize = 48;
pub const CHUNKS: usize = DENSE_BYTES / CHUNK_BYTES;
const CHUNK_REGISTERS: usize = REGISTERS / CHUNKS;
const DENSE_BYTES: usize = REGISTERS * 6 / 8;

/// Both say that no count is stored.
const DENSE_HEADER: &[u8; 16] = b"HYLL\0\0\0\0\0\0\0\0\0\0\0\x80";
const SPARSE_HEADER: &[u8; 16] = b"HYLL\x01\0\0\0\0\0\0\0\0\0\0\x80";
/// A sparse sketch has at most this many bytes, as by default in Redis, and as many registers that are not zero.
const SPARSE_MAX: usize = 3000;

/// Four registers share three bytes.
fn unpack(three: &[u8]) -> [u8; 4] {
    let bits = u32::from_le_bytes([three[0], three[1], three[2], 0]);
    std::array::from_fn(|at| (bits >> (6 * at) & 0x3f) as u8)
}

fn raise(dense: &mut [u8], index: usize, value: u8) {
    let three = &mut dense[index / 4 * 3..][..3];
    let mut four = unpack(three);
    four[index % 4] = four[index % 4].max(value);
    let bits = four.iter().rfold(0, |bits, value| bits << 6 | u32::from(*value));
    three.copy_from_slice(&bits.to_le_bytes()[..3]);
}

/// The registers that are not zero, each with its index.
fn raised(dense: &[u8]) -> impl Iterator<Item = (usize, u8)> {
    let used = dense.as_chunks::<12>().0.iter().enumerate().filter(|(_, bytes)| **bytes != [0; 12]);
    used.flat_map(|(at, bytes)| (16 * at..).zip(bytes.chunks(3).flat_map(unpack)))
        .filter(|(_, value)| *value > 0)
}

pub fn join<'p>(payloads: impl Iterator<Item = &'p [u8]>) -> Buffer {
    let mut joined = [0; CHUNK_BYTES];
    payloads.flat_map(raised).for_each(|(index, value)| raise(&mut joined, index % CHUNK_REGISTERS, value));
    Buffer::from(&joined)
}

/// All registers of a string in the dense form. `None` if it is no sketch, or a corrupted one.
pub fn registers(sketch: &[u8]) -> Option<Cow<'_, [u8]>> {
    if hyperloglog::is_sketch(sketch).then(|| hyperloglog::is_dense(sketch))? {
        return Some(sketch[DENSE_HEADER.len()..].into());
    }
    let (mut dense, mut index) = (vec![0; DENSE_BYTES], 0);
    for run in hyperloglog::runs(sketch) {
        let end = Some(index + run.length).filter(|end| *end <= REGISTERS)?;
        if run.value > 0 {
            (index..end).for_each(|at| raise(&mut dense, at, run.value));
        }
        index = end;
    }
    (index == REGISTERS).then_some(dense.into())
}

/// Sets the registers of one chunk. The string is a dense sketch afterwards, whatever it was.
pub fn write_chunk(sketch: &mut Vec<u8>, index: usize, payload: &[u8]) {
    make_dense(sketch);
    sketch[DENSE_HEADER.len() + index * CHUNK_BYTES..][..CHUNK_BYTES].copy_from_slice(payload);
}

fn make_dense(sketch: &mut Vec<u8>) {
    match registers(sketch) {
        Some(Cow::Borrowed(_)) => sketch[..DENSE_HEADER.len()].copy_from_slice(DENSE_HEADER),
        other => {
            *sketch = [&DENSE_HEADER[..], &other.unwrap_or_else(|| vec![0; DENSE_BYTES].into())].concat()
        }
    }
}

/// Gives a sketch the one form that its registers have in a region.
pub fn normalize(sketch: &mut Vec<u8>) {
    match registers(sketch).and_then(|dense| sparse(&dense)) {
        Some(sparse) => *sketch = sparse,
        None => make_dense(sketch),
    }
}

/// The sparse sketch with these registers. `None` if they have to be dense.
fn sparse(dense: &[u8]) -> Option<Vec<u8>> {
    // A register is in at most two bytes, so this spares full sketches the rest.
    if dense.iter().filter(|byte| **byte != 0).count() > 2 * SPARSE_MAX {
        return None;
    }
    let all = Vec::from_iter(raised(dense));
    if all.len() > SPARSE_MAX || all.iter().any(|(_, value)| *value > 32) {
        return None;
    }
    let (mut sketch, mut next) = (SPARSE_HEADER.to_vec(), 0);
    for run in all.chunk_by(|a, b| (a.0 + 1, a.1) == *b).flat_map(|equal| equal.chunks(4)) {
        let (first, value) = run[0];
        push_zeros(&mut sketch, first - next);
        sketch.push(0x80 | (value - 1) << 2 | (run.len() - 1) as u8);
        next = first + run.len();
    }
    push_zeros(&mut sketch, REGISTERS - next);
    sketch.shrink_to_fit();
    (sketch.len() <= SPARSE_MAX).then_some(sketch)
}

fn push_zeros(sketch: &mut Vec<u8>, count: usize) {
    match count {
        0 => {}
        1..=64 => sketch.push((count - 1) as u8),
        _ => sketch.extend((0x4000 | (count - 1) as u16).to_be_bytes()),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(24))]
        #[test]
        fn order_and_form_of_additions_leave_one_string_with_their_count(seed: u32, count in 0..4000_u32) {
            let texts = Vec::from_iter((0..count).map(|number| [seed, number].map(u32::to_le_bytes).concat()));
            let (mut rising, mut falling) = (hyperloglog::create(), hyperloglog::create());
            texts.iter().for_each(|text| _ = hyperloglog::add(&mut rising, text, 100_000));
            texts.iter().rev().for_each(|text| _ = hyperloglog::add(&mut falling, text, 0));
            let counted = hyperloglog::count(&rising);
            normalize(&mut rising);
            normalize(&mut falling);
            prop_assert_eq!(hyperloglog::count(&rising), counted);
            prop_assert_eq!(rising, falling);
        }
    }
}
