//! Error replies. Those that RedisJSON has too have its texts, also where these lack a code.

use std::fmt::Display;

use seawall_engine::Failure;
use seawall_jsonpath::SelectError;

pub const WRONG_KEY_TYPE: Failure = Failure::fixed("Existing key has wrong Redis type");
pub const NO_KEY: Failure =
    Failure::fixed("ERR could not perform this operation on a key that doesn't exist");
pub const NOT_AT_ROOT: Failure = Failure::fixed("ERR new objects must be created at the root");

pub const NO_PATH: Failure = Failure::fixed("ERR Path does not exist");
pub const NO_ARRAY: Failure = Failure::fixed("ERR Path does not exist or not an array");
pub const NO_OBJECT: Failure = Failure::fixed("ERR Path does not exist or not an object");
pub const NO_STRING: Failure = Failure::fixed("ERR Path does not exist or not a string");
pub const NO_BOOLEAN: Failure = Failure::fixed("ERR Path does not exist or not a bool");
pub const NO_NUMBER: Failure = Failure::fixed("ERR Path does not exist or does not contains a number");
pub const EXPECTED_ARRAY: Failure = Failure::fixed("WRONGTYPE wrong type of path value - expected array");
pub const EXPECTED_OBJECT: Failure = Failure::fixed("WRONGTYPE wrong type of path value - expected object");
pub const EXPECTED_STRING: Failure = Failure::fixed("WRONGTYPE wrong type of path value - expected string");

pub const NOT_UTF8: Failure = Failure::fixed("Couldn't parse as UTF-8 string");
pub const NOT_INTEGER: Failure = Failure::fixed("Couldn't parse as integer");
pub const WRONG_REPLY_FORMAT: Failure = Failure::fixed("ERR wrong reply format");
pub const FORMAT_IN_RESP2: Failure = Failure::fixed("ERR FORMAT argument is not supported on RESP2");

pub const TOO_DEEP: Failure =
    Failure::fixed("ERR the document would be nested too deeply (json.max-path-limit)");
pub const TOO_LARGE: Failure = Failure::fixed("ERR the document would be too large (json.max-document-size)");
pub const ADDS_TOO_MUCH: Failure =
    Failure::fixed("ERR the copies for all matches would be too large (proto-max-bulk-len)");
pub const REPLY_TOO_LONG: Failure = Failure::fixed("ERR the reply would be too long (proto-max-bulk-len)");

pub const UNKNOWN_EFFECT: Failure = Failure::fixed(
    "ERR its effect on the server that wrote it cannot be told from that server's version. \
     A replica makes a full resync. For an AOF, run BGREWRITEAOF on that server and load the new files",
);

pub fn search_failure(error: SelectError) -> Failure {
    match error {
        SelectError::TooMuchWork => Failure::OVER_TIME,
        SelectError::TooMuchMemory => Failure::OVER_BUDGET,
        SelectError::UnknownEffect => UNKNOWN_EFFECT,
        _ => failure(error),
    }
}

/// An error whose text is the whole reply.
pub fn failure(error: impl Display) -> Failure {
    Failure::new(error.to_string())
}
