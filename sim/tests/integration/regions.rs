//! Tests of `seawall-sim play` and `transcript` with active-active regions.
#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "it runs the program")]

use std::process::Command;

use crate::home::{Home, assert_says};

const KEPT: &str = "the promise   kept";
const NONE_LOST: &str = "all hold the same data; 0 of";
const SMALL: &str =
    "--regions 2 --nodes 3 --quorum 2 --down-after-ms 1000 --clients 2 --rate 20 --operations 160";

#[test]
fn lost_region_takes_only_unconfirmed_writes_with_it() {
    let home = Home::new("regions-lost").with("regions.txt", include_str!("../../examples/regions.txt"));
    assert_says(&home.play("regions.txt --max-lost 40"), 1, &["OVER LIMIT", KEPT]);
    assert_says(&home.play("regions.txt --wait 1,200 --max-lost 0"), 0, &[NONE_LOST, KEPT]);
    assert_says(&home.play("regions.txt --bug region-filters-by-region"), 1, &["BROKEN"]);
}

#[test]
fn each_kind_of_region_takes_writes_during_a_cut() {
    for topology in ["single", "sentinel", "group"] {
        let said =
            Home::new("regions-cut").play(&format!("{SMALL} --topology {topology} --case region-cut-off"));
        assert_says(&said, 0, &[NONE_LOST, "for 0.0 s to the region", KEPT]);
    }
}

#[test]
fn second_region_fails_over() {
    let said = Home::new("regions-failover").play(&format!("{SMALL} --wait 1,500 --fault kill_4_at_1_for_5"));
    assert_says(&said, 0, &[NONE_LOST, KEPT]);
    assert!(!said.1.contains("NO FAILOVER"), "{}", said.1);
}

#[test]
fn lock_has_a_holder_in_each_region() {
    let options = "--topology single --workload lock --fault partition_1_at_0_for_8 --max-second-holders 0";
    assert_says(&Home::new("regions-lock").play(&format!("{SMALL} {options}")), 1, &["OVER LIMIT"]);
}

#[test]
fn region_lines_give_the_deployment() {
    let home =
        Home::new("regions-conf").with("r.conf", "region a\nregion-peer b b:1\nregion-peer c c:1 d:1\n");
    let said = home.play("--redis-conf r.conf --case restarts");
    assert_says(&said, 0, &["3 regions, each with one server", NONE_LOST]);
}

#[test]
fn what_does_not_go_with_regions_is_refused() {
    for (options, why) in [
        ("6", "2..=5"),
        ("2 --topology cluster", "single, sentinel or group"),
        ("2 --wait 2,100", "fewer peers"),
        ("2 --workload requests", "goes with the workloads"),
        ("2 --fault leave_1_at_1_for_1", "does not go with leave"),
    ] {
        assert_says(&Home::new("regions-mistake").play(&format!("--regions {options}")), 2, &[why]);
    }
}

#[test]
fn region_without_peers_passes_the_recorded_transcripts() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_seawall-sim"));
    assert_says(
        &Home::new("regions-recorded").run(command.args(["transcript", "--as-region"])),
        0,
        &["PASSED"],
    );
}
