//! Runs the transcripts in `tests/transcripts/`, each against a new server.
//!
//! ```text
//! cargo test --test transcripts [-- FILTER]              our own server
//! SEAWALL_TRANSCRIPT_SERVER=redis-server cargo test ...  any other server, by its command
//! SEAWALL_TRANSCRIPT_GROUP=yes cargo test ...            the primary of a group of three
//! ci/record [SERVER [FILTER]]                            writes a real server's replies into the transcripts
//! ```
//!
//! The notation is described in `tests/transcripts/README.md`.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "a client outside the server: it needs real sockets, processes and files"
)]

#[path = "support/group.rs"]
mod group;
#[path = "support/names.rs"]
mod names;
#[path = "support/ports.rs"]
mod ports;
#[path = "support/process.rs"]
#[allow(dead_code, reason = "other tests use the rest")]
mod process;
#[path = "support/recorded.rs"]
mod recorded;
#[path = "support/target.rs"]
mod target;

use std::path::{Path, PathBuf};
use std::pin::pin;
use std::process::ExitCode;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use libtest_mimic::{Arguments, Failed, Trial};
use seawall_transcript::{Identity, Recording, Script, play};

use target::{Processes, Target};

/// These name /proc, or an address of the loopback that macOS does not have.
const NEEDING_LINUX: [&str; 2] = ["server/config-in-force", "server/listen"];

fn main() -> ExitCode {
    let arguments = Arguments::from_args();
    let target = match Target::from_environment() {
        Ok(target) => Arc::new(target),
        Err(reason) => return fail(&reason),
    };
    let recording = match Recording::parse(&std::env::var("SEAWALL_TRANSCRIPT_RECORD").unwrap_or_default()) {
        Ok(recording) => Arc::new(recording),
        Err(reason) => return fail(&reason),
    };
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/transcripts");
    let trials = transcripts(&root).into_iter().map(|path| {
        let (target, recording) = (Arc::clone(&target), Arc::clone(&recording));
        let name = path.strip_prefix(&root).unwrap_or(&path).with_extension("");
        let name = name.display().to_string();
        let is_left_out = target.identity.is_group && group::is_left_out(&name)
            || !cfg!(target_os = "linux") && NEEDING_LINUX.contains(&&*name)
            || is_for_others(&path, &target);
        Trial::test(name.clone(), move || run(&name, ("", &path), &target, &recording).map_err(Failed::from))
            .with_ignored_flag(is_left_out)
    });
    let others = with_files(&target).into_iter().chain(of_names(&target, &recording));
    libtest_mimic::run(&arguments, trials.chain(others).collect()).exit_code()
}

/// Whether a transcript's `only` line excludes this server. One that cannot be read is played, and fails.
fn is_for_others(path: &Path, target: &Target) -> bool {
    let script = std::fs::read_to_string(path).ok().and_then(|text| Script::parse(&text).ok());
    script.is_some_and(|script| !script.is_for(&target.identity))
}

/// The transcripts that begin with recorded files. Only a single server of ours loads these.
fn with_files(target: &Arc<Target>) -> Vec<Trial> {
    let trial = |case: recorded::Case| {
        let target = Arc::clone(target);
        Trial::test(case.name.clone(), move || {
            let (_dir, prelude) = case.prepare();
            Ok(run(&case.name, (&prelude, &case.transcript), &target, &Recording::parse("")?)?)
        })
    };
    let cases = recorded::cases(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/modules"));
    cases.into_iter().filter(|_| target.identity == Identity::ours()).map(trial).collect()
}

/// Compares the names of our server with those of Redis 8.8, or records these.
fn of_names(target: &Target, recording: &Recording) -> Option<Trial> {
    let Identity { kind, version, .. } = &target.identity;
    let work = match recording {
        Recording::Off if target.identity == Identity::ours() => names::compare,
        Recording::All if kind == "redis" && *version == names::VERSION => names::record,
        _ => return None,
    };
    let program = target.program.clone();
    Some(Trial::test("names-of-redis", move || Ok(work(&program)?)))
}

/// Plays the lines of `prelude`, and then a file.
fn run(
    name: &str,
    (prelude, path): (&str, &Path),
    target: &Target,
    recording: &Recording,
) -> Result<(), String> {
    let text = prelude.to_owned() + &std::fs::read_to_string(path).map_err(|error| error.to_string())?;
    let mut script = Script::parse(&text).map_err(|error| format!("{}:{error}", path.display()))?;
    script.options.extend(group::further_option(name).filter(|_| target.identity.is_group));
    let processes = finish(Processes::launch(target, &script))?;
    let played = finish(play(&script, &processes, &target.identity, recording));
    let verdict = played.verdict(&path.display().to_string());
    if let Some(text) = played.recorded(&script) {
        std::fs::write(path, text).map_err(|error| error.to_string())?;
    }
    verdict.map_err(|why| format!("{why}\n{}", processes.logs()))?;
    processes.group.as_ref().map_or(Ok(()), |group| group.compare_data(name))
}

/// The result of a future that blocks instead of waiting.
fn finish<T>(future: impl Future<Output = T>) -> T {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(result) => result,
        Poll::Pending => unreachable!("real sockets and processes block"),
    }
}

fn fail(reason: &str) -> ExitCode {
    eprintln!("transcripts: {reason}");
    ExitCode::FAILURE
}

/// All `.txt` files below a directory, sorted.
fn transcripts(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let mut found = Vec::new();
    for path in entries.map(|entry| entry.path()) {
        if path.is_dir() {
            found.extend(transcripts(&path));
        } else if path.extension().is_some_and(|extension| extension == "txt") {
            found.push(path);
        }
    }
    found.sort();
    found
}
