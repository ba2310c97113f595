//! The Lua library `bit`: operations on 32-bit integers (<https://bitop.luajit.org/api.html>).

use std::ffi::c_int;

use super::frame::{Frame, Native};

pub(super) const FUNCTIONS: &[(&str, Native)] = &[
    ("tobit", |frame| unary(frame, |x| x)),
    ("bnot", |frame| unary(frame, |x| !x)),
    ("bswap", |frame| unary(frame, u32::swap_bytes)),
    ("band", |frame| fold(frame, |a, b| a & b)),
    ("bor", |frame| fold(frame, |a, b| a | b)),
    ("bxor", |frame| fold(frame, |a, b| a ^ b)),
    ("lshift", |frame| shift(frame, |x, n| x << n)),
    ("rshift", |frame| shift(frame, |x, n| x >> n)),
    ("arshift", |frame| shift(frame, |x, n| (x as i32 >> n) as u32)),
    ("rol", |frame| shift(frame, u32::rotate_left)),
    ("ror", |frame| shift(frame, u32::rotate_right)),
    ("tohex", tohex),
];

fn unary(frame: Frame<'_>, operation: impl Fn(u32) -> u32) -> c_int {
    frame.push_number(f64::from(operation(bits(frame.number(1))) as i32))
}

/// Combines one or more arguments.
fn fold(frame: Frame<'_>, operation: impl Fn(u32, u32) -> u32) -> c_int {
    unary(frame, |first| (2..frame.count() + 1).map(|at| bits(frame.number(at))).fold(first, &operation))
}

/// The second argument is a number of bits below 32.
fn shift(frame: Frame<'_>, operation: impl Fn(u32, u32) -> u32) -> c_int {
    unary(frame, |first| operation(first, bits(frame.number(2)) & 31))
}

/// A number as a 32-bit integer: rounded to the nearest integer, then cut to the lowest 32 bits. The sum leaves that
/// integer in the mantissa. Beyond 2^51 other bits are there, as in Redis, and hashes in users' scripts depend on them.
#[inline]
fn bits(number: f64) -> u32 {
    const BIAS: f64 = (3_u64 << 51) as f64;
    (number + BIAS).to_bits() as u32
}

fn tohex(frame: Frame<'_>) -> c_int {
    let x = bits(frame.number(1));
    let count = if frame.count() > 1 { bits(frame.number(2)) as i32 } else { 8 };
    let digits = if count < 0 { b"0123456789ABCDEF" } else { b"0123456789abcdef" };
    let all: [u8; 8] = std::array::from_fn(|at| digits[(x >> (28 - 4 * at)) as usize & 15]);
    frame.push_text(&all[8 - count.unsigned_abs().min(8) as usize..])
}
