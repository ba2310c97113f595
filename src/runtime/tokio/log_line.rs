//! The formats of a line of the log.
//!
//! Redis's is `4711:M 20 Nov 2026 13:15:18.123 * Ready to accept connections`: process ID, role, local time, level
//! (`.` debug, `-` verbose, `*` notice, `#` warning), text, then the event's fields as `name=value`. logfmt and JSON
//! begin with Valkey's fields. Only they show the fields whose names begin with `log.`, which repeat the text for
//! programs. `log.details` is a JSON object, whose numbers and texts become fields.

use std::fmt::{self, Write};

use chrono::{DateTime, Local};
use serde_json::Value;
use tracing::Event;
use tracing::field::{Field, Visit};

/// A longer message quotes too much of a file or a peer.
const MESSAGE_BYTES_MAX: usize = 16 * 1024;

/// `log-format`
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Format {
    /// Redis's.
    #[default]
    Legacy,
    /// Pairs of `name=value`.
    Logfmt,
    /// An object on each line.
    Json,
}

/// `log-timestamp-format`
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Timestamps {
    /// Redis's.
    #[default]
    Legacy,
    /// ISO 8601, with the zone.
    Iso8601,
    /// Since 1970.
    Milliseconds,
}

impl Timestamps {
    pub(super) fn write(self, at: DateTime<Local>) -> String {
        match self {
            Timestamps::Legacy => at.format("%d %b %Y %H:%M:%S%.3f").to_string(),
            Timestamps::Iso8601 => at.format("%Y-%m-%dT%H:%M:%S%.3f%:z").to_string(),
            Timestamps::Milliseconds => at.timestamp_millis().to_string(),
        }
    }
}

/// What a line has beside its event. Role and level are given as a letter, and as a word.
pub(super) struct Head {
    pub pid: u32,
    pub role: (char, &'static str),
    pub timestamp: String,
    pub level: (char, &'static str),
}

impl Format {
    pub(super) fn write(self, line: &mut impl Write, head: Head, event: &Event<'_>) -> fmt::Result {
        let mut fields = Fields::default();
        event.record(&mut fields);
        // What a script logs is its author's choice.
        if !event.metadata().target().contains("::scripting::") {
            shorten(&mut fields.message);
        }
        match self {
            Format::Legacy => legacy(line, &head, &fields),
            Format::Logfmt => logfmt(line, &fields.behind(head)),
            Format::Json => json(line, &fields.behind(head)),
        }
    }
}

/// Leaves out the middle, since the remedy often follows the quotation.
fn shorten(message: &mut String) {
    if message.len() > MESSAGE_BYTES_MAX {
        let boundary = |from| (from..).find(|at| message.is_char_boundary(*at)).unwrap_or(message.len());
        let middle = boundary(MESSAGE_BYTES_MAX / 4)..boundary(message.len() - MESSAGE_BYTES_MAX / 4);
        message.replace_range(middle.clone(), &format!("... ({} bytes) ...", middle.len()));
    }
}

#[derive(Default)]
struct Fields {
    message: String,
    others: Vec<(&'static str, Value)>,
}

impl Visit for Fields {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.record_str(field, &format!("{value:?}"));
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        match field.name() {
            "message" => self.message = value.to_owned(),
            name => self.others.push((name, value.into())),
        }
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.others.push((field.name(), value.into()));
    }

    fn record_f64(&mut self, field: &Field, value: f64) {
        self.others.push((field.name(), value.into()));
    }
}

impl Fields {
    /// All fields of a structured line. No name is repeated.
    fn behind(self, Head { pid, role, timestamp, level }: Head) -> Vec<(String, Value)> {
        let values: [Value; 5] =
            [pid.into(), role.1.into(), timestamp.into(), level.1.into(), self.message.into()];
        let names = ["pid", "role", "timestamp", "level", "message"].map(String::from);
        let mut all: Vec<(String, Value)> = names.into_iter().zip(values).collect();
        for (name, value) in self.others.into_iter().flat_map(expanded) {
            if all.iter().all(|(known, _)| *known != name) {
                all.push((name, value));
            }
        }
        all
    }
}

fn expanded((name, value): (&str, Value)) -> Vec<(String, Value)> {
    let details =
        value.as_str().filter(|_| name == "log.details").and_then(|it| serde_json::from_str(it).ok());
    let Some(Value::Object(details)) = details else {
        return vec![(name.trim_start_matches("log.").to_owned(), value)];
    };
    let is_shown =
        |(name, value): &(String, Value)| !value.is_array() && !["time", "text"].contains(&name.as_str());
    details.into_iter().filter(is_shown).map(|(name, value)| (name.replace('-', "_"), value)).collect()
}

fn legacy(
    line: &mut impl Write,
    Head { pid, role, timestamp, level }: &Head,
    fields: &Fields,
) -> fmt::Result {
    write!(line, "{pid}:{} {timestamp} {} ", role.0, level.0)?;
    write_for_terminal(line, &fields.message)?;
    for (name, value) in fields.others.iter().filter(|(name, _)| !name.starts_with("log.")) {
        write!(line, " {name}=")?;
        write_for_terminal(line, &value.as_str().map_or_else(|| value.to_string(), str::to_owned))?;
    }
    Ok(())
}

/// Some messages have several lines. The further ones are indented, so that text from a client, a peer or a file cannot
/// pass for a record. Other control characters could be orders for a terminal.
fn write_for_terminal(line: &mut impl Write, text: &str) -> fmt::Result {
    text.chars().try_for_each(|letter| match letter {
        '\n' => line.write_str("\n  "),
        _ if letter.is_control() && letter != '\t' => write!(line, "\\x{:02x}", u32::from(letter)),
        _ => line.write_char(letter),
    })
}

fn logfmt(line: &mut impl Write, fields: &[(String, Value)]) -> fmt::Result {
    for (at, (name, value)) in fields.iter().enumerate() {
        write!(line, "{}{name}=", if at == 0 { "" } else { " " })?;
        match value.as_str().filter(|_| name == "role" || name == "level") {
            Some(word) => line.write_str(word)?,
            None => write!(line, "{value}")?,
        }
    }
    Ok(())
}

fn json(line: &mut impl Write, fields: &[(String, Value)]) -> fmt::Result {
    for (at, (name, value)) in fields.iter().enumerate() {
        write!(line, "{}{}:{value}", if at == 0 { '{' } else { ',' }, Value::from(name.as_str()))?;
    }
    line.write_char('}')
}
