//! Tests `seawall-sim test` with the programs in `tested_programs.py`. Faults strike at positions, and time passes by jumps,
//! so no result depends on the speed of the machine.

use std::fs::read_to_string;
use std::path::Path;
use std::process::Command;

pub const PROGRAMS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/integration/tested_programs.py");
pub const SINGLE: &str = "--topology single";
/// The program has ended long before this primary is fenced.
pub const CUT_OFF: &str = "--down-after-ms 60000 --fault 'partition primary before RPUSH #4 for 90'";

pub struct Ended {
    status: Option<i32>,
    /// Its stdout, and then its stderr.
    pub text: String,
}

fn shell(line: &str) -> Ended {
    let output = Command::new("sh").args(["-c", line]).output().expect("it starts");
    Ended {
        status: output.status.code(),
        text: String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into(),
    }
}

pub fn command(arguments: &str) -> Ended {
    shell(&format!("'{}' test {arguments}", env!("CARGO_BIN_EXE_seawall-sim")))
}

pub fn test(options: &str, program: &str) -> Ended {
    command(&format!("{options} --timeout 200 --max-lag any -- python3 '{PROGRAMS}' {program}"))
}

/// Runs a program that goes on until it is stopped.
pub fn test_service(options: &str, program: &str) -> Ended {
    command(&format!("--for 0.5 --max-lag any {options} -- python3 '{PROGRAMS}' {program}"))
}

impl Ended {
    #[track_caller]
    pub fn expect(self, status: i32, parts: &[&str]) -> Ended {
        assert!(
            self.status == Some(status) && parts.iter().all(|part| self.text.contains(part)),
            "{}",
            self.text
        );
        self
    }

    pub fn behind(&self, label: &str) -> &str {
        self.text
            .lines()
            .find_map(|line| line.trim().strip_prefix(label))
            .expect("a line with that label")
            .trim()
    }
}

/// Runs a program with all files. Returns the page, the XML, the JSON, and both histories of this case.
fn with_files(options: &str, program: &str, case: &str) -> (Ended, [String; 5]) {
    let folder = format!("{}/tested-{program}", env!("CARGO_TARGET_TMPDIR"));
    _ = std::fs::remove_dir_all(&folder);
    let files = format!(
        "--report '{folder}/html' --junit '{folder}/xml' --json '{folder}/json' --history '{folder}'"
    );
    let ended = test(&format!("{options} {files}"), program);
    let names = ["html", "xml", "json", &format!("{case}-1.edn"), &format!("{case}-1.jsonl")];
    let texts = names.map(|name| read_to_string(Path::new(&folder).join(name)).expect(&ended.text));
    (ended, texts)
}

#[test]
fn writes_at_a_primary_that_is_cut_off_are_reported_in_each_file() {
    let (ended, [page, xml, _, _, history]) = with_files(CUT_OFF, "pushes", "given");
    let ended = ended.expect(1, &["7 of 10 acknowledged writes are lost", "job-4", "partition 1", "WAIT"]);
    assert!([page, xml].iter().all(|it| it.contains("&lt;b&gt;jobs") && !it.contains("<b>jobs")));
    let last_read = history.lines().last().unwrap_or_default();
    assert!(last_read.contains("job-3") && !last_read.contains("job-4"), "{last_read}");
    shell(ended.behind("replay")).expect(1, &["7 of 10"]);
}

#[test]
fn a_limit_allows_that_many_lost_writes() {
    let killed = format!("{SINGLE} --fault 'kill primary after RPUSH #10 for 1'");
    test(&format!("{killed} --max-lost 10"), "pushes").expect(0, &["within the limit: 10 of 10"]);
    test(&format!("{killed} --max-lost 9"), "pushes").expect(1, &["appendfsync always"]);
}

#[test]
fn a_write_that_wait_has_not_confirmed_is_only_a_suspicion() {
    test(CUT_OFF, "confirmed_pushes").expect(0, &["suspicion: 7 unconfirmed writes are lost"]);
}

#[test]
fn replicas_copy_an_empty_primary_only_like_redis() {
    let options = "--down-after-ms 5000 --fault 'wipe primary after RPUSH #10 for 0.2'";
    test(options, "pushes").expect(0, &[]);
    test(&format!("{options} --like-redis"), "pushes").expect(1, &["10 of 10"]);
}

