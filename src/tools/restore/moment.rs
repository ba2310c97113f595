//! Times as people, logs and `date` write them. The result is a second in Unix time.

use chrono::{DateTime, Datelike, FixedOffset, Local, NaiveDate, NaiveTime, Offset, TimeZone, Weekday};

use super::zone;
use crate::replies::printable;

/// A text counts only if all forms that fit it give the same date.
const DATES: &str = "%Y-%m-%d|%Y/%m/%d|%Y.%m.%d|%d.%m.%Y|%d.%m.%y|%d %B %Y|%B %d %Y|%d/%B/%Y|%d-%B-%Y|\
                     %m/%d/%Y|%d/%m/%Y|%m/%d/%y|%d/%m/%y|%y/%m/%d|%d-%m-%Y|%m-%d-%Y";
const TIMES: [&str; 4] = ["%H:%M:%S%.f", "%H:%M", "%I:%M:%S%p", "%I:%M%p"];
const UNITS: [(&[&str], i64); 5] = [
    (&["s", "sec", "secs", "second", "seconds"], 1),
    (&["m", "min", "mins", "minute", "minutes"], 60),
    (&["h", "hr", "hrs", "hour", "hours"], 3600),
    (&["d", "day", "days"], 86_400),
    (&["w", "week", "weeks"], 604_800),
];
const FORMS: &str = "Write it as '2026-03-01 14:05:30 +01:00', '2026-03-01T13:05:30Z', '14:05', '10 minutes ago' or \
                     in Unix seconds. Date and zone must have one meaning. For a named zone, set TZ, as in TZ=Europe/Berlin.";

/// A second in local time, in a form that [`parse`] reads.
pub fn text(seconds: i64) -> String {
    let time = Local.timestamp_opt(seconds, 0).single();
    time.map_or(seconds.to_string(), |time| time.format("%Y-%m-%d %H:%M:%S %:z").to_string())
}

/// [`parse`] with this machine's clock and zone.
pub fn parse_local(given: &str) -> Result<i64, String> {
    let is_local = Parts::of(&normalized(given)).is_some_and(|it| !it.time.is_empty() && it.zones.len() != 1);
    match zone::unknown_local().filter(|_| is_local) {
        Some(name) => Err(format!(
            "The zone '{}' of the variable TZ is not found. Add an offset to the time, as in +01:00, or set TZ to a \
             zone of the package tzdata, as in Europe/Berlin.",
            printable(name.as_bytes())
        )),
        None => parse(given, Local::now()),
    }
}

fn normalized(given: &str) -> String {
    given.trim().trim_matches(['"', '\'', '[', ']']).to_lowercase().replace(char::is_whitespace, " ")
}

/// Reads a time that is not in the future. Without a zone, it is in that of `now`.
fn parse<Z: TimeZone>(given: &str, now: DateTime<Z>) -> Result<i64, String> {
    let (lower, given) = (normalized(given), printable(given.as_bytes()));
    let found = unix_time(&lower).or_else(|| Some(now.timestamp() - time_ago(&lower)?));
    let found = found.map(|seconds| vec![seconds]).or_else(|| Parts::of(&lower)?.seconds(&now));
    match found.as_deref() {
        None => Err(format!("'{given}' is not a time. {FORMS}")),
        Some([seconds]) if *seconds > now.timestamp() => {
            Err(format!("'{given}' is in the future. It is now {}.", text(now.timestamp())))
        }
        Some([seconds]) => Ok(*seconds),
        Some(_) => Err(format!("The clocks were changed at '{given}'. Add an offset, as in +01:00.")),
    }
}

/// Seconds, also with a fraction as MONITOR shows them, or milli-, micro- or nanoseconds.
fn unix_time(text: &str) -> Option<i64> {
    let text = text.strip_prefix('@').unwrap_or(text);
    let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
    let number = i64::try_from(fraction.parse::<u64>().and(whole.parse::<u64>()).ok()?).ok()?;
    match whole.len() {
        9 | 10 => Some(number),
        digits @ (13 | 16 | 19) => Some(number / 10_i64.pow(digits as u32 - 10)),
        _ => None,
    }
}

