//! Transcripts of the Raft core of a group. Each file in `transcripts/` gives a few members their inputs, and shows
//! all that they do.
//!
//! ```text
//! cargo test --test engine group_core                      compares
//! SEAWALL_RECORD=1 cargo test --test engine group_core     records the indented lines again
//! ```
//!
//! Indented lines are recorded: an input on the left, its effects on the right. Recording changes no other line.
//! Members are letters. `a,b,(c)` are two voters and a learner. `e2` is a note of epoch 2, and other entries are
//! named by the transcript. Offsets are shown as numbers of batches, so the position `2:5` is the end of the fifth
//! batch, which is of epoch 2. As in a server, a flush follows each input.
//!
//! | command | what happens |
//! |---|---|
//! | `start a,b,(c)` | These members start with a log that has no entries. |
//! | `empty d` | A server starts without a log. |
//! | `store a 3 e1 x` | It starts with the epoch 3 and these entries on its disk. |
//! | `restart a` | It loses all that is not on its disk. |
//! | `campaign a`, `heartbeat a`, `confirm a`, `receiving a` | It gets this input. |
//! | `lose a b`, `disconnect a b` | `a` finds that `b` is silent, or that their connection has ended. |
//! | `propose a x y`, `propose a x y 1024` | It gets one proposal for each name, perhaps with a size in KiB. |
//! | `change a a,b`, `handover a b`, `handover a` | It changes the members, or begins or cancels a handover. |
//! | `compact a` | A snapshot replaces its committed entries. |
//! | `save a`, `sync a`, `read a`, `truncate a`, `fetch a`, `install a` | Its oldest job of this kind ends. |
//! | `hang a sync`, `resume a` | `stabilize` leaves out its jobs of this kind, or does them again. |
//! | `deliver a b`, `drop a b` | The messages from `a` to `b` arrive, or are lost. |
//! | `delay a b`, `copy a b`, `release` | Those messages, or copies of them, are held back until the release. |
//! | `partition a,b`, `heal` | Messages between these members and the others are lost, or arrive again. |
//! | `stabilize`, `stabilize a,b` | Messages arrive and jobs end until none is left, at all or at these members. |
//! | `elect a` | It campaigns, and the others learn of the result. Nothing is recorded. |
//! | `quietly ...; ...` | Nothing is recorded for the commands in this line. |
//! | `expect a,b follower commit=2` | Each word is among the facts of each member. See [`text::facts`]. |
#![allow(clippy::disallowed_methods, reason = "a test reads and records its transcripts")]

mod commands;
mod disk;
mod group;
mod text;

use std::path::{Path, PathBuf};

use seawall_ha::group::GroupFaults;

use group::Group;

fn directory() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/engine/group_core/transcripts")
}

/// The transcript with new output. The error names the first line that has failed.
fn replay(transcript: &str, faults: GroupFaults) -> Result<String, String> {
    let (mut group, mut recorded) = (Group::new(faults), String::new());
    for (number, line) in (1..).zip(transcript.lines()).filter(|(_, line)| !line.starts_with(' ')) {
        recorded += &format!("{line}\n");
        if !line.is_empty() && !line.starts_with('#') {
            recorded += &group.run_line(line).map_err(|why| format!("{number}: {line}: {why}"))?;
        }
    }
    Ok(recorded)
}

fn check(path: &Path) -> Result<(), String> {
    let stored = std::fs::read_to_string(path).expect("a transcript is text");
    assert!(stored.contains("\nexpect "), "{} expects nothing", path.display());
    let recorded = replay(&stored, GroupFaults::default())?;
    if std::env::var_os("SEAWALL_RECORD").is_some_and(|value| value == "1") {
        return std::fs::write(path, recorded).map_err(|error| error.to_string());
    }
    let lines = |text| (1..).zip(str::lines(text).chain(["(the end)"]));
    match lines(&stored).zip(lines(&recorded)).find(|(old, new)| old != new) {
        Some(((number, old), (_, new))) => Err(format!("{number}:\n  recorded: {old}\n  now:      {new}")),
        None => Ok(()),
    }
}

#[test]
fn the_core_does_what_the_transcripts_say() {
    let files = std::fs::read_dir(directory()).expect("the directory exists");
    let mut paths: Vec<PathBuf> = files.map(|file| file.expect("it can be listed").path()).collect();
    paths.sort();
    let failure = |path: &PathBuf| check(path).err().map(|why| format!("{}:{why}", path.display()));
    let failures: Vec<String> = paths.iter().filter_map(failure).collect();
    assert!(!paths.is_empty() && failures.is_empty(), "\n{}\n", failures.join("\n"));
}

/// Each injected bug of the core, and a transcript that finds it.
type InjectedBug = (fn(&mut GroupFaults) -> &mut bool, &'static str);

const INJECTED_BUGS: [InjectedBug; 9] = [
    (|faults| &mut faults.votes_before_save, "restart_and_vote"),
    (|faults| &mut faults.votes_by_length, "vote_compares_logs"),
    (|faults| &mut faults.acknowledges_before_sync, "commit_needs_syncs"),
    (|faults| &mut faults.acknowledges_without_epoch, "truncation"),
    (|faults| &mut faults.learner_counts, "learner"),
    (|faults| &mut faults.commits_earlier_epoch, "figure_8"),
    (|faults| &mut faults.changes_twice, "change_one_at_a_time"),
    (|faults| &mut faults.truncates_late, "truncation"),
    (|faults| &mut faults.reads_without_round, "read_at_deposed_primary"),
];

/// So recording cannot make a broken rule pass.
#[test]
fn each_injected_bug_breaks_an_expectation() {
    for (switch, name) in INJECTED_BUGS {
        let mut faults = GroupFaults::default();
        *switch(&mut faults) = true;
        let transcript = std::fs::read_to_string(directory().join(format!("{name}.txt"))).expect("it exists");
        let failure = replay(&transcript, faults).err().unwrap_or_default();
        assert!(failure.contains(": expect "), "{name} does not find {faults:?}: {failure}");
    }
}
