//! What a server was doing at the time of a failure, and how it was configured.

use seawall_config::rows;

use super::cause::{Cause, Line};
use crate::events::traffic::changed_lines;
use crate::events::{Record, seconds};

/// Directives that are no parameters, and may have passwords.
const WITH_PASSWORDS: [&str; 4] = ["loadmodule", "role", "sentinel", "user"];
/// The simulator sets these in every run.
const ALWAYS_SET: [&str; 2] = ["io-threads-always-active", "protected-mode"];

/// The last steps of an explanation. None if no server has served on the machine of the cause.
pub(super) fn lines(record: &Record, cause: &Cause) -> Vec<Line> {
    let texts = settings(record, cause).map(|settings| [activities(record, cause), settings]);
    texts.into_iter().flatten().map(|text| Line { at: cause.at, node: cause.node, text }).collect()
}

fn activities(record: &Record, cause: &Cause) -> String {
    let mut past =
        record.activities.iter().rev().filter(|(at, node, _)| *node == cause.node && *at <= cause.at);
    match (past.next(), past.next()) {
        (Some((since, _, now)), _) if !now.is_empty() => {
            format!("activities: {}, since {}", now.join(", "), seconds(*since))
        }
        (Some((until, ..)), Some((.., last))) => {
            format!("activities: none; until {}: {}", seconds(*until), last.join(", "))
        }
        _ => "activities: none".into(),
    }
}

fn settings(record: &Record, cause: &Cause) -> Option<String> {
    let (.., config) = record.configs.iter().rfind(|(at, node, _)| *node == cause.node && *at <= cause.at)?;
    let mut lines: Vec<String> = changed_lines(config).iter().filter_map(|line| shown(line)).collect();
    lines.dedup();
    Some(format!("settings: {}", if lines.is_empty() { "the defaults".into() } else { lines.join("; ") }))
}

fn shown(line: &str) -> Option<String> {
    let name = line.split(' ').next().filter(|name| !name.starts_with('#') && !ALWAYS_SET.contains(name))?;
    let is_secret =
        WITH_PASSWORDS.contains(&name) || rows::find(name.as_bytes()).is_some_and(|(row, _)| row.secret);
    Some(if is_secret { format!("{name} (hidden)") } else { line.into() })
}
