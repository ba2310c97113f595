//! Sends the requests that a scenario spells out. The loss meter judges the keys that they leave fit for it.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::{Duration, SystemTime};

use seawall_base::protocol::client::Value;
use seawall_checker::durability::{Content, Effect, Found, Reading};
use seawall_scenario::{Command, Form, Metered, Request, Scenario, Usage, Work, is_refusal};

use super::Workload;
use super::account::{Account, ledger};
use crate::client::{Answer, Outcome, Session};
use crate::deployment::PORT;
use crate::network::at;
use crate::record::{Kind, Operation, Record};

/// The workload of `request` lines. An operation's number is its position in the order of the times.
#[derive(Debug)]
pub struct Requests {
    requests: Vec<Request>,
    /// For each client, the numbers of its requests.
    clients: Vec<Vec<u64>>,
    metered: Metered,
    /// The effects of each request that was sent. An expiry may depend on when that was.
    effects: Mutex<BTreeMap<u64, Vec<Effect>>>,
}

impl Requests {
    /// The requests of this scenario, for servers with these lines of redis.conf.
    pub fn of(scenario: &Scenario, lines: &[String]) -> Requests {
        let mut requests = scenario.plan.requests.clone();
        requests.sort_by_key(|request| request.at);
        let mut clients = vec![Vec::new(); scenario.plan.client_count()];
        (0..).zip(&requests).for_each(|(number, request)| clients[request.client].push(number));
        Requests { metered: Metered::of(&requests, lines), requests, clients, effects: Mutex::default() }
    }

    fn read(&self, reader: &mut Session) -> Result<Reading, String> {
        let mut reading = Reading { began_ms: now_ms(), ..Reading::default() };
        for (key, db, usage) in self.metered.keys() {
            let request = read_request(key, db, usage);
            let found = match send(reader, &request).outcome {
                Outcome::Done(replies) => found(usage, replies.as_values().unwrap_or_default()),
                other => return Err(format!("the final read of {}: {other}", key.escape_ascii())),
            };
            reading.keys.extend(found.map(|found| (key.to_vec(), found)));
        }
        Ok(Reading { ended_ms: now_ms(), ..reading })
    }
}

impl Workload for Requests {
    fn kind(&self, number: u64) -> Kind {
        if self.metered.effects(&self.requests[number as usize]).is_empty() {
            Kind::Unmetered
        } else {
            Kind::Write
        }
    }

    fn operate(&self, session: &mut Session, number: u64) -> Answer {
        let request = self.requests[number as usize].at_time(now_ms());
        self.effects.lock().expect("no thread panics with it").insert(number, self.metered.effects(&request));
        match request.node {
            Some(node) => session.at(at(node, PORT), |session| send(session, &request)),
            None => send(session, &request),
        }
    }

    fn conclude(&self, reader: &mut Session, record: &Record) -> Result<Account, String> {
        let (reading, effects) = (self.read(reader)?, self.effects.lock().expect("no thread panics with it"));
        let ledger = ledger(record, |operation: &Operation| {
            effects.get(&operation.number).cloned().unwrap_or_default()
        });
        Ok(Account { is_spelt_out: true, ..Account::of(record, ledger, reading) })
    }

    fn timetable(&self, client: usize) -> Option<Vec<(u64, Duration)>> {
        Some(
            self.clients[client].iter().map(|number| (*number, self.requests[*number as usize].at)).collect(),
        )
    }
}

fn now_ms() -> i64 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as i64
}

fn command(words: &[&[u8]]) -> Command {
    words.iter().map(|word| word.to_vec()).collect()
}

/// Another database is selected within a transaction, since the session may replace its connection at any time.
fn send(session: &mut Session, request: &Request) -> Answer {
    let commands = if request.form == Form::Multi { request.commands.clone() } else { request.wire() };
    let select = |db: usize| vec![command(&[b"SELECT", db.to_string().as_bytes()])];
    let mut answer = match (request.db, request.form) {
        (0, Form::Multi) => session.transact(request.key(), &commands),
        (0, _) => session.call(request.key(), &commands[0].iter().map(Vec::as_slice).collect::<Vec<_>>()),
        (db, _) => session.transact(request.key(), &[select(db), commands, select(0)].concat()),
    };
    answer.outcome = match answer.outcome {
        Outcome::Done(Value::Array(replies)) if replies.iter().any(|reply| reply.as_error().is_some()) => {
            Outcome::Unknown("an error in a transaction".into())
        }
        Outcome::Done(Value::Array(replies)) if request.db != 0 => {
            Outcome::Done(Value::Array(replies[1..replies.len() - 1].to_vec()))
        }
        Outcome::Refused(code) if matches!(request.form, Form::Script(_)) && is_of_a_step(&code) => {
            Outcome::Unknown(code)
        }
        other => other,
    };
    answer
}

/// Whether a script may have written before this error.
fn is_of_a_step(code: &str) -> bool {
    is_refusal(code.as_bytes(), Work::Whole) && !is_refusal(code.as_bytes(), Work::Steps)
}

/// Reads a key and its expiry.
fn read_request(key: &[u8], db: usize, usage: &Usage) -> Request {
    let read = match usage {
        Usage::Text { .. } => command(&[b"GET", key]),
        Usage::Field(hash) => command(&[b"HGET", hash, key]),
        Usage::List => command(&[b"LRANGE", key, b"0", b"-1"]),
        Usage::Set => command(&[b"SMEMBERS", key]),
        Usage::SortedSet => command(&[b"ZRANGE", key, b"0", b"-1"]),
        Usage::Stream => command(&[b"XRANGE", key, b"-", b"+"]),
    };
    let expiry = command(&[b"PEXPIRETIME", &read[1]]);
    Request { client: 0, at: Duration::ZERO, node: None, db, form: Form::Multi, commands: vec![read, expiry] }
}

fn found(usage: &Usage, replies: &[Value]) -> Option<Found> {
    let [value, expiry] = replies else { return None };
    let elements = || value.as_values().unwrap_or_default().iter().filter_map(last_text);
    let content = match usage {
        Usage::Text { .. } | Usage::Field(_) => Content::Text(value.as_bytes()?.to_vec()),
        Usage::List | Usage::Stream => Content::List(elements().collect()),
        Usage::Set | Usage::SortedSet => Content::Set(elements().collect()),
    };
    Some(Found { content, deadline_ms: expiry.as_integer().filter(|at_ms| *at_ms >= 0) })
}

/// An element, or the last word of a stream's entry.
fn last_text(value: &Value) -> Option<Vec<u8>> {
    value.as_values().map_or_else(|| value.as_bytes().map(<[u8]>::to_vec), |parts| last_text(parts.last()?))
}
