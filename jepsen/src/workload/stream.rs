//! Entries are added to streams. The consumers of a group read and acknowledge them. Each entry must reach
//! the group exactly once.

use std::collections::BTreeMap;

use seawall_base::protocol::client::Value;
use seawall_checker::durability::{Content, Effect, Found, Reading};
use seawall_checker::streams::{Id, Log, check};

use super::Workload;
use super::account::{Account, Consistency, ledger};
use crate::client::{Answer, Outcome, Session};
use crate::record::{Kind, Operation, Record};

const GROUP: &[u8] = b"group";
/// A limit for XPENDING that no run reaches.
const PENDING_MAX: &[u8] = b"1000000000";

/// The stream workload.
#[derive(Clone, Copy, Debug)]
pub struct Stream {
    /// Number of streams.
    pub keys: u64,
}

impl Stream {
    fn key(&self, number: u64) -> String {
        format!("stream:{}", number / 2 % self.keys)
    }

    fn is_add(number: u64) -> bool {
        number.is_multiple_of(2)
    }

    fn consumer(number: u64) -> String {
        format!("consumer{}", number / 2 % 3)
    }

    /// Reads one entry and acknowledges it. `Done` holds the replies to both commands, with null for an XACK
    /// of unknown outcome, or only the first reply if the stream had no new entry.
    fn consume(session: &mut Session, key: &[u8], consumer: &str) -> Answer {
        let read: [&[u8]; 9] =
            [b"XREADGROUP", b"GROUP", GROUP, consumer.as_bytes(), b"COUNT", b"1", b"STREAMS", key, b">"];
        let mut answer = session.call(key, &read);
        if answer.outcome == Outcome::Refused("NOGROUP".into()) {
            session.call(key, &[b"XGROUP", b"CREATE", key, GROUP, b"0", b"MKSTREAM"]);
            answer = session.call(key, &read);
        }
        if let Outcome::Done(reply) = &answer.outcome
            && let Some((id, _)) = given(reply)
        {
            let acknowledged = match session.call(key, &[b"XACK", key, GROUP, &written(id)]).outcome {
                Outcome::Done(count) => count,
                Outcome::Refused(_) => Value::Integer(0),
                Outcome::Unknown(_) => Value::Null,
            };
            answer.outcome = Outcome::Done(Value::Array(vec![reply.clone(), acknowledged]));
        }
        answer
    }

    /// What clients observed of each stream.
    fn logs(&self, record: &Record) -> BTreeMap<String, Log> {
        let mut logs: BTreeMap<String, Log> = BTreeMap::new();
        let mut operations: Vec<&Operation> = record.operations.iter().collect();
        operations.sort_by_key(|operation| operation.until);
        for operation in operations {
            let log = logs.entry(self.key(operation.number)).or_default();
            match Stream::is_add(operation.number) {
                true => note_add(log, operation),
                false => note_delivery(log, operation),
            }
        }
        logs
    }
}

impl Workload for Stream {
    fn kind(&self, number: u64) -> Kind {
        if Stream::is_add(number) { Kind::Add } else { Kind::Consume }
    }

    fn operate(&self, session: &mut Session, number: u64) -> Answer {
        let (key, text) = (self.key(number), number.to_string());
        match Stream::is_add(number) {
            true => session.call(key.as_bytes(), &[b"XADD", key.as_bytes(), b"*", b"n", text.as_bytes()]),
            false => Stream::consume(session, key.as_bytes(), &Stream::consumer(number)),
        }
    }

