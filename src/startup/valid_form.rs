//! Shows a valid form of a line whose value is refused.

use seawall::config::kinds::{Kind, Origin};
use seawall::config::rows;

/// The prefixes of units, with their powers. Redis's `k` is 1000, and its `kb` 1024.
const PREFIXES: [(char, i32); 4] = [('k', 1), ('m', 2), ('g', 3), ('t', 4)];

/// A sentence to add to the error. `None` if the line is no parameter, has a secret, or has a valid form.
pub fn hint(line: &str) -> Option<String> {
    let (name, rest) = line.split_at(line.find([' ', '\t', '=', ':']).unwrap_or(line.len()));
    let (row, name) = rows::find(name.as_bytes()).filter(|(row, _)| !row.secret)?;
    let is_valid = |value: &String| {
        !value.is_empty()
            && row.kind.parse(&[value.as_bytes()], row.default.as_bytes(), Origin::First).is_ok()
    };
    if matches!(row.kind, Kind::Text | Kind::Checked(_) | Kind::Rewritten(_)) {
        return None;
    }
    let value = bare(rest);
    match [Some(value.to_owned()), translated(row.kind, &value.to_ascii_lowercase())]
        .into_iter()
        .flatten()
        .find(is_valid)
    {
        Some(meant) if meant == rest.trim().trim_matches('"') => None,
        Some(meant) => Some(format!("Did you mean '{name} {meant}'?")),
        None if is_size(row.kind) => {
            Some(format!("Write a whole number with kb, mb or gb, as in '{name} 512mb'."))
        }
        None => (!row.default.is_empty())
            .then(|| format!("A valid line is '{name} {}', the default.", row.default)),
    }
}

/// The value without a comment, and without the punctuation of other formats.
fn bare(rest: &str) -> &str {
    let value = rest.split(['#', ';']).next().and_then(|it| it.split("//").next()).unwrap_or_default();
    let value = value.strip_prefix(':').unwrap_or(value);
    value.trim_matches([' ', '\t', '=', '"', '\''])
}

fn is_size(kind: Kind) -> bool {
    matches!(kind, Kind::Memory { .. } | Kind::MemoryOrPercent)
}

fn translated(kind: Kind, value: &str) -> Option<String> {
    match (kind, value) {
        (Kind::Bool, "true" | "on" | "1" | "enabled") => Some("yes".into()),
        (Kind::Bool, "false" | "off" | "0" | "disabled") => Some("no".into()),
        (Kind::Enum(_), _) => Some(value.replace(['_', ' '], "-")),
        _ if is_size(kind) => size(value),
        _ => None,
    }
}

/// Reads sizes such as `1.5gb`, `512mi` and `2 gib`.
fn size(value: &str) -> Option<String> {
    let (number, unit) = value.split_at(value.find(|it: char| !it.is_ascii_digit() && it != '.')?);
    let (rest, power) =
        PREFIXES.iter().find_map(|(prefix, power)| Some((unit.trim().strip_prefix(*prefix)?, *power)))?;
    let (base, suffix) = match rest {
        "" => (1000f64, ""),
        "b" | "i" | "ib" => (1024f64, "b"),
        _ => return None,
    };
    let number: f64 = number.parse().ok()?;
    let mut amounts =
        PREFIXES[..3].iter().rev().map(|(prefix, own)| (number * base.powi(power - own), prefix));
    let (amount, prefix) = amounts.find(|(amount, _)| amount.fract() == 0.0 || *amount >= 100.0)?;
    Some(format!("{amount:.0}{prefix}{suffix}"))
}
