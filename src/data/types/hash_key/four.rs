//! SipHash-1-3 of four texts at once, one in each quarter of AVX2's registers. No library offers that.
#![allow(unsafe_code)]

use std::arch::x86_64::{
    __m256i, _mm256_add_epi64, _mm256_blendv_epi8, _mm256_cmpgt_epi64, _mm256_extract_epi64, _mm256_or_si256,
    _mm256_set1_epi64x, _mm256_setr_epi64x, _mm256_slli_epi64, _mm256_srli_epi64, _mm256_xor_si256,
};

/// All four take as long as the longest. Beyond this length, one text after the other may be faster.
const BYTES_MAX: usize = 127;
/// The initial state, from the specification.
const START: [&[u8; 8]; 4] = [b"somepseu", b"dorandom", b"lygenera", b"tedbytes"];

type State = [__m256i; 4];

/// `None` if a text is long, or the processor lacks AVX2.
#[inline]
pub(super) fn hash(k0: u64, k1: u64, texts: &[&[u8]; 4]) -> Option<[u64; 4]> {
    let are_short = texts.iter().fold(0, |bits, text| bits | text.len()) <= BYTES_MAX;
    // SAFETY: the processor has AVX2.
    (are_short && is_x86_feature_detected!("avx2")).then(|| unsafe { hash_short(k0, k1, texts) })
}

#[target_feature(enable = "avx2")]
fn hash_short(k0: u64, k1: u64, texts: &[&[u8]; 4]) -> [u64; 4] {
    let start = |i: usize, key: u64| _mm256_set1_epi64x((u64::from_be_bytes(*START[i]) ^ key) as i64);
    let state = absorb_words([start(0, k0), start(1, k1), start(2, k0), start(3, k1)], texts);
    let [v0, v1, v2, v3] = absorb(state, register(|i| last_word(texts[i])));
    let [v0, v1, v2, v3] = round(round(round([v0, v1, _mm256_xor_si256(v2, _mm256_set1_epi64x(0xff)), v3])));
    let all = _mm256_xor_si256(_mm256_xor_si256(v0, v1), _mm256_xor_si256(v2, v3));
    let (a, b) = (_mm256_extract_epi64::<0>(all), _mm256_extract_epi64::<1>(all));
    [a as u64, b as u64, _mm256_extract_epi64::<2>(all) as u64, _mm256_extract_epi64::<3>(all) as u64]
}

/// Absorbs the whole words of each text. A text that has ended keeps its state.
#[inline]
#[target_feature(enable = "avx2")]
fn absorb_words(mut state: State, texts: &[&[u8]; 4]) -> State {
    let words = |i: usize| texts[i].as_chunks::<8>().0;
    let [a, b, c, d] = [words(0).len(), words(1).len(), words(2).len(), words(3).len()];
    let (fewest, most) = (a.min(b).min(c).min(d), a.max(b).max(c).max(d));
    for at in 0..fewest {
        state = absorb(state, register(|i| u64::from_le_bytes(words(i)[at])));
    }
    for at in fewest..most {
        let next = absorb(state, register(|i| words(i).get(at).map_or(0, |it| u64::from_le_bytes(*it))));
        let goes_on = _mm256_cmpgt_epi64(register(|i| words(i).len() as u64), _mm256_set1_epi64x(at as i64));
        for (old, new) in state.iter_mut().zip(next) {
            *old = _mm256_blendv_epi8(*old, new, goes_on);
        }
    }
    state
}

/// The bytes after the last whole word, and in the top byte the length of the text.
#[inline(always)]
fn last_word(text: &[u8]) -> u64 {
    let rest = match text.last_chunk::<8>() {
        Some(last) => u64::from_le_bytes(*last) >> 8 >> (56 - text.len() % 8 * 8),
        None => text.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte)),
    };
    rest | (text.len() as u64) << 56
}

#[inline]
#[target_feature(enable = "avx2")]
fn register(of: impl Fn(usize) -> u64) -> __m256i {
    _mm256_setr_epi64x(of(0) as i64, of(1) as i64, of(2) as i64, of(3) as i64)
}

#[inline]
#[target_feature(enable = "avx2")]
fn absorb([v0, v1, v2, v3]: State, word: __m256i) -> State {
    let [v0, v1, v2, v3] = round([v0, v1, v2, _mm256_xor_si256(v3, word)]);
    [_mm256_xor_si256(v0, word), v1, v2, v3]
}

#[inline]
#[target_feature(enable = "avx2")]
fn round([v0, v1, v2, v3]: State) -> State {
    let (v0, v2) = (_mm256_add_epi64(v0, v1), _mm256_add_epi64(v2, v3));
    let (v1, v3) = (_mm256_xor_si256(rotate::<13, 51>(v1), v0), _mm256_xor_si256(rotate::<16, 48>(v3), v2));
    let (v0, v2) = (_mm256_add_epi64(rotate::<32, 32>(v0), v3), _mm256_add_epi64(v2, v1));
    let (v1, v3) = (_mm256_xor_si256(rotate::<17, 47>(v1), v2), _mm256_xor_si256(rotate::<21, 43>(v3), v0));
    [v0, v1, rotate::<32, 32>(v2), v3]
}

/// Rotates each quarter to the left by `LEFT` bits. `RIGHT` is the rest of 64.
#[inline]
#[target_feature(enable = "avx2")]
fn rotate<const LEFT: i32, const RIGHT: i32>(quarters: __m256i) -> __m256i {
    _mm256_or_si256(_mm256_slli_epi64::<LEFT>(quarters), _mm256_srli_epi64::<RIGHT>(quarters))
}
