//! Tests how `seawall-sim test` judges whether a program has come back. The programs are in `tested_programs.py`.

use crate::tested_programs::{PROGRAMS, SINGLE, command, test, test_service};

#[test]
fn a_service_that_waits_at_a_paused_primary_for_ever_is_stuck() {
    test_service(
        "--fault 'pause primary after SET #3' --fault 'jump 60 before SET #4'",
        "writes_without_a_timeout",
    )
    .expect(1, &["never  FAILED", "FOUND: SET of p1", "has fallen silent", "accept    --max-stuck any"]);
}

#[test]
fn a_program_that_ends_before_it_has_come_back_proves_nothing() {
    test("--down-after-ms 60000 --fault 'kill primary after SET #10'", "ignores_errors")
        .expect(3, &["NO PROOF: the program ended before SET of p1"]);
    test("--fault 'reset on SET #10'", "ignores_errors").expect(0, &["ok\n\nPASSED"]);
}

#[test]
fn a_subscription_counts_only_if_it_is_back_before_the_signal_to_stop() {
    let faults = format!(
        "{SINGLE} --fault 'restart primary after PUBLISH #1 for 0.1' --fault 'jump 60 after PUBLISH #9'"
    );
    test_service(&faults, "subscribes_again_when_stopped")
        .expect(1, &["FOUND: the subscription to news of p1"]);
}

#[test]
fn a_subscriber_whose_process_has_ended_needs_a_successor() {
    let options = format!("{SINGLE} --case no-fault --max-suspicions 0");
    test(&options, "loses_its_subscriber").expect(1, &["the subscription to news of p1"]);
    test(&options, "replaces_its_subscriber").expect(0, &[]);
}

#[test]
fn successes_do_not_hide_the_failures_of_one_connection_of_a_pool() {
    test(&format!("{SINGLE} --case no-fault"), "keeps_a_bad_connection")
        .expect(1, &["SET of p1", "went on failing in part"]);
}

#[test]
fn each_operation_of_one_script_has_to_come_back() {
    test(&format!("{SINGLE} --case no-fault --max-suspicions 0"), "stops_fetching")
        .expect(1, &["queue fetch"]);
}

#[test]
fn a_service_must_not_end_under_a_fault() {
    test_service(&format!("{SINGLE} --fault 'reset on SET #2'"), "ends_at_an_error")
        .expect(1, &["has ended with status 0"]);
}

#[test]
fn any_lasting_error_is_a_refusal() {
    test(&format!("{SINGLE} --case no-fault"), "reads_a_lost_group")
        .expect(1, &["FOUND: XREADGROUP of p1", "NOGROUP"]);
}

#[test]
fn one_shard_out_of_reach_is_not_hidden_by_the_others() {
    test("--topology cluster --case no-fault --may-lose '*'", "stays_with_a_former_shard_primary")
        .expect(1, &["FOUND: SET at shard 1 of p1", "MOVED"]);
}

#[test]
fn writes_that_change_their_database_with_a_reconnect_are_found() {
    let fault = format!("{SINGLE} --fault 'reset on SET #3'");
    test(&fault, "selects_once").expect(1, &["FOUND: 2 requests of p1", "to database 0 instead of 5"]);
    test(&fault, "selects_on_each_connection").expect(0, &["ok\n\nPASSED"]);
}

#[test]
fn the_time_of_a_recovery_has_a_limit() {
    let options = format!("{SINGLE} --case no-fault");
    test(&format!("{options} --max-recovery 100"), "retries_late")
        .expect(1, &["too slow", "accept    --max-recovery 1"]);
    test(&format!("{options} --max-recovery 1000"), "retries_late").expect(0, &[" s  ok\n\nPASSED"]);
}

#[test]
fn tcp_keepalive_ends_the_wait_at_a_machine_that_has_restarted() {
    let options = format!("{SINGLE} --case no-fault --max-suspicions 0");
    test(&options, "subscribes_with_keepalive").expect(0, &[]);
}

#[test]
fn connections_are_accepted_and_closed_while_that_fault_lasts() {
    test(&format!("{SINGLE} --case no-fault --show-output"), "meets_closed_connections")
        .expect(0, &["closed closed +OK"]);
}

#[test]
fn a_fault_waits_until_each_process_has_begun_its_work() {
    let ended = test(&format!("{SINGLE} --case killed --show-output"), "starts_its_worker_late");
    ended.expect(1, &["kill primary after RPUSH jobs #32 for 1"]);
}

#[test]
fn a_stall_of_the_simulator_is_not_held_against_the_program() {
    let run = |limit| {
        command(&format!("{SINGLE} --case no-fault {limit} -- python3 '{PROGRAMS}' fails_after_a_stall"))
    };
    run("").expect(3, &["behind the real clock, in 3 attempts"]);
    run("--max-lag any").expect(1, &["the program failed"]);
}
