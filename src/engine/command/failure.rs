//! Error replies, with Redis's texts.

use std::borrow::Cow;
use std::fmt;

/// If the first word is longer than this, it is not an error code.
const CODE_BYTES_MAX: usize = 31;

/// An error reply: its code (`ERR`, `WRONGTYPE`, ...), a blank and the text, without the leading `-`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure(Cow<'static, [u8]>);

impl Failure {
    /// The request does not follow the command's syntax.
    pub const SYNTAX: Failure = Failure::fixed("ERR syntax error");
    /// An argument or a value should be a 64-bit integer.
    pub const NOT_INTEGER: Failure = Failure::fixed("ERR value is not an integer or out of range");
    /// An argument or a value should be a number.
    pub const NOT_FLOAT: Failure = Failure::fixed("ERR value is not a valid float");
    /// The key holds a value of another type.
    pub const WRONG_TYPE: Failure =
        Failure::fixed("WRONGTYPE Operation against a key holding the wrong kind of value");
    /// The key must exist.
    pub const NO_SUCH_KEY: Failure = Failure::fixed("ERR no such key");
    /// A string would grow beyond `proto-max-bulk-len`.
    pub const STRING_TOO_LONG: Failure =
        Failure::fixed("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
    /// The length of the string is allowed, but there is not enough memory.
    pub const NO_MEMORY: Failure = Failure::fixed("ERR not enough memory for a string of this length");
    /// The database does not exist.
    pub const DB_INDEX: Failure = Failure::fixed("ERR DB index is out of range");
    /// The result of INCR or a similar command does not fit into 64 bits.
    pub const OVERFLOW: Failure = Failure::fixed("ERR increment or decrement would overflow");
    /// The client has not authenticated.
    pub const NO_AUTH: Failure = Failure::fixed("NOAUTH Authentication required.");
    /// The data is being loaded.
    pub const LOADING: Failure = Failure::fixed("LOADING Redis is loading the dataset in memory");
    /// `maxmemory` is exceeded, and nothing could be evicted.
    pub const OOM: Failure = Failure::fixed("OOM command not allowed when used memory > 'maxmemory'.");
    /// The reply and the intermediate results exceed [`Call::budget_bytes`](crate::Call::budget_bytes). The command has
    /// changed nothing, so the engine may run it again when other requests have left more.
    #[doc(hidden)]
    pub const OVER_BUDGET: Failure =
        Failure::fixed("ERR The request needs more memory than 'request-max-memory' allows");
    /// The work exceeds the budget's time. The command has changed nothing.
    #[doc(hidden)]
    pub const OVER_TIME: Failure =
        Failure::fixed("ERR The request needs more time than 'request-max-time' allows");

    /// An error with a constant text, which includes the code.
    pub const fn fixed(text: &'static str) -> Failure {
        Failure(Cow::Borrowed(text.as_bytes()))
    }

    /// An error with this text, which includes the code.
    pub fn new(text: impl Into<Vec<u8>>) -> Failure {
        Failure(Cow::Owned(text.into()))
    }

    /// The error for a wrong number of arguments. `name` is the command's full name.
    pub fn arity(name: &str) -> Failure {
        Failure::new(format!("ERR wrong number of arguments for '{name}' command"))
    }

    /// The error for an expiry time that is out of range. `name` is the command's full name.
    pub fn expire_time(name: &str) -> Failure {
        Failure::new(format!("ERR invalid expire time in '{name}' command"))
    }

    /// The error for a sub-command that does not exist, or not with this number of arguments. `parent` is the
    /// command's name in the table.
    pub fn subcommand(parent: &str, word: &[u8]) -> Failure {
        let word = String::from_utf8_lossy(&word[..word.len().min(128)]);
        let parent = parent.to_ascii_uppercase();
        Failure::new(format!(
            "ERR unknown subcommand or wrong number of arguments for '{word}'. Try {parent} HELP."
        ))
    }

    /// The code and the text.
    pub fn text(&self) -> &[u8] {
        &self.0
    }

    /// The code alone, which INFO's `errorstats` counts. An error without a code, which only a script can
    /// make, counts as `ERR`.
    pub fn code(&self) -> &str {
        let end = self.0.iter().take(CODE_BYTES_MAX).position(|byte| *byte == b' ');
        end.and_then(|end| std::str::from_utf8(&self.0[..end]).ok()).unwrap_or("ERR")
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&String::from_utf8_lossy(&self.0))
    }
}
