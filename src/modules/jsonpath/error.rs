//! Why a path is refused. Each error displays as the whole text of its reply, and none quotes the path.

use std::fmt;

/// A text that is no path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ParseError {
    /// A fault of syntax.
    Expected {
        /// Bytes before the fault. A legacy path counts as if `$` or `$.` stood before it.
        position: usize,
        /// What could stand there.
        choices: &'static str,
    },
    /// The path is not UTF-8.
    NotText,
    /// The path is longer than the limit.
    TooLong {
        /// The limit.
        max_bytes: usize,
    },
    /// Brackets, braces and parentheses are nested deeper than the limit.
    TooDeep {
        /// The limit.
        max: usize,
    },
}

impl ParseError {
    /// Bytes before a fault of syntax; 0 for all others.
    pub fn position(&self) -> usize {
        match self {
            Self::Expected { position, .. } => *position,
            _ => 0,
        }
    }
}

impl fmt::Display for ParseError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Expected { position, choices } => {
                write!(out, "Error occurred at position {position}, Error at position {position}: ")?;
                write!(out, "expected one of the following: {choices}")
            }
            Self::NotText => out.write_str("ERR the path is not UTF-8"),
            Self::TooLong { max_bytes } => write!(out, "ERR the path is longer than {max_bytes} bytes"),
            Self::TooDeep { max } => {
                write!(out, "Error occurred at position 0, JSONPath nesting too deep (max depth {max})")
            }
        }
    }
}

impl std::error::Error for ParseError {}

/// A path that cannot be applied to a document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SelectError {
    /// The path computes values, and parts of the document were asked for.
    Computed,
    /// The budget's steps are used up.
    TooMuchWork,
    /// The budget's bytes are used up.
    TooMuchMemory,
    /// What a write by this path did on the server of its dialect cannot be told from the document.
    UnknownEffect,
    /// A regular expression is too long, or compiles to too much.
    PatternTooLarge,
}

impl fmt::Display for SelectError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Self::Computed => {
                "ERR computed/projection expressions are only supported by JSON.GET/JSON.MGET/JSON.RESP"
            }
            Self::TooMuchWork => "ERR the path visits too many values",
            Self::TooMuchMemory => "ERR the path selects too many values",
            Self::UnknownEffect => "ERR the effect of the path is not known",
            Self::PatternTooLarge => "ERR a regular expression of the path is too large",
        })
    }
}

impl std::error::Error for SelectError {}
