//! Gives a history of `seawall-sim test` to porcupine-rs: `check-history FILE.jsonl`.
//! Prints a JSON object that says of each key whether it is linearizable.

use std::collections::BTreeMap;
use std::error::Error;

use porcupine_rs::{Model, Operation, check_operations};
use serde_json::Value;

/// A string or a list. A string counts as a list with one element, and a missing key as an empty list.
#[derive(Clone, Debug)]
struct Key;

impl Model for Key {
    type State = Vec<Value>;
    /// One of Elle's micro-operations: function, key and value.
    type Op = Value;
    type Metadata = ();

    fn init() -> Vec<Value> {
        Vec::new()
    }

    fn step(state: &Vec<Value>, op: &Value) -> (bool, Vec<Value>) {
        let value = elements(&op[2]);
        match op[0].as_str() {
            Some("r") => (*state == value, value),
            Some("w") => (true, value),
            Some("append") => (true, [state.clone(), value].concat()),
            _ => panic!("unknown micro-operation {op}"),
        }
    }
}

fn elements(value: &Value) -> Vec<Value> {
    match value {
        Value::Null => Vec::new(),
        Value::Array(items) => items.clone(),
        _ => vec![value.clone()],
    }
}

/// A write with an unknown outcome may take effect at any later time, also after the last read.
fn operation(call: &Value, end: &Value, op: &Value) -> Option<Operation<Key>> {
    let time = |event: &Value| event["time"].as_i64().expect("each event has a time");
    let return_time = match end["type"].as_str() {
        Some("ok") => time(end),
        Some("info") if op[0] != "r" => i64::MAX,
        _ => return None,
    };
    Some(Operation { client_id: None, call_time: time(call), return_time, op: op.clone(), metadata: None })
}

/// Pairs each invocation with its completion. Jepsen allows a process one open invocation.
fn pairs(events: &[Value]) -> Vec<(&Value, &Value)> {
    let (mut open, mut pairs) = (BTreeMap::new(), Vec::new());
    for event in events.iter().filter(|event| event["f"] == "txn") {
        let process = event["process"].to_string();
        if event["type"] == "invoke" {
            assert!(open.insert(process, event).is_none(), "a second open invocation: {event}");
        } else {
            pairs.push((open.remove(&process).expect("each completion has an invocation"), event));
        }
    }
    assert!(open.is_empty(), "invocations without a completion: {open:?}");
    pairs
}

fn by_key(events: &[Value]) -> BTreeMap<&str, Vec<Operation<Key>>> {
    let mut keys = BTreeMap::<_, Vec<_>>::new();
    for (call, end) in pairs(events) {
        for op in end["value"].as_array().expect("a transaction has micro-operations") {
            keys.entry(op[1].as_str().expect("a key is a string"))
                .or_default()
                .extend(operation(call, end, op));
        }
    }
    keys
}

fn main() -> Result<(), Box<dyn Error>> {
    let text = std::fs::read_to_string(std::env::args().nth(1).ok_or("usage: check-history FILE.jsonl")?)?;
    let events: Vec<Value> = text.lines().map(serde_json::from_str).collect::<Result<_, _>>()?;
    let verdicts: Value =
        by_key(&events).into_iter().map(|(key, history)| (key, check_operations(&history))).collect();
    println!("{verdicts}");
    Ok(())
}
