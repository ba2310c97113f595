//! Random numbers for scripts. As in Redis, the sequence is the same after each start of the machine.
//!
//! The generator is that of `drand48(3)`: x' = (a·x + c) mod 2⁴⁸. The upper 31 bits are the random number.

use std::cell::Cell;
use std::ffi::c_int;
use std::rc::Rc;

use super::CodeId;
use super::exchange::Exchange;
use super::frame::{Frame, Native};

const FIRST_STATE: u64 = 0x1234_abcd_330e;
const A: u64 = 0x5_deec_e66d;
const C: u64 = 0xb;
const MASK: u64 = (1 << 48) - 1;
/// Divisor that turns a random integer into a fraction.
const MAX: f64 = i32::MAX as f64;

pub(super) const FUNCTIONS: &[(&str, Native)] = &[("random", random), ("randomseed", randomseed)];

/// Gives the functions and triggers of a new library a generator that no other code can seed.
pub(super) fn add_library(exchange: &Exchange, codes: &[CodeId]) {
    let (mut all, own) = (exchange.seeded_of_codes.borrow_mut(), Rc::default());
    for code in codes {
        let length = all.len().max(code + 1);
        all.resize_with(length, Rc::default);
        all[*code] = Rc::clone(&own);
    }
}

/// Gives `work` the state of the generator that the running code uses, or that it seeds.
fn with_generator<T>(frame: Frame<'_>, seeds: bool, work: impl FnOnce(&Cell<Option<u64>>) -> T) -> T {
    let exchange = frame.exchange;
    let (run, seeded) = (exchange.run.borrow(), exchange.seeded_of_codes.borrow());
    work(match seeded.get(run.code) {
        _ if !run.is_function => &exchange.random_of_scripts,
        Some(own) if seeds || own.get().is_some() => own,
        _ => &exchange.random_of_libraries,
    })
}

fn next(frame: Frame<'_>) -> i32 {
    with_generator(frame, false, |generator| {
        let state = A.wrapping_mul(generator.get().unwrap_or(FIRST_STATE)).wrapping_add(C) & MASK;
        generator.set(Some(state));
        (state >> 17) as i32
    })
}

fn random(frame: Frame<'_>) -> c_int {
    let part = f64::from(next(frame) % i32::MAX) / MAX;
    let (lower, upper) = match frame.count() {
        0 => return frame.push_number(part),
        1 => (1, int(frame, 1)),
        2 => (int(frame, 1), int(frame, 2)),
        _ => frame.fail("wrong number of arguments"),
    };
    if lower > upper {
        frame.bad_argument(frame.count(), "interval is empty");
    }
    let width = f64::from(upper.wrapping_sub(lower).wrapping_add(1));
    frame.push_number((part * width).floor() + f64::from(lower))
}

fn randomseed(frame: Frame<'_>) -> c_int {
    let state = (u64::from(int(frame, 1) as u32) << 16) | 0x330e;
    with_generator(frame, true, |generator| generator.set(Some(state)));
    0
}

fn int(frame: Frame<'_>, at: c_int) -> i32 {
    frame.number(at) as i64 as i32
}
