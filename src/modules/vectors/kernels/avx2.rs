//! The kernels for x86-64 with AVX2.

use std::arch::x86_64::*;
use std::mem::transmute;

use super::plain::{self, BLOCK_BYTES, SUMS};

#[inline]
#[target_feature(enable = "avx2")]
fn load(bytes: &[u8; 32]) -> __m256i {
    // SAFETY: these are 32 bytes, and the instruction needs no alignment.
    unsafe { _mm256_loadu_si256(bytes.as_ptr().cast()) }
}

/// The instruction multiplies unsigned by signed bytes, so the signs of `a` move to `b`. Two products of at most
/// 127 × 127 fit its 16 bits.
#[target_feature(enable = "avx2")]
pub fn bytes(a: &[u8], b: &[u8]) -> i32 {
    let ((a, a_rest), (b, b_rest)) = (a.as_chunks(), b.as_chunks());
    let mut sums = _mm256_setzero_si256();
    for (a, b) in a.iter().zip(b) {
        let (a, b) = (load(a), load(b));
        let pairs = _mm256_maddubs_epi16(_mm256_abs_epi8(a), _mm256_sign_epi8(b, a));
        sums = _mm256_add_epi32(sums, _mm256_madd_epi16(pairs, _mm256_set1_epi16(1)));
    }
    let four = _mm_add_epi32(_mm256_castsi256_si128(sums), _mm256_extracti128_si256::<1>(sums));
    let two = _mm_add_epi32(four, _mm_unpackhi_epi64(four, four));
    let sum = _mm_cvtsi128_si32(_mm_add_epi32(two, _mm_shuffle_epi32::<1>(two)));
    if a_rest.is_empty() { sum } else { sum.wrapping_add(plain::bytes(a_rest, b_rest)) }
}

/// As [`bytes`]. The four share the loads of `a`, and the additions across elements.
#[target_feature(enable = "avx2")]
pub fn four_bytes(a: &[u8], others: [&[u8]; 4]) -> [i32; 4] {
    let (blocks, rest) = a.as_chunks();
    let [b, c, d, e] =
        [others[0].as_chunks().0, others[1].as_chunks().0, others[2].as_chunks().0, others[3].as_chunks().0];
    let mut sums = [_mm256_setzero_si256(); 4];
    for at in 0..blocks.len().min(b.len()).min(c.len()).min(d.len()).min(e.len()) {
        let a = load(&blocks[at]);
        for (sum, other) in sums.iter_mut().zip([&b[at], &c[at], &d[at], &e[at]]) {
            let pairs = _mm256_maddubs_epi16(_mm256_abs_epi8(a), _mm256_sign_epi8(load(other), a));
            *sum = _mm256_add_epi32(*sum, _mm256_madd_epi16(pairs, _mm256_set1_epi16(1)));
        }
    }
    let mut totals = totals(sums);
    if !rest.is_empty() {
        for (total, other) in totals.iter_mut().zip(others) {
            *total = total.wrapping_add(plain::bytes(rest, &other[a.len() - rest.len()..]));
        }
    }
    totals
}

/// The sum of the elements of each.
#[inline]
#[target_feature(enable = "avx2")]
fn totals([a, b, c, d]: [__m256i; 4]) -> [i32; 4] {
    let halves = _mm256_hadd_epi32(_mm256_hadd_epi32(a, b), _mm256_hadd_epi32(c, d));
    let totals = _mm_add_epi32(_mm256_castsi256_si128(halves), _mm256_extracti128_si256::<1>(halves));
    // SAFETY: both types are four integers.
    unsafe { transmute::<__m128i, [i32; 4]>(totals) }
}

#[target_feature(enable = "avx2")]
pub fn floats(a: &[u8], b: &[u8]) -> f32 {
    let ((a, a_rest), (b, b_rest)) = (a.as_chunks::<BLOCK_BYTES>(), b.as_chunks::<BLOCK_BYTES>());
    let mut sums = [_mm256_setzero_ps(); 4];
    for (a, b) in a.iter().zip(b) {
        for ((sum, a), b) in sums.iter_mut().zip(a.as_chunks().0).zip(b.as_chunks().0) {
            let product = _mm256_mul_ps(_mm256_castsi256_ps(load(a)), _mm256_castsi256_ps(load(b)));
            *sum = _mm256_add_ps(*sum, product);
        }
    }
    // SAFETY: both types are 32 floats.
    plain::finish(unsafe { transmute::<[__m256; 4], [f32; SUMS]>(sums) }, a_rest, b_rest)
}

#[target_feature(enable = "avx2")]
pub fn squares(a: &[u8], b: &[u8]) -> f32 {
    let ((a, a_rest), (b, b_rest)) = (a.as_chunks::<BLOCK_BYTES>(), b.as_chunks::<BLOCK_BYTES>());
    let mut sums = [_mm256_setzero_ps(); 4];
    for (a, b) in a.iter().zip(b) {
        for ((sum, a), b) in sums.iter_mut().zip(a.as_chunks().0).zip(b.as_chunks().0) {
            let difference = _mm256_sub_ps(_mm256_castsi256_ps(load(a)), _mm256_castsi256_ps(load(b)));
            *sum = _mm256_add_ps(*sum, _mm256_mul_ps(difference, difference));
        }
    }
    // SAFETY: both types are 32 floats.
    let sums = unsafe { transmute::<[__m256; 4], [f32; SUMS]>(sums) };
    plain::finish(sums, &[], &[]) + plain::squared_differences(a_rest, b_rest).sum::<f32>()
}

#[target_feature(enable = "popcnt")]
pub fn bits(a: &[u8], b: &[u8]) -> u32 {
    plain::bits(a, b)
}
