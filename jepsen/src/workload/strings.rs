//! Strings that are used as registers (read, written, compare-and-set) or as counters (incremented and read).
//! Each must be linearizable: it behaves like one copy that executes one operation at a time.
//!
//! A key is replaced by a new one after some hundred operations, because the checker's work can grow fast
//! with their number.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::durability::{Content, Effect, Found, Reading};
use seawall_checker::history::{self, History, Moment};
use seawall_checker::{Call, Reply, StringKey, Verdict, edn, linearizability};
use seawall_random::Seeds;

use super::Workload;
use super::account::{Account, Consistency, ledger};
use crate::client::{Answer, Outcome, Session, Words};
use crate::record::{Kind, Operation, Record};

/// Number of operations on a key.
const LIFE: u64 = 200;
/// Most search steps that the checker spends on a key. They take a few seconds.
const STEPS_MAX: u64 = 10_000_000;
/// If more than one key in this many is inconclusive, the run is inconclusive.
const INCONCLUSIVE_SHARE: usize = 10;

/// A script that sets a key if it holds the expected value.
const COMPARE_AND_SET: &str = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('SET', KEYS[1], ARGV[2]) \
                               return 1 end return 0";

/// How strings are used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Use {
    /// As registers, which are read, written, and set if they hold an expected value. Every value is written
    /// once.
    Register,
    /// As counters, which are incremented and read.
    Counter,
}

/// The workload of registers or counters.
#[derive(Clone, Copy, Debug)]
pub struct Strings {
    /// How the strings are used.
    pub usage: Use,
    /// Number of keys that are in use at a time.
    pub keys: u64,
}

impl Strings {
    fn key(&self, number: u64) -> String {
        let name = if self.usage == Use::Register { "register" } else { "counter" };
        format!("{name}:{}", number / (self.keys * LIFE) * self.keys + number % self.keys)
    }

    fn call(&self, number: u64) -> Call {
        match (self.usage, die(number)) {
            (Use::Counter, 0..7) => Call::IncrBy(1),
            (Use::Register, 4..7) => Call::set(number.to_string()),
            (Use::Register, 7..) => self.compare_and_set(number),
            _ => Call::Get,
        }
    }

    /// Expects the value of the last plain write. That value is present if no other compare-and-set came
    /// between.
    fn compare_and_set(&self, number: u64) -> Call {
        let earlier = (1..LIFE).map_while(|steps| number.checked_sub(steps * self.keys));
        let mut writes = earlier.filter(|earlier| (4..7).contains(&die(*earlier)));
        let value = number.to_string().into_bytes();
        match writes.next().filter(|write| self.key(*write) == self.key(number)) {
            Some(write) => Call::Cas { expected: write.to_string().into_bytes(), value },
            None => Call::set(value),
        }
    }

    /// The effects that an operation has, or may have.
    fn effects(&self, operation: &Operation) -> Vec<Effect> {
        let key = self.key(operation.number).into_bytes();
        match (self.call(operation.number), &operation.answer.outcome) {
            (Call::Set { value, .. }, _) => vec![Effect::Write { key, value, deadline_ms: None }],
            (Call::Cas { .. }, Outcome::Done(Value::Integer(0))) => Vec::new(),
            (Call::Cas { value, .. }, _) => vec![Effect::Write { key, value, deadline_ms: None }],
            (Call::IncrBy(_), _) => vec![Effect::Increment { key, reply: None }],
            _ => Vec::new(),
        }
    }

    /// The operations on each key, the final read included.
    fn histories(&self, record: &Record, last: &[(String, Value)]) -> Vec<(String, History)> {
        let mut all: BTreeMap<String, History> = BTreeMap::new();
        let connections = record.connections();
        let reader = connections.iter().max().map_or(0, |last| last + 1);
        for (operation, client) in record.operations.iter().zip(connections) {
            let (key, call) = (self.key(operation.number), self.call(operation.number));
            let outcome = match &operation.answer.outcome {
                Outcome::Done(value) => history::Outcome::Ok(reply(value)),
                Outcome::Refused(_) => history::Outcome::Failed,
                Outcome::Unknown(_) => history::Outcome::Indeterminate,
            };
            let operation = operation_of(client, &key, call, [operation.from, operation.until], outcome);
            all.entry(key).or_default().push(operation);
        }
        let read = [1, 2].map(|step| record.end() + Duration::from_micros(step));
        for (key, value) in last {
            let outcome = history::Outcome::Ok(reply(value));
            let operation = operation_of(reader, key, Call::Get, read, outcome);
            all.entry(key.clone()).or_default().push(operation);
        }
        all.into_iter().collect()
    }
}

impl Workload for Strings {
    fn kind(&self, number: u64) -> Kind {
        match self.call(number) {
            Call::Set { .. } => Kind::Write,
            Call::Cas { .. } => Kind::CompareAndSet,
            Call::IncrBy(_) => Kind::Increment,
            _ => Kind::Read,
        }
    }

    fn operate(&self, session: &mut Session, number: u64) -> Answer {
        let key = self.key(number);
        let words = request(&key, &self.call(number));
        session.call(key.as_bytes(), &words.iter().map(Vec::as_slice).collect::<Vec<_>>())
    }