    fn conclude(&self, reader: &mut Session, record: &Record) -> Result<Account, String> {
        let (mut reading, mut anomalies) = (Reading::default(), Vec::new());
        let mut logs = self.logs(record);
        for (key, log) in &mut logs {
            finish(reader, key, log)?;
            let texts = log.entries.iter().map(|(_, text)| text.clone()).collect();
            let found = Found { content: Content::List(texts), deadline_ms: None };
            reading.keys.insert(key.clone().into_bytes(), found);
            anomalies.extend(check(log).err().map(|why| format!("{key}: {why}")));
        }
        let add = |operation: &Operation| {
            let (key, element) = (self.key(operation.number), operation.number.to_string());
            let add = Effect::Append { key: key.into_bytes(), element: element.into_bytes() };
            Vec::from_iter(Stream::is_add(operation.number).then_some(add))
        };
        let mut account = Account::of(record, ledger(record, add), reading);
        let (streams, given) = (logs.len(), logs.values().map(|log| log.delivered.len()).sum::<usize>());
        let gap = (given == 0).then(|| "no consumer was given anything".to_owned());
        account.consistency = Some(Consistency {
            found: format!(
                "{given} entries given out; {} of {streams} groups as they should be",
                streams - anomalies.len()
            ),
            anomalies,
            gaps: gap.into_iter().collect(),
            history: String::new(),
        });
        Ok(account)
    }
}

fn note_add(log: &mut Log, operation: &Operation) {
    let text = operation.number.to_string().into_bytes();
    match &operation.answer.outcome {
        Outcome::Done(reply) => log.added.push((id(reply).unwrap_or_default(), text)),
        Outcome::Unknown(_) => log.maybe_added.push(text),
        Outcome::Refused(_) => {}
    }
}

fn note_delivery(log: &mut Log, operation: &Operation) {
    let reply = match &operation.answer.outcome {
        Outcome::Done(reply) => reply,
        Outcome::Unknown(_) => return log.lost_answers = true,
        Outcome::Refused(_) => return,
    };
    let Some([entry, acknowledged]) = reply.as_values() else { return };
    let Some((id, text)) = given(entry) else { return };
    log.delivered.push((Stream::consumer(operation.number), id, text));
    match acknowledged {
        Value::Integer(1) => log.acknowledged.push(id),
        Value::Null => log.maybe_acknowledged.push(id),
        _ => {}
    }
}

/// Adds the final state of a stream and its group to the log.
fn finish(reader: &mut Session, key: &str, log: &mut Log) -> Result<(), String> {
    let mut ask = |request: &[&[u8]]| match reader.call(key.as_bytes(), request).outcome {
        Outcome::Done(reply) => Ok(reply),
        // The group or the stream does not exist.
        Outcome::Refused(why) if ["NOGROUP", "ERR"].contains(&&*why) => Ok(Value::Null),
        other => Err(format!("the final read of {key}: {other}")),
    };
    let entries = ask(&[b"XRANGE", key.as_bytes(), b"-", b"+"])?;
    log.entries = entries.as_values().unwrap_or_default().iter().filter_map(entry).collect();
    let pending = ask(&[b"XPENDING", key.as_bytes(), GROUP, b"-", b"+", PENDING_MAX])?;
    let pending = pending.as_values().unwrap_or_default().iter();
    log.pending = pending.filter_map(|one| id(one.as_values()?.first()?)).collect();
    let groups = ask(&[b"XINFO", b"GROUPS", key.as_bytes()])?;
    let fields = groups.as_values().and_then(|groups| groups.first()?.as_values()).unwrap_or_default();
    let place = fields.iter().position(|field| field.as_bytes() == Some(b"last-delivered-id"));
    log.last_delivered = place.and_then(|place| id(fields.get(place + 1)?)).unwrap_or_default();
    Ok(())
}

/// The single entry in a reply to XREADGROUP.
fn given(reply: &Value) -> Option<(Id, Vec<u8>)> {
    let [_, entries] = reply.as_values()?.first()?.as_values()? else { return None };
    entry(entries.as_values()?.first()?)
}

fn entry(value: &Value) -> Option<(Id, Vec<u8>)> {
    let [name, fields] = value.as_values()? else { return None };
    Some((id(name)?, fields.as_values()?.get(1)?.as_bytes()?.to_vec()))
}

fn id(value: &Value) -> Option<Id> {
    let (ms, count) = std::str::from_utf8(value.as_bytes()?).ok()?.split_once('-')?;
    Some((ms.parse().ok()?, count.parse().ok()?))
}

fn written((ms, count): Id) -> Vec<u8> {
    format!("{ms}-{count}").into_bytes()
}
