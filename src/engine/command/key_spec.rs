//! Key specifications: where the keys of a command are among its arguments, as in
//! <https://redis.io/docs/latest/develop/reference/key-specs/>.

use std::iter::StepBy;
use std::ops::RangeInclusive;

use seawall_base::protocol::request::Request;

use super::key_flags::KeyFlags;

/// Positions of keys among the arguments of a request.
pub type Positions = StepBy<RangeInclusive<usize>>;

/// Where some of a command's keys are, and what the command does with them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct KeySpec {
    /// What the command does with these keys.
    pub flags: KeyFlags,
    /// Where the search for keys begins.
    pub begin: Begin,
    /// How the keys are found from there.
    pub find: Find,
    /// A note for people, or empty.
    pub notes: &'static str,
}

/// Where the search for keys begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Begin {
    /// At this argument.
    Index(i32),
    /// After this word, which is searched from the given argument on. If that is negative, it counts from the
    /// end, and the search goes backwards.
    Keyword(&'static str, i32),
    /// The position cannot be described.
    Unknown,
}

/// How keys are found from where the search begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Find {
    /// All keys up to `last`.
    Range {
        /// The last key's distance from the first. A negative number counts from the end of the request.
        last: i32,
        /// The distance between keys.
        step: i32,
        /// Used if `last` is -1: 2 means that only the first half of the remaining arguments are keys, and so
        /// on.
        limit: i32,
    },
    /// An argument contains the number of keys.
    KeyNum {
        /// The distance of that argument from where the search begins.
        index: i32,
        /// The distance of the first key from where the search begins.
        first: i32,
        /// The distance between keys.
        step: i32,
    },
    /// The keys cannot be described.
    Unknown,
}

impl KeySpec {
    /// One key, at argument `index`.
    pub const fn one(index: i32, flags: &[KeyFlags]) -> KeySpec {
        KeySpec::range(index, 0, 1, flags)
    }

    /// Every `step`-th argument from `index` to `last`, which is as in [`Find::Range`].
    pub const fn range(index: i32, last: i32, step: i32, flags: &[KeyFlags]) -> KeySpec {
        KeySpec {
            flags: KeyFlags::of(flags),
            begin: Begin::Index(index),
            find: Find::Range { last, step, limit: 0 },
            notes: "",
        }
    }

    /// Keys after argument `index`, which contains their number.
    pub const fn counted(index: i32, step: i32, flags: &[KeyFlags]) -> KeySpec {
        KeySpec {
            flags: KeyFlags::of(flags),
            begin: Begin::Index(index),
            find: Find::KeyNum { index: 0, first: 1, step },
            notes: "",
        }
    }

    /// Adds a note for people.
    pub const fn noted(self, notes: &'static str) -> KeySpec {
        KeySpec { notes, ..self }
    }

    /// The positions of the keys in a request. `None` if they cannot be described, or the request does not
    /// fit.
    pub fn positions(&self, request: Request<'_>) -> Option<Positions> {
        let count = request.len() as i64;
        let begin = match self.begin {
            Begin::Index(index) => i64::from(index),
            Begin::Keyword(keyword, from) => find_keyword(keyword, from, request)?,
            Begin::Unknown => return None,
        };
        let (first, last, step) = match self.find {
            Find::Range { last, step, limit } => {
                let last = match (last, limit) {
                    (last, _) if last >= 0 => begin + i64::from(last),
                    (-1, limit) if limit > 1 => begin + (count - begin) / i64::from(limit) - 1,
                    (last, _) => count + i64::from(last),
                };
                (begin, last, i64::from(step))
            }
            Find::KeyNum { index, first, step } => {
                let number = request.get(usize::try_from(begin + i64::from(index)).ok()?)?;
                let keys: i64 = std::str::from_utf8(number).ok()?.parse().ok().filter(|n| *n >= 0)?;
                let first = begin + i64::from(first);
                (
                    first,
                    first.checked_add(keys.checked_sub(1)?.checked_mul(i64::from(step))?)?,
                    i64::from(step),
                )
            }
            Find::Unknown => return None,
        };
        if first >= count || last >= count {
            return None;
        }
        let (first, last) = (usize::try_from(first).ok()?, usize::try_from(last).ok()?);
        Some((first..=last).step_by(step.max(1) as usize))
    }
}

/// The position after a keyword.
fn find_keyword(keyword: &str, from: i32, request: Request<'_>) -> Option<i64> {
    let matches = |i: &usize| request.arg(*i).eq_ignore_ascii_case(keyword.as_bytes());
    let found = if from >= 0 {
        (from as usize..request.len()).find(matches)
    } else {
        (1..=request.len().checked_sub(from.unsigned_abs() as usize)?).rev().find(matches)
    };
    found.map(|i| i as i64 + 1)
}
