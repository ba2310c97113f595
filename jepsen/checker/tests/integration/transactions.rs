//! Checks the transactions in `tests/transactions/`, whose verdicts are known. Two lines in each file give
//! the correct result: `# expect:` with the names of the anomalies, and `# broken:` with the weakest
//! isolation level that they violate.

use seawall_checker::transactions::{Level, Log, Report, Verdict, check, notation};
use std::fs;
use std::path::PathBuf;

/// The name, text and log of every file, sorted by name.
fn fixtures() -> Vec<(String, String, Log)> {
    let folder = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/transactions");
    let files = fs::read_dir(folder).expect("the folder is there");
    let mut paths: Vec<PathBuf> = files.map(|file| file.expect("it can be listed").path()).collect();
    paths.sort();
    let load = |path: PathBuf| {
        let name = path.file_stem().expect("files have names").to_string_lossy().into_owned();
        let text = fs::read_to_string(&path).expect("it is text");
        let log = notation::read(&text).unwrap_or_else(|error| panic!("{name}: {error}"));
        (name, text, log)
    };
    paths.into_iter().map(load).collect()
}

fn line<'a>(text: &'a str, begin: &str) -> &'a str {
    text.lines().find_map(|line| line.strip_prefix(begin)).expect("every file says what is right").trim()
}

fn judge(log: &Log) -> Report {
    check(log).expect("it is well-formed")
}

#[test]
fn every_history_gets_the_verdict_it_deserves() {
    let fixtures = fixtures();
    assert!(fixtures.len() >= 30, "only {} histories", fixtures.len());
    let mut wrong = String::new();
    for (name, text, log) in fixtures {
        let report = judge(&log);
        let mut found: Vec<String> =
            report.anomalies.iter().map(|anomaly| anomaly.kind.to_string()).collect();
        let mut expected: Vec<&str> = line(&text, "# expect:").split_whitespace().collect();
        found.sort();
        expected.sort();
        let broken = report.weakest_broken().map_or("nothing".into(), |level| level.to_string());
        if found != expected || broken != line(&text, "# broken:") {
            wrong.push_str(&format!("{name}: expected {expected:?}\n{report}\n"));
        }
    }
    assert!(wrong.is_empty(), "\n{wrong}");
}

#[test]
fn every_history_survives_being_written_and_read() {
    for (name, _, log) in fixtures() {
        let written = notation::write(&log);
        let read = notation::read(&written).unwrap_or_else(|error| panic!("{name}: {error}"));
        assert_eq!(read.transactions(), log.transactions(), "{name}");
        assert_eq!(judge(&read), judge(&log), "{name}");
    }
}

#[test]
fn a_cycle_is_explained_step_by_step() {
    let text = "10 35 c1 append x 1 ; append y 1 ; append z 1 -> ok\n\
                25 90 c2 read y [ 1 ] ; append x 2 -> ok\n\
                30 40 c3 append x 3 ; read z [ 1 ] -> ok\n\
                95 99 c1 read x [ 3 1 2 ] -> ok";
    let report = judge(&notation::read(text).expect("it is in the notation"));
    let expected = "\
4 transactions acknowledged, 0 refused, 0 unknown; 5 dependencies
read uncommitted     upheld
read committed       BROKEN
snapshot isolation   BROKEN
serializable         BROKEN
strict serializable  BROKEN

G1c (1 found): not read committed
      T0 |[======================]                        | c1 append x 1 ; ... ; append z 1 -> ok   10ns to 35ns
      T2 |           [=======================]            | c3 append x 3 ; read z [1] -> ok   30ns to 40ns
  T0 comes before T2: T2 read z with its 1.
  T2 comes before T0: it appended 3 to x before T0's 1.
";
    assert_eq!(report.to_string(), expected);
}

/// The explanation of the anomaly with this name, without its timeline.
fn reasons(text: &str, kind: &str) -> Vec<String> {
    let report = judge(&notation::read(text).expect("it is in the notation"));
    let mut found = report.anomalies.iter().filter(|anomaly| anomaly.kind.to_string() == kind);
    let text = &found.next().expect(kind).example.text;
    text.lines().filter(|line| !line.contains('|')).map(|line| line.trim().to_owned()).collect()
}