#[test]
fn a_restart_loses_exactly_what_the_files_lack() {
    let fault = "--fault 'power-loss all after RPUSH #3 for 1'";
    test(&format!("{SINGLE} {fault}"), "saved_pushes")
        .expect(1, &["1 of 3 acknowledged writes is lost", "RPUSH jobs 3"]);
    test(&format!("{SINGLE} --persistence always {fault}"), "saved_pushes").expect(0, &[]);
    test(&format!("--topology group {fault}"), "saved_pushes").expect(0, &[]);
}

#[test]
fn a_retry_is_a_duplicate_only_if_it_adds_to_its_first_attempt() {
    for (fault, program, status, text) in [
        ("lose-reply on RPUSH jobs #3", "retries", 1, "RPUSH jobs job-3  -> no reply, but it has run"),
        ("lose-reply on RPUSH", "retried_transaction", 1, "1 write ran twice"),
        ("lose-reply on RPUSH", "retried_pipeline", 1, "2 writes ran twice"),
        ("lose-reply on write", "retried_script", 1, "1 write ran twice"),
        ("lose-reply on RPUSH", "equal_on_purpose", 0, "suspicion: 1 write ran twice"),
        ("lose-reply on write", "retried_script_that_computes", 0, "with suspicions"),
        ("lose-reply on RPUSH #3", "retries_with_new_tags", 1, "1 write ran twice"),
        ("lose-reply on RPUSH #3", "two_events_for_each_job", 0, "with suspicions"),
        ("reset on RPUSH jobs #3", "retries", 0, "ok\n\nPASSED"),
        ("lose-reply on RPUSH", "retried_replacement", 0, "ok\n\nPASSED"),
        ("lose-reply on write", "retried_script_with_id", 0, "ok\n\nPASSED"),
    ] {
        test(&format!("{SINGLE} --fault '{fault}'"), program).expect(status, &[text]);
    }
}

#[test]
fn a_standard_case_finds_its_position_and_a_schedule_shrinks() {
    test(&format!("{SINGLE} --case reply-lost"), "retries")
        .expect(1, &["--fault 'lose-reply on RPUSH jobs #"]);
    let ended = test(
        &format!("{SINGLE} --shrink --fault 'reset on write #2' --fault 'lose-reply on RPUSH #7'"),
        "retries",
    );
    assert!(ended.behind("smallest").contains("any --fault 'lose-reply on RPUSH #1' -- "), "{}", ended.text);
}

#[test]
fn a_lock_has_two_holders_after_a_failover_but_not_in_a_group() {
    test("--case no-fault --down-after-ms 30000", "lock_through_a_failover")
        .expect(1, &["FOUND: lock had two holders"]);
    test("--case no-fault --topology group", "lock_through_a_failover").expect(0, &["ok\n\nPASSED"]);
}

#[test]
fn a_jump_beyond_the_ttl_gives_a_lock_to_a_second_holder() {
    test(&format!("{SINGLE} --fault 'jump 1001 after SET'"), "lock_with_a_ttl").expect(1, &["The TTL ended"]);
    test(&format!("{SINGLE} --fault 'jump 1001 after GET'"), "leader_that_renews_late")
        .expect(1, &["The TTL ended"]);
    test(&format!("{SINGLE} --fault 'jump 500 after SET'"), "lock_with_a_ttl").expect(0, &[]);
    test(&format!("{SINGLE} --fault 'jump 1001 after SET'"), "cache_with_a_ttl").expect(0, &["ok\n\nPASSED"]);
}

#[test]
fn a_lock_that_was_released_has_one_holder_when_it_is_granted_again() {
    test(&format!("{SINGLE} --case no-fault"), "lock_taken_in_turn").expect(0, &["ok\n\nPASSED"]);
}

#[test]
fn a_client_that_stays_with_the_old_primary_has_not_come_back() {
    test("--case no-fault", "stays_with_the_old_primary").expect(1, &["FOUND: SET of p1", "READONLY"]);
}

#[test]
fn a_client_is_judged_while_the_old_primary_stays_away() {
    test("--case no-fault --max-suspicions 0", "waits_at_a_dead_primary")
        .expect(1, &["the subscription to news of p1"]);
}

