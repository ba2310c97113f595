//! Which requests need the values of their keys, so that cold ones have to be fetched.
//!
//! Redis's key flags do not tell: STRLEN and APPEND lack `ACCESS`. So a command says if it needs none. Its handler
//! then gets cold entries as they are.

use seawall_base::protocol::request::Request;

/// The options with which SET returns or compares the old value.
const READING_OPTIONS: [&[u8]; 5] = [b"get", b"ifeq", b"ifne", b"ifdeq", b"ifdne"];

#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ValueUse {
    Always,
    /// The handler is done with each value before it looks up the next.
    OneAtATime,
    Never,
    /// The handler needs no value, but an index reads the key again.
    ChangesTtl,
    ByOptionsOfSet,
}

impl ValueUse {
    #[inline]
    pub(crate) fn holds_for(self, request: &Request<'_>) -> bool {
        let reads = |word: &[u8]| READING_OPTIONS.iter().any(|option| word.eq_ignore_ascii_case(option));
        match self {
            ValueUse::ByOptionsOfSet => request.len() > 3 && request.iter_from(3).any(reads),
            other => matches!(other, ValueUse::Always | ValueUse::OneAtATime),
        }
    }
}
