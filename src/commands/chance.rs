//! The count argument of SRANDMEMBER, HRANDFIELD and ZRANDMEMBER. A negative count allows the same element to
//! be returned more than once.

use seawall_base::protocol::reply::Reply;
use seawall_engine::{Call, Failure};

/// The largest number of elements that a negative count may ask for. The whole reply is written to memory
/// before any of it is sent, and no client could read more than this.
const REPEATED_MAX: u64 = 1 << 32;

const LEAST: Failure = Failure::fixed(
    "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807",
);
const OUT_OF_RANGE: Failure = Failure::fixed("ERR value is out of range");

/// Reads argument `i` as a count. `parts` is the number of reply elements that each drawn element takes (2
/// with its value or score).
pub(super) fn count_by_chance(call: &Call<'_>, i: usize, parts: i64) -> Result<i64, Failure> {
    match call.integer(i)? {
        i64::MIN => Err(LEAST),
        count if count.abs() > i64::MAX / parts => Err(OUT_OF_RANGE),
        count => Ok(count),
    }
}

/// Refuses a negative count whose reply would be too large. Callers check this only if there are elements to
/// draw from: for a missing key any count is fine.
pub(super) fn check_repeats(count: i64, reply: &mut Reply<'_>) -> Result<(), Failure> {
    match count.min(0).unsigned_abs() {
        repeats if repeats > REPEATED_MAX => Err(OUT_OF_RANGE),
        repeats if reply.admits((repeats as usize).saturating_mul(b"$0\r\n\r\n".len())) => Ok(()),
        _ => Err(Failure::OVER_BUDGET),
    }
}
