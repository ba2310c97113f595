//! What an exchange means in Jepsen's terms: its outcome, its micro-operations, and what may be shown of it.

use std::borrow::Cow;

use seawall_base::protocol::client::Value;
use seawall_checker::durability::Fate;
use seawall_checker::edn::{self, Span};
use seawall_checker::history::Moment;
use seawall_scenario::{Work, is_refusal};

use super::Exchange;
use super::datum::Datum;

const REDACTED: &[u8] = b"(redacted)";
/// The limits of a summary. A reply counts as one word.
const WORD_LETTERS_MAX: usize = 40;
const REQUEST_LETTERS_MAX: usize = 160;

/// A request that takes time comes after the replies that arrived at the instant of its sending. Otherwise each
/// request of a simulated client would be concurrent with its predecessor.
pub(super) fn span(exchange: &Exchange) -> Span {
    let answered = exchange.answer.as_ref().map(|(at, _)| exchange.sent.max(*at));
    Span {
        client: Some(exchange.client),
        invoked: Moment { at: exchange.sent, rank: u32::from(answered != Some(exchange.sent)) },
        completed: answered.map(|at| Moment { at, rank: 0 }),
        fate: outcome(exchange),
    }
}

fn outcome(exchange: &Exchange) -> Fate {
    let has_script =
        exchange.commands.iter().any(|command| is_one_of(command.first(), &["EVAL", "EVALSHA", "FCALL"]));
    let work = if has_script || exchange.is_transaction { Work::Steps } else { Work::Whole };
    match &exchange.answer {
        Some((_, Value::Null)) if exchange.is_transaction => Fate::Refused,
        Some((_, Value::Error(error))) if is_refusal(error, work) => Fate::Refused,
        Some((_, Value::Error(_))) | None => Fate::Unknown,
        Some(_) => Fate::Acknowledged,
    }
}

fn is_one_of(word: Option<&Vec<u8>>, names: &[&str]) -> bool {
    word.is_some_and(|word| names.iter().any(|name| word.eq_ignore_ascii_case(name.as_bytes())))
}

/// `None` if Elle does not know one of the commands, or if only a part of a transaction has succeeded.
pub(super) fn micro_operations(exchange: &Exchange, with_results: bool) -> Option<Datum> {
    let results: &[Value] = match &exchange.answer {
        Some((_, Value::Error(_))) | None => &[],
        Some((_, reply)) if exchange.is_transaction => reply.as_values().unwrap_or_default(),
        Some((_, reply)) => std::slice::from_ref(reply),
    };
    let mut all = Vec::new();
    for (position, command) in exchange.commands.iter().enumerate() {
        let (function, values) = translate(command, results.get(position).filter(|_| with_results))?;
        let operation =
            |value| Datum::List(vec![Datum::Keyword(function), key(exchange.db, &command[1]), value]);
        all.extend(values.into_iter().map(operation));
    }
    (!all.is_empty() && results.iter().all(|result| result.as_error().is_none())).then_some(Datum::List(all))
}

/// Elle's name for the command, and the value of each of its micro-operations.
fn translate(command: &[Vec<u8>], result: Option<&Value>) -> Option<(&'static str, Vec<Datum>)> {
    let [name, _key, rest @ ..] = command else { return None };
    let written = || rest.iter().map(|value| Datum::element(value)).collect::<Vec<Datum>>();
    let read = || vec![result.map_or(Datum::Nil, found)];
    match (name.to_ascii_uppercase().as_slice(), rest) {
        (b"SET", [_]) => Some(("w", written())),
        (b"RPUSH", [_, ..]) => Some(("append", written())),
        (b"GET", []) => Some(("r", read())),
        (b"LRANGE", [start, stop]) if start == b"0" && stop == b"-1" => Some(("r", read())),
        _ => None,
    }
}

fn found(result: &Value) -> Datum {
    match result.as_values() {
        Some(all) => Datum::List(all.iter().map(found).collect()),
        None => result.as_bytes().map_or(Datum::Nil, Datum::element),
    }
}

/// Keys outside database 0 begin with `\dbN:`, which the escaping of no other key yields.
fn key(db: usize, name: &[u8]) -> Datum {
    match db {
        0 => Datum::element(name),
        _ => Datum::Literal(format!("\"\\\\db{db}:{}", &edn::string(name)[1..])),
    }
}

pub(super) fn request(exchange: &Exchange) -> Datum {
    let commands =
        exchange.commands.iter().map(|it| Datum::List(shown_words(it).map(Datum::string).collect()));
    Datum::List(commands.collect())
}

pub(super) fn reply(exchange: &Exchange) -> Datum {
    shown_reply(exchange).map_or(Datum::Nil, |reply| Datum::reply(&reply))
}

impl Exchange {
    /// The request and its reply in one short line, without passwords.
    #[doc(hidden)]
    pub fn summary(&self) -> String {
        let word = |word: &[u8]| match shortened(word.escape_ascii().to_string(), WORD_LETTERS_MAX) {
            text if text.is_empty() || text.contains(' ') => format!("\"{text}\""),
            text => text,
        };
        let commands = self.commands.iter().map(|it| Vec::from_iter(shown_words(it).map(word)).join(" "));
        let request = shortened(Vec::from_iter(commands).join("; "), REQUEST_LETTERS_MAX);
        let reply =
            shown_reply(self).map_or("no reply".into(), |it| shortened(format!("{it:?}"), WORD_LETTERS_MAX));
        let db = if self.db == 0 { String::new() } else { format!("db {}: ", self.db) };
        format!("{db}{}{request} -> {reply}", if self.is_transaction { "multi: " } else { "" })
    }
}

fn shortened(text: String, letters_max: usize) -> String {
    if text.len() > letters_max { format!("{text:.letters_max$}...") } else { text }
}

fn shown_words(command: &[Vec<u8>]) -> impl Iterator<Item = &[u8]> {
    let shown = first_secret(command).unwrap_or(command.len());
    command.iter().take(shown).map(Vec::as_slice).chain((shown < command.len()).then_some(REDACTED))
}

/// Errors repeat arguments, and CONFIG GET returns passwords. So such a command shows only a status.
fn shown_reply(exchange: &Exchange) -> Option<Cow<'_, Value>> {
    let (_, reply) = exchange.answer.as_ref()?;
    let has_secret = exchange.commands.iter().any(|command| first_secret(command).is_some());
    let is_hidden = has_secret && !matches!(reply, Value::Simple(_));
    Some(if is_hidden { Cow::Owned(Value::Bulk(REDACTED.into())) } else { Cow::Borrowed(reply) })
}

/// An unknown name may be a pattern, or a misspelt name of a password.
fn is_public_parameter(name: &[u8]) -> bool {
    seawall_config::rows::find(name).is_some_and(|(row, _)| !row.secret)
}

/// The position of the first word that may be a password, or may ask for one.
fn first_secret(command: &[Vec<u8>]) -> Option<usize> {
    match command.first()?.to_ascii_uppercase().as_slice() {
        b"AUTH" => Some(1),
        b"ACL" => Some(2),
        b"CONFIG" => {
            let step = if is_one_of(command.get(1), &["SET"]) { 2 } else { 1 };
            (2..command.len()).step_by(step).find(|at| !is_public_parameter(&command[*at]))
        }
        b"SENTINEL" if is_one_of(command.get(1), &["SET", "CONFIG"]) => Some(2),
        b"HELLO" | b"MIGRATE" => {
            command.iter().position(|word| is_one_of(Some(word), &["AUTH", "AUTH2"])).map(|at| at + 1)
        }
        _ => None,
    }
}
