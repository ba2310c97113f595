//! The histories of `play` and `run`.
#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "it runs the program")]

use std::process::Command;

use serde_json::{Value, json};

use crate::home::{Home, assert_says};

const REQUESTS: &str = r#"topology single
request 1 at 0.0: SET a "\xff"
request 1 at 0.1 multi: RPUSH list 1 02 ; LRANGE list 0 -1 ; GET a
request 1 at 0.2: RPUSH a 3
request 1 at 0.3 db 2: GET a
request 1 at 0.4: CONFIG SET masterauth hunter2
request 1 at 1.0: SET a 4
request 1 at 7.0: INCR n
request 1 at 7.1: GET n
fault pause 1 at 0.8 for 5
"#;

#[test]
fn each_request_has_its_outcome_and_its_micro_operations() {
    let home = Home::new("history-play").with("requests.txt", REQUESTS);
    let said = home.play("requests.txt --history new/h");
    assert_says(&said, 0, &["trace"]);
    assert_eq!(said, home.play("requests.txt"));
    let events: Vec<Value> =
        home.read("new/h/play-1.jsonl").lines().map(|it| serde_json::from_str(it).unwrap()).collect();
    for (kind, field, value) in [
        (
            "ok",
            "value",
            json!([
                ["append", "list", 1],
                ["append", "list", "02"],
                ["r", "list", [1, "02"]],
                ["r", "a", "\\xff"]
            ]),
        ),
        ("fail", "value", json!([["append", "a", 3]])),
        ("ok", "value", json!([["r", "\\db2:a", null]])),
        ("ok", "request", json!([["CONFIG", "SET", "(redacted)"]])),
        ("info", "value", json!([["w", "a", 4]])),
        ("ok", "request", json!([["INCR", "n"]])),
    ] {
        assert!(
            events.iter().any(|it| it["type"] == kind && it[field] == value),
            "no {kind} {value} in {events:?}"
        );
    }
    assert!(events.iter().any(|it| it["request"] == json!([["GET", "n"]]) && it["f"] == "command"));
    let edn = home.read("new/h/play-1.edn");
    assert!(edn.lines().count() == events.len() && edn.contains(r#":f :txn, :value [[:w "a" 4]]"#), "{edn}");
    assert_says(&home.play("requests.txt --history requests.txt"), 2, &["requests.txt: "]);
}

#[test]
fn a_named_scenario_writes_its_history_with_the_same_trace() {
    let home = Home::new("history-run");
    let words = "run --scenario single-node --seed 1 --history-dir h --check-determinism";
    let said = home.run(Command::new(env!("CARGO_BIN_EXE_seawall-sim")).args(words.split(' ')));
    assert_says(&said, 0, &["the same trace"]);
    assert!(home.read("h/single-node-1.edn").contains(":type :ok"));
}
