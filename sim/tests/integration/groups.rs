//! Tests of `seawall-sim play` and `shrink` with a group, and with a strong cluster.
#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "it runs the program")]

use std::process::Command;

use crate::home::{Home, assert_says};

const GROUP: &str = "topology group\nnodes 3\nclients 3\nrate 20\noperations 160\nset group-timeout 500\n";
const KEPT: &str = "the promise   kept";
const NOT_COVERED: &str = "does not cover the loss of a majority of the disks";

fn home(name: &str, lines: &str) -> Home {
    Home::new(name).with("group.txt", format!("{GROUP}{lines}"))
}

#[test]
fn members_fail_hand_over_and_leave_without_a_loss() {
    let faults = "fault kill primary at 1 for 1\nfault failover replica at 3 for 0\nfault leave primary at 4 for 0.5\n\
        fault wipe replica at 7 for 0\n";
    let said = home("group-faults", faults).play("group.txt");
    assert_says(&said, 0, &["took over", "came back as a new one", " 0.00%", KEPT]);
}

#[test]
fn locks_and_jobs_survive_a_partition() {
    let home = home("group-work", "fault partition primary at 1 for 3\n");
    assert_says(&home.play("group.txt --workload lock"), 0, &["never two holders", KEPT]);
    assert_says(&home.play("group.txt --workload jobs"), 0, &["none lost", KEPT]);
}

#[test]
fn the_loss_of_most_disks_is_reported_and_breaks_no_promise() {
    let home = home("group-disks", "");
    let said = home.play("group.txt --fault wipe_1_at_4_for_0 --fault rot_2_at_4_for_0");
    assert_says(&said, 0, &["GROUP FORCE at n3", NOT_COVERED]);
    let said = home.play("group.txt --fault wipe_all_at_4_for_0");
    assert_says(&said, 0, &["An empty group was formed", NOT_COVERED]);
    assert!(!said.1.contains(" 0.00%"), "{}", said.1);
}

#[test]
fn a_group_line_gives_the_deployment() {
    let text = "port 7001\nappendonly yes\ngroup shop a b c d e:7002\ngroup-timeout 500\ngroup-sentinel-pass hunter2\n";
    let said = Home::new("group-conf")
        .with("r.conf", text)
        .play("--redis-conf r.conf --case minority-cut-off --rate 5");
    assert_says(
        &said,
        0,
        &["r.conf:3: group: the servers are counted", "a group of 5 members, group-timeout 500", KEPT],
    );
    assert!(!said.1.contains("NO FAILOVER"), "{}", said.1);
}

#[test]
fn what_forms_no_group_is_refused() {
    let home = home("group-mistakes", "")
        .with("two.conf", "appendonly yes\ngroup a b c\n")
        .with("plain.conf", "group shop a b c\n");
    for (words, reason) in [
        ("--redis-conf two.conf", "two.conf:2: group: a group has one server, or three or more"),
        ("--redis-conf plain.conf", "Set 'appendonly yes'"),
        ("group.txt --nodes 2", "--nodes cannot be 2"),
        ("group.txt --persistence none", "a group needs its AOF"),
        ("group.txt --request 1_at_0:_GROUP_LEAVE", "faults change the deployment"),
    ] {
        assert_says(&home.play(words), 2, &[reason]);
    }
}

#[test]
fn a_seed_of_a_group_becomes_a_file_that_fails_only_with_its_bug() {
    let (home, bug) = (Home::new("group-shrink"), "--bug ack-before-sync");
    let words = format!("shrink --scenario group --seed 0 {bug} --work 1 --output small.txt");
    let said = home.run(Command::new(env!("CARGO_BIN_EXE_seawall-sim")).args(words.split(' ')));
    assert_says(&said, 0, &["check: commit-durable"]);
    assert_says(&home.play(&format!("small.txt {bug}")), 1, &["no majority has it on disk"]);
    assert_says(&home.play("small.txt"), 0, &[KEPT]);
}

const SHARDS: &str =
    "group.txt --topology strong-cluster --primaries 2 --keys 8 --fault move-slots_any_at_0_for_8";

#[test]
fn a_strong_cluster_moves_slots_under_faults_without_a_loss() {
    let said = home("shards-faults", "")
        .play(&format!("{SHARDS} --fault kill_primary_at_1_for_1 --fault leave_replica_at_4_for_0.5"));
    assert_says(&said, 0, &[" jobs", "came back as a new one", " 0.00%", KEPT]);
    assert!(!said.1.contains(": 0 jobs"), "{}", said.1);
}

#[test]
fn a_strong_cluster_is_repaired_after_a_shard_has_lost_its_disks() {
    let (home, two) = (home("shards-disks", ""), "--fault wipe_1_at_4_for_0 --fault wipe_3_at_4_for_0");
    assert_says(&home.play(&format!("{SHARDS} {two}")), 0, &["GROUP FORCE at n", NOT_COVERED]);
    let said = home.play(&format!("{SHARDS} {two} --fault wipe_5_at_4_for_0"));
    assert_says(&said, 0, &["An empty group was formed", NOT_COVERED]);
}

#[test]
fn a_group_line_in_a_cluster_gives_a_strong_cluster() {
    let home = Home::new("shards-conf")
        .with("r.conf", "cluster-enabled yes\nappendonly yes\ngroup one a b c\ngroup-timeout 500\n");
    let said = home.play("--redis-conf r.conf --primaries 2 --case primary-killed --rate 5");
    assert_says(&said, 0, &["a strong cluster of 2 shards with 3 members each, group-timeout 500", KEPT]);
    assert_says(&home.play("--redis-conf r.conf --replicas 1"), 2, &["--replicas cannot be 1"]);
    assert_says(
        &home.play("--redis-conf r.conf --primaries 1 --nemesis move-slots"),
        2,
        &["two shards or more"],
    );
}