/// As in `an hour ago` and `1h 30m ago`.
fn time_ago(text: &str) -> Option<i64> {
    let text = if text == "now" { "0s" } else { text.strip_suffix("ago")? }.replace("half an hour", "30m");
    let words = text.split([' ', ',']).filter(|it| *it != "and");
    let words = words.map(|it| if ["a", "an", "one"].contains(&it) { "1" } else { it });
    let runs = words
        .flat_map(|it| it.as_bytes().chunk_by(|one, next| one.is_ascii_digit() == next.is_ascii_digit()));
    let runs: Vec<&str> = runs.filter_map(|it| str::from_utf8(it).ok()).collect();
    let sum = runs.chunks(2).try_fold(0_i64, |sum, pair| {
        let (_, seconds) =
            UNITS.iter().find(|(names, _)| pair.get(1).is_some_and(|unit| names.contains(unit)))?;
        sum.checked_add(i64::from(pair[0].parse::<u32>().ok()?) * seconds)
    });
    sum.filter(|_| !runs.is_empty())
}

/// The parts of a time in lower case, which may come in any order.
#[derive(Default)]
struct Parts {
    date: Vec<String>,
    weekday: Option<Weekday>,
    time: String,
    /// What its zone can mean. Empty if it names none.
    zones: Vec<FixedOffset>,
}

impl Parts {
    fn of(text: &str) -> Option<Parts> {
        let (mut parts, text) = (Parts::default(), text.replace(" am", "am").replace(" pm", "pm"));
        for word in
            separated(&punctuated(&text).unwrap_or(text)).split([' ', ',']).filter(|it| !it.is_empty())
        {
            match zone::meanings(word) {
                zones if zones.is_empty() => parts.add(word),
                zones if parts.zones.is_empty() => parts.zones = zones,
                // As in '+0000 UTC'. Two different zones are an error.
                zones => parts.zones = vec![zones.into_iter().find(|it| parts.zones.contains(it))?],
            }
        }
        Some(parts)
    }

    fn add(&mut self, word: &str) {
        match word.split_at(word.bytes().take_while(u8::is_ascii_digit).count()) {
            ("", "at") => {}
            ("", "noon") => self.time += "12:00",
            ("", "am" | "pm") => self.time += word,
            _ if word.contains(':') => self.time += word,
            (hour, half @ ("am" | "pm")) => self.time += &format!("{hour}:00{half}"),
            (day, "st" | "nd" | "rd" | "th" | ".") => self.date.push(day.into()),
            _ if word.parse::<Weekday>().is_ok() => self.weekday = word.parse().ok(),
            _ => self.date.push(word.into()),
        }
    }

    /// There are two seconds, or none, where daylight saving time ends or begins.
    fn seconds<Z: TimeZone>(&self, now: &DateTime<Z>) -> Option<Vec<i64>> {
        let offset = |second: &i64| Some(now.timezone().timestamp_opt(*second, 0).single()?.offset().fix());
        let is_named = |second: &i64| offset(second).is_some_and(|it| self.zones.contains(&it));
        match &self.zones[..] {
            [] => self.seconds_in(now),
            [zone] => self.seconds_in(&now.with_timezone(zone)),
            // An abbreviation with several meanings is clear if one of them is local time.
            _ => Some(Vec::from_iter(self.seconds_in(now)?.into_iter().filter(is_named)))
                .filter(|it| !it.is_empty()),
        }
    }

    /// A weekday alone, or a date without a year, is the latest such day.
    fn day(&self, today: NaiveDate) -> Option<NaiveDate> {
        let fits = |day: &NaiveDate| self.weekday.is_none_or(|it| it == day.weekday());
        let found = match &*self.date.join(" ") {
            "" => std::iter::successors(Some(today), NaiveDate::pred_opt).find(fits),
            "today" => Some(today),
            "yesterday" => today.pred_opt(),
            text => {
                let mut dated = (0..2).filter_map(|back| date(&format!("{text} {}", today.year() - back)));
                date(text).or_else(|| dated.find(|day| *day <= today))
            }
        };
        found.filter(fits)
    }

    fn seconds_in<Z: TimeZone>(&self, now: &DateTime<Z>) -> Option<Vec<i64>> {
        let time = TIMES.iter().find_map(|form| NaiveTime::parse_from_str(&self.time, form).ok())?;
        let date = self.day(now.date_naive())?;
        let found = now.timezone().from_local_datetime(&date.and_time(time));
        let mut both: Vec<i64> =
            [found.clone().earliest(), found.latest()].iter().flatten().map(DateTime::timestamp).collect();
        both.dedup();
        Some(both)
    }
}

fn date(text: &str) -> Option<NaiveDate> {
    let all = DATES.split('|').filter_map(|form| NaiveDate::parse_from_str(text, form).ok());
    let mut all = all.filter(|date| date.year() >= 1970);
    all.next().filter(|first| all.all(|other| other == *first))
}

