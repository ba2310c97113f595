//! Distinct numbers are added to sets, which are read at the end. This is the simplest way to see losses.

use std::collections::BTreeSet;

use seawall_base::protocol::client::Value;
use seawall_checker::durability::{Content, Effect, Found, Reading};

use super::Workload;
use super::account::{Account, ledger};
use crate::client::{Answer, Outcome, Session};
use crate::record::{Kind, Operation, Record};

/// Of this many numbers, one is added by a script, and one in a transaction with a PUBLISH.
const FORMS: u64 = 5;
const SCRIPT: &[u8] = b"return redis.call('SADD', KEYS[1], ARGV[1])";

/// The set workload.
#[derive(Clone, Copy, Debug)]
pub struct Set {
    /// Number of sets over which the numbers are spread.
    pub keys: u64,
}

impl Set {
    pub(crate) fn key(&self, number: u64) -> String {
        format!("set:{}", number % self.keys)
    }

    fn read(&self, reader: &mut Session) -> Result<Reading, String> {
        let mut reading = Reading::default();
        for key in (0..self.keys).map(|number| self.key(number)) {
            let members = match reader.call(key.as_bytes(), &[b"SMEMBERS", key.as_bytes()]).outcome {
                Outcome::Done(members) => members,
                other => return Err(format!("the final read of {key}: {other}")),
            };
            let members = members.as_values().unwrap_or_default().iter().filter_map(Value::as_bytes);
            let members: BTreeSet<Vec<u8>> = members.map(<[u8]>::to_vec).collect();
            reading
                .keys
                .insert(key.into_bytes(), Found { content: Content::Set(members), deadline_ms: None });
        }
        Ok(reading)
    }
}

impl Workload for Set {
    fn kind(&self, _: u64) -> Kind {
        Kind::Add
    }

    fn operate(&self, session: &mut Session, number: u64) -> Answer {
        let (key, element) = (self.key(number), number.to_string());
        let (key, element) = (key.as_bytes(), element.as_bytes());
        // An acknowledgement must mean the same for a script, a transaction and a plain command.
        match number % FORMS {
            0 => session.call(key, &[b"EVAL", SCRIPT, b"1", key, element]),
            1 => {
                let words = |words: &[&[u8]]| words.iter().map(|word| word.to_vec()).collect();
                let message = words(&[b"PUBLISH", b"added", element]);
                session.transact(key, &[words(&[b"SADD", key, element]), message])
            }
            _ => session.call(key, &[b"SADD", key, element]),
        }
    }

    fn conclude(&self, reader: &mut Session, record: &Record) -> Result<Account, String> {
        let reading = self.read(reader)?;
        let add = |operation: &Operation| {
            let (key, element) = (self.key(operation.number).into_bytes(), operation.number.to_string());
            vec![Effect::Append { key, element: element.into_bytes() }]
        };
        Ok(Account::of(record, ledger(record, add), reading))
    }
}
