//! Transactions that append to lists and read them, like Jepsen's list-append. The order of elements shows
//! how well transactions were isolated.
//!
//! Several groups of lists are in use at a time. Each group has its own hash tag, and is replaced by a new
//! one before its lists grow long.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::durability::{Content, Effect, Fate, Found, Reading};
use seawall_checker::edn;
use seawall_checker::history::Moment;
use seawall_checker::transactions::{
    Anomaly, Kind, Level, Log, MicroOp, Report, Transaction, Verdict, check,
};
use seawall_random::Seeds;

use super::Workload;
use super::account::{Account, Consistency, ledger};
use crate::client::{Answer, Outcome, Session, Words};
use crate::record::{self, Operation, Record};

/// Number of lists in a group.
const LISTS: u64 = 3;
/// Number of transactions on a group before it is replaced.
const LIFE: u64 = 200;
/// Most operations in a transaction.
const PARTS_MAX: u64 = 4;
/// Stands for list elements that are not numbers. It is never appended, so the checker reports it.
const NO_ELEMENT: i64 = -1;

/// The list-append workload.
#[derive(Clone, Copy, Debug)]
pub struct Append {
    /// Number of groups of lists that are in use at a time.
    pub groups: u64,
}

/// One operation of a transaction: a list, and the element to append. With `None` the list is read.
type Part = (String, Option<i64>);
/// The names and contents of lists.
type Lists = Vec<(String, Vec<i64>)>;

impl Append {
    fn group(&self, number: u64) -> u64 {
        number / (self.groups * LIFE) * self.groups + number % self.groups
    }

    /// The operations of a transaction. At least one of them appends.
    fn parts(&self, number: u64) -> Vec<Part> {
        let (mut random, group) = (Seeds(number).stream("operation", 0), self.group(number));
        let count = 1 + random.below(PARTS_MAX);
        let parts = (0..count).map(|part| {
            let element = (number * PARTS_MAX + part) as i64;
            let appends = part + 1 == count || random.chance(0.4);
            (list(group, random.below(LISTS)), appends.then_some(element))
        });
        parts.collect()
    }

    /// Reads all lists that were used. Returns them by group.
    fn read(reader: &mut Session, groups: u64) -> Result<Vec<Lists>, String> {
        let read = |group| {
            let names: Vec<String> = (0..LISTS).map(|number| list(group, number)).collect();
            let requests: Vec<Words> = names.iter().map(|name| request(&(name.clone(), None))).collect();
            match reader.transact(names[0].as_bytes(), &requests).outcome {
                Outcome::Done(reply) => Ok(names.into_iter().zip(found(&reply)).collect()),
                other => Err(format!("the final read of {}: {other}", names[0])),
            }
        };
        (0..groups).map(read).collect()
    }

    fn log(&self, record: &Record, last: &[Lists]) -> Log {
        let mut log = Log::new();
        let moment = |at: Duration| Moment { at, rank: 0 };
        let connections = record.connections();
        let reader = connections.iter().max().map_or(0, |last| last + 1);
        for (operation, client) in record.operations.iter().zip(connections) {
            let ops = self.parts(operation.number).into_iter().map(|(list, element)| {
                let key = log.key(&list);
                element.map_or(MicroOp::Read(key), |element| MicroOp::Append(key, element))
            });
            let ops = ops.collect();
            let (fate, reads) = match &operation.answer.outcome {
                Outcome::Done(reply) => (Fate::Acknowledged, found(reply)),
                Outcome::Refused(_) => (Fate::Refused, Vec::new()),
                Outcome::Unknown(_) => (Fate::Unknown, Vec::new()),
            };
            let (invoked, completed) = (moment(operation.from), Some(moment(operation.until)));
            log.push(Transaction { client, invoked, completed, fate, ops, reads });
        }
        // The final reads took place after all clients had ended.
        let mut at = record.end();
        for lists in last {
            let ops = lists.iter().map(|(list, _)| MicroOp::Read(log.key(list))).collect();
            let reads = lists.iter().map(|(_, elements)| elements.clone()).collect();
            let [invoked, ended] = [1, 2].map(|step| moment(at + Duration::from_micros(step)));
            at = ended.at;
            let (completed, fate) = (Some(ended), Fate::Acknowledged);
            log.push(Transaction { client: reader, invoked, completed, fate, ops, reads });
        }
        log
    }
}

