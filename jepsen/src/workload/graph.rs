//! The set workload for FalkorDB: each number becomes two nodes and an edge of a graph.
//!
//! The module commits in threads of its own, after the server has admitted the request. No server can compare graphs,
//! so each one's copy is read at the end.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::durability::{Content, Effect, Found, Reading};

use super::Workload;
use super::account::{Account, ledger};
use crate::client::{Answer, Outcome, Session};
use crate::deployment::{PORT, retry};
use crate::network::{MachineId, at};
use crate::record::{Kind, Operation, Record};

/// Of this many queries, one is slow, and one runs in a transaction and so on the server's thread.
const FORMS: u64 = 7;
const IN_TRANSACTION: u64 = 1;
/// Work before the write, so that faults meet queries that are under way.
const DELAY: &str = "UNWIND range(1, 20000) AS i WITH count(i) AS steps ";
/// The IDs must be equal at all servers too, since replicated effects name nodes by them.
const READ: &str = "MATCH (a:Added) OPTIONAL MATCH (a)-[:TO]->(b) RETURN a.n, b.n, id(a) ORDER BY id(a)";
/// Longest time for a healthy replica to apply what it has received.
const APPLY_MAX: Duration = Duration::from_secs(10);

/// The graph workload.
pub(crate) struct Graph {
    /// Number of graphs over which the numbers are spread.
    pub keys: u64,
    /// Number of servers, each of which has all graphs.
    pub nodes: usize,
}

impl Graph {
    /// The lines of redis.conf for the module. With the last argument, snapshots spread even a small graph over several keys.
    pub fn server_lines(module: &Path, is_group: bool) -> Vec<String> {
        let load =
            format!("loadmodule {module:?} EFFECTS_THRESHOLD 0 CMD_INFO no VKEY_MAX_ENTITY_COUNT 1000");
        [load].into_iter().chain(is_group.then(|| "group-trust-module graph".into())).collect()
    }

    fn key(&self, number: u64) -> String {
        format!("graph:{}", number % self.keys)
    }
}

impl Workload for Graph {
    fn kind(&self, _: u64) -> Kind {
        Kind::Add
    }

    fn operate(&self, session: &mut Session, number: u64) -> Answer {
        let (key, delay) = (self.key(number), if number.is_multiple_of(FORMS) { DELAY } else { "" });
        let query = format!("CYPHER n={number} {delay}CREATE (:Added {{n: $n}})-[:TO]->({{n: $n}})");
        let request = ["GRAPH.QUERY", &key, &query].map(str::as_bytes);
        match number % FORMS {
            IN_TRANSACTION => {
                only_reply(session.transact(key.as_bytes(), &[request.map(<[u8]>::to_vec).into()]))
            }
            _ => session.call(key.as_bytes(), &request),
        }
    }

    fn conclude(&self, reader: &mut Session, record: &Record) -> Result<Account, String> {
        let (mut reading, mut broken) = (Reading::default(), Vec::new());
        for key in BTreeSet::from_iter(record.operations.iter().map(|it| self.key(it.number))) {
            let (numbers, flaws) = numbers_in(&rows_of(read(reader, &key), &key)?);
            broken.extend(flaws.iter().map(|flaw| format!("{key} {flaw}")));
            let differences = |node| retry(APPLY_MAX, || check_copy(reader, &key, node)).err();
            broken.extend((0..self.nodes).filter_map(differences));
            reading.keys.insert(key.into(), Found { content: Content::Set(numbers), deadline_ms: None });
        }
        let add = |it: &Operation| {
            vec![Effect::Append { key: self.key(it.number).into(), element: it.number.to_string().into() }]
        };
        let mut account = Account::of(record, ledger(record, add), reading);
        account.broken.extend(broken);
        Ok(account)
    }
}

/// EXEC succeeds even if its query fails.
fn only_reply(mut answer: Answer) -> Answer {
    if let Outcome::Done(Value::Array(replies)) = &mut answer.outcome
        && let Some(reply) = replies.pop()
    {
        answer.outcome = Outcome::of_reply(reply);
    }
    answer
}

/// A query fails for a graph that does not exist, which would hide the loss of all writes.
fn read(session: &mut Session, key: &str) -> Answer {
    let key = key.as_bytes();
    match session.call(key, &[b"EXISTS", key]) {
        Answer { outcome: Outcome::Done(Value::Integer(1)), .. } => {
            session.call(key, &[b"GRAPH.RO_QUERY", key, READ.as_bytes()])
        }
        other => other,
    }
}

fn rows_of(answer: Answer, key: &str) -> Result<Vec<Value>, String> {
    match answer.outcome {
        Outcome::Done(Value::Integer(0)) => Ok(Vec::new()),
        Outcome::Done(reply) => match reply.as_values() {
            Some([_, Value::Array(rows), _]) => Ok(rows.clone()),
            _ => Err(format!("the final read of {key} has no rows")),
        },
        other => Err(format!("the final read of {key}: {other}")),
    }
}

fn check_copy(reader: &mut Session, key: &str, node: MachineId) -> Result<(), String> {
    let expected = rows_of(read(reader, key), key)?;
    let answer = reader.at(at(node, PORT), |session| {
        // A group's follower needs it, and other servers may refuse it.
        session.call(key.as_bytes(), &[b"READONLY"]);
        read(session, key)
    });
    let own = rows_of(answer, key).map_err(|why| format!("node {}: {why}", node + 1))?;
    let counts = format!("{} rows, and the primary has {}", own.len(), expected.len());
    if own == expected { Ok(()) } else { Err(format!("{key} differs at node {}: it has {counts}", node + 1)) }
}

/// Also returns what no loss of whole queries explains.
fn numbers_in(rows: &[Value]) -> (BTreeSet<Vec<u8>>, Vec<String>) {
    let (mut numbers, mut flaws) = (BTreeSet::new(), Vec::new());
    for row in rows {
        match row.as_values() {
            Some([Value::Integer(from), Value::Integer(to), _]) if from == to => {
                let is_new = numbers.insert(from.to_string().into_bytes());
                flaws.extend((!is_new).then(|| format!("has {from} more than once")));
            }
            _ => flaws.push(format!("has only a part of a query: {row:?}")),
        }
    }
    (numbers, flaws)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_and_partial_queries_are_found() {
        let row = |from, to: Option<i64>| {
            Value::Array(vec![
                Value::Integer(from),
                to.map_or(Value::Null, Value::Integer),
                Value::Integer(0),
            ])
        };
        assert_eq!(numbers_in(&[row(1, Some(1))]), ([b"1".to_vec()].into(), Vec::new()));
        for wrong in [row(1, Some(1)), row(2, None), row(2, Some(1))] {
            assert_eq!(numbers_in(&[row(1, Some(1)), wrong]).1.len(), 1);
        }
    }
}
