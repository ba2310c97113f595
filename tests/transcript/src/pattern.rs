//! Expected replies: the notation of replies, and matchers for replies that differ between runs.
//!
//! Matchers: `~any`, `~int`, `~int 0..100` (with `as name`, the value becomes `${name}`), `~/regex/` instead
//! of a quoted text, with or without a type mark before it (`-~/^ERR/`; named groups become variables),
//! `unordered [ ... ]`, `contains [ ... ]`. `none` stands for no reply, `closed` for the end of the
//! connection.

use std::collections::BTreeMap;

use regex::bytes::Regex;
use seawall_base::text::quote::split_args;

use crate::notation::elements_per_line;
use crate::wire::{Event, Value};

const REPEATED_BYTES_MAX: usize = 64 << 20;
const DEPTH_MAX: usize = 200;

/// Values from replies, by variable name.
pub type Variables = BTreeMap<String, String>;

/// An expected event.
#[derive(Debug)]
pub enum Pattern {
    /// The end of the connection.
    Closed,
    /// No reply. The test does not wait for this. An unexpected reply is noticed when the next one is read.
    Silence,
    /// A reply.
    Reply(Expected),
}

/// An expected value.
#[derive(Debug)]
pub enum Expected {
    /// Any value. With a name, the text of a scalar becomes a variable.
    Any(Option<String>),
    /// An integer in this range, both ends included. With a name, it becomes a variable.
    Integer(i64, i64, Option<String>),
    /// A null with this type mark.
    Null(u8),
    /// Exactly this text with this type mark.
    Text(u8, Vec<u8>),
    /// A text with this type mark that the regular expression matches.
    Regex(u8, Regex),
    /// An aggregate with this type mark.
    List(u8, Order, Vec<Expected>),
}

/// How the elements of an aggregate are compared. The pairs of a map stay together.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Order {
    /// All elements, in order.
    Same,
    /// All elements, in any order.
    Any,
    /// These elements in any order, and possibly others.
    Part,
}

impl Pattern {
    /// Whether the event is as expected. Sets the variables that the pattern names.
    pub fn matches(&self, event: &Event, variables: &mut Variables) -> bool {
        match (self, event) {
            (Pattern::Closed, Event::Closed) | (Pattern::Silence, Event::Silence) => true,
            (Pattern::Reply(expected), Event::Reply(value)) => expected.matches(value, variables),
            _ => false,
        }
    }

    /// Whether it is less strict than a complete reply.
    pub fn is_loose(&self) -> bool {
        matches!(self, Pattern::Reply(expected) if expected.is_loose())
    }
}

impl Expected {
    fn matches(&self, value: &Value, variables: &mut Variables) -> bool {
        match (self, value) {
            (Expected::Any(name), value) => keep(name, value, variables),
            (Expected::Integer(first, last, name), Value::Text(b':', digits)) => {
                integer(digits).is_some_and(|number| (*first..=*last).contains(&number))
                    && keep(name, value, variables)
            }
            (Expected::Null(mark), Value::Null(other)) => mark == other,
            (Expected::Text(mark, text), Value::Text(other, bytes)) => mark == other && text == bytes,
            (Expected::Regex(mark, regex), Value::Text(other, bytes)) => {
                mark == other && captures(regex, bytes, variables)
            }
            (Expected::List(mark, order, items), Value::List(other, values)) => {
                mark == other && items_match(*order, elements_per_line(*mark), items, values, variables)
            }
            _ => false,
        }
    }

    fn is_loose(&self) -> bool {
        match self {
            Expected::Any(_) | Expected::Integer(..) | Expected::Regex(..) => true,
            Expected::List(_, order, items) => *order != Order::Same || items.iter().any(Expected::is_loose),
            Expected::Null(_) | Expected::Text(..) => false,
        }
    }
}

/// Compares elements. If any order is allowed, each pattern takes the first remaining value that it matches,
/// so strict patterns should come first.
fn items_match(
    order: Order,
    width: usize,
    items: &[Expected],
    values: &[Value],
    variables: &mut Variables,
) -> bool {
    if order != Order::Part && items.len() != values.len() {
        return false;
    }
    let mut left: Vec<&[Value]> = values.chunks(width).collect();
    items.chunks(width).all(|wanted| {
        let candidates = if order == Order::Same { 1 } else { left.len() };
        let mut matches = |values: &&[Value]| {
            wanted.len() == values.len()
                && wanted.iter().zip(*values).all(|(item, value)| item.matches(value, variables))
        };
        let place = left.iter().take(candidates).position(&mut matches);
        place.map(|place| left.remove(place)).is_some()
    })
}

