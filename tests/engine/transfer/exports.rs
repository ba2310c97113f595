//! What waits for an export, and what ends it.

use std::time::Duration;

use seawall::engine::Flow;
use seawall::engine::activity::Activity;
use seawall::engine::persistence::Purpose;
use seawall::engine::transfer::{Exported, Freeze, Peer};
use seawall::keyspace::{Shown, SnapshotStep};

use super::{begin, changes, engine_with, moving, new_engine, repeat, slice, snapshot};
use crate::test_engine::TestEngine;

/// Whether the last of these requests of a new client waits. `_` stands for a space within a word.
fn waits(source: &mut TestEngine, requests: &str) -> bool {
    source.client = source.connect();
    let words = |line: &str| Vec::from_iter(line.split(' ').map(|word| word.replace('_', " ")));
    let flows = Vec::from_iter(requests.split(", ").map(|line| source.send(&words(line)).0));
    matches!(flows[..], [.., Flow::Paused(_)])
}

#[test]
fn a_freeze_holds_all_that_may_use_its_slots_and_nothing_else() {
    // Whether it waits while writes are frozen, and while all requests are.
    let cases = [
        ("SET {m}a 1", [true, true]),
        ("PFCOUNT {n}a", [true, true]),
        ("MULTI, SET {m}a 1, EXEC", [true, true]),
        ("MULTI, FLUSHALL, EXEC", [true, true]),
        ("FT.DROPINDEX index DD", [true, true]),
        ("EVAL return 1 {s}a", [true, true]),
        ("EVAL #!lua\nreturn 0", [true, true]),
        ("EVAL #!lua_flags=allow-cross-slot-keys\nreturn 1 {s}a", [true, true]),
        ("GET {m}a", [false, true]),
        ("EVAL #!lua_flags=no-writes\nreturn 0", [false, true]),
        ("EVAL #!lua\nreturn 1 {s}a", [false, false]),
        ("MULTI, SET {m}a 1", [false, false]),
        ("MULTI, SET {s}a 1, EXEC", [false, false]),
        ("PUBLISH m text", [false, false]),
    ];
    let mut source = new_engine(1);
    begin(&mut source);
    for (requests, expected) in cases {
        let found = [Freeze::Writes, Freeze::All]
            .map(|it| source.engine.freeze_export(it) && waits(&mut source, requests));
        assert_eq!(found, expected, "{requests}");
    }
    assert!(waits(&mut source, "SET {m}a 1"));
    source.engine.end_export();
    assert!(source.engine.take_woken().contains(&source.client) && !waits(&mut source, "SET {m}a 1"));
}

#[test]
fn a_blocked_client_takes_nothing_from_a_frozen_slot() {
    let mut source = engine_with(&["BLPOP {m}list 0"]);
    source.client = source.connect();
    begin(&mut source);
    ["MULTI", "RPUSH {m}list a", "CLIENT PAUSE 1000 WRITE", "EXEC"].iter().for_each(|it| _ = source.run(it));
    source.engine.freeze_export(Freeze::Writes);
    source.run("CLIENT UNPAUSE");
    assert_eq!(source.run("LLEN {m}list"), ":1\r\n");
    source.engine.end_export();
    source.engine.retry_waiting(source.now);
    source.engine.serve_waiting(source.now);
    assert_eq!(source.run("LLEN {m}list"), ":0\r\n");
}

#[test]
fn neither_snapshot_nor_freeze_begins_in_the_middle_of_a_script() {
    let mut source = new_engine(1);
    assert_eq!(source.send(&["EVAL", "while true do end", "0"]).0, Flow::Script);
    source.engine.begin_export(moving(), Peer::Seawall).unwrap();
    assert!(matches!(source.engine.export_snapshot(source.now), Ok(Exported::Wait(_))));
    assert!(!source.engine.freeze_export(Freeze::All));
}

#[test]
fn an_export_fails_if_keys_go_without_an_effect_for_each() {
    let causes: [fn(&mut TestEngine); 5] = [
        |it| _ = it.run("FLUSHDB"),
        |it| it.engine.trim_slots(&moving()),
        |it| it.engine.delete_slots(&moving()),
        |it| it.engine.begin_load(0, it.now),
        |it| _ = it.engine.follow("primary", 6379, it.now),
    ];
    for cause in causes {
        let mut source = engine_with(&["SET {m}a 1"]);
        begin(&mut source);
        source.engine.effects.take();
        cause(&mut source);
        assert!(
            source.engine.export_snapshot(source.now).is_err() && source.engine.export_changes().is_err()
        );
    }
}

#[test]
fn redis_is_sent_nothing_that_it_would_drop() {
    for (request, is_sent) in
        [("JSON.SET {m}j $ 1", true), ("BF.ADD {m}b x", false), ("SELECT 1, SET {m}a 1", false)]
    {
        for is_change in [false, true] {
            let mut source = new_engine(1);
            source.engine.begin_export(moving(), Peer::Redis).unwrap();
            source.engine.set_export_modules(vec!["ReJSON".into()]);
            is_change.then(|| snapshot(&mut source));
            assert!(!waits(&mut source, request));
            while let Ok(Exported::Bytes(_)) = source.engine.export_snapshot(source.now) {}
            assert_eq!(source.engine.export_failure().is_none(), is_sent, "{request}");
        }
    }
}

