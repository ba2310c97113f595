//! Shrinking, and scenarios that spell out their requests, by the command line.

use std::path::{Path, PathBuf};
use std::process::Command;

/// The exit status of `seawall-sim`, and all that it has printed.
#[allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "the test runs the program")]
pub(crate) fn sim(words: &[&str]) -> (i32, String) {
    let output = Command::new(env!("CARGO_BIN_EXE_seawall-sim")).args(words).output().expect("it starts");
    (
        output.status.code().unwrap_or(-1),
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
    )
}

#[allow(clippy::disallowed_methods, reason = "the test runs the program")]
fn file(name: &str, text: &str) -> String {
    let path: PathBuf = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    std::fs::write(&path, text).expect("it can be written");
    path.display().to_string()
}

fn lines<'a>(text: &'a str, option: &str) -> Vec<&'a str> {
    text.lines().filter_map(|line| line.strip_prefix(option)).collect()
}

const EXPIRY: &str = "topology single\npersistence none\nset rdbcompression no\n\
    request 1 at 0: RPUSH list x\nrequest 2 at 0.1: SET a 1 PXAT @now+60000\nrequest 1 at 0.2: INCR n\n\
    request 1 at 0.3: SAVE\nrequest 2 at 0.9: GET a\n\
    fault pause 1 at 0.4 for 0.1\nfault kill 1 at 0.6 for 0.1\nsim-fault slow 1 to c1 by 0.01 at 0 for 1\n";

#[test]
fn a_seed_is_shrunk_within_its_scenario_to_the_requests_that_it_needs() {
    let (status, text) =
        sim(&["shrink", "--scenario", "durability-rdb", "--seed", "0", "--bug", "rename-before-sync"]);
    assert!(status == 0 && text.starts_with("SHRUNK within") && !text.contains("panicked"), "{text}");
    assert!(text.contains("\nrequests: all ") && text.contains("SAVE"), "{text}");
    let (_, replay) = lines(&text, "replay: ")[0].split_once(" -- ").expect("a command of cargo");
    let (status, replayed) = sim(&Vec::from_iter(replay.split(' ')));
    assert!(status == 1 && replayed.contains(lines(&text, "verdict: ")[0]), "{replayed}");
}

#[test]
fn a_seed_becomes_a_small_file_that_fails_only_with_its_bug() {
    let path = file("seed.txt", "");
    let words = "shrink --scenario single-node --seed 0 --bug reply-before-write --work 1 --output";
    let (status, said) = sim(&Vec::from_iter(words.split(' ').chain([path.as_str()])));
    assert_eq!(status, 0, "{said}");
    #[allow(clippy::disallowed_methods, reason = "the test runs the program")]
    let text = std::fs::read_to_string(&path).expect("it was written");
    assert!((2..=4).contains(&lines(&text, "request ").len()) && !text.contains("\nfault "), "{text}");
    let (status, played) = sim(&["play", &path, "--bug", "reply-before-write"]);
    assert!(status == 1 && played.contains("Not linearizable"), "{played}");
    assert_eq!(sim(&["play", &path, "--runs", "5"]).0, 0);
}

#[test]
fn a_file_keeps_only_what_its_failure_needs_and_does_so_every_time() {
    let words = ["shrink", &file("expiry.txt", EXPIRY), "--bug", "forgotten-expiry"];
    let (status, text) = sim(&words);
    assert_eq!(status, 0, "{text}");
    let commands: Vec<&str> =
        lines(&text, "request ").iter().filter_map(|line| line.split(": ").nth(1)).collect();
    assert_eq!(commands, ["SET a 1 PXAT @now+60000", "SAVE"], "{text}");
    // The virtual power loss reads the saved file, so no restart is needed.
    assert!(
        lines(&text, "fault ").is_empty() && !text.contains("sim-fault") && !text.contains("\nset "),
        "{text}"
    );
    assert!(text.contains("# fails with 50 of 50 noise seeds"), "{text}");
    assert_eq!(sim(&words).1, text);
}

#[test]
fn what_does_not_fail_is_not_shrunk() {
    let (status, text) = sim(&["shrink", &file("passes.txt", EXPIRY)]);
    assert!(status == 2 && text.contains("does not fail"), "{text}");
}

#[test]
fn a_mistake_in_a_plan_is_named() {
    for (line, reason) in [
        ("request 1 at 0 to 2: GET a", "there is no node 2"),
        ("request 1 at 0: SUBSCRIBE news", "exactly one reply"),
        ("sim-fault cut 1 and s1 at 0 for 1", "there is no machine s1"),
    ] {
        let path = file("mistake.txt", &format!("topology single\nworkload requests\n{line}\n"));
        for task in ["play", "shrink"] {
            let (status, text) = sim(&[task, &path]);
            assert!(status == 2 && text.contains(reason), "{task} {line}: {text}");
        }
    }
}
