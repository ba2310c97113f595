//! Tests what users can tell `seawall-sim test` of their needs, and what it tells them of other deployments.
#![allow(clippy::disallowed_methods, reason = "tests of a program that reads files")]

use crate::tested_programs::{CUT_OFF, PROGRAMS, SINGLE, test};

#[test]
fn a_wait_on_another_connection_does_not_excuse_a_lost_job() {
    let faults =
        "--fault 'partition primary before RPUSH #3 for 90' --fault 'kill primary after RPUSH #3 for 90'";
    test(&format!("--down-after-ms 60000 {faults}"), "confirms_only_its_hash")
        .expect(1, &["FOUND: 1 of", "RPUSH jobs 3"]);
}

#[test]
fn a_cache_may_be_lost_without_excusing_the_orders_beside_it() {
    let killed = format!("{SINGLE} --fault 'kill primary after SET #6 for 1'");
    let ended = test(&format!("{killed} --may-lose 'cache:*'"), "caches_and_orders");
    let ended = ended.expect(1, &["FOUND: 3 of 6", "3 lost (accepted)", "try --topology one-address"]);
    assert_eq!(ended.behind("accept"), "--may-lose 'order:*'");

    let file = format!("{}/needs.txt", env!("CARGO_TARGET_TMPDIR"));
    std::fs::write(&file, "\u{feff}# Only a cache.\r\n--may-lose 'cache:*'\r\n")
        .expect("the file is written");
    test(&format!("'{file}' {killed} {}", ended.behind("accept")), "caches_and_orders")
        .expect(0, &["6 lost (accepted)"]);
}

#[test]
fn a_write_may_run_twice_if_its_key_is_named() {
    let fault = format!("{SINGLE} --fault 'lose-reply on RPUSH'");
    test(&format!("{fault} --may-repeat count"), "retried_pipeline").expect(
        1,
        &["What the program can mend", "FOUND: 1 write ran twice", "accept    --may-repeat 'jobs'"],
    );
    test(&format!("{fault} --may-repeat count --may-repeat 'j*'"), "retried_pipeline").expect(0, &[]);
}

#[test]
fn a_check_sees_the_healed_data_and_the_files_of_its_run() {
    let options = format!("{CUT_OFF} --may-lose '*' --check \"python3 '{PROGRAMS}' audits\"");
    test(&options, "pushes_and_notes")
        .expect(1, &["no-fault", "ok", "FOUND: your check has ended with status 1", "3 of 10 jobs"]);
}

#[test]
fn the_one_address_keeps_a_plain_client_whole() {
    let faults = "--fault 'kill primary before RPUSH #5 for 3' --fault 'power-loss all after RPUSH #8 for 1'";
    let ended = test(
        &format!("--topology one-address {faults} --check \"python3 '{PROGRAMS}' audits\""),
        "pushes_and_notes",
    );
    let row = Vec::from_iter(ended.behind("given").split_whitespace().map(String::from));
    ended.expect(0, &["PASSED: 2 runs"]);
    assert_eq!(row[3..6], ["10", "0", "10"], "requests, errors and writes");
}

#[test]
fn what_a_deposed_primary_runs_behind_the_one_address_does_not_count() {
    test("--topology one-address --fault 'pause primary before RPUSH #3 for 5'", "pushes_and_stays")
        .expect(0, &["ok\n\nPASSED"]);
}

#[test]
fn a_lost_disk_is_not_blamed_on_the_aof() {
    let options = "--like-redis --persistence always --down-after-ms 5000 --fault 'wipe primary after RPUSH #10 for 0.2'";
    let ended = test(options, "pushes").expect(1, &["must not restart before it has been replaced"]);
    assert!(!ended.text.contains("appendfsync"), "{}", ended.text);
}

#[test]
fn the_kinds_of_writes_that_were_never_struck_are_listed() {
    let options = format!("{SINGLE} --case reply-lost --may-repeat '*'");
    test(&options, "fills_many_queues")
        .expect(0, &["12 duplicate", "reply-lost never struck RPUSH queue:m, RPUSH queue:n."]);
    let ended = test(&format!("{options} --runs 2"), "fills_many_queues").expect(0, &[]);
    assert!(!ended.text.contains("never struck"), "{}", ended.text);
}
