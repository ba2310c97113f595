//! No client sees hidden or trimmed keys, and nothing removes hidden ones.

use seawall::cluster::SlotSet;
use seawall::engine::transfer::Freeze;

use super::{Target, begin, engine_with, moving, repeat};
use crate::test_engine::TestEngine;

const INDEX: &str = "FT.CREATE index SCHEMA f TAG v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2";
const WRITES: [&str; 3] =
    ["HSET {m}doc f x v aaaa", "HEXPIRE {m}doc 100 FIELDS 1 f", "TS.ADD {m}series 1 1 LABELS a b"];

fn assert_seen(node: &mut TestEngine, is_seen: bool) {
    let nearest = ["FT.SEARCH", "index", "*=>[KNN 5 @v $v]", "PARAMS", "2", "v", "aaaa", "DIALECT", "2"];
    let reads =
        ["KEYS *", "SCAN 0", "RANDOMKEY", "TS.MRANGE - + FILTER a=b", "FT.SEARCH index @f:{x} NOCONTENT"];
    for words in reads.map(|it| Vec::from_iter(it.split(' '))).into_iter().chain([nearest.into()]) {
        let reply = node.reply(&words);
        assert!(reply.starts_with(['*', '$']) && reply.contains("{m}") == is_seen, "{words:?}: {reply}");
    }
    assert_eq!(node.run("FT.SEARCH index * LIMIT 0 0"), format!("*1\r\n:{}\r\n", u8::from(is_seen)));
}

#[test]
fn reads_and_indexes_follow_slots_that_come_and_go() {
    let mut target = Target::new(engine_with(&[INDEX]));
    WRITES.iter().for_each(|it| target.import_line(it).unwrap());
    let node = &mut target.node;
    for is_hidden in [true, false, true, false] {
        node.engine.set_hidden_slots(if is_hidden { moving() } else { SlotSet::default() });
        assert_seen(node, !is_hidden);
    }
    node.engine.trim_slots(&moving());
    assert_seen(node, false);
    // The slot returns before the trimmed keys are freed.
    WRITES.iter().for_each(|it| _ = node.run(it));
    while node.engine.free_garbage() {}
    assert_seen(node, true);
    assert!(!node.engine.has_garbage() && node.run("INFO keyspace").contains("subexpiry=1"));
}

#[test]
fn no_client_hears_of_imported_keys() {
    let listens =
        ["CONFIG SET notify-keyspace-events KEASn", "HELLO 3", "CLIENT TRACKING ON BCAST", "PSUBSCRIBE *"];
    let mut target = Target::new(engine_with(&listens));
    let listener = target.node.client;
    target.node.client = target.node.connect();
    WRITES.iter().for_each(|it| target.import_line(it).unwrap());
    target.node.run("SET {s}own 1");
    target.node.engine.take_woken();
    let heard = String::from_utf8_lossy(&target.node.engine.sessions[listener].outbox);
    assert!(heard.contains("{s}own") && !heard.contains("{m}"), "{heard}");
}

#[test]
fn a_trim_invalidates_watched_and_tracked_keys_of_its_slots() {
    for (key, is_trimmed) in [("{m}a", true), ("{s}a", false)] {
        let reads = [format!("GET {key}"), format!("WATCH {key}")];
        let mut node =
            engine_with(&["MSET {m}a 1 {s}a 1", "HELLO 3", "CLIENT TRACKING ON", &reads[0], &reads[1]]);
        node.engine.trim_slots(&moving());
        assert_eq!(node.run("MULTI").contains("invalidate"), is_trimmed);
        assert_eq!(node.run("EXEC") == "_\r\n", is_trimmed);
    }
}

/// An engine with 600 hidden keys and one with 600 frozen ones. Each has 6 other keys, which expire last.
fn with_spared_keys() -> [TestEngine; 2] {
    let [mut target, mut source] = [(); 2].map(|()| engine_with(&[]));
    for node in [&mut target, &mut source] {
        for (count, tag, seconds) in [(300, "{m}", 1), (3, "{s}", 2)] {
            repeat(node, count, &format!("SET {tag}# x EX {seconds}"));
            repeat(node, count, &format!("HSETEX {tag}h# EX {seconds} FIELDS 1 f x"));
        }
    }
    target.engine.set_hidden_slots(moving());
    begin(&mut source);
    source.engine.freeze_export(Freeze::Writes);
    [target, source]
}

#[test]
fn expiry_passes_over_hidden_and_frozen_keys_until_the_job_ends() {
    for mut node in with_spared_keys() {
        node.now.wall.0 += 3_000_000;
        for left in [600, 0] {
            (0..1000).for_each(|_| _ = node.engine.expire_step(node.now));
            assert_eq!([node.run("GET {m}1"), node.run("HGET {m}h1 f")], ["$-1\r\n"; 2]);
            assert_eq!([node.engine.keyspace.len(), node.engine.size_of_slots(&moving()).keys], [left; 2]);
            node.engine.set_hidden_slots(SlotSet::default());
            node.engine.end_export();
        }
    }
}

#[test]
fn eviction_takes_all_other_keys_but_no_hidden_or_frozen_one() {
    for (policy, left) in
        [("allkeys-lru", 600), ("allkeys-random", 600), ("volatile-ttl", 603), ("noeviction", 606)]
    {
        for mut node in with_spared_keys() {
            node.run(&format!("CONFIG SET maxmemory-policy {policy} maxmemory 1"));
            assert!(node.ask("SET {s}new x").starts_with("-OOM"));
            assert_eq!([node.engine.keyspace.len(), node.engine.size_of_slots(&moving()).keys], [left, 600]);
        }
    }
}