#[test]
fn an_equal_write_makes_a_lost_one_good_only_if_it_cannot_depend_on_the_data() {
    test(&format!("{SINGLE} --case no-fault"), "computes_around_a_wipe")
        .expect(1, &["2 of 6", "stock", "balance"]);
}

#[test]
fn a_request_that_wants_no_reply_has_no_retry() {
    test(&format!("{SINGLE} --case no-fault --max-suspicions 0"), "wants_no_replies").expect(0, &[]);
}

#[test]
fn each_process_has_its_own_side() {
    test("--case no-fault --show-output --side primary,other", "on_both_sides").expect(0, &["new\nold\n"]);
}

#[test]
fn an_injected_error_aborts_its_transaction() {
    let options = format!("{SINGLE} --show-output --fault 'error OOM on SET b'");
    test(&options, "transaction").expect(0, &["'+QUEUED', \"-OOM command", "'-EXECABORT", "None]"]);
}

#[test]
fn a_password_is_demanded_and_reaches_no_report() {
    let (ended, files) = with_files(&format!("{SINGLE} --password 'hunter/2é'"), "logs_in", "no-fault");
    let ended = ended.expect(1, &["['-NOAUTH', '-WRONGPASS', '+OK', '+OK']", "ended with status 1"]);
    for text in files.iter().chain([&ended.text]) {
        assert!(text.contains("***") && !text.contains("hunter") && !text.contains("wrong-one"), "{text}");
    }
}

#[test]
fn a_run_without_traffic_or_without_its_fault_is_no_pass() {
    command(&format!("{SINGLE} --max-lag any -- true")).expect(3, &["has not connected"]);
    test(&format!("{SINGLE} --fault 'reset on RPUSH #11'"), "pushes")
        .expect(3, &["has sent 10 such commands"]);
    test(&format!("{SINGLE} --password secret --max-failed 1"), "pushes").expect(3, &["NOAUTH"]);
    test(&format!("{SINGLE} --fault 'error LOADING on MULTI'"), "transaction")
        .expect(3, &["2 writes could not be matched"]);
    command(&format!("{SINGLE} -- ./missing")).expect(2, &["cannot start \"./missing\""]);
}

#[test]
fn a_program_that_hangs_crashes_or_floods_gets_a_verdict() {
    command(&format!("{SINGLE} --max-lag any --timeout 1 -- sh -c 'trap \"\" TERM; sleep 600'"))
        .expect(1, &["not ended within 1 s"]);
    command(&format!("{SINGLE} --max-lag any -- sh -c 'kill -KILL $$'")).expect(1, &["was ended by SIGKILL"]);
    test(SINGLE, "floods").expect(3, &["bound of 256 MiB"]);
}

#[test]
fn a_daemon_of_the_program_is_killed() {
    let ended =
        test(&format!("{SINGLE} --case no-fault --show-output"), "leaves_a_daemon").expect(0, &["killed 1"]);
    assert!(!Path::new("/proc").join(ended.behind("daemon")).exists());
}

const REGIONS: &str = "--regions 2 --topology single";

#[test]
fn regions_lose_only_the_writes_of_a_lost_one() {
    test(&format!("{REGIONS} --case region-cut-off"), "pushes").expect(0, &["PASSED"]);
    let lost = format!(
        "{REGIONS} --fault 'partition 1 before RPUSH #2 for 900' --fault 'power-loss 1 after RPUSH #3 for 100'"
    );
    test(&lost, "pushes_to_a_region").expect(
        1,
        &["FOUND: 1 of 2 acknowledged writes is lost", "suspicion: 1 unconfirmed write", "REGION WAIT"],
    );
}

#[test]
fn conflicts_of_regions_are_found_only_if_the_writes_were_concurrent() {
    let found = [
        "FOUND: lock had two holders",
        "FOUND: 1 request took what another",
        "suspicion: 1 write met a concurrent one",
    ];
    test(&format!("{REGIONS} --case no-fault"), "works_in_cut_regions").expect(1, &found);
    test(&format!("{REGIONS} --case no-fault --max-suspicions 0"), "works_in_linked_regions")
        .expect(0, &["PASSED"]);
}
