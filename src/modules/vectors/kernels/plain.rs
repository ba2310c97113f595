//! The kernels that define the results.

pub const SUMS: usize = 32;
/// The bytes of one float for each sum.
pub const BLOCK_BYTES: usize = SUMS * size_of::<f32>();
/// Below this many components, Redis adds in the same order on every processor, and so do we.
pub const FEW_FLOATS: usize = 16;

#[inline]
pub fn bytes(a: &[u8], b: &[u8]) -> i32 {
    a.iter().zip(b).fold(0, |sum, (a, b)| sum.wrapping_add(i32::from(*a as i8) * i32::from(*b as i8)))
}

#[inline(always)]
pub fn bits(a: &[u8], b: &[u8]) -> u32 {
    let words = a.as_chunks().0.iter().zip(b.as_chunks().0);
    words.map(|(a, b)| (u64::from_le_bytes(*a) ^ u64::from_le_bytes(*b)).count_ones()).sum()
}

pub fn floats(a: &[u8], b: &[u8]) -> f32 {
    let ((a, a_rest), (b, b_rest)) = (a.as_chunks::<BLOCK_BYTES>(), b.as_chunks::<BLOCK_BYTES>());
    let mut sums = [0.0; SUMS];
    a.iter().zip(b).for_each(|(a, b)| add_products(&mut sums, a, b));
    finish(sums, a_rest, b_rest)
}

#[inline(always)]
fn products(a: &[u8], b: &[u8]) -> impl Iterator<Item = f32> {
    let pairs = a.as_chunks().0.iter().zip(b.as_chunks().0);
    pairs.map(|(a, b)| f32::from_le_bytes(*a) * f32::from_le_bytes(*b))
}

#[inline(always)]
fn add_products(sums: &mut [f32; SUMS], a: &[u8], b: &[u8]) {
    sums.iter_mut().zip(products(a, b)).for_each(|(sum, product)| *sum += product);
}

/// Adds the components after the last whole block, and then the upper half of the sums to the lower until one is left.
#[inline(always)]
pub fn finish(mut sums: [f32; SUMS], a_rest: &[u8], b_rest: &[u8]) -> f32 {
    add_products(&mut sums, a_rest, b_rest);
    for half in [16, 8, 4, 2, 1] {
        (0..half).for_each(|at| sums[at] += sums[at + half]);
    }
    sums[0]
}

/// The second four of eight or more components have a sum of their own.
pub fn few_floats(a: &[u8], b: &[u8]) -> f32 {
    let mut sums = [0.0; 2];
    let has_second = a.len() >= 8 * size_of::<f32>();
    for (at, product) in products(a, b).enumerate() {
        sums[usize::from(has_second && (4..8).contains(&at))] += product;
    }
    sums[0] + sums[1]
}

#[inline(always)]
pub fn squared_differences(a: &[u8], b: &[u8]) -> impl Iterator<Item = f32> {
    let pairs = a.as_chunks().0.iter().zip(b.as_chunks().0);
    pairs.map(|(a, b)| f32::from_le_bytes(*a) - f32::from_le_bytes(*b)).map(|it| it * it)
}

/// The components after the last whole block have a sum of their own.
pub fn squares(a: &[u8], b: &[u8]) -> f32 {
    let ((a, a_rest), (b, b_rest)) = (a.as_chunks::<BLOCK_BYTES>(), b.as_chunks::<BLOCK_BYTES>());
    let mut sums = [0.0; SUMS];
    for (a, b) in a.iter().zip(b) {
        sums.iter_mut().zip(squared_differences(a, b)).for_each(|(sum, square)| *sum += square);
    }
    finish(sums, &[], &[]) + squared_differences(a_rest, b_rest).sum::<f32>()
}
