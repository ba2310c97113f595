//! Parses `FIELDS numfields field [field ...]`, which the commands around the expiry of fields share. Options
//! may stand before and after it.

use std::ops::Range;

use seawall_base::text::number::parse_i64;
use seawall_engine::{Call, Failure};

const NO_POSITIVE: Failure = Failure::fixed("ERR Number of fields must be a positive integer");
const MISSING: Failure =
    Failure::fixed("ERR Mandatory argument FIELDS is missing or not at the right position");
const MISMATCH: Failure = Failure::fixed("ERR The `numfields` parameter must match the number of arguments");

/// Parses `FIELDS` at argument `i`. Returns the range of arguments that name fields.
pub(super) fn parse(call: &Call<'_>, i: usize) -> Result<Range<usize>, Failure> {
    if !call.arg_is(i, "fields") {
        return Err(MISSING);
    }
    let count = parse_i64(call.arg(i + 1)).filter(|count| *count > 0).ok_or(NO_POSITIVE)?;
    Some(i + 2..call.len()).filter(|fields| fields.len() as i64 == count).ok_or(MISMATCH)
}

/// How a command with options names its fields, and its errors about them.
pub(super) struct Syntax {
    /// The first argument that is an option or `FIELDS`.
    start: usize,
    arguments_per_field: usize,
    /// The error if fewer than `words_min` arguments follow `FIELDS`.
    no_field: &'static str,
    words_min: usize,
    no_number: &'static str,
}

const TOO_FEW: &str = "ERR wrong number of arguments";

impl Syntax {
    pub const HEXPIRE: Syntax = Syntax {
        start: 3,
        arguments_per_field: 1,
        no_field: "ERR FIELDS requires at least numfields and one field argument",
        words_min: 2,
        no_number: "ERR Parameter `numFields` should be greater than 0",
    };
    pub const HGETEX: Syntax = Syntax {
        start: 2,
        arguments_per_field: 1,
        no_field: "ERR wrong number of arguments for 'hgetex' command",
        words_min: 1,
        no_number: "ERR invalid number of fields",
    };
    pub const HSETEX: Syntax = Syntax {
        arguments_per_field: 2,
        no_field: "ERR wrong number of arguments for 'hsetex' command",
        ..Syntax::HGETEX
    };

    /// Returns the range of arguments after `numfields`. `option` gets the index of each other word, and returns
    /// how many arguments that option takes.
    pub fn parse(
        &self,
        call: &Call<'_>,
        mut option: impl FnMut(usize) -> Result<usize, Failure>,
    ) -> Result<Range<usize>, Failure> {
        let (mut i, mut fields) = (self.start, None);
        while i < call.len() {
            i = match call.arg_is(i, "fields") {
                true if fields.is_some() => {
                    return Err(Failure::fixed("ERR FIELDS keyword specified multiple times"));
                }
                true => fields.insert(self.fields_at(call, i)?).end,
                false => i + option(i)?,
            };
        }
        fields.ok_or(Failure::fixed("ERR missing FIELDS argument"))
    }

    fn fields_at(&self, call: &Call<'_>, i: usize) -> Result<Range<usize>, Failure> {
        if i + self.words_min >= call.len() {
            return Err(Failure::fixed(self.no_field));
        }
        let count = parse_i64(call.arg(i + 1)).filter(|count| (1..=i64::from(i32::MAX)).contains(count));
        let end = i + 2 + self.arguments_per_field * count.ok_or(Failure::fixed(self.no_number))? as usize;
        if end <= call.len() { Ok(i + 2..end) } else { Err(Failure::fixed(TOO_FEW)) }
    }
}

pub(super) const NO_EXPIRE_TIME: Failure = Failure::fixed("ERR missing expire time");

/// The error for a word that is no option. As in Redis, it ends before a zero byte.
pub(super) fn unknown(word: &[u8]) -> Failure {
    let word = word.split(|byte| *byte == 0).next().unwrap_or_default();
    Failure::new([b"ERR unknown argument: ", word].concat())
}