fn keep(name: &Option<String>, value: &Value, variables: &mut Variables) -> bool {
    if let (Some(name), Value::Text(_, bytes)) = (name, value) {
        variables.insert(name.clone(), String::from_utf8_lossy(bytes).into_owned());
    }
    true
}

fn captures(regex: &Regex, bytes: &[u8], variables: &mut Variables) -> bool {
    let Some(found) = regex.captures(bytes) else { return false };
    for name in regex.capture_names().flatten() {
        if let Some(group) = found.name(name) {
            variables.insert(name.into(), String::from_utf8_lossy(group.as_bytes()).into_owned());
        }
    }
    true
}

fn integer(digits: &[u8]) -> Option<i64> {
    std::str::from_utf8(digits).ok()?.parse().ok()
}

/// Parses the replies that a transcript expects after a command.
pub fn parse(text: &str) -> Result<Vec<Pattern>, String> {
    let mut parser = Parser { rest: text, depth: 0 };
    let mut patterns = Vec::new();
    while parser.skip_blanks() {
        patterns.push(parser.pattern()?);
    }
    Ok(patterns)
}

/// The bytes for `repeat(text,N)`. `None` for any other word.
pub fn repeated(word: &str) -> Option<Result<Vec<u8>, String>> {
    let (text, times) = word.strip_prefix("repeat(")?.strip_suffix(')')?.rsplit_once(',')?;
    let times: usize = times.parse().ok()?;
    let fits = text.len().saturating_mul(times) <= REPEATED_BYTES_MAX;
    Some(if fits { Ok(text.repeat(times).into_bytes()) } else { Err("repeat gives at most 64 MB".into()) })
}

struct Parser<'a> {
    rest: &'a str,
    /// Number of open aggregates.
    depth: usize,
}

impl<'a> Parser<'a> {
    /// Skips white space. Returns whether anything follows.
    fn skip_blanks(&mut self) -> bool {
        self.rest = self.rest.trim_start();
        !self.rest.is_empty()
    }

    fn take(&mut self, prefix: &str) -> bool {
        let rest = self.rest.strip_prefix(prefix);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    fn word(&mut self) -> &'a str {
        let end = self.rest.find(char::is_whitespace).unwrap_or(self.rest.len());
        let (word, rest) = self.rest.split_at(end);
        self.rest = rest;
        word
    }

    fn take_word(&mut self, wanted: &str) -> bool {
        let mut ahead = Parser { rest: self.rest, depth: 0 };
        let taken = ahead.skip_blanks() && ahead.word() == wanted;
        self.rest = if taken { ahead.rest } else { self.rest };
        taken
    }

    fn pattern(&mut self) -> Result<Pattern, String> {
        if self.take_word("closed") {
            return Ok(Pattern::Closed);
        }
        if self.take_word("none") {
            return Ok(Pattern::Silence);
        }
        self.expected().map(Pattern::Reply)
    }

    fn expected(&mut self) -> Result<Expected, String> {
        if !self.skip_blanks() {
            return Err("an aggregate is not closed".into());
        }
        let order = match (self.take_word("unordered"), self.take_word("contains")) {
            (true, _) => Order::Any,
            (_, true) => Order::Part,
            _ => Order::Same,
        };
        self.skip_blanks();
        for (open, close, mark) in [("[", "]", b'*'), ("{", "}", b'%'), ("~[", "]", b'~'), (">[", "]", b'>')]
        {
            if self.take(open) {
                return self.list(mark, order, close);
            }
        }
        if order == Order::Same { self.scalar() } else { Err("an aggregate should follow".into()) }
    }

