//! The inner loops of distances. Each kernel gives the bits of the plain one, so that nodes with different processors
//! build the same graph.
//!
//! Bytes and bits are added as integers, so any order is right. Floats have 32 sums, and component `i` goes to sum
//! `i % 32`. A product is rounded before it is added (no FMA), and the sums are added in one fixed tree.
#![allow(unsafe_code, reason = "vector instructions")]

#[cfg(target_arch = "x86_64")]
mod avx2;
#[cfg(all(target_arch = "aarch64", target_endian = "little"))]
mod neon;
mod plain;
#[cfg(test)]
mod tests;

type FourBytes = unsafe fn(&[u8], [&[u8]; 4]) -> [i32; 4];

/// The kernels for one kind of processor. Both arguments of a kernel have the same length.
#[derive(Debug)]
pub struct Kernels {
    bytes: unsafe fn(&[u8], &[u8]) -> i32,
    four_bytes: Option<FourBytes>,
    floats: unsafe fn(&[u8], &[u8]) -> f32,
    squares: unsafe fn(&[u8], &[u8]) -> f32,
    bits: unsafe fn(&[u8], &[u8]) -> u32,
}

impl Kernels {
    /// The kernels that any processor runs.
    pub const PLAIN: &Kernels = &Kernels {
        bytes: plain::bytes,
        four_bytes: None,
        floats: plain::floats,
        squares: plain::squares,
        bits: plain::bits,
    };

    /// The fastest kernels that this processor runs.
    pub fn best() -> &'static Kernels {
        #[cfg(target_arch = "x86_64")]
        if is_x86_feature_detected!("avx2") && is_x86_feature_detected!("popcnt") {
            return &Kernels {
                bytes: avx2::bytes,
                four_bytes: Some(avx2::four_bytes),
                floats: avx2::floats,
                squares: avx2::squares,
                bits: avx2::bits,
            };
        }
        #[cfg(all(target_arch = "aarch64", target_endian = "little"))]
        if std::arch::is_aarch64_feature_detected!("neon") {
            return &Kernels {
                bytes: neon::bytes,
                four_bytes: None,
                floats: neon::floats,
                squares: plain::squares,
                bits: plain::bits,
            };
        }
        Kernels::PLAIN
    }

    /// The dot product of up to 65,536 signed bytes, none of which is -128.
    #[inline]
    pub fn dot_bytes(&self, a: &[u8], b: &[u8]) -> i32 {
        // SAFETY: a kernel only needs its instructions, and `best` has checked that the processor has them.
        unsafe { (self.bytes)(a, b) }
    }

    /// [`Kernels::dot_bytes`] of one vector with four others.
    #[doc(hidden)]
    #[inline]
    pub fn four_dots_of_bytes(&self, a: &[u8], others: [&[u8]; 4]) -> [i32; 4] {
        let Some(kernel) = self.four_bytes else { return others.map(|it| self.dot_bytes(a, it)) };
        // SAFETY: a kernel only needs its instructions, and `best` has checked that the processor has them.
        unsafe { kernel(a, others) }
    }

    /// The dot product of little-endian floats.
    #[inline]
    pub fn dot_floats(&self, a: &[u8], b: &[u8]) -> f32 {
        if a.len() < plain::FEW_FLOATS * size_of::<f32>() {
            return plain::few_floats(a, b);
        }
        // SAFETY: a kernel only needs its instructions, and `best` has checked that the processor has them.
        unsafe { (self.floats)(a, b) }
    }

    /// The squared distance of little-endian floats.
    #[doc(hidden)]
    #[inline]
    pub fn squared_distance(&self, a: &[u8], b: &[u8]) -> f32 {
        if a.len() < plain::BLOCK_BYTES {
            return plain::squared_differences(a, b).sum();
        }
        // SAFETY: a kernel only needs its instructions, and `best` has checked that the processor has them.
        unsafe { (self.squares)(a, b) }
    }

    /// How many bits differ, in words of 64 bits.
    #[inline]
    pub fn differing_bits(&self, a: &[u8], b: &[u8]) -> u32 {
        // SAFETY: a kernel only needs its instructions, and `best` has checked that the processor has them.
        unsafe { (self.bits)(a, b) }
    }
}

/// Asks the processor to fetch the beginning of these items. It fetches the rest by itself when they are read.
#[inline]
pub fn prefetch<T>(items: &[T]) {
    const LINE_BYTES: usize = 64;
    const PREFETCHED_BYTES_MAX: usize = 1024;
    let start = items.as_ptr().cast::<u8>();
    let end = start.wrapping_add(size_of_val(items).min(PREFETCHED_BYTES_MAX));
    let mut line = start.wrapping_sub(start.addr() % LINE_BYTES);
    while line < end {
        prefetch_line(line);
        line = line.wrapping_add(LINE_BYTES);
    }
}

#[inline]
fn prefetch_line(at: *const u8) {
    #[cfg(target_arch = "x86_64")]
    // SAFETY: a prefetch of any address has no effect that a program could see.
    unsafe {
        std::arch::x86_64::_mm_prefetch::<{ std::arch::x86_64::_MM_HINT_T0 }>(at.cast());
    }
    #[cfg(target_arch = "aarch64")]
    // SAFETY: a prefetch of any address has no effect that a program could see.
    unsafe {
        std::arch::asm!("prfm pldl1keep, [{at}]", at = in(reg) at, options(nostack, readonly, preserves_flags));
    }
    #[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
    let _ = at;
}
