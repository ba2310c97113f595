//! Parses `FIELDS numfields field [field ...]`, or the same with `MEMBERS`. Options may stand before and after it.

use std::ops::Range;

use seawall_base::text::number::parse_i64;
use seawall_engine::{Call, Failure};

use super::Family;

pub const NO_EXPIRE_TIME: Failure = Failure::fixed("ERR missing expire time");
pub const TWO_LIFETIMES: Failure =
    Failure::fixed("ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified");

/// An error in Redis's words for hashes, with those of this family.
#[cold]
fn error<F: Family>(of_hashes: &str) -> Failure {
    let capitalized = F::NOUN[..1].to_ascii_uppercase() + &F::NOUN[1..];
    Failure::new(
        of_hashes.replace("FIELDS", F::KEYWORD).replace("Field", &capitalized).replace("field", F::NOUN),
    )
}

fn is_keyword<F: Family>(call: &Call<'_>, i: usize) -> bool {
    call.arg(i).eq_ignore_ascii_case(F::KEYWORD.as_bytes())
}

/// Parses the keyword at argument `i`. Returns the range of arguments that name fields.
pub fn parse<F: Family>(call: &Call<'_>, i: usize) -> Result<Range<usize>, Failure> {
    if !is_keyword::<F>(call, i) {
        return Err(error::<F>("ERR Mandatory argument FIELDS is missing or not at the right position"));
    }
    let count = parse_i64(call.arg(i + 1)).filter(|count| *count > 0);
    let count = count.ok_or_else(|| error::<F>("ERR Number of fields must be a positive integer"))?;
    let fields = Some(i + 2..call.len()).filter(|fields| fields.len() as i64 == count);
    fields.ok_or_else(|| error::<F>("ERR The `numfields` parameter must match the number of arguments"))
}

/// How a command with options names its fields, and its errors about them.
pub struct Syntax {
    /// The first argument that is an option or the keyword.
    start: usize,
    arguments_per_field: usize,
    /// The error if fewer than `words_min` arguments follow the keyword.
    no_field: &'static str,
    words_min: usize,
    no_number: &'static str,
}

impl Syntax {
    pub const EXPIRE: Syntax = Syntax {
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
    pub const SADDEX: Syntax =
        Syntax { no_field: "ERR wrong number of arguments for 'saddex' command", ..Syntax::HGETEX };
    pub const ZMOVEMEMBER: Syntax = Syntax { start: 3, ..Syntax::EXPIRE };

    /// Returns the range of arguments after their number. `option` gets the index of each other word, and returns
    /// how many arguments that option takes.
    pub fn parse<F: Family>(
        &self,
        call: &Call<'_>,
        mut option: impl FnMut(usize) -> Result<usize, Failure>,
    ) -> Result<Range<usize>, Failure> {
        let (mut i, mut fields) = (self.start, None);
        while i < call.len() {
            i = match is_keyword::<F>(call, i) {
                true if fields.is_some() => {
                    return Err(error::<F>("ERR FIELDS keyword specified multiple times"));
                }
                true => fields.insert(self.fields_at(call, i).map_err(error::<F>)?).end,
                false => i + option(i)?,
            };
        }
        fields.ok_or_else(|| error::<F>("ERR missing FIELDS argument"))
    }

    fn fields_at(&self, call: &Call<'_>, i: usize) -> Result<Range<usize>, &'static str> {
        if i + self.words_min >= call.len() {
            return Err(self.no_field);
        }
        let count = parse_i64(call.arg(i + 1)).filter(|count| (1..=i64::from(i32::MAX)).contains(count));
        let end = i + 2 + self.arguments_per_field * count.ok_or(self.no_number)? as usize;
        if end <= call.len() { Ok(i + 2..end) } else { Err("ERR wrong number of arguments") }
    }
}

/// The error for a word that is no option. As in Redis, it ends before a zero byte.
pub fn unknown(word: &[u8]) -> Failure {
    let word = word.split(|byte| *byte == 0).next().unwrap_or_default();
    Failure::new([b"ERR unknown argument: ", word].concat())
}
