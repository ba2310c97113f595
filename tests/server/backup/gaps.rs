//! A time is restored only from a node that was current then.

use std::sync::{Arc, Mutex};

use proptest::prelude::*;
use seawall::persistence::aof::gaps::{Freshness, GapRecord};

use super::history::end_second;
use super::{PROMPT, address, succeed, tool};
use crate::copy::relay::relay;
use crate::process::{OURS, Server, TestDir};

const HISTORY: [&str; 6] =
    ["--appendonly", "yes", "--appendfsync", "always", "--aof-history-seconds", "3600"];
const UNKNOWN: &str = "does not show whether its node was current";

fn start(home: &TestDir, options: &[&str]) -> Server {
    Server::start(OURS, &home.0, &[&HISTORY, &PROMPT[..], options].concat())
}

fn follow(home: &TestDir, primary: &str) -> Server {
    let (host, port) = primary.split_once(':').unwrap();
    start(home, &["--replicaof", host, port])
}

/// Writes 100 keys. Returns a second that has them, and at whose end no lag excuses their lack.
pub fn write_keys(primary: &Server, prefix: &str) -> String {
    primary.client().run_together(&Vec::from_iter((0..100).map(|it| format!("SET {prefix}{it} 1"))));
    end_second(primary);
    end_second(primary)
}

/// Returns a new second that the directory restores, with or without a note.
fn wait_until_restored(home: &TestDir, clock: &Server, is_verified: bool) -> String {
    let mut second = String::new();
    clock.wait_until("a second can be restored", |_| {
        second = end_second(clock);
        let (has_succeeded, text) = tool(&home.0, &["restore", ".", "--until", &second]);
        has_succeeded && text.contains(UNKNOWN) != is_verified
    });
    second
}

pub fn wait_until_current(home: &TestDir, clock: &Server) -> String {
    wait_until_restored(home, clock, true)
}

pub fn assert_gap(home: &TestDir, second: &str) {
    let (has_succeeded, text) = tool(&home.0, &["restore", ".", "--until", second]);
    assert!(
        !has_succeeded && text.contains("a gap from") && text.to_lowercase().contains("another node"),
        "{text}"
    );
}

pub fn assert_keys(home: &TestDir, second: &str, keys: usize) {
    let text = succeed(home, &["restore", ".", "--until", second]);
    assert!(text.contains(&format!("Checked: {keys} key")), "{text}");
}

#[test]
fn a_replica_that_was_stopped_paused_or_silently_cut_off_has_gaps() {
    let [first, home] = ["primary", "replica"].map(TestDir::new);
    let (primary, network) = (start(&first, &[]), Arc::new(Mutex::new(())));
    let shared = network.clone();
    let way = relay(&primary, move |bytes| shared.lock().map(|_open| bytes.to_vec()).unwrap_or_default());
    let replica = follow(&home, &way);
    let (mut current, mut gaps) = (vec![wait_until_current(&home, &primary)], Vec::new());
    // If the restart ends in a full resync, the earlier files reach only to their last write.
    primary.client().run(&["SET last 1", "DEL last", "WAITAOF 0 1 0"]);
    replica.kill();
    gaps.push(write_keys(&primary, "stopped"));
    let replica = follow(&home, &way);
    current.push(wait_until_current(&home, &primary));
    replica.signal("STOP");
    gaps.push(write_keys(&primary, "paused"));
    replica.signal("CONT");
    current.push(wait_until_current(&home, &primary));
    gaps.push(network.lock().map(|_cut| write_keys(&primary, "cut")).unwrap());
    current.push(wait_until_current(&home, &primary));
    for (index, second) in gaps.iter().enumerate() {
        assert_gap(&home, second);
        assert_keys(&first, second, 100 * (index + 1));
    }
    current.iter().enumerate().for_each(|(index, second)| assert_keys(&home, second, 100 * index));
    let text = succeed(&home, &["restore", ".", "--until", &gaps[1], "--allow-stale"]);
    assert!(text.contains("100 keys") && text.contains("may lack writes"), "{text}");
    replica.kill();
    std::fs::remove_file(home.0.join("appendonlydir/appendonly.aof.gaps")).unwrap();
    assert!(succeed(&home, &["restore", ".", "--until", &gaps[1]]).contains(UNKNOWN));
}

#[test]
fn a_replaced_primary_and_its_replica_have_a_gap_once_they_follow_the_successor() {
    let homes = ["old", "other", "new"].map(TestDir::new);
    let old = start(&homes[0], &[]);
    let [other, new] = [1, 2].map(|it| follow(&homes[it], &address(&old)));
    let before = wait_until_current(&homes[0], &old);
    [2, 1, 1].iter().for_each(|it| drop(wait_until_current(&homes[*it], &old)));
    new.client().run(&["REPLICAOF NO ONE"]);
    let second = write_keys(&new, "new");
    for (server, home) in [(&other, &homes[1]), (&old, &homes[0])] {
        server.client().run(&[&format!("REPLICAOF 127.0.0.1 {}", new.port)]);
        wait_until_current(home, &new);
        assert_gap(home, &second);
    }
    assert_keys(&homes[2], &second, 100);
    assert_keys(&homes[0], &before, 0);
}