    fn conclude(&self, reader: &mut Session, record: &Record) -> Result<Account, String> {
        let keys: BTreeSet<String> = record.operations.iter().map(|one| self.key(one.number)).collect();
        let mut last = Vec::new();
        for key in keys {
            match reader.call(key.as_bytes(), &[b"GET", key.as_bytes()]).outcome {
                Outcome::Done(value) => last.push((key, value)),
                other => return Err(format!("the final read of {key}: {other}")),
            }
        }
        let ledger = ledger(record, |operation| self.effects(operation));
        let mut account = Account::of(record, ledger, reading(&last));
        if self.usage == Use::Counter {
            self.count(record, &last, &mut account);
        }
        account.consistency = Some(self.judge(&self.histories(record, &last))?);
        Ok(account)
    }
}

impl Strings {
    /// Increments cannot be told apart. So the losses are what is missing in the final sum, whichever
    /// increments they were. The account's places cover only increments whose resulting number was never
    /// reached again.
    fn count(&self, record: &Record, last: &[(String, Value)], account: &mut Account) {
        let mut acknowledged: BTreeMap<String, u64> = BTreeMap::new();
        for operation in record.operations.iter().filter(|operation| operation.answer.outcome.is_done()) {
            if self.call(operation.number) == Call::IncrBy(1) {
                *acknowledged.entry(self.key(operation.number)).or_default() += 1;
            }
        }
        let number = |value: &Value| std::str::from_utf8(value.as_bytes()?).ok()?.parse::<u64>().ok();
        let there = last.iter().map(|(key, value)| {
            acknowledged.get(key).copied().unwrap_or_default().min(number(value).unwrap_or_default())
        });
        account.survived = there.sum();
        account.lost = account.acknowledged - account.survived;
        // The loss meter also knows only those increments, so its report would be misleading.
        account.meter = None;
    }

    fn judge(&self, histories: &[(String, History)]) -> Result<Consistency, String> {
        let (mut anomalies, mut inconclusive, mut first_wrong) = (Vec::new(), 0, None);
        for (place, (_, history)) in histories.iter().enumerate() {
            match linearizability::check(history, &StringKey, STEPS_MAX) {
                Ok(Verdict::Linearizable { .. }) => {}
                Ok(Verdict::Violation(violation)) => {
                    first_wrong.get_or_insert(place);
                    anomalies.push(violation.to_string());
                }
                Ok(Verdict::Inconclusive { .. }) => inconclusive += 1,
                Err(e) => return Err(format!("the record makes no sense: {e}")),
            }
        }
        let (keys, wrong) = (histories.len(), anomalies.len());
        let gap = format!("of {inconclusive} of {keys} keys nobody can tell whether they are linearizable");
        // Knossos checks one register at a time. So it gets the first key with a violation, for a second
        // opinion.
        let shown = histories.get(first_wrong.unwrap_or_default()).filter(|_| self.usage == Use::Register);
        let history = shown.and_then(|(key, history)| edn::register(history, key.as_bytes()).ok());
        Ok(Consistency {
            found: format!("{} of {keys} keys linearizable, {wrong} not", keys - wrong - inconclusive),
            anomalies,
            gaps: (inconclusive * INCONCLUSIVE_SHARE > keys).then_some(gap).into_iter().collect(),
            history: history.unwrap_or_default(),
        })
    }
}

/// A number from 0 to 9, drawn for each operation, which decides what it does.
fn die(number: u64) -> u64 {
    Seeds(number).stream("operation", 0).below(10)
}

fn request(key: &str, call: &Call) -> Words {
    let words: &[&[u8]] = match call {
        Call::Set { value, .. } => &[b"SET", key.as_bytes(), value],
        Call::IncrBy(_) => &[b"INCR", key.as_bytes()],
        Call::Cas { expected, value } => {
            &[b"EVAL", COMPARE_AND_SET.as_bytes(), b"1", key.as_bytes(), expected, value]
        }
        _ => &[b"GET", key.as_bytes()],
    };
    words.iter().map(|word| word.to_vec()).collect()
}

fn reply(value: &Value) -> Reply {
    match value {
        Value::Null => Reply::Nil,
        Value::Integer(number) => Reply::Int(*number),
        Value::Bulk(bytes) => Reply::Bytes(bytes.clone()),
        Value::Simple(text) if text == b"OK" => Reply::Ok,
        // A string key never gives such a reply.
        other => Reply::Error(format!("{other:?}")),
    }
}

fn operation_of(
    client: u32,
    key: &str,
    call: Call,
    [from, until]: [Duration; 2],
    outcome: history::Outcome,
) -> history::Operation {
    let moment = |at| Moment { at, rank: 0 };
    let (invoked, completed) = (moment(from), Some(moment(until)));
    history::Operation { client: Some(client), key: key.into(), call, invoked, completed, outcome }
}

fn reading(last: &[(String, Value)]) -> Reading {
    let found = |(key, value): &(String, Value)| {
        let content = Content::Text(value.as_bytes()?.to_vec());
        Some((key.clone().into_bytes(), Found { content, deadline_ms: None }))
    };
    Reading { keys: last.iter().filter_map(found).collect(), ..Reading::default() }
}
