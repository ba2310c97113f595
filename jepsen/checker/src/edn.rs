//! Writes histories as `history.edn`, the format of Jepsen's own checkers: Elle (list-append) and Knossos
//! (register).
//!
//! ```text
//! {:type :invoke, :f :txn, :value [[:append 1 2] [:r 1 nil]], :process 0, :time 10, :index 0}
//! {:type :ok, :f :txn, :value [[:append 1 2] [:r 1 [2]]], :process 0, :time 20, :index 1}
//! ```
//!
//! A process of Jepsen has one operation at a time, and none after one with an unknown outcome. So a client
//! that continues, or that sends several operations at once, gets further processes for them. This loses the
//! order of that client's operations, which can only hide violations. An operation that never completed ends
//! with type `:info` after all others.
//!
//! Names and values that are integers in canonical form are written as integers. All others are strings, in
//! which bytes that are not printable ASCII are `\xHH` (in a file `\\xHH`). A missing register holds
//! `:absent`, which is written to it before everything else. Knossos takes a read of nil for a read with an
//! unknown result, which would fit anywhere.

use crate::call::{Call, Condition, Reply};
use crate::durability::Fate;
use crate::history::{History, Moment, Operation, Outcome};
use crate::transactions::{Log, MicroOp, Transaction};
use std::collections::BTreeMap;
use std::fmt::{self, Write};
use std::time::Duration;

/// An operation that the register model of Knossos does not have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NotARegister(pub Box<Operation>);

impl fmt::Display for NotARegister {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a register is read, written and compared and set only: {}", self.0)
    }
}

impl std::error::Error for NotARegister {}

/// Writes transactions on lists, for Elle's list-append checker.
pub fn transactions(log: &Log) -> String {
    let all = log.transactions().iter().map(|transaction| Entry {
        client: Some(transaction.client),
        invoked: transaction.invoked,
        completed: transaction.completed,
        fate: transaction.fate,
        function: ":txn",
        asked: micro_ops(log, transaction, false),
        answered: micro_ops(log, transaction, true),
    });
    write(all.collect())
}

/// Stands for the value of a register that does not exist.
const ABSENT: &str = ":absent";

/// Writes the operations on one key, for the `cas-register` model of Knossos. Crashes that lose the key are
/// writes of `:absent`.
pub fn register(history: &History, key: &[u8]) -> Result<String, NotARegister> {
    let operations = history.operations().iter().filter(|operation| operation.key == key);
    let entries = operations.chain(history.wipes()).map(|operation| {
        let (function, asked) = function(&operation.call).ok_or(NotARegister(Box::new(operation.clone())))?;
        let answered = match (&operation.call, operation.reply()) {
            (Call::Get, Some(Reply::Bytes(found))) => value(found),
            (Call::Get, Some(Reply::Nil)) => ABSENT.into(),
            _ => asked.clone(),
        };
        let (invoked, completed) = (after_start(operation.invoked), operation.completed.map(after_start));
        Ok(Entry {
            client: operation.client,
            invoked,
            completed,
            fate: fate(operation),
            function,
            asked,
            answered,
        })
    });
    let start = Moment::default();
    let first = Entry {
        client: None,
        invoked: start,
        completed: Some(start),
        fate: Fate::Acknowledged,
        function: ":write",
        asked: ABSENT.into(),
        answered: ABSENT.into(),
    };
    Ok(write([Ok(first)].into_iter().chain(entries).collect::<Result<_, _>>()?))
}

/// Moves a moment by one rank, so that nothing happens at the very first moment.
fn after_start(moment: Moment) -> Moment {
    Moment { rank: moment.rank + 1, ..moment }
}

/// The name of the operation in Knossos, and its value.
fn function(call: &Call) -> Option<(&'static str, String)> {
    match call {
        Call::Get => Some((":read", "nil".into())),
        Call::Set { value: new, condition: Condition::Always, get: false } => Some((":write", value(new))),
        Call::Cas { expected, value: new } => Some((":cas", format!("[{} {}]", value(expected), value(new)))),
        Call::Wipe => Some((":write", ABSENT.into())),
        _ => None,
    }
}

/// The outcome in Jepsen's sense. A compare-and-set that found another value counts as failed.
fn fate(operation: &Operation) -> Fate {
    match (&operation.call, &operation.outcome) {
        (Call::Cas { .. }, Outcome::Ok(Reply::Int(0))) | (_, Outcome::Failed) => Fate::Refused,
        (_, Outcome::Ok(_)) => Fate::Acknowledged,
        (_, Outcome::Indeterminate) => Fate::Unknown,
    }
}

fn micro_ops(log: &Log, transaction: &Transaction, with_results: bool) -> String {
    let mut reads = transaction.reads.iter().filter(|_| with_results);
    let ops = transaction.ops.iter().map(|op| match op {
        MicroOp::Append(key, element) => {
            format!("[:append {} {element}]", value(log.name(*key).as_bytes()))
        }
        MicroOp::Read(key) => {
            let found = reads.next().map(|list| {
                let elements: Vec<String> = list.iter().map(i64::to_string).collect();
                format!("[{}]", elements.join(" "))
            });
            format!("[:r {} {}]", value(log.name(*key).as_bytes()), found.unwrap_or("nil".into()))
        }
    });
    format!("[{}]", ops.collect::<Vec<String>>().join(" "))
}

