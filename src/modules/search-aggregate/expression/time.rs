//! The functions of times, which are seconds since 1970 in UTC.

use chrono::format::{Fixed, Item, Parsed, StrftimeItems, parse_and_remainder};
use chrono::{DateTime, NaiveDate, NaiveTime, Utc};
use seawall_search_query::error::Error;

use super::allowance::Allowance;
use super::strings::text_at;
use crate::value::Value;

pub const DAY_S: i64 = 86_400;
/// What a byte of a format counts. Two of them may stand for a whole date and time.
const FORMAT_BYTE_WEIGHT: usize = 128;

pub type Part = fn(DateTime<Utc>) -> i64;

fn time_of(seconds: f64) -> Option<DateTime<Utc>> {
    DateTime::from_timestamp(seconds as i64, 0).filter(|_| !seconds.is_nan())
}

pub fn part_of(value: &Value, part: Part) -> Value {
    let time = value.to_number().filter(|seconds| *seconds >= 0.0).and_then(time_of);
    time.map_or(Value::Null, |time| Value::Number(part(time) as f64))
}

pub fn format(arguments: &[Value], allowance: &mut Allowance) -> Result<Value, Error> {
    let format = if arguments.len() > 1 { text_at(arguments, 1, "timefmt")? } else { b"%FT%TZ" };
    allowance.take(format.len() * FORMAT_BYTE_WEIGHT)?;
    Ok(formatted(&arguments[0], format).map_or(Value::Null, |text| Value::text(text.as_bytes())))
}

fn formatted(value: &Value, format: &[u8]) -> Option<String> {
    let items = StrftimeItems::new_lenient(str::from_utf8(format).ok()?)
        .map(|item| if item == Item::Fixed(Fixed::TimezoneName) { Item::Literal("GMT") } else { item });
    let mut text = String::new();
    time_of(value.to_number()?)?.format_with_items(items).write_to(&mut text).ok()?;
    (!text.is_empty()).then_some(text)
}

pub fn parse(arguments: &[Value], allowance: &mut Allowance) -> Result<Value, Error> {
    let (text, format) = (text_at(arguments, 0, "parsetime")?, text_at(arguments, 1, "parsetime")?);
    allowance.take(text.len() + format.len() * FORMAT_BYTE_WEIGHT)?;
    Ok(parsed_s(text, format).map_or(Value::Null, |seconds| Value::Number(seconds as f64)))
}

/// As `strptime` and `timegm` do, it ignores a zone and what follows the format.
fn parsed_s(text: &[u8], format: &[u8]) -> Option<i64> {
    let (mut parts, items) = (Parsed::new(), StrftimeItems::new(str::from_utf8(format).ok()?));
    parse_and_remainder(&mut parts, str::from_utf8(text).ok()?, items).ok()?;
    let hour = parts.hour_div_12().unwrap_or(0) * 12 + parts.hour_mod_12().unwrap_or(0);
    let within_day_s = hour * 3600 + parts.minute().unwrap_or(0) * 60 + parts.second().unwrap_or(0);
    parts.timestamp().or_else(|| Some(midnight_s(&parts)? + i64::from(within_day_s)))
}

/// Absent parts are those of a zeroed `struct tm`: 1900, January, and the day before the first.
fn midnight_s(parts: &Parsed) -> Option<i64> {
    let seconds = |date: NaiveDate| date.and_time(NaiveTime::MIN).and_utc().timestamp();
    if let Ok(date) = parts.to_naive_date() {
        return Some(seconds(date));
    }
    let year = parts.year().or(parts.year_mod_100().map(|it| it + if it < 69 { 2000 } else { 1900 }));
    let first = NaiveDate::from_ymd_opt(year.unwrap_or(1900), parts.month().unwrap_or(1), 1)?;
    Some(seconds(first) + (i64::from(parts.day().unwrap_or(0)) - 1) * DAY_S)
}
