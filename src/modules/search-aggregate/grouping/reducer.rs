//! The reducers, and their arguments.

use seawall_search_query::error::{Error, shown};
use seawall_search_query::number;

const SAMPLE_MAX: usize = 1000;
const RESOLUTION_MAX: usize = 1000;

/// A REDUCE clause.
#[derive(Clone, Debug)]
pub struct Reducer {
    pub(crate) kind: Kind,
    /// What it reads: nothing, a value, or a value and that of BY.
    pub(crate) properties: Vec<Vec<u8>>,
    /// The name of its result.
    pub alias: Vec<u8>,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Kind {
    Count,
    CountDistinct,
    Sum,
    Average,
    Min,
    Max,
    Deviation,
    Quantile(f64),
    ToList,
    First { ascending: bool },
    Sample(usize),
}

impl Reducer {
    /// The reducer of this name, with its generated alias.
    pub fn parse(name: &[u8], arguments: &[&[u8]]) -> Result<Reducer, Error> {
        let kind = kind(name, arguments)?;
        let bare: Vec<&[u8]> = arguments.iter().map(|it| it.strip_prefix(b"@").unwrap_or(it)).collect();
        let properties = match (kind, &bare[..]) {
            (Kind::Count, []) => Vec::new(),
            (Kind::Count, _) => return Err("Count accepts 0 values only".into()),
            (_, []) | (Kind::First { .. }, [_, _]) => {
                return Err(format!("Missing arguments for {}", shown(name)).into());
            }
            (Kind::First { .. }, [value, _, by, ..]) => vec![value.to_vec(), by.to_vec()],
            (_, [value, ..]) => vec![value.to_vec()],
        };
        let alias = [b"__generated_alias", name, &bare.join(&b',')].concat().to_ascii_lowercase();
        Ok(Reducer { kind, properties, alias })
    }
}

fn kind(name: &[u8], arguments: &[&[u8]]) -> Result<Kind, Error> {
    Ok(match &name.to_ascii_uppercase()[..] {
        b"COUNT" => Kind::Count,
        b"COUNT_DISTINCT" | b"COUNT_DISTINCTISH" => Kind::CountDistinct,
        b"SUM" => Kind::Sum,
        b"AVG" => Kind::Average,
        b"MIN" => Kind::Min,
        b"MAX" => Kind::Max,
        b"STDDEV" => Kind::Deviation,
        b"QUANTILE" => quantile(name, arguments)?,
        b"TOLIST" => Kind::ToList,
        b"FIRST_VALUE" => first_value(name, arguments)?,
        b"RANDOM_SAMPLE" => match parsed(arguments.get(1), b"<sample size>", count)? {
            size @ ..=SAMPLE_MAX => Kind::Sample(size),
            _ => return Err("Sample size too large".into()),
        },
        _ => return Err(format!("No such reducer: {}", shown(name)).into()),
    })
}

/// The resolution is only checked, as the result is exact.
fn quantile(name: &[u8], arguments: &[&[u8]]) -> Result<Kind, Error> {
    let fraction = parsed(arguments.get(1), name, number::parse)?;
    if !(0.0..=1.0).contains(&fraction) {
        return Err("Percentage must be between 0.0 and 1.0".into());
    }
    if arguments.len() > 2
        && !(1..=RESOLUTION_MAX).contains(&parsed(arguments.get(2), b"<resolution>", count)?)
    {
        return Err("Invalid resolution".into());
    }
    refuse_from(3, name, arguments).map(|()| Kind::Quantile(fraction))
}

fn first_value(name: &[u8], arguments: &[&[u8]]) -> Result<Kind, Error> {
    let is = |at: usize, word: &[u8]| arguments.get(at).is_some_and(|it| it.eq_ignore_ascii_case(word));
    let known = if is(1, b"BY") { 3 + usize::from(is(3, b"ASC") || is(3, b"DESC")) } else { 1 };
    refuse_from(known, name, arguments).map(|()| Kind::First { ascending: !is(3, b"DESC") })
}

fn refuse_from(at: usize, name: &[u8], arguments: &[&[u8]]) -> Result<(), Error> {
    let Some(word) = arguments.get(at) else { return Ok(()) };
    Err(format!("Unknown argument `{}` at position {at} for {}", shown(word), shown(name)).into())
}

fn count(word: &[u8]) -> Option<usize> {
    str::from_utf8(word).ok()?.parse().ok()
}

fn parsed<T>(word: Option<&&[u8]>, name: &[u8], parse: fn(&[u8]) -> Option<T>) -> Result<T, Error> {
    word.ok_or("Expected an argument, but none provided")
        .and_then(|word| parse(word).ok_or("Could not convert argument to expected type"))
        .map_err(|why| format!("Bad arguments for {}: {why}", shown(name)).into())
}