/// The value as an integer or a string. Both are also valid JSON.
#[doc(hidden)]
pub fn value(bytes: &[u8]) -> String {
    let text = str::from_utf8(bytes).unwrap_or_default();
    match text.parse::<i64>() {
        Ok(number) if number.to_string() == text => text.into(),
        _ => string(bytes),
    }
}

/// The bytes as a string of EDN and of JSON. Different bytes give different strings.
#[doc(hidden)]
pub fn string(bytes: &[u8]) -> String {
    let text = bytes.escape_ascii().to_string();
    // Quotes are already escaped. The backslashes of Rust's other escapes must be escaped for the reader.
    format!("\"{}\"", text.replace('\\', "\\\\").replace("\\\\\"", "\\\""))
}

/// An operation in Jepsen's terms.
struct Entry {
    client: Option<u32>,
    invoked: Moment,
    completed: Option<Moment>,
    fate: Fate,
    function: &'static str,
    asked: String,
    answered: String,
}

/// Writes a line for the beginning and for the end of each operation.
fn write(entries: Vec<Entry>) -> String {
    let span = |&Entry { client, invoked, completed, fate, .. }: &Entry| Span {
        client: client.map(u64::from),
        invoked,
        completed,
        fate,
    };
    let mut text = String::new();
    for (index, event) in events(entries.iter().map(span).collect()).enumerate() {
        let entry = &entries[event.position];
        let value = if event.outcome == Some(Fate::Acknowledged) { &entry.answered } else { &entry.asked };
        let (kind, function, process, time) =
            (event.kind(), entry.function, event.process, event.at.as_nanos());
        let line = writeln!(
            text,
            "{{:type :{kind}, :f {function}, :value {value}, :process {process}, :time {time}, :index {index}}}"
        );
        debug_assert!(line.is_ok(), "writing to a string cannot fail");
    }
    text
}

/// When an operation of a client began, and how it ended.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
pub struct Span {
    pub client: Option<u64>,
    pub invoked: Moment,
    pub completed: Option<Moment>,
    pub fate: Fate,
}

/// The beginning or the end of an operation.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
pub struct Event {
    /// The position of the operation among the spans.
    pub position: usize,
    pub at: Duration,
    pub process: usize,
    /// `None` at the beginning.
    pub outcome: Option<Fate>,
}

impl Event {
    /// The event's type in Jepsen.
    pub fn kind(&self) -> &'static str {
        match self.outcome {
            None => "invoke",
            Some(Fate::Acknowledged) => "ok",
            Some(Fate::Refused) => "fail",
            Some(Fate::Unknown) => "info",
        }
    }
}

/// The events of a history in order. Events at the same moment count as concurrent, so beginnings come first.
#[doc(hidden)]
pub fn events(spans: Vec<Span>) -> impl Iterator<Item = Event> {
    let last = spans.iter().map(|span| span.completed.unwrap_or(span.invoked)).max().unwrap_or_default();
    let both = spans.iter().enumerate().flat_map(|(position, span)| {
        [(span.invoked, false, position), (span.completed.unwrap_or(last), true, position)]
    });
    let mut events: Vec<(Moment, bool, usize)> = both.collect();
    events.sort_unstable();
    let mut processes = Processes::default();
    events.into_iter().map(move |(moment, is_end, position)| {
        let span = &spans[position];
        let process =
            if is_end { processes.end(position, span) } else { processes.begin(position, span.client) };
        Event { position, at: moment.at, process, outcome: is_end.then_some(span.fate) }
    })
}

/// Assigns operations to Jepsen's processes.
#[derive(Default)]
struct Processes {
    count: usize,
    /// The processes of each client that have no operation in progress.
    idle: BTreeMap<Option<u64>, Vec<usize>>,
    /// The process of each operation in progress, by the operation's entry.
    busy: BTreeMap<usize, usize>,
}

impl Processes {
    fn begin(&mut self, entry: usize, client: Option<u64>) -> usize {
        let idle = self.idle.entry(client).or_default().pop();
        let process = idle.unwrap_or(self.count);
        self.count += usize::from(idle.is_none());
        self.busy.insert(entry, process);
        process
    }

    fn end(&mut self, position: usize, span: &Span) -> usize {
        let process = self.busy.remove(&position).unwrap_or_default();
        if span.fate != Fate::Unknown {
            self.idle.entry(span.client).or_default().push(process);
        }
        process
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_stay_apart() {
        let written = [&b"5"[..], b"05", b"a\"b", b"\xff", b"\\xff", b""].map(value);
        assert_eq!(written, ["5", "\"05\"", "\"a\\\"b\"", "\"\\\\xff\"", "\"\\\\\\\\xff\"", "\"\""]);
    }
}