    fn list(&mut self, mark: u8, order: Order, close: &str) -> Result<Expected, String> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(format!("aggregates are nested more than {DEPTH_MAX} deep"));
        }
        let mut items = Vec::new();
        while self.skip_blanks() && !self.take(close) {
            items.push(self.expected()?);
            self.skip_blanks();
            if self.rest.is_empty() {
                return Err("an aggregate is not closed".into());
            }
        }
        self.depth -= 1;
        Ok(Expected::List(mark, order, items))
    }

    fn scalar(&mut self) -> Result<Expected, String> {
        match self.rest.as_bytes() {
            [b'"', ..] | [b'~', b'/', ..] => self.text(b'$'),
            [mark @ (b'+' | b'-' | b'!' | b'='), ..] => {
                self.rest = &self.rest[1..];
                self.text(*mark)
            }
            [mark @ (b':' | b',' | b'#' | b'('), ..] => {
                self.rest = &self.rest[1..];
                Ok(Expected::Text(*mark, self.word().into()))
            }
            _ => self.named(),
        }
    }

    fn named(&mut self) -> Result<Expected, String> {
        match self.word() {
            "nil" => Ok(Expected::Null(b'$')),
            "nil-array" => Ok(Expected::Null(b'*')),
            "_" => Ok(Expected::Null(b'_')),
            "~any" => Ok(Expected::Any(self.name())),
            "~int" => {
                let (first, last) = self.range().unwrap_or((i64::MIN, i64::MAX));
                Ok(Expected::Integer(first, last, self.name()))
            }
            word => match repeated(word) {
                Some(bytes) => Ok(Expected::Text(b'$', bytes?)),
                None => {
                    Err(format!("'{word}' is no reply. Write +OK, -ERR text, :1, \"text\", nil or [ ... ]"))
                }
            },
        }
    }

    fn range(&mut self) -> Option<(i64, i64)> {
        let mut ahead = Parser { rest: self.rest.trim_start_matches(' '), depth: 0 };
        let (first, last) = ahead.word().split_once("..")?;
        let range = (first.parse().ok()?, last.parse().ok()?);
        self.rest = ahead.rest;
        Some(range)
    }

    fn name(&mut self) -> Option<String> {
        self.take_word("as").then(|| self.rest.trim_start()).map(|rest| {
            self.rest = rest;
            self.word().into()
        })
    }

    /// A quoted text, a regular expression, or a bare text. A bare text is one word inside an aggregate,
    /// otherwise the rest of the line.
    fn text(&mut self, mark: u8) -> Result<Expected, String> {
        if self.take("~/") {
            let expression = self.until_delimiter('/')?;
            let regex = Regex::new(expression).map_err(|error| error.to_string())?;
            return Ok(Expected::Regex(mark, regex));
        }
        if self.take("\"") {
            let inside = self.until_delimiter('"')?;
            let line = format!("\"{inside}\"");
            let [text] = &mut split_args(line.as_bytes()).map_err(|error| error.to_string())?[..] else {
                return Err(format!("{line} is no text"));
            };
            return Ok(Expected::Text(mark, std::mem::take(text)));
        }
        let line = self.rest.lines().next().unwrap_or_default();
        let text = if self.depth > 0 { self.word() } else { line };
        self.rest = if self.depth > 0 { self.rest } else { &self.rest[line.len()..] };
        Ok(Expected::Text(mark, text.into()))
    }

    /// Returns the text up to the delimiter and skips both. A backslash escapes the next character.
    fn until_delimiter(&mut self, delimiter: char) -> Result<&'a str, String> {
        let mut escaped = false;
        for (place, character) in self.rest.char_indices() {
            if character == delimiter && !escaped {
                let inside = &self.rest[..place];
                self.rest = &self.rest[place + delimiter.len_utf8()..];
                return Ok(inside);
            }
            escaped = character == '\\' && !escaped;
        }
        Err(format!("no closing {delimiter}"))
    }
}

/// Replaces each `${name}` by its value.
pub fn substitute(text: &str, variables: &Variables) -> Result<String, String> {
    let (mut out, mut rest) = (String::new(), text);
    while let Some((before, behind)) = rest.split_once("${") {
        let (name, behind) = behind.split_once('}').ok_or("no } after ${")?;
        out.extend([before, variables.get(name).ok_or_else(|| format!("{name} has no value yet"))?]);
        rest = behind;
    }
    Ok(out + rest)
}