/// Adds the separators to the basic form of ISO 8601, as in `20260301t130500z`.
fn punctuated(text: &str) -> Option<String> {
    let (date, rest) = text.split_at_checked(8)?;
    let (time, zone) = rest.strip_prefix(['t', '-', '_', ' ']).unwrap_or(rest).split_at_checked(6)?;
    let is_basic =
        date.bytes().chain(time.bytes()).all(|it| it.is_ascii_digit()) && !zone.starts_with(char::is_numeric);
    is_basic.then(|| {
        format!(
            "{}-{}-{} {}:{}:{}{zone}",
            &date[..4],
            &date[4..6],
            &date[6..],
            &time[..2],
            &time[2..4],
            &time[4..]
        )
    })
}

/// Puts spaces around the time of day. ISO 8601 has a T before it and a zone after it, and web servers a colon before it.
fn separated(text: &str) -> String {
    let Some(colon) = text.find(':') else { return text.into() };
    let is_of_time = |letter: char| letter.is_ascii_digit() || ":.,".contains(letter);
    let (before, after) =
        (text[..colon].trim_end_matches(char::is_numeric), text[colon..].trim_start_matches(is_of_time));
    if before.ends_with('/') {
        return text.replacen(':', " ", 1);
    }
    let time = text[before.len()..text.len() - after.len()].trim_end_matches(',').replace(',', ".");
    format!("{} {time} {after}", before.strip_suffix(['t', '_']).unwrap_or(before))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 2026-03-01 13:05:00 UTC.
    const MOMENT: i64 = 1_772_370_300;

    /// Reads a time ten minutes after that, one hour east of Greenwich.
    fn read(text: &str) -> Result<i64, String> {
        let zone = FixedOffset::east_opt(3600).expect("a zone");
        parse(text, zone.timestamp_opt(MOMENT + 600, 0).single().expect("a time"))
    }

    #[test]
    fn the_usual_forms_are_read() {
        let forms = "2026-03-01T13:05:00Z|2026-03-01T14:05:00.999+01:00|2026-03-01 14:05|2026-03-01 08:05:00 -0500|\
            2026-03-01 18:35 UTC+5:30|2026-03-01 13:05:00 +0000 UTC|01 Mar 2026 14:05:00.123|1.3.2026 14:05|\
            Sun Mar  1 13:05:00 UTC 2026|Sun, 01 Mar 2026 13:05:00 GMT|March 1, 2026 2:05 PM|2026/03/01 14:05:00|14:05|\
            13:05 utc|today 2:05pm|10 minutes ago|600s ago|1772370300|@1772370300|1772370300.123456|1772370300999|'14:05'";
        forms.split('|').for_each(|form| assert_eq!(read(form), Ok(MOMENT), "{form}"));
        assert_eq!(read("yesterday 14:05"), Ok(MOMENT - 86_400));
        assert_eq!(read(&text(MOMENT)), Ok(MOMENT));
    }

    #[test]
    fn the_forms_of_logs_and_of_speech_are_read() {
        let forms = "Feb 27 05:00:00|Fri Feb 27 05:00:00 CET 2026|Fri 27 Feb 2026 05:00:00 AM CET|2026-02-27 05:00:00,123|\
            20260227T040000Z|20260227-050000|02/27/2026 05:00:00|27/02/2026 5am|2/27/26, 5:00 AM|27.02.26 05:00|friday 5 am|\
            [27/Feb/2026:04:00:00 +0000]|February 27th at 5am|2026-02-26 22:00:00 -0600 CST|Feb 27 05:00 IST|\
            2 days, 9 hours and 15 minutes ago|57h15m ago|1772164800000000";
        forms.split('|').for_each(|form| assert_eq!(read(form), Ok(1_772_164_800), "{form}"));
        assert_eq!(read("an hour ago"), Ok(MOMENT - 3000));
        assert_eq!(read("Dec 31 14:05"), Ok(MOMENT - 60 * 86_400));
    }

    #[test]
    fn what_is_unclear_is_refused() {
        let forms = "|2026-03-01|03/01/2026 14:05|14:05 CST|01/02/26 14:05|26-03-01 14:05|Mon Mar 1 14:05|ago|1 2h ago|13pm|14:05 UTC +01:00|25:00|2026-02-30 14:05|20260301|5 ago|é:é|14:05 +é1";
        forms
            .split('|')
            .for_each(|form| assert!(read(form).is_err_and(|why| why.contains("not a time")), "{form}"));
        assert!(read("14:16").is_err_and(|why| why.contains("in the future")));
    }
}
