//! The Lua library `bit`: operations on 32-bit integers (<https://bitop.luajit.org/api.html>).

use mlua::{Lua, MultiValue, Table};

use super::callback::{self, Direct};
use super::random::number;
use super::stack::{Seen, Stack};

/// What a function computes from its arguments.
enum Operation {
    Unary(fn(u32) -> u32),
    /// Combines one or more.
    Fold(fn(u32, u32) -> u32),
    /// The second is a number of bits below 32.
    Shift(fn(u32, u32) -> u32),
}

static OPERATIONS: [(&str, Operation); 11] = [
    ("tobit", Operation::Unary(|x| x)),
    ("bnot", Operation::Unary(|x| !x)),
    ("bswap", Operation::Unary(u32::swap_bytes)),
    ("band", Operation::Fold(|a, b| a & b)),
    ("bor", Operation::Fold(|a, b| a | b)),
    ("bxor", Operation::Fold(|a, b| a ^ b)),
    ("lshift", Operation::Shift(|x, n| x << n)),
    ("rshift", Operation::Shift(|x, n| x >> n)),
    ("arshift", Operation::Shift(|x, n| (x as i32 >> n) as u32)),
    ("rol", Operation::Shift(u32::rotate_left)),
    ("ror", Operation::Shift(u32::rotate_right)),
];

/// Makes the library's table.
pub(super) fn library(lua: &Lua) -> mlua::Result<Table> {
    let bit = lua.create_table()?;
    for (name, operation) in &OPERATIONS {
        let general = lua.create_function(move |lua, words: MultiValue| {
            operation.apply(words.len(), |at| word(lua, &words, at, name))
        })?;
        bit.raw_set(*name, callback::direct(lua, operation, general)?)?;
    }
    bit.raw_set("tohex", callback::new(lua, |lua, words: MultiValue| tohex(lua, &words))?)?;
    Ok(bit)
}

impl Operation {
    /// The result for `count` arguments. `word` is asked for each one that is needed, in their order.
    #[inline]
    fn apply<E>(&self, count: usize, mut word: impl FnMut(usize) -> Result<u32, E>) -> Result<f64, E> {
        let first = word(0)?;
        let result = match self {
            Operation::Unary(f) => f(first),
            Operation::Fold(f) => (1..count).try_fold(first, |result, at| Ok(f(result, word(at)?)))?,
            Operation::Shift(f) => f(first, word(1)? & 31),
        };
        Ok(f64::from(result as i32))
    }
}

impl Direct for Operation {
    fn result(&self, arguments: &Stack<'_>) -> Option<f64> {
        let mut values = arguments.values();
        let count = values.len();
        let next =
            |_| if let Some(Seen::Number(number)) = values.next() { Ok(bits(number)) } else { Err(()) };
        self.apply(count, next).ok()
    }
}

fn word(lua: &Lua, words: &MultiValue, at: usize, name: &str) -> mlua::Result<u32> {
    number(lua, words, at, name).map(bits)
}

/// A number as a 32-bit integer: rounded to the nearest integer, then cut to the lowest 32 bits. The sum leaves that
/// integer in the mantissa. Beyond 2^51 other bits are there, as in Redis, and hashes in users' scripts depend on them.
#[inline]
fn bits(number: f64) -> u32 {
    const BIAS: f64 = (3_u64 << 51) as f64;
    (number + BIAS).to_bits() as u32
}

fn tohex(lua: &Lua, words: &MultiValue) -> mlua::Result<String> {
    let x = word(lua, words, 0, "tohex")?;
    let digits = if words.len() > 1 { word(lua, words, 1, "tohex")? as i32 } else { 8 };
    let all = if digits < 0 { format!("{x:08X}") } else { format!("{x:08x}") };
    let shown = digits.unsigned_abs().min(8) as usize;
    Ok(all[8 - shown..].to_owned())
}
