//! What the records of the audit log have, and what they must never have.

use std::cell::Cell;
use std::rc::Rc;

use proptest::prelude::*;
use seawall::config::Config;
use seawall::engine::audit::{self, Audit, Need, Sink};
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
fn a_flood_is_counted_in_its_place_and_hides_no_administrative_command() {
    let (mut test, key) = (audited("admin write", ""), "k".repeat(2000));
    (0..15_000).for_each(|_| _ = test.send(&["DEL", &key]));
    test.now.wall.0 += 1000;
    ask_all(&mut test, "DEL k, FLUSHALL, DEL k");
    let records = take(&mut test, &["event", "count", "admin_count", "first_time", "last_time"]);
    let [writes @ .., gap, flush, last] = &records.as_array().unwrap()[..] else { panic!("too few records") };
    let [early, late] = ["2023-11-14T22:13:20.000Z", "2023-11-14T22:13:20.001Z"];
    assert_eq!(*gap, json!(["dropped", 15_001 - writes.len(), 0, early, late]));
    assert_eq!((&flush[0], last), (&json!("admin"), &json!(["dropped", 1, 0, late, late])));
}

/// A file that takes lines only when the engine waits for it. It counts them, and notes the most that it got at once.
#[derive(Debug, Default)]
struct SlowFile(Rc<Cell<(usize, usize)>>);

impl Sink for SlowFile {
    fn write(&self, audit: &mut Audit, need: Need) {
        let mut lines = Vec::new();
        if !audit.is_met(need) {
            audit.take_lines(&mut lines, crate::test_engine::NOW.wall);
            audit.taken_bytes = 0;
        }
        let count = lines.iter().filter(|byte| **byte == b'\n').count();
        self.0.update(|(all, most_bytes)| (all + count, most_bytes.max(lines.len())));
    }
}

#[test]
fn a_transaction_larger_than_the_buffer_drops_no_record() {
    let (mut test, file, key) = (audited("admin write", ""), SlowFile::default(), "k".repeat(1000));
    let seen = file.0.clone();
    Audit::of_mut(&mut test.engine).unwrap().sink = Some(Box::new(file));
    test.run("MULTI");
    (0..40_000).for_each(|_| _ = test.send(&["DEL", &key]));
    ask_all(&mut test, "FLUSHALL, EXEC");
    let audit = Audit::of_mut(&mut test.engine).unwrap();
    assert!(audit.is_urgent());
    audit.write_urgent();
    assert_eq!((seen.get().0, audit.dropped), (40_001, 0));
    assert!(seen.get().1 < 16 << 20);
}

#[test]
fn a_record_tells_whether_a_password_was_added_or_revoked() {
    let (mut test, hash) = (audited("admin", ""), "a".repeat(64));
    ask_all(
        &mut test,
        &format!("ACL SETUSER app >a #{hash} on, ACL SETUSER app <a !{hash}, ACL SETUSER app <a"),
    );
    let expected = json!([
        [["app", ">(redacted)", "#(redacted)", "on"]],
        [["app", "<(redacted)", "!(redacted)"]],
        [["app", "(redacted)"]],
    ]);
    assert_eq!(take(&mut test, &["args"]), expected);
}

#[test]
fn a_read_has_a_record_if_it_shows_a_secret() {
    let mut test = audited("admin", "");
    ask_all(&mut test, "CONFIG GET *, CONFIG SET masterauth SECRET, CONFIG GET port requirepass, ACL USERS");
    ask_all(
        &mut test,
        "CONFIG GET port MASTERAUTH, CONFIG GET *, ACL GETUSER default, ACL LIST, AUDIT RECENT",
    );
    let expected = json!([
        ["config|set", ["masterauth", "(redacted)"]],
        ["config|get", ["port", "MASTERAUTH"]],
        ["config|get", ["*"]],
        ["acl|getuser", ["default"]],
        ["acl|list", []],
    ]);
    assert_eq!(take(&mut test, &["command", "args"]), expected);
}