#[test]
fn who_only_stands_between_others_in_a_list_is_no_part_of_a_cycle() {
    let appends = "10 80 c1 append x 1 ; append z 1 -> ok\n\
                   11 81 c2 append x 2 -> ok\n\
                   12 82 c3 append x 3 ; append y 1 -> ok\n";
    let misses_the_first =
        format!("{appends}14 84 c4 read x [ ] ; read y [ 1 ] -> ok\n90 95 c5 read x [ 1 2 3 ] -> ok");
    let expected =
        ["T2 comes before T3: T3 read y with its 1.", "T3 comes before T2: it read x without T2's 3."];
    assert_eq!(reasons(&misses_the_first, "G-single"), expected);
    let sees_the_last = format!("{appends}14 84 c4 read x [ 1 2 3 ] ; read z [ ] -> ok");
    let expected =
        ["T0 comes before T3: T3 read x with its 1.", "T3 comes before T0: it read z without T0's 1."];
    assert_eq!(reasons(&sees_the_last, "G-single"), expected);
}

#[test]
fn who_only_stands_between_others_of_one_client_is_no_part_of_a_cycle() {
    let text = "10 90 c1 read y [ ] ; append x 1 -> ok\n\
                11 20 c2 append y 1 -> ok\n\
                21 30 c2 append z 1 -> ok\n\
                31 40 c2 read x [ ] -> ok\n\
                95 99 c3 read x [ 1 ] ; read y [ 1 ] -> ok";
    let expected = [
        "T0 comes before T1: it read y without T1's 1.",
        "T1 comes before T3: client 2 sent it first.",
        "T3 comes before T0: it read x without T0's 1.",
    ];
    assert_eq!(reasons(text, "G2-item-process"), expected);
}

#[test]
fn a_transaction_that_contradicts_itself_is_shown_once() {
    let text = "10 80 c1 append x 1 -> ok\n11 81 c2 append x 2 -> ok\n12 82 c3 read x [ 1 2 ] ; read x [ 2 1 ] -> ok";
    let report = judge(&notation::read(text).expect("it is in the notation"));
    assert!(report.anomalies.iter().all(|anomaly| anomaly.example.transactions == [2]), "{report}");
    let text = "10 40 c1 read x [ 1 ] ; append x 1 -> ok";
    assert_eq!(reasons(text, "future-read"), ["T0 read 1 in x, and appended it only afterwards."]);
}

#[test]
fn a_history_in_which_nobody_sees_anything_is_no_pass() {
    let log = notation::read("10 20 c1 append x 1 -> ok\n30 40 c1 append x 2 -> ok").expect("it can be read");
    assert!(Level::ALL.iter().all(|level| judge(&log).verdict(*level) == Verdict::Untested));
}

#[test]
fn mistakes_in_recording_are_named() {
    for (text, mistake) in [
        ("10 20 c1 append x 1 -> ok\n30 40 c1 append x 1 -> failed", "1 is appended to x twice"),
        ("20 10 c1 append x 1 -> ok", "T0 has no end, or one before its beginning"),
        ("10 - c1 append x 1 -> ok", "T0 has no end, or one before its beginning"),
        ("10 20 c1 read x -> ok", "T0 has not as many results as reads"),
    ] {
        let error = check(&notation::read(text).expect("the lines are right")).expect_err(text);
        assert_eq!(error.to_string(), mistake);
    }
}

#[test]
fn a_line_that_is_no_transaction_is_named() {
    for line in [
        "10 20 c1",
        "10 20 c1 -> ok",
        "10 20 x append x 1 -> ok",
        "10 20 c1 append x -> ok",
        "10 20 c1 append x one -> ok",
        "10 20 c1 read x [ 1 -> ok",
        "10 20 c1 read x [ 1 ] -> perhaps",
        "10 20 c1 read x [ 1 ] ok",
    ] {
        let error = notation::read(&format!("# first\n{line}")).expect_err(line);
        assert_eq!(error.line, 2, "{error}");
    }
}
