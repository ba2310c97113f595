//! Reads a string, list, hash, set or sorted set in pages of bounded size.

use seawall_base::protocol::client::Value;

use super::steps::{Digest, Result, Step, Stop};
use crate::copy::link::Link;
use crate::copy::plan::{BATCH_KEYS_MAX, next_batch_keys};
use crate::copy::side::Side;
use crate::copy::values::Stored;
use crate::rate::RateLimit;
use crate::replies::printable;

/// About the size of a page, unless one element is larger.
pub const PAGE_BYTES: usize = 1 << 20;
/// The first page of a larger payload has one element, since their size is not known yet.
const SMALL_PAYLOAD_BYTES: usize = 64 << 10;
/// How errors begin that say that the key, or a group of its stream, was removed or replaced.
const CHANGE_ERRORS: [&str; 3] = ["WRONGTYPE", "NOGROUP", "ERR no such key"];

pub type Sink<'a> = &'a mut dyn FnMut(Vec<Step>) -> Result<()>;

/// Turns the words of a scan's reply into steps.
type StepsOf<'a> = fn(&mut Reader<'a>, &[&[u8]]) -> Result<Vec<Step>>;

/// What has turned out while a value was read.
#[derive(Default)]
pub struct Reading {
    /// The pages were asked for by position, so a change between them may have shifted or torn the value.
    pub needs_same_payload: bool,
    /// It is a stream with idempotent producers, which no command can read.
    pub has_producers: bool,
}

pub struct Reader<'a> {
    link: &'a mut Link,
    pub key: &'a [u8],
    title: String,
    rate: RateLimit,
    /// How many elements the next page may have.
    pub page_elements: usize,
}

