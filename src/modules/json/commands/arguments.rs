//! Reading keys, paths and numbers from a request.

use seawall_base::protocol::reply::Reply;
use seawall_data::keyspace::Key;
use seawall_engine::{Call, Failure};
use seawall_jsonpath::{Dialect, Path};

use super::errors::{NOT_INTEGER, WRONG_KEY_TYPE, failure};
use super::origin::Origins;
use crate::document::Document;
use crate::stored::Node;

pub fn dialect(call: &Call<'_>) -> Dialect {
    Origins::of(call).first().dialect()
}

/// The path in an argument, or the legacy root if the request ends before it.
pub fn path<'a>(call: &Call<'a>, at: usize) -> Result<Path<'a>, Failure> {
    if at >= call.len() {
        return Ok(Path::legacy_root());
    }
    Path::parse(call.arg(at), dialect(call)).map_err(failure)
}

/// Whether an argument is a legacy path or missing, without parsing it.
pub fn is_legacy(call: &Call<'_>, at: usize) -> bool {
    at >= call.len() || !matches!(call.arg(at), [b'$'] | [b'$', b'.' | b'[', ..])
}

pub fn integer(call: &Call<'_>, at: usize) -> Result<i64, Failure> {
    call.integer(at).map_err(|_| NOT_INTEGER)
}

/// The word that an option needs after it.
pub fn value_of<'a>(call: &Call<'a>, option_at: usize, command: &str) -> Result<&'a [u8], Failure> {
    if option_at + 1 < call.len() { Ok(call.arg(option_at + 1)) } else { Err(Failure::arity(command)) }
}

/// Looks up a document for a reading command.
pub fn read<'c, 'a>(
    call: &'c mut Call<'a>,
    key: &Key<'_>,
) -> Result<(Option<Node<'c>>, &'c mut Reply<'a>), Failure> {
    let (module, reply) = call.read_module(key).map_err(|_| WRONG_KEY_TYPE)?;
    Ok((module.map(|module| Document::root_of(module).ok_or(WRONG_KEY_TYPE)).transpose()?, reply))
}

/// Looks up a document for a command that may go on to write.
pub fn peek<'c>(call: &'c mut Call<'_>, key: &Key<'_>) -> Result<Option<Node<'c>>, Failure> {
    let module = call.peek_module(key).map_err(|_| WRONG_KEY_TYPE)?;
    module.map(|module| Document::root_of(module).ok_or(WRONG_KEY_TYPE)).transpose()
}

/// An index that may count from the end, moved to the nearest element. 0 for an empty array.
pub fn clamp_index(index: i64, len: usize) -> usize {
    let distance = usize::try_from(index.unsigned_abs()).unwrap_or(usize::MAX);
    if index < 0 { len.saturating_sub(distance) } else { distance.min(len.saturating_sub(1)) }
}
