//! Kinds of values: which arguments a parameter accepts, and the canonical text that they become.
//!
//! Parsing a canonical text gives the same text again. Error texts are those of Redis.
pub use super::lists::Origin;
use super::lists::{buffer_limits, keyspace_events, oom_scores, percentiles, replica_of, save};
use seawall_base::text::number::parse_i64;
use seawall_base::text::quote::split_args;
use seawall_base::text::size::parse_size;

pub(super) const I32_MIN: i64 = i32::MIN as i64;
pub(super) const I32_MAX: u64 = i32::MAX as u64;
pub(super) const U32_MAX: u64 = u32::MAX as u64;
pub(super) const I64_MAX: u64 = i64::MAX as u64;

/// The error for unmatched quotes, in a line or in an argument of several words.
pub(super) const UNBALANCED: &str = "Unbalanced quotes in configuration line";

/// Options of `shutdown-on-sigint` and `shutdown-on-sigterm`.
pub(super) const SHUTDOWN: &[&str] = &["default", "save", "nosave", "now", "force", "safe", "failover"];

/// Which values a parameter accepts.
#[derive(Clone, Copy)]
pub enum Kind {
    /// `yes` or `no`.
    Bool,
    /// An integer in this range.
    Int {
        /// Minimum.
        min: i64,
        /// Maximum.
        max: u64,
    },
    /// An integer of at least 0. A value outside the range becomes the nearest one inside.
    Clamped {
        /// Minimum.
        min: i64,
        /// Maximum.
        max: i64,
    },
    /// A number of bytes, with an optional unit.
    Memory {
        /// Minimum.
        min: i64,
        /// Maximum.
        max: u64,
    },
    /// A number of bytes with an optional unit, or a percentage of `maxmemory`.
    MemoryOrPercent,
    /// Permission bits in octal.
    Octal {
        /// Maximum.
        max: u32,
    },
    /// Exactly one of these words.
    Enum(&'static [&'static str]),
    /// One or more of these words. The first one means that none of the others is set.
    Flags(&'static [&'static str]),
    /// Any text.
    Text,
    /// Text that this function accepts.
    Checked(fn(&[u8]) -> Result<(), String>),
    /// Text that this function accepts, and writes in a standard form.
    Rewritten(fn(&[u8]) -> Result<Vec<u8>, String>),
    /// Up to sixteen words.
    Words,
    /// Pairs of seconds and number of changes.
    Save,
    /// Classes of clients with three limits each.
    BufferLimits,
    /// Three values for `oom_score_adj`.
    OomScores,
    /// Percentiles.
    Percentiles,
    /// Letters of keyspace event classes.
    KeyspaceEvents,
    /// Host and port, or `no one`.
    ReplicaOf,
}

impl Kind {
    pub(super) const fn int(min: i64, max: u64) -> Self {
        Kind::Int { min, max }
    }

    pub(super) const fn memory(min: i64, max: u64) -> Self {
        Kind::Memory { min, max }
    }

    /// Turns arguments into canonical text. `current` is the canonical text of the present value.
    pub fn parse(&self, args: &[&[u8]], current: &[u8], origin: Origin) -> Result<Vec<u8>, String> {
        match args {
            [arg] if self.takes_several() && !arg.is_empty() => {
                // CONFIG SET, and often the command line, pass all words as one argument, including quotes.
                let words = split_args(arg).map_err(|_| UNBALANCED)?;
                self.parse_several(&words.iter().map(Vec::as_slice).collect::<Vec<_>>(), current, origin)
            }
            _ if self.takes_several() => self.parse_several(args, current, origin),
            [arg] => self.parse_one(arg),
            _ => Err("wrong number of arguments".to_owned()),
        }
    }

    fn takes_several(&self) -> bool {
        matches!(
            self,
            Kind::Flags(_)
                | Kind::Words
                | Kind::Save
                | Kind::BufferLimits
                | Kind::OomScores
                | Kind::Percentiles
                | Kind::ReplicaOf
        )
    }

    fn parse_several(&self, args: &[&[u8]], current: &[u8], origin: Origin) -> Result<Vec<u8>, String> {
        match self {
            Kind::Flags(names) => flags(args, names),
            Kind::Save => save(args, current, origin),
            Kind::BufferLimits => buffer_limits(args, current),
            Kind::OomScores => oom_scores(args),
            Kind::Percentiles => percentiles(args),
            Kind::ReplicaOf => replica_of(args),
            _ => several(args),
        }
    }

    fn parse_one(&self, arg: &[u8]) -> Result<Vec<u8>, String> {
        match self {
            Kind::Bool => {
                one_of(arg, &["yes", "no"]).ok_or_else(|| "argument must be 'yes' or 'no'".to_owned())
            }
            Kind::Int { min, max } => integer(arg, *min, *max),
            Kind::Clamped { min, max } => clamped(arg, *min, *max),
            Kind::Memory { min, max } => memory(arg, *min, *max),
            Kind::MemoryOrPercent => memory_or_percent(arg),
            Kind::Octal { max } => octal(arg, *max),
            Kind::Enum(names) => one_of(arg, names).ok_or_else(|| not_one_of(names)),
            Kind::Checked(check) => check(arg).map(|()| arg.to_vec()),
            Kind::Rewritten(rewrite) => rewrite(arg),
            Kind::KeyspaceEvents => keyspace_events(arg),
            _ => Ok(arg.to_vec()),
        }
    }
}

