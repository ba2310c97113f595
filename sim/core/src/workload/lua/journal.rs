//! What the scripts of a run leave behind: notes, printed lines, counts of requests, and why they were stopped.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use mlua::{Error, IntoLua, Lua, MultiValue, Table, Value};

/// The most memory for the notes of a run. Each value counts with `VALUE_BYTES` beside its text.
const NOTES_BYTES_MAX: usize = 32 << 20;
const VALUE_BYTES: usize = 32;
/// Only the last printed lines are kept, and only the beginning of a text is shown.
const PRINTED_MAX: usize = 40;
const TEXT_BYTES_MAX: usize = 500;

/// Why a script has not come to its end. Each has a message with file and line.
#[derive(Clone, Debug, PartialEq)]
#[doc(hidden)]
pub enum Stop {
    /// The script is wrong, or has exceeded a limit.
    Mistake(String),
    /// One of its assertions does not hold.
    Failed(String),
}

/// A value that can go from one Lua state to another.
#[derive(Clone)]
enum Plain {
    Nil,
    Boolean(bool),
    Number(f64),
    Text(Vec<u8>),
}

struct Note {
    client: usize,
    at: Duration,
    values: Vec<Plain>,
}

/// What the scripts of a run leave behind.
#[derive(Default)]
#[doc(hidden)]
pub struct Journal {
    notes: Vec<Note>,
    notes_bytes: usize,
    pub printed: VecDeque<String>,
    /// Number of requests that were executed.
    pub done: u64,
    /// The numbers of the others, by outcome and reason.
    pub failures: BTreeMap<String, u64>,
    /// The first reason for stopping. It ends all scripts.
    pub stop: Option<Stop>,
}

impl Journal {
    pub(super) fn note(&mut self, client: usize, at: Duration, values: &MultiValue) -> mlua::Result<()> {
        let values: Vec<Plain> = values.iter().map(Plain::of).collect::<Result<_, _>>()?;
        self.notes_bytes += VALUE_BYTES + values.iter().map(Plain::bytes).sum::<usize>();
        if self.notes_bytes > NOTES_BYTES_MAX {
            return Err(Error::runtime(format!("the notes need more than {} MiB", NOTES_BYTES_MAX >> 20)));
        }
        self.notes.push(Note { client, at, values });
        Ok(())
    }

    pub(super) fn print(&mut self, client: usize, at: Duration, text: &[u8]) {
        let who = if client == 0 { "check".into() } else { format!("client {client}") };
        self.printed.push_back(format!("{:.3} s, {who}: {}", at.as_secs_f64(), printable(text)));
        if self.printed.len() > PRINTED_MAX {
            self.printed.pop_front();
        }
    }

    /// All notes in the order of their times, for `check`.
    pub(super) fn notes(&self, lua: &Lua) -> mlua::Result<Table> {
        let all = lua.create_table()?;
        for note in &self.notes {
            let table = lua.create_sequence_from(note.values.iter().cloned())?;
            table.raw_set("client", note.client)?;
            table.raw_set("time", note.at.as_secs_f64())?;
            all.raw_push(table)?;
        }
        Ok(all)
    }

    /// `120 done, 3 refused (READONLY), 1 unknown (no reply)`
    pub fn requests(&self) -> String {
        let failures = self.failures.iter().map(|(what, count)| format!(", {count} {what}"));
        format!("{} done{}", self.done, failures.collect::<String>())
    }
}

impl Plain {
    fn of(value: &Value) -> mlua::Result<Plain> {
        Ok(match value {
            Value::Nil => Plain::Nil,
            Value::Boolean(truth) => Plain::Boolean(*truth),
            Value::Integer(number) => Plain::Number(*number as f64),
            Value::Number(number) => Plain::Number(*number),
            Value::String(text) => Plain::Text(text.as_bytes().to_vec()),
            other => {
                let kind = other.type_name();
                return Err(Error::runtime(format!(
                    "note takes strings, numbers and booleans, not a {kind}"
                )));
            }
        })
    }

    fn bytes(&self) -> usize {
        VALUE_BYTES + if let Plain::Text(text) = self { text.len() } else { 0 }
    }
}

impl IntoLua for Plain {
    fn into_lua(self, lua: &Lua) -> mlua::Result<Value> {
        Ok(match self {
            Plain::Nil => Value::Nil,
            Plain::Boolean(truth) => Value::Boolean(truth),
            Plain::Number(number) => Value::Number(number),
            Plain::Text(text) => Value::String(lua.create_string(text)?),
        })
    }
}

/// A script's text as one short line that cannot control a terminal.
pub(super) fn printable(text: &[u8]) -> String {
    let shown = String::from_utf8_lossy(&text[..text.len().min(TEXT_BYTES_MAX)]);
    let escape = |letter: char| {
        if letter.is_control() { letter.escape_default().collect() } else { String::from(letter) }
    };
    shown.chars().map(escape).chain((text.len() > TEXT_BYTES_MAX).then(|| "...".into())).collect()
}
