//! The sorting of SORT.

use std::cmp::Ordering;

use seawall_base::text::float::parse_f64;
use seawall_engine::{Call, Failure};

use super::load::Loaded;
use super::lookup::by_pattern;
use super::options::Options;

const NOT_NUMBERS: Failure = Failure::fixed("ERR One or more scores can't be converted into double");

/// Sorts the elements and applies LIMIT.
pub(super) fn sorted(
    call: &mut Call<'_>,
    loaded: Loaded,
    options: &Options<'_>,
) -> Result<Vec<Vec<u8>>, Failure> {
    if loaded.cut {
        return Ok(loaded.texts);
    }
    let window = options.window(loaded.texts.len());
    let mut texts = match (options.unsorted, options.alpha) {
        (true, _) => loaded.texts,
        (false, true) => alphabetical(call, loaded.texts, options)?,
        (false, false) => numerical(call, loaded.texts, options)?,
    };
    texts.truncate(window.end);
    texts.drain(..window.start);
    Ok(texts)
}

fn directed(order: Ordering, options: &Options<'_>) -> Ordering {
    if options.descending { order.reverse() } else { order }
}

/// Sorts the elements as texts, or by the texts that BY finds in other keys. An element without such a text
/// comes first.
fn alphabetical(
    call: &mut Call<'_>,
    texts: Vec<Vec<u8>>,
    options: &Options<'_>,
) -> Result<Vec<Vec<u8>>, Failure> {
    let Some(pattern) = options.by else {
        let mut texts = texts;
        texts.sort_by(|a, b| directed(a.cmp(b), options));
        return Ok(texts);
    };
    let mut bytes = 0;
    let weigh = |text: Vec<u8>| {
        let weight = by_pattern(call, pattern, &text, options);
        bytes += weight.as_ref().map_or(0, Vec::len);
        call.check_budget(bytes).map(|()| (weight, text))
    };
    let mut weighed = texts.into_iter().map(weigh).collect::<Result<Vec<_>, Failure>>()?;
    weighed.sort_by(|(a, _), (b, _)| directed(a.cmp(b), options));
    Ok(weighed.into_iter().map(|(_, text)| text).collect())
}

/// Sorts the elements as numbers, or by the numbers that BY finds in other keys. Elements with equal numbers
/// are sorted as texts.
fn numerical(
    call: &mut Call<'_>,
    texts: Vec<Vec<u8>>,
    options: &Options<'_>,
) -> Result<Vec<Vec<u8>>, Failure> {
    let mut weigh = |text: Vec<u8>| {
        let number = match options.by {
            None => Some(number(&text)?),
            Some(pattern) => {
                by_pattern(call, pattern, &text, options).map(|found| number(&found)).transpose()?
            }
        };
        Ok((number.unwrap_or(0.0), text))
    };
    let mut weighed = texts.into_iter().map(&mut weigh).collect::<Result<Vec<_>, Failure>>()?;
    let order = |(a, x): &(f64, Vec<u8>), (b, y): &(f64, Vec<u8>)| {
        // No number is a NaN, so any two can be compared.
        a.partial_cmp(b).unwrap_or(Ordering::Equal).then_with(|| x.cmp(y))
    };
    weighed.sort_by(|a, b| directed(order(a, b), options));
    Ok(weighed.into_iter().map(|(_, text)| text).collect())
}

/// Parses a text like C's `strtod`: it ends at the first zero byte, and an empty text is 0.
fn number(text: &[u8]) -> Result<f64, Failure> {
    let text = text.split(|byte| *byte == 0).next().unwrap_or_default();
    if text.is_empty() {
        return Ok(0.0);
    }
    parse_f64(text.trim_ascii_start()).ok_or(NOT_NUMBERS)
}
