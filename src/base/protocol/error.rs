//! Errors in the form of a request.

use std::fmt;

/// An error in the form of a request. The client gets an error reply, and its connection is closed, because
/// the start of the next request is unknown.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ProtocolError {
    /// The number of arguments is not a number, or is too large.
    InvalidMultibulkLength,
    /// There are more arguments than a client may send before it is authenticated.
    UnauthenticatedMultibulkLength,
    /// The length of an argument is not a number, or is negative or too large.
    InvalidBulkLength,
    /// An argument is longer than a client may send before it is authenticated.
    UnauthenticatedBulkLength,
    /// An argument begins with this byte instead of `$`.
    ExpectedDollar(u8),
    /// The line with the number of arguments is too long.
    TooBigCount,
    /// The line with the length of an argument is too long.
    TooBigBulkLength,
    /// An inline request is too long.
    TooBigInline,
    /// The quotes of an inline request are not balanced.
    UnbalancedQuotes,
}

impl ProtocolError {
    /// Appends the error reply to `out`.
    pub fn write(self, out: &mut Vec<u8>) {
        out.extend_from_slice(b"-ERR Protocol error: ");
        match self {
            ProtocolError::ExpectedDollar(byte) => {
                let shown = if matches!(byte, b'\r' | b'\n') { b' ' } else { byte };
                out.extend_from_slice(b"expected '$', got '");
                out.extend_from_slice(&[shown, b'\'']);
            }
            _ => out.extend_from_slice(self.text().as_bytes()),
        }
        out.extend_from_slice(b"\r\n");
    }

    fn text(self) -> &'static str {
        match self {
            ProtocolError::InvalidMultibulkLength => "invalid multibulk length",
            ProtocolError::UnauthenticatedMultibulkLength => "unauthenticated multibulk length",
            ProtocolError::InvalidBulkLength => "invalid bulk length",
            ProtocolError::UnauthenticatedBulkLength => "unauthenticated bulk length",
            ProtocolError::ExpectedDollar(_) => "expected '$'",
            ProtocolError::TooBigCount => "too big mbulk count string",
            ProtocolError::TooBigBulkLength => "too big bulk count string",
            ProtocolError::TooBigInline => "too big inline request",
            ProtocolError::UnbalancedQuotes => "unbalanced quotes in request",
        }
    }
}

impl fmt::Display for ProtocolError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ProtocolError::ExpectedDollar(byte) => {
                write!(formatter, "expected '$', got '{}'", byte.escape_ascii())
            }
            _ => formatter.write_str(self.text()),
        }
    }
}

impl std::error::Error for ProtocolError {}