impl<'a> Reader<'a> {
    /// `stored` is about as large as the value.
    pub fn new(side: &'a mut Side, key: &'a [u8], title: String, stored: &Stored) -> Reader<'a> {
        let page_elements = if stored.payload.len() <= SMALL_PAYLOAD_BYTES { BATCH_KEYS_MAX } else { 1 };
        Reader { rate: side.rate.clone(), link: side.link_of(key), key, title, page_elements }
    }

    pub fn digest(self, digest: &mut Digest) -> Result<Reading> {
        self.read(&mut |page| {
            digest.add(&page);
            Ok(())
        })
    }

    pub fn read(mut self, sink: Sink<'_>) -> Result<Reading> {
        match self.ask("TYPE", &[])?.as_bytes().unwrap_or_default() {
            b"string" => self.string(sink),
            b"list" => self.list(sink),
            b"hash" => self.scan("HSCAN", Reader::fields, sink),
            b"set" => self.scan("SSCAN", Reader::members, sink),
            b"zset" => self.scan("ZSCAN", Reader::scored_members, sink),
            b"stream" => self.stream(sink),
            b"none" => Err(Stop::Changed),
            other => Err(Stop::Unsupported(format!("the type {}", printable(other)))),
        }
    }

    /// Sends the command with the key and these arguments.
    pub fn ask(&mut self, command: &str, arguments: &[&[u8]]) -> Result<Value> {
        let reply = self.try_ask(command, arguments)?;
        self.checked(command, reply)
    }

    fn try_ask(&mut self, command: &str, arguments: &[&[u8]]) -> Result<Value> {
        let words = command.split(' ').map(str::as_bytes).chain([self.key]).chain(arguments.iter().copied());
        Ok(self.link.try_ask(&Vec::from_iter(words))?)
    }

    fn checked(&self, command: &str, reply: Value) -> Result<Value> {
        match reply.as_error() {
            Some(text) if CHANGE_ERRORS.iter().any(|it| text.starts_with(it.as_bytes())) => {
                Err(Stop::Changed)
            }
            Some(text) => Err(self.link.refusal(&format!("{command} of {}", self.title), text).into()),
            None => Ok(reply),
        }
    }

    /// Turns a part of a reply that is missing into an error.
    pub fn expect<T>(&self, command: &str, part: Option<T>) -> Result<T> {
        part.ok_or_else(|| self.link.unexpected(command).into())
    }

    /// Passes a page on, and fits the size of the next one to it.
    pub fn emit(&mut self, page: Vec<Step>, sink: Sink<'_>) -> Result<()> {
        let bytes = page.iter().map(Step::bytes).sum();
        self.page_elements = next_batch_keys(self.page_elements, page.len(), bytes, 2 * PAGE_BYTES);
        self.rate.pace(bytes);
        sink(page)
    }

    fn string(&mut self, sink: Sink<'_>) -> Result<Reading> {
        let mut offset = 0;
        loop {
            let (first, last) = (offset.to_string(), (offset + PAGE_BYTES - 1).to_string());
            let reply = self.ask("GETRANGE", &[first.as_bytes(), last.as_bytes()])?;
            let piece = self.expect("GETRANGE", reply.as_bytes())?;
            let step = match offset {
                0 => Step::new("SET", &[piece]),
                _ => Step::new("SETRANGE", &[first.as_bytes(), piece]),
            };
            self.emit(vec![step], sink)?;
            if piece.len() < PAGE_BYTES {
                // A key that is missing for a moment reads as an empty string.
                return Ok(Reading {
                    needs_same_payload: offset > 0 || piece.is_empty(),
                    ..Reading::default()
                });
            }
            offset += PAGE_BYTES;
        }
    }

    fn list(&mut self, sink: Sink<'_>) -> Result<Reading> {
        let mut offset = 0;
        loop {
            let wanted = self.page_elements;
            let (first, last) = (offset.to_string(), (offset + wanted - 1).to_string());
            let reply = self.ask("LRANGE", &[first.as_bytes(), last.as_bytes()])?;
            let elements = self.expect("LRANGE", texts(&reply))?;
            self.emit(elements.iter().map(|it| Step::new("RPUSH", &[it])).collect(), sink)?;
            if elements.len() < wanted {
                return Ok(Reading { needs_same_payload: offset > 0, ..Reading::default() });
            }
            offset += wanted;
        }
    }

    /// A scan gives each member that is there all the time, however the others change.
    fn scan(&mut self, command: &str, steps_of: StepsOf<'a>, sink: Sink<'_>) -> Result<Reading> {
        let mut cursor = b"0".to_vec();
        loop {
            let reply = self.ask(command, &[&cursor, b"COUNT", self.page_elements.to_string().as_bytes()])?;
            let parts = reply.as_values().and_then(|it| it.first()?.as_bytes().zip(texts(it.get(1)?)));
            let (next, words) = self.expect(command, parts)?;
            let page = steps_of(self, &words)?;
            self.emit(page, sink)?;
            if next == b"0" {
                return Ok(Reading::default());
            }
            cursor = next.to_vec();
        }
    }

    fn fields(&mut self, words: &[&[u8]]) -> Result<Vec<Step>> {
        let page = words.chunks(2).map(|pair| Step::new("HSET", pair)).collect();
        self.with_expiries(page, "HPEXPIRETIME", "FIELDS")
    }

    fn members(&mut self, words: &[&[u8]]) -> Result<Vec<Step>> {
        let page = words.chunks(1).map(|member| Step::new("SADD", member)).collect();
        self.with_expiries(page, "SPEXPIRETIME", "MEMBERS")
    }

    /// Versions write the same score with different digits.
    fn scored_members(&mut self, words: &[&[u8]]) -> Result<Vec<Step>> {
        let step = |pair: &[&[u8]]| {
            let score: f64 = str::from_utf8(pair.get(1)?).ok()?.parse().ok()?;
            Some(Step::new("ZADD", &[format!("{score:e}").as_bytes(), pair[0]]))
        };
        self.expect("ZSCAN", words.chunks(2).map(step).collect())
    }

    /// A server that does not know the command has no such TTLs. Members that have gone meanwhile are dropped.
    fn with_expiries(&mut self, page: Vec<Step>, command: &'static str, keyword: &str) -> Result<Vec<Step>> {
        if page.is_empty() || self.link.unknown_commands.contains(command) {
            return Ok(page);
        }
        let (count, members) =
            (page.len().to_string(), page.iter().filter_map(Step::member).map(Vec::as_slice));
        let arguments = Vec::from_iter([keyword.as_bytes(), count.as_bytes()].into_iter().chain(members));
        let reply = self.try_ask(command, &arguments)?;
        if reply.as_error().is_some_and(|it| it.starts_with(b"ERR unknown command")) {
            self.link.unknown_commands.insert(command);
            return Ok(page);
        }
        let times = Some(self.checked(command, reply)?.integers()).filter(|it| it.len() == page.len());
        let timed = page.into_iter().zip(self.expect(command, times)?).filter(|(_, time)| *time != -2);
        Ok(timed.map(|(step, time)| Step { expiry_ms: (time >= 0).then_some(time), ..step }).collect())
    }
}

/// The strings of an array.
pub fn texts(reply: &Value) -> Option<Vec<&[u8]>> {
    reply.as_values()?.iter().map(Value::as_bytes).collect()
}
