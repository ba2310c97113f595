//! The timeout argument of blocking commands.

use std::time::Duration;

use seawall_base::text::LongDouble;
use seawall_base::text::number::parse_i64;
use seawall_engine::{Call, Failure};

const NEGATIVE: Failure = Failure::fixed("ERR timeout is negative");
const OUT_OF_RANGE: Failure = Failure::fixed("ERR timeout is out of range");

/// Reads argument `i` as a timeout in seconds, which may have a fraction. `None` (0 in the request) means no
/// limit.
pub(super) fn seconds(call: &Call<'_>, i: usize) -> Result<Option<Duration>, Failure> {
    let not_float = || Failure::fixed("ERR timeout is not a float or out of range");
    let seconds = LongDouble::parse(call.arg(i)).ok_or_else(not_float)?;
    bounded(call, seconds.thousandths_rounded_up())
}

/// Reads argument `i` as a timeout in milliseconds. `None` (0 in the request) means no limit.
pub(super) fn millis(call: &Call<'_>, i: usize) -> Result<Option<Duration>, Failure> {
    let millis =
        parse_i64(call.arg(i)).ok_or(Failure::fixed("ERR timeout is not an integer or out of range"))?;
    bounded(call, millis)
}

fn bounded(call: &Call<'_>, millis: i64) -> Result<Option<Duration>, Failure> {
    if millis < 0 {
        return Err(NEGATIVE);
    }
    // As in Redis, the moment at which the timeout ends must fit into 64 bits as a Unix time in milliseconds.
    if millis.checked_add(call.now.wall.millis()).is_none() {
        return Err(OUT_OF_RANGE);
    }
    Ok((millis > 0).then(|| Duration::from_millis(millis as u64)))
}