fn one_of(arg: &[u8], names: &[&'static str]) -> Option<Vec<u8>> {
    let name = names.iter().find(|name| name.as_bytes().eq_ignore_ascii_case(arg))?;
    Some(name.as_bytes().to_vec())
}

/// Values that only Valkey has. They are accepted, but errors keep the words of Redis.
const LATER_VALUES: [&str; 3] = ["safe", "failover", "flush-before-load"];

fn not_one_of(names: &[&str]) -> String {
    let names: Vec<&str> = names.iter().copied().filter(|name| !LATER_VALUES.contains(name)).collect();
    format!("argument(s) must be one of the following: {}", names.join(", "))
}

fn flags(args: &[&[u8]], names: &[&'static str]) -> Result<Vec<u8>, String> {
    let given: Option<Vec<_>> = args.iter().map(|arg| one_of(arg, names)).collect();
    let given = given.filter(|given| !given.is_empty()).ok_or_else(|| not_one_of(names))?;
    let has = |name: &str| given.iter().any(|word| word == name.as_bytes());
    if has("save") && has("nosave") {
        return Err("shutdown options SAVE and NOSAVE can't be used simultaneously".to_owned());
    }
    let set: Vec<&str> = names[1..].iter().copied().filter(|name| has(name)).collect();
    Ok(if set.is_empty() { names[0].into() } else { set.join(" ").into() })
}

fn several(args: &[&[u8]]) -> Result<Vec<u8>, String> {
    const WORDS_MAX: usize = 16;
    let words: Vec<&[u8]> =
        args.iter().flat_map(|arg| arg.split(|&byte| byte == b' ')).filter(|word| !word.is_empty()).collect();
    if words.len() > WORDS_MAX {
        return Err("Too many bind addresses specified.".to_owned());
    }
    if words.iter().any(|word| !is_plain(word)) {
        return Err("Addresses can't contain quotes".to_owned());
    }
    Ok(words.join(&b' '))
}

/// For a list of [`Kind::Words`] that are no addresses. The kind's own errors are those of `bind`.
pub(crate) fn as_names<R>(_: &R, parsed: Result<Vec<u8>, String>) -> Result<Vec<u8>, String> {
    parsed.map_err(|error| error.replace("bind addresses", "names").replace("Addresses", "Names"))
}

/// Whether a word can stand among others in one text without quotes.
pub(super) fn is_plain(word: &[u8]) -> bool {
    !word.iter().any(|byte| matches!(byte, b'"' | b'\'' | 0) || byte.is_ascii_whitespace())
}

fn out_of_range(min: impl std::fmt::Display, max: impl std::fmt::Display) -> String {
    format!("argument must be between {min} and {max} inclusive")
}

fn integer(arg: &[u8], min: i64, max: u64) -> Result<Vec<u8>, String> {
    let value = parse_i64(arg).ok_or("argument couldn't be parsed into an integer")?;
    let fits = value >= min && i128::from(value) <= i128::from(max);
    if fits { Ok(value.to_string().into_bytes()) } else { Err(out_of_range(min, max)) }
}

fn clamped(arg: &[u8], min: i64, max: i64) -> Result<Vec<u8>, String> {
    integer(arg, 0, I32_MAX)?;
    // `integer` has checked that it is a number.
    let value = parse_i64(arg).unwrap_or(min).clamp(min, max);
    Ok(value.to_string().into_bytes())
}

fn memory(arg: &[u8], min: i64, max: u64) -> Result<Vec<u8>, String> {
    let negative = parse_i64(arg).filter(|&value| value < 0 && min < 0).map(i128::from);
    let value =
        negative.or_else(|| parse_size(arg).map(i128::from)).ok_or("argument must be a memory value")?;
    let fits = (i128::from(min)..=i128::from(max)).contains(&value);
    if fits { Ok(value.to_string().into_bytes()) } else { Err(out_of_range(min, max)) }
}

fn memory_or_percent(arg: &[u8]) -> Result<Vec<u8>, String> {
    let not_either = || "argument must be a memory or percent value".to_owned();
    let Some(percent) = arg.strip_suffix(b"%") else {
        return memory(arg, 0, u64::MAX).map_err(|_| not_either());
    };
    match parse_i64(percent).ok_or_else(not_either)? {
        percent @ 0..=100 => Ok(format!("{percent}%").into_bytes()),
        101.. => Err("percentage argument must be less or equal to 100".to_owned()),
        _ => Err(not_either()),
    }
}

fn octal(arg: &[u8], max: u32) -> Result<Vec<u8>, String> {
    let text = std::str::from_utf8(arg).unwrap_or("-");
    let digits = text.bytes().all(|byte| byte.is_ascii_digit());
    let value = if text.is_empty() { Ok(0) } else { u32::from_str_radix(text, 8) };
    match value {
        Ok(value) if digits && value <= max => Ok(format!("{value:o}").into_bytes()),
        Ok(_) if digits => Err(format!("argument must be between 0 and {max:o} inclusive")),
        _ => Err("argument couldn't be parsed as an octal number".to_owned()),
    }
}
