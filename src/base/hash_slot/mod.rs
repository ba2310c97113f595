//! Which of a cluster's hash slots a key belongs to.

mod crc16;

use self::crc16::sum_and_find;

/// The number of hash slots in a cluster.
pub const SLOT_COUNT: u16 = 16384;

/// The hash slot of a key: CRC-16/XMODEM of its hash tag, modulo [`SLOT_COUNT`].
#[inline]
pub fn hash_slot(key: &[u8]) -> u16 {
    let (sum, may_have_tag) = sum_and_find(key, b'{');
    (if may_have_tag { sum_of_tag(key) } else { sum }) % SLOT_COUNT
}

#[inline(never)]
fn sum_of_tag(key: &[u8]) -> u16 {
    sum_and_find(hash_tag(key), b'{').0
}

/// The part of a key between the first `{` and the next `}`. If there is none or it is empty, the whole key.
pub fn hash_tag(key: &[u8]) -> &[u8] {
    let Some(open) = key.iter().position(|byte| *byte == b'{') else { return key };
    let tag = &key[open + 1..];
    match tag.iter().position(|byte| *byte == b'}') {
        None | Some(0) => key,
        Some(close) => &tag[..close],
    }
}

#[cfg(test)]
mod tests {
    use super::hash_slot;

    #[test]
    fn slots_are_those_that_cluster_keyslot_answers() {
        let answers: [(&[u8], u16); 6] = [
            (b"foo", 12182),
            (b"{user1000}.following", 3443),
            (b"user1000", 3443),
            (b"foo{}{bar}", 8363),
            (b"foo{{bar}}zap", 4015),
            (b"", 0),
        ];
        for (key, slot) in answers {
            assert_eq!(hash_slot(key), slot, "{}", String::from_utf8_lossy(key));
        }
    }
}