impl Workload for Append {
    fn kind(&self, number: u64) -> record::Kind {
        let reads = self.parts(number).iter().any(|(_, element)| element.is_none());
        if reads { record::Kind::AppendAndRead } else { record::Kind::Append }
    }

    fn operate(&self, session: &mut Session, number: u64) -> Answer {
        let parts = self.parts(number);
        let requests: Vec<Words> = parts.iter().map(request).collect();
        let mut answer = session.transact(parts[0].0.as_bytes(), &requests);
        if let Outcome::Done(reply) = &answer.outcome
            && !is_whole(reply, parts.len())
        {
            answer.outcome = Outcome::Unknown("done in part".into());
        }
        answer
    }

    fn conclude(&self, reader: &mut Session, record: &Record) -> Result<Account, String> {
        let groups = record.operations.iter().map(|operation| self.group(operation.number) + 1).max();
        let last = Append::read(reader, groups.unwrap_or_default())?;
        let appends = |operation: &Operation| {
            let parts = self.parts(operation.number).into_iter();
            let append = |(list, element): Part| {
                Some(Effect::Append { key: list.into_bytes(), element: text(element?) })
            };
            parts.filter_map(append).collect()
        };
        let ledger = ledger(record, appends);
        let mut account = Account::of(record, ledger, reading(&last));
        let log = self.log(record, &last);
        let report = check(&log).map_err(|e| format!("the record makes no sense: {e}"))?;
        let whole = report.anomalies.iter().filter(|anomaly| is_never_right(anomaly.kind));
        account.broken.extend(whole.map(|anomaly| format!("P12: {}", tell(anomaly))));
        account.consistency = Some(consistency(&report, edn::transactions(&log)));
        Ok(account)
    }
}

/// Whether a violation can never be explained by a failover or a crash. Each server executes a transaction as
/// a whole or not at all, and each element is appended only once.
fn is_never_right(kind: Kind) -> bool {
    use Kind::{AbortedRead, Duplicate, FracturedRead, FutureRead, IntermediateRead, Internal, Unwritten};
    matches!(
        kind,
        Unwritten | Duplicate | AbortedRead | IntermediateRead | FracturedRead | FutureRead | Internal
    )
}

fn consistency(report: &Report, history: String) -> Consistency {
    let found = match report.weakest_broken() {
        None => format!("{} transactions, {}", report.acknowledged, Level::StrictSerializable),
        Some(level) => format!("{} transactions, not {level}", report.acknowledged),
    };
    let is_untested = report.verdict(Level::StrictSerializable) == Verdict::Untested;
    Consistency {
        found,
        anomalies: report.anomalies.iter().map(tell).collect(),
        gaps: is_untested.then(|| Verdict::Untested.to_string()).into_iter().collect(),
        history,
    }
}

fn tell(anomaly: &Anomaly) -> String {
    format!("{} ({} found)\n{}", anomaly.kind, anomaly.count, anomaly.example.text.trim_end())
}

fn list(group: u64, number: u64) -> String {
    format!("{{append:{group}}}:{number}")
}

fn text(element: i64) -> Vec<u8> {
    element.to_string().into_bytes()
}

fn request((list, element): &Part) -> Words {
    let list = list.clone().into_bytes();
    match element {
        Some(element) => vec![b"RPUSH".to_vec(), list, text(*element)],
        None => vec![b"LRANGE".to_vec(), list, b"0".to_vec(), b"-1".to_vec()],
    }
}

/// Whether there is a reply to each operation, and none is an error.
fn is_whole(reply: &Value, parts: usize) -> bool {
    let replies = reply.as_values().unwrap_or_default();
    replies.len() == parts && replies.iter().all(|reply| reply.as_error().is_none())
}

/// The lists in the reply to a transaction.
fn found(reply: &Value) -> Vec<Vec<i64>> {
    let number = |element: &Value| std::str::from_utf8(element.as_bytes()?).ok()?.parse().ok();
    let list = |list: &[Value]| list.iter().map(|element| number(element).unwrap_or(NO_ELEMENT)).collect();
    reply.as_values().unwrap_or_default().iter().filter_map(Value::as_values).map(list).collect()
}

fn reading(last: &[Lists]) -> Reading {
    let lists = last.iter().flatten().filter(|(_, elements)| !elements.is_empty());
    let found = |elements: &[i64]| Found {
        content: Content::List(elements.iter().copied().map(text).collect()),
        deadline_ms: None,
    };
    let keys = lists.map(|(name, elements)| (name.clone().into_bytes(), found(elements))).collect();
    Reading { keys, ..Reading::default() }
}
