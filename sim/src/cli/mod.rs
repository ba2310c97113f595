//! The commands of `seawall-sim`, and what they share.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use seawall_sim::bugs::{AnyBug, Bug};
use seawall_sim::scenario::{self, Judgement, Report, Scenario};

/// Prints a line. Exits if stdout is closed: the reader wants no more.
macro_rules! print_line {
    ($($part:tt)*) => {
        if std::io::Write::write_fmt(&mut std::io::stdout(), format_args!("{}\n", format_args!($($part)*))).is_err() {
            std::process::exit(0)
        }
    };
}

mod commit;
mod limits;
pub mod list;
mod parallel;
pub mod play;
mod points;
mod rare_points;
mod reporter;
pub mod run;
pub mod serve;
mod served;
pub mod shrink;
mod summary;
pub mod sweep;
pub mod test;
pub mod transcript;

/// Prints a line, and goes on if stdout is closed. A script may read only the ports, or only want the exit status.
fn print(line: &str) {
    _ = std::io::Write::write_fmt(&mut std::io::stdout(), format_args!("{line}\n"));
}

fn find_scenario(name: &str) -> Result<&'static Scenario, String> {
    scenario::find(name).ok_or_else(|| format!("there is no scenario '{name}'; see `seawall-sim list`"))
}

/// Injects the bug of `--bug`, and returns what the settings of runs must name for that.
fn find_bug(name: &Option<String>) -> Result<Option<Bug>, String> {
    let Some(name) = name else { return Ok(None) };
    let bug =
        AnyBug::find(name).ok_or(format!("there is no injected bug '{name}'; see `seawall-sim list`"))?;
    Ok(bug.choose())
}

#[allow(clippy::disallowed_methods, reason = "the command line tool itself is not simulated")]
fn save(path: &PathBuf, text: &str) -> Result<(), String> {
    std::fs::write(path, text).map_err(|e| format!("{}: {e}", path.display()))
}

/// A function that tells the real time since this call.
#[allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "the tool measures real time")]
fn stopwatch() -> impl Fn() -> Duration {
    let start = std::time::Instant::now();
    move || start.elapsed().max(Duration::from_nanos(1))
}

fn timed<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    let spent = stopwatch();
    (work(), spent())
}

fn compare(one: &Report, other: &Report) -> Result<(), String> {
    if (one.trace_hash, one.trace_entries) == (other.trace_hash, other.trace_entries) {
        return Ok(());
    }
    Err(format!(
        "seed {} is not deterministic: trace {:016x} ({} entries), then {:016x} ({} entries)\n{}",
        one.settings.seed,
        one.trace_hash,
        one.trace_entries,
        other.trace_hash,
        other.trace_entries,
        one.replay()
    ))
}

fn exit_code(judgement: &Judgement) -> ExitCode {
    match judgement {
        Judgement::Passed => ExitCode::SUCCESS,
        Judgement::Failed(_) => ExitCode::from(1),
        Judgement::Inconclusive(_) => ExitCode::from(3),
    }
}

/// The word as a shell takes it.
fn quoted(word: &str) -> String {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_=.,:/+%@".contains(letter);
    if !word.is_empty() && word.chars().all(is_plain) {
        word.into()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}