#[test]
fn the_downtime_of_a_primary_is_a_gap_only_if_it_may_have_been_replaced() {
    let [home, other] = ["primary", "replica"].map(TestDir::new);
    let (primary, replica) = (start(&home, &[]), start(&other, &[]));
    wait_until_current(&home, &primary);
    primary.kill();
    let alone = write_keys(&replica, "own");
    let primary = start(&home, &[]);
    wait_until_current(&home, &primary);
    replica.client().run(&[&format!("REPLICAOF 127.0.0.1 {}", primary.port)]);
    [&other, &home].iter().for_each(|it| drop(wait_until_current(it, &primary)));
    primary.kill();
    replica.client().run(&["REPLICAOF NO ONE"]);
    let replaced = write_keys(&replica, "new");
    let primary = start(&home, &[]);
    let returned = write_keys(&primary, "late");
    assert_gap(&home, &replaced);
    let text = succeed(&home, &["restore", ".", "--until", &returned]);
    assert!(text.contains(UNKNOWN) && text.contains("Checked: 100 keys"), "{text}");
    primary.client().run(&[&format!("REPLICAOF 127.0.0.1 {}", replica.port)]);
    wait_until_current(&home, &replica);
    assert_gap(&home, &returned);
    assert_keys(&home, &alone, 0);
}

#[test]
fn a_replica_that_was_detached_for_a_while_was_not_current() {
    let (home, primary) = (TestDir::new("replica"), Server::ours(&PROMPT));
    let replica = follow(&home, &address(&primary));
    let before = wait_until_current(&home, &primary);
    let detach = |prefix| {
        replica.client().run(&["REPLICAOF NO ONE"]);
        let second = write_keys(&primary, prefix);
        replica.client().run(&["SET own 1"]);
        second
    };
    let detached = detach("first");
    replica.client().run(&[&format!("REPLICAOF 127.0.0.1 {}", primary.port)]);
    wait_until_current(&home, &primary);
    assert_gap(&home, &detached);
    assert_keys(&home, &before, 0);
    let before_restart = detach("second");
    replica.kill();
    let _replica = follow(&home, &address(&primary));
    wait_until_current(&home, &primary);
    let (has_succeeded, text) = tool(&home.0, &["restore", ".", "--until", &before_restart]);
    assert!(text.contains(if has_succeeded { UNKNOWN } else { "may lack writes" }), "{text}");
}

#[test]
fn a_replica_that_may_not_ask_for_the_offset_says_so_and_knows_of_its_pauses() {
    let (home, primary) = (TestDir::new("replica"), Server::ours(&PROMPT));
    primary.client().run(&["ACL SETUSER copy on >secret +psync +replconf +ping"]);
    let port = primary.port.to_string();
    let replica =
        start(&home, &["--replicaof", "127.0.0.1", &port, "--masteruser", "copy", "--masterauth", "secret"]);
    wait_until_restored(&home, &primary, false);
    replica.signal("STOP");
    let paused = write_keys(&primary, "paused");
    replica.signal("CONT");
    wait_until_restored(&home, &primary, false);
    assert_gap(&home, &paused);
}

#[test]
fn the_last_command_is_not_known_after_a_full_resync() {
    let (home, primary) = (TestDir::new("replica"), Server::ours(&PROMPT));
    let replica = start(&home, &[]);
    replica.client().run(&["SET a 1", "FLUSHALL", &format!("REPLICAOF 127.0.0.1 {}", primary.port)]);
    wait_until_current(&home, &primary);
    let words = ["restore", ".", "--before-last", "FLUSHALL", "--into", &address(&replica), "--allow-stale"];
    let (has_succeeded, text) = tool(&home.0, &words[..6]);
    assert!(!has_succeeded && text.contains("lacks later commands"), "{text}");
    assert!(succeed(&home, &words).contains(&format!("Restored into {}.", address(&primary))));
}

#[test]
fn a_long_record_forgets_no_gap() {
    let mut record = GapRecord::beginning_at(0);
    (0..5000).for_each(|it| record.mark(2 * it..=2 * it, Freshness::Current));
    assert!(record.text().lines().count() < 4100 && record.at(9000) == Some(Freshness::Current));
    assert!((0..5000).all(|it| record.at(2 * it + 1) == Some(Freshness::Gap)));
}

proptest! {
    #[test]
    fn a_record_has_the_last_mark_of_each_second(marks in prop::collection::vec((0..30usize, 0..6usize, 0..3usize), 0..20)) {
        let (mut record, mut expected) = (GapRecord::beginning_at(0), [Some(Freshness::Gap); 40]);
        for (first, length, kind) in marks {
            let freshness = [Freshness::Current, Freshness::Unverified, Freshness::Gap][kind];
            record.mark(first as i64..=(first + length) as i64 - 1, freshness);
            expected[first..first + length].fill(Some(freshness));
        }
        let read = GapRecord::parse(record.text().as_bytes()).unwrap();
        prop_assert_eq!(Vec::from_iter((0..40).map(|it| read.at(it))), expected);
    }
}
