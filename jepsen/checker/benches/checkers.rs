//! Measures the checkers on one core, in operations per second of processor time: transactions on lists, and
//! a million operations on a thousand keys. Run it with `cargo bench -p seawall-checker --bench checkers [--
//! NAME ...]` or `ci/bench checkers`.
#![allow(missing_docs)]

#[allow(dead_code, reason = "the tests need more of it")]
#[path = "../tests/integration/databases.rs"]
mod databases;
#[allow(dead_code, reason = "the tests need more of it")]
#[path = "../tests/integration/support.rs"]
mod support;

use databases::Isolation;
use seawall_checker::transactions::{self, Level};
use seawall_checker::{History, Operation, StringKey, Verdict, linearizability};
use support::Calls;

fn main() {
    let chosen: Vec<String> =
        std::env::args().skip(1).filter(|argument| !argument.starts_with('-')).collect();
    let is_chosen = |name: &str| chosen.is_empty() || chosen.iter().any(|word| name.contains(word.as_str()));
    let databases = [
        ("lists, strict serializable", Isolation::Strict, 1_000_000),
        ("lists, snapshot isolation", Isolation::Snapshot, 1_000_000),
        ("lists, read uncommitted", Isolation::Uncommitted, 1_000_000),
    ];
    for (name, isolation, count) in databases.into_iter().filter(|(name, ..)| is_chosen(name)) {
        lists(name, isolation, count);
    }
    for (name, calls) in [
        ("registers", Calls::Register),
        ("increments", Calls::Increment),
        ("counters", Calls::Counter),
        ("all calls", Calls::All),
    ] {
        // With thirty concurrent clients that use every call with few values, most keys are inconclusive. A
        // measurement would mean nothing.
        let is_apt = |clients: &u32| is_chosen(name) && (*clients < 30 || calls != Calls::All);
        for clients in [1, 10, 30].into_iter().filter(is_apt) {
            linearize(&format!("{name}, {clients} clients a key"), &history(calls, clients));
        }
    }
}

/// A million operations: a thousand on each of a thousand keys, with this many concurrent clients per key.
/// One operation in a hundred has an unknown outcome.
fn history(calls: Calls, clients: u32) -> History {
    let (keys, operations) = (1000_u32, 1000 / clients as usize);
    let mut history = History::new();
    for key in 0..keys {
        let shape = support::Shape { clients, operations, keys: 1, unknown_percent: 1, wipes: 0, calls };
        for operation in support::execution(shape, key.into()).operations() {
            let client = operation.client.map(|client| key * clients + client);
            let key = key.to_string().into_bytes();
            history.push(Operation { client, key, ..operation.clone() });
        }
    }
    history
}

fn lists(name: &str, isolation: Isolation, transactions: usize) {
    let shape = databases::Shape {
        isolation,
        clients: 20,
        transactions,
        keys: 10,
        length_max: 100,
        ops_max: 4,
        unknown_percent: 1,
    };
    let log = databases::run(shape, 1);
    let (seconds, report) = measure(|| transactions::check(&log).expect("it is well-formed"));
    let found: Vec<String> = report.anomalies.iter().map(|anomaly| anomaly.kind.to_string()).collect();
    let (speed, verdict) = (transactions as f64 / seconds, report.verdict(Level::StrictSerializable));
    println!("{name:<42} {speed:>10.0} transactions a second; {verdict} {}", found.join(" "));
}

fn linearize(name: &str, history: &History) {
    let check = || linearizability::check(history, &StringKey, linearizability::STEPS_MAX);
    let (seconds, verdict) = measure(|| check().expect("it is well-formed"));
    let count = history.operations().len();
    let found = match verdict {
        Verdict::Linearizable { searched, steps, .. } => format!("{searched} keys searched in {steps} steps"),
        Verdict::Violation(_) => "VIOLATION".into(),
        Verdict::Inconclusive { key, steps } => {
            format!("INCONCLUSIVE: key {} after {steps} steps", key.escape_ascii())
        }
    };
    println!("{name:<42} {seconds:>10.2} s for {count} operations; {found}");
}

/// Runs `work`. Returns the processor time that it took, in seconds, and its result.
fn measure<T>(work: impl FnOnce() -> T) -> (f64, T) {
    let before = processor_seconds();
    let result = work();
    (processor_seconds() - before, result)
}

fn processor_seconds() -> f64 {
    #[allow(clippy::disallowed_methods, reason = "a benchmark has a clock")]
    let times = std::fs::read("/proc/self/schedstat").expect("Linux");
    let text = String::from_utf8_lossy(&times).into_owned();
    text.split(' ').next().and_then(|ns| ns.parse::<f64>().ok()).expect("nanoseconds come first") / 1e9
}
