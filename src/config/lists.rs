//! Parsers for values of several words.
//!
//! Each function takes the words and returns the canonical text, or Redis's error text.
use super::kinds::is_plain;
use super::values::KeyspaceEvents;
use seawall_base::text::number::parse_i64;
use seawall_base::text::size::parse_size;

/// Where arguments come from. It matters for parameters that a file may set on several lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// The first line that sets this parameter, in files or on the command line.
    First,
    /// A later line that sets the same parameter.
    Further,
    /// CONFIG SET, which passes all words as one argument.
    Set,
}

/// Pairs of seconds and changes. Several lines of a file add up. An empty argument removes all earlier pairs.
pub(super) fn save(args: &[&[u8]], current: &[u8], origin: Origin) -> Result<Vec<u8>, String> {
    if args.is_empty() || args == [b""] {
        return Ok(Vec::new());
    }
    let numbers: Option<Vec<i64>> = args.iter().map(|arg| parse_i64(arg)).collect();
    let valid = |numbers: &Vec<i64>| {
        numbers.len().is_multiple_of(2)
            && numbers.as_chunks().0.iter().all(|&[seconds, changes]| seconds >= 1 && changes >= 0)
    };
    let numbers = numbers.filter(valid).ok_or("Invalid save parameters")?;
    let mut words: Vec<String> = numbers.iter().map(i64::to_string).collect();
    if origin == Origin::Further && !current.is_empty() {
        words.insert(0, String::from_utf8_lossy(current).into_owned());
    }
    Ok(words.join(" ").into_bytes())
}

/// Classes of clients, in the order of the canonical text.
const CLASSES: [&str; 3] = ["normal", "slave", "pubsub"];

/// Sets the limits of the named classes. Other classes keep theirs.
pub(super) fn buffer_limits(args: &[&[u8]], current: &[u8]) -> Result<Vec<u8>, String> {
    if !args.len().is_multiple_of(4) {
        return Err("Wrong number of arguments in buffer limit configuration.".to_owned());
    }
    let mut words: Vec<Vec<u8>> = current.split(|&byte| byte == b' ').map(<[u8]>::to_vec).collect();
    for group in args.as_chunks::<4>().0 {
        let class = class(group[0]).ok_or("Invalid client class specified in buffer limit configuration.")?;
        let limits = limits(group)
            .ok_or("Error in hard, soft or soft_seconds setting in buffer limit configuration.")?;
        // `current` is canonical: four words for each class, in the order of `CLASSES`.
        words.splice(class * 4 + 1..class * 4 + 4, limits);
    }
    Ok(words.join(&b' '))
}

fn class(name: &[u8]) -> Option<usize> {
    let name = if name.eq_ignore_ascii_case(b"replica") { b"slave" } else { name };
    CLASSES.iter().position(|class| class.as_bytes().eq_ignore_ascii_case(name))
}

fn limits(group: &[&[u8]]) -> Option<[Vec<u8>; 3]> {
    let hard = parse_size(group[1])?;
    let soft = parse_size(group[2])?;
    let seconds: u64 = std::str::from_utf8(group[3]).ok()?.parse().ok()?;
    Some([hard, soft, seconds].map(|number| number.to_string().into_bytes()))
}

/// `oom_score_adj` for a primary, a replica and a process that saves.
pub(super) fn oom_scores(args: &[&[u8]]) -> Result<Vec<u8>, String> {
    if args.len() != 3 {
        return Err("wrong number of arguments".to_owned());
    }
    let scores: Option<Vec<i64>> =
        args.iter().map(|arg| parse_i64(arg).filter(|score| (-2000..=2000).contains(score))).collect();
    let scores = scores.ok_or("Invalid oom-score-adj-values, elements must be between -2000 and 2000.")?;
    Ok(scores.iter().map(i64::to_string).collect::<Vec<_>>().join(" ").into_bytes())
}

/// Percentiles, written without trailing zeros.
pub(super) fn percentiles(args: &[&[u8]]) -> Result<Vec<u8>, String> {
    if args == [b""] {
        return Ok(Vec::new());
    }
    let mut shown = Vec::new();
    for arg in args {
        let number = std::str::from_utf8(arg).ok().and_then(|text| text.parse::<f64>().ok());
        let number =
            number.filter(|n| !n.is_nan()).ok_or("Invalid latency-tracking-info-percentiles parameters")?;
        if !(0.0..=100.0).contains(&number) {
            return Err(
                "latency-tracking-info-percentiles parameters should sit between [0.0,100.0]".to_owned()
            );
        }
        shown.push(number.to_string());
    }
    Ok(shown.join(" ").into_bytes())
}

/// Letters of keyspace event classes, in canonical order.
pub(super) fn keyspace_events(arg: &[u8]) -> Result<Vec<u8>, String> {
    let events = KeyspaceEvents::from_letters(arg);
    let events = events.ok_or("Invalid event class character. Use 'Ag$lshzxeKEtmdnocabpSTIV'.")?;
    Ok(events.letters())
}

/// `host port`; an empty text for `no one`.
pub(super) fn replica_of(args: &[&[u8]]) -> Result<Vec<u8>, String> {
    let [host, port] = args else {
        return Err("wrong number of arguments".to_owned());
    };
    if host.eq_ignore_ascii_case(b"no") && port.eq_ignore_ascii_case(b"one") {
        return Ok(Vec::new());
    }
    parse_i64(port).filter(|port| (0..=65_535).contains(port)).ok_or("Invalid master port")?;
    if host.is_empty() || !is_plain(host) {
        return Err("Invalid master host".to_owned());
    }
    Ok([*host, *port].join(&b' '))
}
