//! What the tools leave alone at servers in use: the ages of keys, capacity, and keys that were not asked for.

use std::time::{Duration, Instant};

use seawall::protocol::client::Value;

use super::{EQUAL, ask, copy, follow, load_library, replica_of, server, text};
use crate::backup::{PROMPT, address, succeed};
use crate::process::{OURS, Server, TestDir};

/// Each use of a key then raises its count.
const COUNTING: &str = "CONFIG SET maxmemory-policy allkeys-lfu lfu-log-factor 0 lfu-decay-time 0";
const KEYS: [&str; 4] = ["SET a 1 EX 9999", "HSET b f v", "XADD c * f v", "ZADD d 1 m"];
const WARNING: &str = "refuses CLIENT NO-TOUCH";

fn uses(server: &Server) -> [i64; 4] {
    ["a", "b", "c", "d"].map(|key| ask(server, &format!("OBJECT FREQ {key}")).as_integer().unwrap())
}

fn assert_untouched(program: &str) {
    let home = TestDir::new("ages");
    let source = Server::start(program, &home.0, &PROMPT);
    source.client().run(&[&[COUNTING], &KEYS[..]].concat());
    let before = uses(&source);
    assert!(!copy(&source, &server(&[]), &[]).expect(0, EQUAL).contains(WARNING));
    assert_eq!(uses(&source), before);
}

#[test]
fn a_copy_is_no_use_of_a_key() {
    assert_untouched(OURS);
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn a_copy_is_no_use_of_a_key_at_other_servers() {
    ["redis88-server", "valkey9-server"].into_iter().for_each(assert_untouched);
}

/// A backup of it goes key by key.
fn replica_without_link(primary: Server) -> Server {
    let replica = replica_of(&primary);
    primary.kill();
    replica.wait_until("its link is down", |it| it.info("master_link_status") == "down");
    replica
}

#[test]
fn a_backup_by_scan_is_no_use_of_a_key() {
    let (test_dir, replica) = (TestDir::new("ages"), replica_without_link(server(&KEYS)));
    replica.client().run(&[COUNTING]);
    let before = uses(&replica);
    succeed(&test_dir, &["backup", &address(&replica), "new", "--allow-stale"]);
    assert_eq!(uses(&replica), before);
}

#[test]
fn a_source_that_refuses_no_touch_gets_a_warning_if_it_evicts() {
    let source = server(&["SET a 1", "ACL SETUSER default -client|no-touch"]);
    assert!(!copy(&source, &server(&[]), &[]).expect(0, EQUAL).contains(WARNING));
    source.client().run(&[COUNTING]);
    copy(&source, &server(&[]), &[]).expect(0, WARNING);
}

/// Only a lower bound is checked, which holds on any machine.
#[test]
fn a_rate_limit_stretches_copies_and_backups() {
    let plain = "CONFIG SET rdbcompression no";
    let (test_dir, source) = (TestDir::new("rate"), server(&[plain, "DEBUG POPULATE 300 key 1000"]));
    let assert_slow = |work: &dyn Fn() -> String| {
        let (begun, said) = (Instant::now(), work());
        assert!(said.contains("300 keys") && begun.elapsed() >= Duration::from_millis(1500), "{said}");
    };
    let back_up = |from: &Server, to| {
        succeed(&test_dir, &["backup", &address(from), to, "--allow-stale", "--rate-limit", "200k"])
    };
    assert_slow(&|| copy(&source, &server(&[]), &["--rate-limit", "400k"]).expect(0, EQUAL));
    assert_slow(&|| back_up(&source, "by-sync"));
    let replica = replica_without_link(source);
    replica.client().run(&[plain]);
    assert_slow(&|| back_up(&replica, "by-scan"));
    copy(&replica, &replica, &["--rate-limit", "0"]).expect(2, "above 0");
}

#[test]
fn a_pattern_limits_what_is_copied_followed_deleted_and_compared() {
    let source = server(&["MSET u:1 1 u:2 2 v 3 both source other 4"]);
    let (target, patterns) =
        (server(&["MSET u:old 1 both target own 5"]), ["--pattern", "u:*", "--pattern", "v"]);
    load_library(&target, 1);
    let tool = follow(&source, &target, &[&patterns[..], &["--mirror"]].concat());
    source.client().run(&["RENAME u:1 gone", "DEL both", "RENAME other u:3"]);
    target.wait_until("it has the change", |_| text(&target, "GET u:3") == "4");
    tool.0.signal("INT");
    let said = tool.expect(0, "The copy is complete: 3 keys");
    assert!(said.contains("Left out: 1 key of the source, because of --pattern"), "{said}");
    let values = ["u:2", "u:3", "v", "both", "own"].map(|key| text(&target, &format!("GET {key}")));
    assert_eq!(values, ["2", "4", "3", "target", "5"]);
    assert_eq!([ask(&target, "DBSIZE"), ask(&target, "FCALL one 0")], [5, 1].map(Value::Integer));
    copy(&source, &target, &[&patterns[..], &["--compare"]].concat()).expect(0, "equal: 3 keys");
    copy(&source, &target, &["--pattern", "g*", "--compare"]).expect(1, "1 difference:");
    copy(&source, &target, &["--pattern", "own", "--mirror"]).expect(1, "No key of the source matches");
    copy(&source, &target, &["--pattern", "g*"]).expect(0, "1 key written, 0 deleted");
}

#[test]
fn the_result_says_that_users_and_scripts_stay_behind() {
    let source = server(&["SET a 1", "SCRIPT LOAD return"]);
    copy(&source, &server(&[]), &[]).expect(0, "Users, configuration and 1 loaded script stay behind");
}