#[test]
fn repeated_denials_are_merged_and_hide_no_other() {
    let mut test = audited("denied", "");
    ask_all(&mut test, "ACL SETUSER app on nopass +@all, ACL SETUSER other on nopass +@all, AUTH app x");
    (0..500).for_each(|number| _ = test.ask(&format!("TYPE k{number}")));
    ask_all(&mut test, "GET secret, AUTH other x, TYPE k");
    let records = take(&mut test, &["user", "command", "object", "count"]);
    let expected = json!([
        ["app", "type", "k9", null],
        ["app", "get", "secret", null],
        ["other", "type", "k", null],
        ["app", "type", "k10", 490],
    ]);
    assert_eq!(records.as_array().unwrap()[9..], expected.as_array().unwrap()[..]);
}

#[test]
fn the_start_tells_how_the_last_process_has_ended() {
    let previous_stop = |tail: &str| {
        let mut test = audited("none", "");
        Audit::of_mut(&mut test.engine).unwrap().record_start(tail.as_bytes(), test.now.wall);
        take(&mut test, &["previous_stop"])[0][0].clone()
    };
    let mut test = audited("write", "");
    Audit::of_mut(&mut test.engine).unwrap().record_start(b"", test.now.wall);
    test.send(&["DEL", "k\",\"event\":\"stop\""]);
    let running = take_text(&mut test);
    Audit::of_mut(&mut test.engine).unwrap().record_stop(test.now.wall);
    test.run("DEL late");
    let stopped = running.clone() + &take_text(&mut test);
    let tails = ["", &running, &stopped, &(stopped.clone() + &running)];
    assert_eq!(tails.map(previous_stop), ["unknown", "unclean", "clean", "unclean"]);
}

/// The numbers of the records that AUDIT RECENT gives.
fn recent(test: &mut TestEngine, count: usize) -> Vec<u64> {
    let reply = test.run(&format!("AUDIT RECENT COUNT {count}"));
    let records = reply.split("\r\n").skip(2).step_by(2);
    records.map(|line| serde_json::from_str::<Value>(line).unwrap()["seq"].as_u64().unwrap()).collect()
}

#[test]
fn the_newest_records_stay_in_memory_within_a_limit() {
    let (mut test, key) = (audited("write", ""), "k".repeat(1000));
    for (count, all) in [(3, 3), (700, 703), (700, 1403), (2000, 3403)] {
        (0..count).for_each(|_| _ = test.send(&["DEL", &key]));
        let waiting = recent(&mut test, 100_000);
        take_text(&mut test);
        for numbers in [waiting, recent(&mut test, 100_000)] {
            assert!((all.min(800)..=all.min(1024)).contains(&(numbers.len() as u64)), "{}", numbers.len());
            assert!(numbers.iter().copied().eq((1..=all).rev().take(numbers.len())));
        }
    }
    assert_eq!(recent(&mut test, 2), [3403, 3402]);
}

#[test]
fn a_long_key_is_cut_between_characters_and_marked() {
    let mut test = audited("write", "");
    test.send(&["DEL", &"€".repeat(1000)]);
    assert_eq!(take(&mut test, &["keys"]), json!([[["€".repeat(341) + "... (1977 more bytes)"]]]));
}

/// Gives the bytes of a record's text, by the manual's rule.
fn bytes_of(text: &str) -> Vec<u8> {
    let (mut rest, mut bytes) = (text.as_bytes(), Vec::new());
    while let [first, ..] = rest {
        let (byte, length) = match rest {
            _ if !text.contains("\\x") => (*first, 1),
            [b'\\', b'x', ..] => (u8::from_str_radix(str::from_utf8(&rest[2..4]).unwrap(), 16).unwrap(), 4),
            [b'\\', b'\\', ..] => (b'\\', 2),
            _ => (*first, 1),
        };
        bytes.push(byte);
        rest = &rest[length..];
    }
    bytes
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
    fn text_of_a_client_stays_text_and_keeps_its_bytes(text in "[\"\\\\\n\r\u{85}\u{2028}{}ax]{0,12}", bytes in prop_oneof![Just(Vec::new()), any::<Vec<u8>>()]) {
        let (mut test, word) = (audited("login write", ""), [text.as_bytes(), &bytes].concat());
        test.send(&[b"SET", &word[..], b"v"]);
        test.send(&[b"AUTH", &word[..], b"wrong"]);
        let records = take(&mut test, &["user", "keys"]);
        let shown = records[1][0].as_str().unwrap();
        prop_assert_eq!(bytes_of(shown), word);
        prop_assert_eq!(&records, &json!([["default", [shown]], [shown, []]]));
    }
}
