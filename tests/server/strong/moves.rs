//! What else happens at the two ends while a slot moves. The key `b` is in slot 3300, and `a` in 15495.

use super::shards::{Shard, cluster, expect, text};

/// Begins to move the slot of `b`, and holds the move in its snapshot.
fn hold_move(source: &Shard, target: &Shard) {
    source
        .client()
        .run(&["SETRANGE {b}large 3000000 x", "CONFIG SET slot-migration-max-bytes-per-second 1000"]);
    source.begin_move("3300 3300", target);
    target.members[0].wait_until("keys arrive", |it| {
        it.ask(&["CLUSTER", "COUNTKEYSINSLOT", "3300"]).as_integer() > Some(0)
    });
}

fn expect_failure(source: &Shard, at: &Shard, reason: &str) {
    source.client().run(&["CONFIG SET slot-migration-max-bytes-per-second 0"]);
    source.members[0].wait_until("the move ends", |it| text(it, "SHARD INFO").contains("shard_job:none"));
    expect(&mut at.client(), "CLUSTER GETSLOTMIGRATIONS", reason);
    expect(&mut source.client(), "STRLEN {b}large", "3000001");
}

#[test]
fn a_rule_that_writes_into_a_moving_slot_fails_the_move() {
    let (mut source, target) = (Shard::start("rule-a", 1, "no"), Shard::start("rule-b", 1, "yes"));
    source.client().run(&[
        "TS.CREATE a",
        "TS.CREATE b",
        "TS.CREATERULE a b AGGREGATION sum 10",
        "TS.ADD a 1 1",
    ]);
    source.restart("yes");
    source.client().run(&["SHARD CREATE"]);
    target.join(&source);
    hold_move(&source, &target);
    source.client().run(&["TS.ADD a 11 1"]);
    expect_failure(&source, &source, "compaction rule");
}

#[test]
fn a_library_that_only_the_source_gets_fails_the_move() {
    let [source, target] = cluster("library", 1);
    hold_move(&source, &target);
    source.client().ask(&[
        "FUNCTION",
        "LOAD",
        "#!lua name=late\nredis.register_function('f', function() end)",
    ]);
    expect_failure(&source, &source, "different functions");
}

#[test]
fn a_full_target_ends_the_import_before_it_evicts() {
    let [source, target] = cluster("full", 1);
    source.client().run(&["SET a own", "SETRANGE {b}large 30000000 x"]);
    source.begin_move("15495 15495", &target);
    source.wait_for_move();
    let used = |it: &mut crate::process::Client| it.info("used_memory_dataset").parse::<u64>().unwrap();
    let (before, all) =
        (used(&mut target.client()), target.client().info("used_memory").parse::<u64>().unwrap());
    source.client().run(&["CONFIG SET slot-migration-max-bytes-per-second 3000000"]);
    source.begin_move("3300 3300", &target);
    target.members[0].wait_until("keys arrive", |it| used(it) > before + 6_000_000);
    source.client().run(&["CONFIG SET slot-migration-max-bytes-per-second 1"]);
    target
        .client()
        .run(&[&format!("CONFIG SET maxmemory-policy allkeys-lru maxmemory {}", all + 4_000_000), "PING"]);
    target.members[0]
        .wait_until("the import ends", |it| text(it, "CLUSTER GETSLOTMIGRATIONS").contains("OOM"));
    expect(&mut target.client(), "GET a", "own");
}

#[test]
fn a_drained_shard_brings_no_flushed_index_back() {
    let [source, target] = cluster("flushed", 1);
    source.client().run(&["FT.CREATE old SCHEMA t TAG"]);
    target.members[0].wait_until("it has the index", |it| text(it, "FT._LIST").contains("old"));
    source.client().run(&["FLUSHALL"]);
    source.begin_move("3300 3300", &target);
    source.wait_for_move();
    assert!(!text(&mut target.client(), "FT._LIST").contains("old"));
}
