//! Tests of `seawall-sim transcript` with a user's own files. `ci/sweep` plays those of the project.
#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "it runs the program")]

use std::process::Command;

use crate::home::{Home, assert_says};

const COPIED: &str =
    "topology replicated 2\nn0> SET key value\n+OK\n! await-copies\nn1> GET key\n\"value\"\n";

fn play(name: &str, text: impl AsRef<[u8]>, options: &[&str]) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_seawall-sim"));
    Home::new(name).with("my file.txt", text).run(command.args(["transcript", "my file.txt"]).args(options))
}

#[test]
fn the_example_of_the_manual_passes() {
    let page = include_str!("../../../docs/testing/simulator.md");
    let (_, page) = page.split_once("## Write a transcript").unwrap();
    assert_says(&play("example", page.split("```").nth(1).unwrap(), &["--seeds", "0..3"]), 0, &["PASSED"]);
}

#[test]
fn proxy_port_passes_the_recorded_transcripts() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_seawall-sim"));
    assert_says(
        &Home::new("proxy-recorded").run(command.args(["transcript", "--through-proxy"])),
        0,
        &["PASSED"],
    );
}

#[test]
fn a_file_from_windows_is_read() {
    let text = format!("\u{feff}{}", COPIED.replace('\n', "\r\n"));
    let utf_16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_says(&play("windows", utf_16, &[]), 0, &["1 transcripts passed"]);
}

#[test]
fn indented_lines_and_spaces_at_their_ends_do_no_harm() {
    let text =
        "#a comment\n topology servers 1\n\tn0> PING \n  +PONG  \n!KILL n0\nsim> status n0\n\"ended\"\n";
    assert_says(&play("habits", text, &[]), 0, &["PASSED"]);
}

#[test]
fn results_are_not_written_over_a_transcript() {
    assert_says(&play("over", COPIED, &["--junit", "my file.txt"]), 2, &["not written over"]);
}

#[test]
fn another_reply_fails_with_its_line_and_the_command_that_repeats_it() {
    let said = play(
        "other",
        COPIED.replace("! await-copies", "! wipe n0 n1\n! start n1\n! wait 1s"),
        &["--seeds", "5..9"],
    );
    assert_says(
        &said,
        1,
        &["my file.txt:7: n1> GET key", "got:      nil", "transcript 'my file.txt' --seeds 5..6"],
    );
}

#[test]
fn a_reply_that_must_not_have_come_yet_fails() {
    let said = play("early", "topology servers 1\nn0> PING\nnone\nn0<\nnone\n", &[]);
    assert_says(&said, 1, &["my file.txt:4: n0<", "+PONG"]);
}

#[test]
fn invariants_are_checked_although_each_reply_is_right() {
    let text = "topology replicated 2\nn0> SADD set a b c d e f g h i j k l m n o p\n:16\nn0> SPOP set 8\n~any\n! wait 1s\n";
    assert_says(&play("sound", text, &[]), 0, &[]);
    assert_says(&play("unsound", text, &["--bug", "verbatim-spop"]), 1, &["check same-data"]);
}

#[test]
fn a_mistake_is_named() {
    for (text, status, part) in [
        ("", 2, "there is no request"),
        ("topology ring 3\n! heal", 2, "the topology is `servers N`"),
        ("topology cluster 3 2\n! heal", 2, "the topology is `servers N`"),
        ("topology servers 1\nconfig maxmemory much\n! heal", 2, "file.txt:2: 'maxmemory much'"),
        ("topology sentinel 1 1\nsentinel auth-pass other x\n! heal", 2, "No such master"),
        ("server a no-such-thing 1\n> PING\n+PONG", 2, "file.txt:1: 'no-such-thing"),
        ("topology servers 1\nserver n1 port 1\n! heal", 2, "there is no n1"),
        ("n0> PING\n+PONG", 2, "file.txt:1: this needs a `topology` line"),
        ("topology servers 1\nn0> PING\n+PONG\nn0 util> PING\n+PONG", 2, "file.txt:4: 'n0' is no reply"),
        (
            "topology servers 1\n! on \"load: is complete\" kil\x1b n0",
            2,
            "file.txt:2: the simulator has no command `kil?`",
        ),
        ("topology servers 1\nn0> PING\nrepeat(x,99999999999)", 2, "at most 64 MB"),
        ("topology servers 1\n! kill n1", 1, "'n1' is no server"),
        ("topology servers 1\n! wait 5", 1, "'5' is no time"),
        ("topology servers 2\n! delay n0 / n1", 1, "write two groups"),
        ("topology servers 1\n! on \"load: is complete\" kill n0", 1, "no server has met"),
        ("topology servers 1\n! trap n0 fail write nowhere", 1, "a trap has not struck"),
        ("topology servers 1\nn0> ECHO \x1b\n+OK", 1, "n0> ECHO \\u{1b}"),
    ] {
        assert_says(&play("mistake", text, &[]), status, &[part]);
    }
}
