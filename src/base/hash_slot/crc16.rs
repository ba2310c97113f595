//! CRC-16/XMODEM, eight bytes at a time. A cluster computes it for every request, and byte by byte each step
//! would wait for the one before.

const POLYNOMIAL: u16 = 0x1021;

/// `TABLES[n][byte]` is the checksum of that byte followed by `n` zeros.
static TABLES: [[u16; 256]; 8] = {
    let (mut tables, mut i) = ([[0; 256]; 8], 0);
    while i < 8 * 256 {
        tables[i / 256][i % 256] = shifted((i as u16) << 8, 8 * (i / 256 + 1));
        i += 1;
    }
    tables
};

const fn shifted(mut crc: u16, mut bits: usize) -> u16 {
    while bits > 0 {
        (crc, bits) = (crc << 1 ^ ((crc >> 15) * POLYNOMIAL), bits - 1);
    }
    crc
}

/// The checksum, and whether the bytes contain `wanted`, which must not be zero.
#[inline]
pub(super) fn sum_and_find(bytes: &[u8], wanted: u8) -> (u16, bool) {
    const ONES: u64 = u64::MAX / 255;
    // Zeros in front change nothing, so the bytes that fill no word come first.
    let (head, words) = bytes.as_rchunks();
    let head = (!head.is_empty()).then(|| head.iter().fold(0, |word, byte| word << 8 | u64::from(*byte)));
    let words = head.into_iter().chain(words.iter().copied().map(u64::from_be_bytes));
    words.fold((0, false), |(crc, is_found), word| {
        let differences = word ^ (ONES * u64::from(wanted));
        (step(crc, word), is_found | (differences.wrapping_sub(ONES) & !differences & ONES << 7 != 0))
    })
}

#[inline]
fn step(crc: u16, word: u64) -> u16 {
    let bytes = (word ^ u64::from(crc) << 48).to_le_bytes();
    TABLES.iter().zip(bytes).fold(0, |crc, (table, byte)| crc ^ table[usize::from(byte)])
}

#[cfg(all(test, not(miri)))]
mod tests {
    proptest::proptest! {
        #[test]
        fn agrees_with_a_library(bytes: Vec<u8>, wanted in 1..=u8::MAX) {
            let expected = (::crc16::State::<::crc16::XMODEM>::calculate(&bytes), bytes.contains(&wanted));
            assert_eq!(super::sum_and_find(&bytes, wanted), expected);
        }
    }
}
