//! Parses `FIELDS numfields field [field ...]`, which the commands around the expiry of fields share. The
//! fields usually come last. Redis 8.6 also accepts options after them, and propagates such requests
//! unchanged.

use std::ops::Range;

use seawall_base::text::number::parse_i64;
use seawall_engine::{Call, Failure};

pub(super) const NO_POSITIVE: Failure = Failure::fixed("ERR Number of fields must be a positive integer");
const MISSING: Failure =
    Failure::fixed("ERR Mandatory argument FIELDS is missing or not at the right position");
const MISMATCH: Failure = Failure::fixed("ERR The `numfields` parameter must match the number of arguments");

/// Parses `FIELDS` at argument `i`. Returns the range of arguments that name fields.
pub(super) fn parse(call: &Call<'_>, i: usize) -> Result<Range<usize>, Failure> {
    parse_before(call, i, NO_POSITIVE, |_| Ok(0))
}

/// Like [`parse`], but one option may follow the fields. `take` gets the index of the argument after them and
/// returns how many arguments the option takes. `no_number` is the error for a `numfields` that is not a
/// positive number.
pub(super) fn parse_before(
    call: &Call<'_>,
    i: usize,
    no_number: Failure,
    take: impl FnOnce(usize) -> Result<usize, Failure>,
) -> Result<Range<usize>, Failure> {
    if !call.arg_is(i, "fields") {
        return Err(MISSING);
    }
    let count = parse_i64(call.arg(i + 1)).filter(|count| *count > 0).ok_or(no_number)?;
    let left = call.len() - i - 2;
    let count = usize::try_from(count).ok().filter(|count| *count <= left).ok_or(MISMATCH)?;
    let fields = i + 2..i + 2 + count;
    let end = if fields.end < call.len() { fields.end + take(fields.end)? } else { fields.end };
    if end == call.len() { Ok(fields) } else { Err(MISMATCH) }
}
