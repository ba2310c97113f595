//! `--follow`: copies changes until a signal comes or the source is quiet.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use nix::sys::signal::{SigSet, Signal};

use super::error::Result;
use super::indexes::Indexes;
use super::passes::Passes;
use super::plan::Mode;
use super::status::{Status, is_written};
use crate::replies::counted;
use crate::storage::terminal::note;

const REPORT_INTERVAL: Duration = Duration::from_secs(5);
/// The rest that the source gets between two passes over all keys.
const PASS_PAUSE: Duration = Duration::from_secs(1);

static IS_SIGNALLED: AtomicBool = AtomicBool::new(false);

pub fn is_signalled() -> bool {
    IS_SIGNALLED.load(Ordering::Relaxed)
}

/// Call it before any thread is started, so that all of them block the signals.
pub fn catch_signals() -> io::Result<()> {
    let signals = SigSet::from_iter([Signal::SIGINT, Signal::SIGTERM]);
    signals.thread_block()?;
    let wait = move || {
        while signals.wait().is_ok() && !IS_SIGNALLED.swap(true, Ordering::Relaxed) {
            note("The copy ends after a comparison. Another signal ends it at once.");
        }
        note("The copy was stopped, and is not complete.");
        std::process::exit(1);
    };
    std::thread::Builder::new().spawn(wait).map(drop)
}

/// `since` is the source before the last pass over all keys.
pub fn follow(
    passes: &mut Passes<'_>,
    indexes: &mut Indexes,
    mut since: Vec<Status>,
    quiet: Option<Duration>,
) -> Result<()> {
    let (mut report, mut written_at) = (Report::new(), Instant::now());
    while !is_signalled() && quiet.is_none_or(|quiet| written_at.elapsed() < quiet) {
        report.on_method(method(passes), quiet);
        let mut changed = passes.changed_keys(Mode::Write)?;
        passes.transfer.check_target()?;
        indexes.poll(passes.transfer)?;
        let before = std::mem::replace(&mut since, passes.transfer.source.statuses());
        let is_written = is_written(&before, &since);
        changed += copy_unreported(passes, is_written)?;
        if is_written.unwrap_or(changed > 0) {
            written_at = Instant::now();
        }
        report.on_round(changed, written_at);
    }
    Ok(())
}

fn copy_unreported(passes: &mut Passes<'_>, is_written: Option<bool>) -> Result<u64> {
    if passes.has_missed_changes {
        note("More keys have changed than can be remembered. Going over all keys again.");
    } else if passes.changes.are_reported() || is_written == Some(false) {
        return Ok(0);
    }
    let changed = passes.all_keys("Copying", Mode::Repair)?.changed;
    std::thread::sleep(PASS_PAUSE);
    Ok(changed)
}

fn method(passes: &Passes<'_>) -> String {
    match &passes.changes.refusal {
        None => "Following changes by CLIENT TRACKING.".into(),
        Some(_) if passes.changes.are_reported() => "Following changes by keyspace notifications.".into(),
        Some(why) => format!(
            "Cannot follow single changes: the source refuses tracking ({why}), and has sent no keyspace \
             notification. Allow HELLO and CLIENT TRACKING, or PSUBSCRIBE with notify-keyspace-events EA.\n\
             Following changes by going over all keys again and again."
        ),
    }
}

struct Report {
    method: String,
    shown_at: Instant,
    changed: u64,
}

impl Report {
    fn new() -> Report {
        Report { method: String::new(), shown_at: Instant::now(), changed: 0 }
    }

    fn on_method(&mut self, method: String, quiet: Option<Duration>) {
        if self.method != method {
            let then = quiet.map_or("press Ctrl-C".into(), |quiet| format!("wait {} s", quiet.as_secs()));
            note(&format!("{method} To finish, stop the source's writers and {then}."));
            self.method = method;
        }
    }

    fn on_round(&mut self, changed: u64, written_at: Instant) {
        self.changed += changed;
        if self.shown_at.elapsed() >= REPORT_INTERVAL {
            let (seconds, idle) = (self.shown_at.elapsed().as_secs(), written_at.elapsed().as_secs());
            note(&format!(
                "{} copied in {seconds} s. The last write was {idle} s ago.",
                counted(self.changed, "change")
            ));
            (self.shown_at, self.changed) = (Instant::now(), 0);
        }
    }
}
