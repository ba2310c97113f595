//! The notation of replies in transcripts. It always shows the type of a reply.
//!
//! `+OK`, `-ERR text`, `:1`, `"bulk"`, `nil`, `nil-array`, `_`, `,1.5`, `#t`, `(123`, `="txt:verbatim"`, `[
//! array ]`, `{ map }`, `~[ set ]`, `>[ push ]`. The text of a status or error is quoted if it is not
//! printable, and inside aggregates also if it is not a single word. A long aggregate has one element or pair
//! on each line.

use seawall_base::text::quote::write_quoted;

use crate::wire::{Event, Value};

/// Longer replies are written on several lines.
const LINE_CHARACTERS_MAX: usize = 100;
/// Bulk strings of at least this length that repeat one byte are written as `repeat(x,N)`.
const REPEAT_MIN: usize = 64;

/// An event in the notation of transcripts. It may have several lines.
pub fn show_event(event: &Event) -> String {
    match event {
        Event::Reply(value) => show(value, 0),
        Event::Closed => "closed".into(),
        Event::Silence => "none".into(),
    }
}

fn show(value: &Value, depth: usize) -> String {
    let line = show_on_line(value, depth);
    match value {
        Value::List(mark, items) if line.len() + 2 * depth > LINE_CHARACTERS_MAX => {
            show_on_lines(*mark, items, depth)
        }
        _ => line,
    }
}

fn show_on_line(value: &Value, depth: usize) -> String {
    match value {
        Value::Null(b'$') => "nil".into(),
        Value::Null(b'*') => "nil-array".into(),
        Value::Null(_) => "_".into(),
        Value::Text(b'$', bytes) => bulk(bytes),
        Value::Text(mark, bytes) => format!("{}{}", *mark as char, text(*mark, bytes, depth)),
        Value::List(mark, items) => {
            let (open, close) = brackets(*mark);
            let items: String = items.iter().map(|item| show_on_line(item, depth + 1) + " ").collect();
            format!("{open} {items}{close}")
        }
    }
}

fn show_on_lines(mark: u8, items: &[Value], depth: usize) -> String {
    let (open, close) = brackets(mark);
    let indent = "  ".repeat(depth);
    let lines = items.chunks(elements_per_line(mark)).map(|elements| {
        let shown: Vec<String> = elements.iter().map(|element| show(element, depth + 1)).collect();
        format!("{indent}  {}\n", shown.join(" "))
    });
    format!("{open}\n{}{indent}{close}", lines.collect::<String>())
}

/// Number of elements on a line. The pairs of a map stay together.
pub fn elements_per_line(mark: u8) -> usize {
    if mark == b'%' { 2 } else { 1 }
}

fn brackets(mark: u8) -> (&'static str, &'static str) {
    match mark {
        b'%' => ("{", "}"),
        b'~' => ("~[", "]"),
        b'>' => (">[", "]"),
        _ => ("[", "]"),
    }
}

fn bulk(bytes: &[u8]) -> String {
    match bytes {
        [byte @ (b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9'), rest @ ..]
            if rest.len() >= REPEAT_MIN && rest.iter().all(|other| other == byte) =>
        {
            format!("repeat({},{})", *byte as char, bytes.len())
        }
        _ => quoted(bytes),
    }
}

fn text(mark: u8, bytes: &[u8], depth: usize) -> String {
    let is_line = !bytes.is_empty() && bytes.iter().all(|byte| matches!(byte, b' '..=b'~'));
    let is_word = is_line && !bytes.iter().any(|byte| b" \"[]{}".contains(byte));
    let ends_clear = !matches!(bytes, [b'"', ..] | [b'~', b'/', ..] | [.., b' ']);
    match mark {
        b'=' | b'!' => quoted(bytes),
        _ if is_word && ends_clear || depth == 0 && is_line && ends_clear => {
            String::from_utf8_lossy(bytes).into_owned()
        }
        _ => quoted(bytes),
    }
}

fn quoted(bytes: &[u8]) -> String {
    let mut out = Vec::new();
    write_quoted(&mut out, bytes);
    String::from_utf8_lossy(&out).into_owned()
}
