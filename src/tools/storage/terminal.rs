//! Results on standard output, and notes and progress on standard error. A closed output is no error.

use std::ffi::OsStr;
use std::io::{IsTerminal, Write, stderr, stdout};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use seawall_base::text::size::human;

use crate::replies::printable;

/// How often progress is shown on a terminal, where each line replaces the last, and in a log.
const TERMINAL_INTERVAL: Duration = Duration::from_millis(500);
const LOG_INTERVAL: Duration = Duration::from_secs(5);
const CLEAR_LINE: &str = "\r\x1b[K";

pub fn print(line: &str) {
    clear_progress();
    let _ = writeln!(stdout(), "{line}");
}

pub fn note(line: &str) {
    clear_progress();
    let _ = writeln!(stderr(), "{line}");
}

fn clear_progress() {
    if stderr().is_terminal() {
        let _ = write!(stderr(), "{CLEAR_LINE}");
    }
}

/// A path or a name of a file, with control characters escaped.
pub fn shown(path: impl AsRef<OsStr>) -> String {
    printable(path.as_ref().as_encoded_bytes())
}

/// Shows how far some work is, if it takes long. Threads may share it.
pub struct Progress {
    what: String,
    /// In any unit. Without it, the work is counted in bytes.
    total: Option<u64>,
    interval: Duration,
    /// How much is done, and when that was last shown.
    state: Mutex<(u64, Instant)>,
}

impl Progress {
    pub fn new(what: &str, total: Option<u64>) -> Progress {
        let interval = if stderr().is_terminal() { TERMINAL_INTERVAL } else { LOG_INTERVAL };
        Progress { what: what.into(), total, interval, state: Mutex::new((0, Instant::now())) }
    }

    pub fn advance(&self, amount: u64) {
        let (done, shown_at) = &mut *self.state.lock().unwrap_or_else(PoisonError::into_inner);
        *done += amount;
        if shown_at.elapsed() >= self.interval {
            *shown_at = Instant::now();
            self.show(*done);
        }
    }

    fn show(&self, done: u64) {
        let percent = |total: u64| format!("{:.0} %", (100.0 * done as f64 / total.max(1) as f64).min(100.0));
        let line = format!("{}: {}", self.what, self.total.map_or_else(|| human(done), percent));
        if stderr().is_terminal() { drop(write!(stderr(), "{CLEAR_LINE}{line}")) } else { note(&line) }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        clear_progress();
    }
}

/// An error with advice, or only a note if the operator has allowed it.
pub fn refuse_unless(is_allowed: bool, why: &str, advice: &str) -> Result<(), String> {
    is_allowed.then(|| note(why)).ok_or_else(|| format!("{why} {advice}"))
}
