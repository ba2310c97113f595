//! Distinct elements pass through lists that are used as queues. Each accepted element must be popped exactly
//! once, or be present at the end.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seawall_base::protocol::client::Value;

use super::Workload;
use super::account::{Account, Consistency, Place};
use crate::client::{Answer, Outcome, Session};
use crate::record::{Kind, Operation, Record};

/// The queue workload.
#[derive(Clone, Copy, Debug)]
pub struct Queue {
    /// Number of queues.
    pub keys: u64,
}

/// What became of the elements.
#[derive(Debug, Default)]
struct Count {
    /// How often each element was popped, including by the final read.
    seen: BTreeMap<Vec<u8>, usize>,
    /// Number of pops with an unknown outcome. Each may have removed any element.
    unseen: usize,
}

impl Queue {
    fn key(&self, number: u64) -> String {
        format!("queue:{}", number / 3 % self.keys)
    }

    /// Two of three operations push, so queues grow and there is always something that can be lost.
    fn is_push(number: u64) -> bool {
        number % 3 < 2
    }

    fn drain(&self, reader: &mut Session) -> Result<Vec<Vec<u8>>, String> {
        let mut left = Vec::new();
        for key in (0..self.keys).map(|queue| format!("queue:{queue}")) {
            loop {
                match reader.call(key.as_bytes(), &[b"RPOP", key.as_bytes()]).outcome {
                    Outcome::Done(Value::Bulk(element)) => left.push(element),
                    Outcome::Done(_) => break,
                    other => return Err(format!("the final read of {key}: {other}")),
                }
            }
        }
        Ok(left)
    }
}

impl Workload for Queue {
    fn kind(&self, number: u64) -> Kind {
        if Queue::is_push(number) { Kind::Push } else { Kind::Pop }
    }

    fn operate(&self, session: &mut Session, number: u64) -> Answer {
        let (key, element) = (self.key(number), number.to_string());
        let (key, element) = (key.as_bytes(), element.as_bytes());
        match Queue::is_push(number) {
            true => session.call(key, &[b"LPUSH", key, element]),
            false => session.call(key, &[b"RPOP", key]),
        }
    }

    fn conclude(&self, reader: &mut Session, record: &Record) -> Result<Account, String> {
        let left = self.drain(reader)?;
        let count = Count::of(record, left);
        Ok(count.judge(record))
    }
}

impl Count {
    fn of(record: &Record, left: Vec<Vec<u8>>) -> Count {
        let mut count = Count::default();
        left.into_iter().for_each(|element| *count.seen.entry(element).or_default() += 1);
        for pop in record.operations.iter().filter(|operation| !Queue::is_push(operation.number)) {
            match &pop.answer.outcome {
                Outcome::Done(Value::Bulk(element)) => *count.seen.entry(element.clone()).or_default() += 1,
                Outcome::Unknown(_) => count.unseen += 1,
                Outcome::Done(_) | Outcome::Refused(_) => {}
            }
        }
        count
    }

    fn judge(&self, record: &Record) -> Account {
        let pushes = || record.operations.iter().filter(|operation| Queue::is_push(operation.number));
        let is_seen = |push: &&Operation| self.seen.contains_key(push.number.to_string().as_bytes());
        let acknowledged = || pushes().filter(|push| push.answer.outcome.is_done());
        let mut account = Account {
            attempted: pushes().count() as u64,
            acknowledged: acknowledged().count() as u64,
            survived: acknowledged().filter(is_seen).count() as u64,
            recovered: pushes()
                .filter(|push| matches!(push.answer.outcome, Outcome::Unknown(_)))
                .filter(is_seen)
                .count() as u64,
            oldest_loss: Some(Duration::ZERO),
            broken: self.unwritten(record),
            ..Account::default()
        };
        // A pop with an unknown outcome may have removed an element. That element is not lost.
        for push in acknowledged().filter(|push| !is_seen(push)).skip(self.unseen) {
            let (node, faults) = (push.answer.node().unwrap_or_default(), record.faults_at(push.until));
            account.lose(record, Place { node, faults, cause: None }, push.until);
        }
        account.consistency = Some(self.deliveries());
        account
    }

    fn deliveries(&self) -> Consistency {
        let twice = self.seen.iter().filter(|(_, times)| **times > 1);
        let anomalies: Vec<String> = twice
            .map(|(element, times)| {
                format!("{} was given out {times} times", String::from_utf8_lossy(element))
            })
            .collect();
        let found = format!("{} of {} elements given out more than once", anomalies.len(), self.seen.len());
        Consistency { found, anomalies, ..Consistency::default() }
    }

    /// Popped elements that were never pushed, or whose push was refused.
    fn unwritten(&self, record: &Record) -> Vec<String> {
        let possible = record.operations.iter().filter(|operation| {
            Queue::is_push(operation.number) && !matches!(operation.answer.outcome, Outcome::Refused(_))
        });
        let possible: BTreeSet<Vec<u8>> = possible.map(|push| push.number.to_string().into_bytes()).collect();
        let strangers = self.seen.keys().filter(|element| !possible.contains(*element));
        let tell = |element: &Vec<u8>| {
            format!("{} came out, and was never accepted", String::from_utf8_lossy(element))
        };
        strangers.map(tell).collect()
    }
}