#[test]
fn a_target_gains_on_writers_that_are_faster_and_the_buffer_stays_bounded() {
    let (mut source, value) = (engine_with(&["SET {m}a 1"]), "x".repeat(256 << 10));
    let write = |source: &mut TestEngine| {
        let count =
            (0..1000).take_while(|_| source.send(&["SET", "{m}a", &value]).0 == Flow::Continue).count();
        source.engine.effects.take();
        assert!(source.engine.export_buffered_bytes() <= (64 << 20) + 2 * value.len());
        count
    };
    begin(&mut source);
    let first = write(&mut source);
    assert!(!waits(&mut source, "SET {s}a 1") && !waits(&mut source, "GET {m}a"));
    snapshot(&mut source);
    assert!(!source.engine.take_woken().is_empty());
    let mut later = 0;
    while source.engine.export_buffered_bytes() > 0 && later < 2 * first {
        later += write(&mut source);
        source.engine.export_changes().unwrap();
    }
    assert!((first / 2..2 * first).contains(&later), "{first} writes, then {later}");
    assert!(source.engine.is_export_near());
    source.engine.note_export_unacknowledged(2 << 20);
    assert!(!source.engine.is_export_near());
}

#[test]
fn the_snapshot_keeps_to_its_rate() {
    let mut source = engine_with(&["CONFIG SET slot-migration-max-bytes-per-second 100000"]);
    repeat(&mut source, 5000, &format!("SET {{m}}# {}", "x".repeat(65)));
    begin(&mut source);
    let start = source.now.mono;
    loop {
        match source.engine.export_snapshot(source.now).unwrap() {
            Exported::Wait(time) => source.now.mono = source.now.mono + time,
            Exported::Bytes(_) => {}
            Exported::End => break,
        }
    }
    assert!((source.now.mono - start).abs_diff(Duration::from_secs(5)) < Duration::from_millis(300));
}

/// Takes steps of the save under way, and counts the keys with the value 1.
fn save(node: &mut TestEngine, steps: usize) -> usize {
    let mut count = 0;
    let mut each = |_, shown: Shown<'_>| {
        assert!(
            matches!(shown, Shown::Whole(entry) if matches!(entry.value(), seawall::keyspace::Value::Int(1)))
        );
        count += 1;
    };
    (0..steps).find(|_| node.engine.save_step(4, &mut each) == SnapshotStep::Done);
    count
}

#[test]
fn a_save_after_a_cancelled_export_has_all_keys() {
    let mut source = new_engine(1);
    repeat(&mut source, 3000, "SET {m}# 0");
    begin(&mut source);
    slice(&mut source);
    repeat(&mut source, 3000, "SET {m}# 1");
    assert_eq!(source.run("BGSAVE"), "+Background saving scheduled\r\n");
    source.engine.end_export();
    assert!(!source.engine.save_is_due(source.now));
    while source.engine.free_garbage() {}
    source.engine.begin_save(Purpose::Dump, source.now).unwrap();
    source.engine.begin_export(moving(), Peer::Seawall).unwrap();
    assert!(matches!(source.engine.export_snapshot(source.now), Ok(Exported::Wait(_))));
    assert_eq!(save(&mut source, usize::MAX), 3000);
}

#[test]
fn a_save_keeps_the_keys_of_slots_that_are_trimmed_and_filled_again() {
    for steps in [0, 3, 12, 25] {
        let mut node = new_engine(1);
        repeat(&mut node, 200, "MSET {m}# 1 {n}# 1 {s}# 1");
        node.engine.begin_save(Purpose::Dump, node.now).unwrap();
        let first = save(&mut node, steps);
        for _ in 0..2 {
            repeat(&mut node, 50, "MSET {m}#0 2 {n}#0 2");
            node.engine.trim_slots(&moving());
            while node.engine.free_garbage() {}
        }
        repeat(&mut node, 7, "MSET {m}# 1 {n}# 1");
        assert_eq!(first + save(&mut node, usize::MAX), 600);
        node.engine.end_save(true, node.now);
        while node.engine.free_garbage() {}
        assert!(!node.engine.has_garbage());
        node.engine.begin_save(Purpose::Dump, node.now).unwrap();
        assert_eq!(save(&mut node, usize::MAX), 214);
    }
}

#[test]
fn only_a_full_resync_ends_a_slow_snapshot() {
    let cases = [
        (Activity::ReplicaSnapshot, 1, false),
        (Activity::ReplicaSnapshot, 9, true),
        (Activity::Rewrite, 9, false),
    ];
    for (waiter, seconds, ends) in cases {
        let mut source = engine_with(&["SET {m}a 1"]);
        begin(&mut source);
        source.engine.waiters.add(waiter);
        source.engine.tick_export(source.now.mono + Duration::from_secs(seconds));
        while source.engine.free_garbage() {}
        assert_eq!(
            [source.engine.export_failure().is_some(), source.engine.may_run(waiter, source.now.mono)],
            [ends; 2]
        );
    }
}

#[test]
fn changes_that_took_long_keep_the_target_from_being_near_until_it_has_applied_them() {
    let mut source = engine_with(&["SET {m}a 1"]);
    begin(&mut source);
    snapshot(&mut source);
    let request = seawall::protocol::request::OwnedRequest::from_iter(["INCR", "{m}a"]);
    let (client, now, prepared) =
        (source.client, source.now, source.engine.prepare_applied(0, request.request()));
    source.engine.run(client, request.request(), prepared, &mut Vec::new(), now);
    source.engine.count_nanos(client, &request.request(), &prepared, 200_000_000, &now);
    assert!(!source.engine.is_export_near());
    let sent_bytes = changes(&mut source).len();
    source.engine.note_export_unacknowledged(sent_bytes);
    assert!(!source.engine.is_export_near());
    source.engine.note_export_unacknowledged(0);
    assert!(source.engine.is_export_near());
}
