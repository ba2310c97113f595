//! Parses IDs and intervals in requests.

use seawall_data::types::stream::StreamId;
use seawall_engine::{Call, Failure};

pub(super) const INVALID: Failure =
    Failure::fixed("ERR Invalid stream ID specified as stream command argument");

/// Parses an ID. A missing sequence number is 0.
pub(super) fn id(text: &[u8]) -> Result<StreamId, Failure> {
    StreamId::parse(text, 0).ok_or(INVALID)
}

/// Parses an ID, or `-` or `+` for the smallest or largest one. `missing_seq` replaces a missing sequence
/// number.
pub(super) fn id_or_end(text: &[u8], missing_seq: u64) -> Result<StreamId, Failure> {
    match text {
        b"-" => Ok(StreamId::MIN),
        b"+" => Ok(StreamId::MAX),
        _ => StreamId::parse(text, missing_seq).ok_or(INVALID),
    }
}

/// Parses the start of an interval. `(` excludes the ID itself, so the next one is returned.
pub(super) fn start(text: &[u8]) -> Result<StreamId, Failure> {
    match text {
        [b'(', text @ ..] if !text.is_empty() => {
            id(text)?.next().ok_or(Failure::fixed("ERR invalid start ID for the interval"))
        }
        _ => id_or_end(text, 0),
    }
}

/// Parses the end of an interval, which the interval includes. `(` excludes the ID itself, so the previous
/// one is returned.
pub(super) fn end(text: &[u8]) -> Result<StreamId, Failure> {
    match text {
        [b'(', text @ ..] if !text.is_empty() => {
            let id = StreamId::parse(text, u64::MAX).ok_or(INVALID)?;
            id.prev().ok_or(Failure::fixed("ERR invalid end ID for the interval"))
        }
        _ => id_or_end(text, u64::MAX),
    }
}

/// Parses argument `i` as a COUNT. A negative one counts as 0.
pub(super) fn count(call: &Call<'_>, i: usize) -> Result<usize, Failure> {
    Ok(usize::try_from(call.integer(i)?.max(0)).unwrap_or(usize::MAX))
}

/// The error for a missing key or group.
pub(super) fn no_group(key: &[u8], group: &[u8]) -> Failure {
    Failure::new([b"NOGROUP No such key '", key, b"' or consumer group '", group, b"'"].concat())
}
