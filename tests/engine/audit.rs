//! What the records of the audit log have, and what they must never have.

use proptest::prelude::*;
use seawall::config::Config;
use seawall::engine::audit::{self, Audit};
use serde_json::{Value, json};

use crate::test_engine::TestEngine;

fn audited(events: &str, users: &str) -> TestEngine {
    let mut config = Config::default();
    [config.audit.events, config.audit.users] =
        [events, users].map(|it| it.split_whitespace().map(String::from).collect());
    let mut test = TestEngine::new(config);
    audit::start(&mut test.engine);
    test
}

/// Does what the node does when it ends.
fn take_text(test: &mut TestEngine) -> String {
    let (audit, mut lines) = (Audit::of_mut(&mut test.engine).unwrap(), Vec::new());
    (audit.awaits_last_sync, audit.taken_bytes) = (true, 0);
    audit.tick(test.now);
    audit.take_lines(&mut lines, test.now.wall);
    String::from_utf8(lines).unwrap()
}

/// Some fields of each record. Lines end wherever any reader would end them.
fn take(test: &mut TestEngine, fields: &[&str]) -> Value {
    let text = take_text(test);
    let lines = text.split_terminator(|it: char| it.is_control() || matches!(it, '\u{2028}' | '\u{2029}'));
    let records = lines.map(|line| serde_json::from_str::<Value>(line).unwrap());
    records.map(|record| Value::from_iter(fields.iter().map(|field| record[field].clone()))).collect()
}

fn ask_all(test: &mut TestEngine, requests: &str) {
    requests.split(", ").for_each(|request| _ = test.ask(request));
}

#[test]
fn each_command_has_one_record_wherever_it_runs() {
    let mut test = audited("login denied admin write", "app");
    ask_all(
        &mut test,
        "SET unnoted 1, ACL SETUSER app on >pw ~k +@all, AUTH app no, AUTH app pw, SET k v, GET k, CONFIG GET port",
    );
    ask_all(&mut test, "SET other 1, MULTI, INCR k, EVAL redis.call('FLUSHDB') 0, EXEC, ACL DELUSER app");
    let expected = json!([
        [1, "admin", "default", "toplevel", "acl|setuser", [], "ok"],
        [2, "login", "app", "toplevel", "auth", [], "WRONGPASS"],
        [3, "login", "app", "toplevel", "auth", [], "ok"],
        [4, "write", "app", "toplevel", "set", ["k"], "ok"],
        [5, "denied", "app", "toplevel", "set", ["other"], "NOPERM"],
        [6, "write", "app", "multi", "incr", ["k"], "ERR"],
        [7, "admin", "app", "script", "flushdb", [], "ok"],
        [8, "admin", "app", "toplevel", "acl|deluser", [], "ok"],
    ]);
    assert_eq!(take(&mut test, &["seq", "event", "user", "context", "command", "keys", "result"]), expected);
}

#[test]
fn no_record_has_a_password_or_a_value_even_after_a_mistake() {
    let requests = [
        "ACL SETUSER app on >SECRET",
        "ACL SETUSER app on SECRET",
        "ACL SETUSER >SECRET",
        "ACL SETUSER app <SECRET2",
        "AUTH SECRET app",
        "HELLO 3 AUTH nobody SECRET",
        "CONFIG SET masterauth SECRET",
        "CONFIG SET requirpass SECRET",
        "CONFIG SET port masterauth SECRET",
        "SET k SECRET",
        "MSET k SECRET other",
        "SISMEMBER s SECRET",
        "MIGRATE localhost 1 k 0 1 AUHT SECRET",
        "MIGRATE localhost 1 missing 0 1 AUTH2 app SECRET",
        "MIGRATE localhost 1  0 1 KEYS missing AUTH SECRET",
        "REPLICAOF redis://app:SECRET@localhost port",
        "ACL SETUSER app ~k>SECRET",
        "FUNCTION LOAD #!lua\\nSECRET\n",
        "DEBUG REPLICATE SET k SECRET",
        "FUNCTION LOAD #!lua\tname=a\n--SECRET",
    ];
    let mut test = audited("login denied admin write read", "");
    for request in requests {
        test.ask(request);
        let text = take_text(&mut test);
        assert!(text.lines().count() == 1 && !text.contains("SECRET"), "{request}: {text}");
    }
}

#[test]
fn a_flood_is_counted_and_hides_no_administrative_command() {
    let (mut test, key) = (audited("admin write", ""), "k".repeat(2000));
    (0..15_000).for_each(|_| _ = test.send(&["DEL", &key]));
    test.run("FLUSHALL");
    let records = take(&mut test, &["seq", "event", "count"]);
    let [writes @ .., flush, dropped] = &records.as_array().unwrap()[..] else { panic!("too few records") };
    assert_eq!(*flush, json!([writes.len() + 1, "admin", null]));
    assert_eq!(*dropped, json!([writes.len() + 2, "dropped", 15_000 - writes.len()]));
}

#[test]
fn times_are_in_utc_also_after_a_step_back() {
    let mut test = audited("write", "");
    for step_ms in [0, 999, 1, -3_600_993] {
        test.now.wall.0 += step_ms * 1000;
        test.run("DEL k");
    }
    let times = ["22:13:20.000", "22:13:20.999", "22:13:21.000", "21:13:20.007"];
    assert_eq!(take(&mut test, &["time"]), json!(times.map(|time| [format!("2023-11-14T{time}Z")])));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

    #[test]
    fn text_of_a_client_stays_text(text in "[\"\\\\\n\r\u{85}\u{2028}{}a]{0,12}", bytes: Vec<u8>) {
        let (mut test, word) = (audited("login write", ""), [text.as_bytes(), &bytes].concat());
        test.send(&[b"SET", &word[..], b"v"]);
        test.send(&[b"AUTH", &word[..], b"wrong"]);
        let shown = String::from_utf8_lossy(&word);
        prop_assert_eq!(take(&mut test, &["user", "keys"]), json!([["default", [shown]], [shown, []]]));
    }
}
