//! Replies as they are on the wire.
//!
//! Unlike the client in `seawall::protocol::client`, this distinguishes the two nulls of RESP2 and keeps the
//! digits of a double, because clients see both. It does not check lengths, because it trusts the server
//! under test.

/// A reply. The mark is the first byte, which gives the type.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Value {
    /// A reply that is not an aggregate, with its text. The text of a verbatim string begins with its format.
    Text(u8, Vec<u8>),
    /// `$-1`, `*-1` or `_`.
    Null(u8),
    /// An array, set, push message or map. The keys and values of a map alternate.
    List(u8, Vec<Value>),
}

/// The result of waiting for a reply.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Event {
    /// A reply.
    Reply(Value),
    /// The server has closed the connection.
    Closed,
    /// Nothing came within the timeout.
    Silence,
}

/// Why bytes are no reply.
enum Problem {
    Incomplete,
    Invalid(String),
}

/// The first reply in these bytes, with its length. `None` if it is incomplete.
pub fn parse(bytes: &[u8]) -> Result<Option<(Value, usize)>, String> {
    let mut rest = bytes;
    match value(&mut rest) {
        Ok(value) => Ok(Some((value, bytes.len() - rest.len()))),
        Err(Problem::Incomplete) => Ok(None),
        Err(Problem::Invalid(shown)) => Err(format!("not a reply: \"{shown}\"")),
    }
}

fn value(input: &mut &[u8]) -> Result<Value, Problem> {
    let end = input.iter().position(|byte| *byte == b'\n').ok_or(Problem::Incomplete)?;
    let line = line(input, end + 1)?;
    let (mark, rest) = line.split_first().ok_or_else(|| invalid(line))?;
    match mark {
        b'+' | b'-' | b':' | b',' | b'#' | b'(' => Ok(Value::Text(*mark, rest.to_vec())),
        b'_' => Ok(Value::Null(b'_')),
        b'$' | b'*' if rest == b"-1" => Ok(Value::Null(*mark)),
        b'$' | b'!' | b'=' => Ok(Value::Text(*mark, self::line(input, length(rest)? + 2)?.to_vec())),
        b'*' | b'~' | b'>' => list(input, *mark, length(rest)?),
        b'%' => list(input, *mark, 2 * length(rest)?),
        _ => Err(invalid(line)),
    }
}

/// Takes this number of bytes, and returns them without their line end.
fn line<'a>(input: &mut &'a [u8], length: usize) -> Result<&'a [u8], Problem> {
    let line = input.split_off(..length).ok_or(Problem::Incomplete)?;
    line.strip_suffix(b"\r\n").ok_or_else(|| invalid(line))
}

fn list(input: &mut &[u8], mark: u8, length: usize) -> Result<Value, Problem> {
    Ok(Value::List(mark, (0..length).map(|_| value(input)).collect::<Result<_, _>>()?))
}

fn length(digits: &[u8]) -> Result<usize, Problem> {
    std::str::from_utf8(digits).ok().and_then(|text| text.parse().ok()).ok_or_else(|| invalid(digits))
}

fn invalid(bytes: &[u8]) -> Problem {
    Problem::Invalid(bytes[..bytes.len().min(80)].escape_ascii().to_string())
}
