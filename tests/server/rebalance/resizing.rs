//! Clusters grow and shrink, also after interruptions.

use super::{KEYS, KINDS, Kind, Shard, assert_complete, keys, tool};

#[test]
fn a_cluster_grows_and_shrinks_and_each_command_can_be_repeated() {
    for kind in KINDS {
        let (a, b, c) = (Shard::filled(kind), Shard::start(kind), Shard::start(kind));
        let twice = |line: String, words: &str| [words, "Nothing to do."].map(|words| tool(0, &line, words));
        twice(format!("cluster create {a} {b}"), "8192 slots 8192-16383");
        twice(format!("cluster add {b} {c}"), "Copy the function library 'lib'");
        tool(0, &format!("rebalance {a} --dry-run"), "Move 2731 slots");
        assert!(keys(&c.server).is_empty());
        twice(format!("rebalance {c} --by keys"), "of 3 shards");
        assert!(keys(&c.server).len().abs_diff(KEYS / 3) <= 3);
        twice(format!("rebalance {a} --drain {a} --drain {}", b.text("CLUSTER MYSHARDID")), "16384 slots");
        twice(format!("cluster remove {c} {a} {}", b.text("CLUSTER MYID")), "of 1 shard.");
        assert_complete(&[&c.server]);
        twice(format!("cluster create {c} {a}"), "of 2 shards");
        twice(format!("cluster create {a} {b} --remove-others"), "of 2 shards");
        assert_complete(&[&a.server, &b.server]);
    }
}

#[test]
fn a_second_run_finishes_what_a_killed_tool_and_a_killed_source_have_left() {
    for kind in KINDS {
        let (a, b) = (Shard::filled(kind), Shard::start(kind));
        let line = format!("cluster create {a} {b}");
        a.stall_move(&line, &b);
        let a = a.crash();
        tool(0, &line, "8192 slots 8192-16383");
        assert_complete(&[&a.server, &b.server]);
    }
}

#[test]
fn a_cluster_with_the_bus_is_formed_with_replicas_after_an_interruption() {
    let [a, b, c, d] = [Kind::Bus; 4].map(Shard::start);
    a.run("CLUSTER ADDSLOTSRANGE 0 8191");
    let line = format!("cluster create {a} {b} {c} {d} --replicas 1");
    tool(0, &line, "of 2 shards");
    tool(0, &line, "Nothing to do.");
    [&a, &b].iter().for_each(|it| it.wait_for("INFO replication", "connected_slaves:1"));
    tool(2, &format!("rebalance {a} --drain {c}"), &format!("{c} is a replica of"));
    tool(0, &format!("cluster remove {a} {c}"), "Remove the node");
    tool(0, &format!("cluster add {a} {c} --replica-of {d}"), "as a replica of");
}

#[test]
fn a_slot_that_migrate_has_left_open_is_finished_and_can_be_drained_key_by_key() {
    let (a, b) = (Shard::filled(Kind::Bus), Shard::start(Kind::Bus));
    tool(0, &format!("cluster add {a} {b}"), "Add");
    a.run("MSET {a}1 one {a}2 two");
    b.run(&format!("CLUSTER SETSLOT 15495 IMPORTING {}", a.text("CLUSTER MYID")));
    a.run(&format!("CLUSTER SETSLOT 15495 MIGRATING {}", b.text("CLUSTER MYID")));
    a.run(&format!("MIGRATE 127.0.0.1 {} {{a}}1 0 60000", b.server.port));
    let printed =
        tool(0, &format!("rebalance {a} --drain {b} --key-by-key"), "Finish the move of slot 15495");
    assert_eq!([a.text("GET {a}1"), a.text("GET {a}2")], ["one", "two"], "{printed}");
}
