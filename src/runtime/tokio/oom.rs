//! Sets Linux's `oom_score_adj` for this process, which decides which process ends first when memory runs
//! out.
#![allow(clippy::disallowed_methods, reason = "src/runtime is where the operating system may be used")]

use std::io;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

const FILE: &str = "/proc/self/oom_score_adj";

/// Values for `oom_score_adj`, from -1000 (never end this process) to 1000 (end it first).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OomScores {
    /// The value while the node is a primary.
    pub primary: i32,
    /// The value while the node is a replica.
    pub replica: i32,
    /// Whether the values are added to the one with which the process started.
    pub is_relative: bool,
}

struct State {
    wanted: Option<OomScores>,
    /// The value with which the process started; `None` until it is changed.
    original: Option<i32>,
}

static STATE: Mutex<State> = Mutex::new(State { wanted: None, original: None });
static IS_REPLICA: AtomicBool = AtomicBool::new(false);

/// Why this system takes no values, if it does not.
#[doc(hidden)]
pub const UNSUPPORTED: Option<&str> =
    if cfg!(portable) { Some("Only Linux has oom_score_adj. Set 'oom-score-adj no'") } else { None };

/// Sets the values to use from now on. `None` restores the one with which the process started.
pub fn set_oom_scores(wanted: Option<OomScores>) -> io::Result<()> {
    let mut state = lock();
    state.wanted = wanted;
    state.apply()
}

/// Applies the value for the node's new role.
pub(super) fn tell_role(is_replica: bool) {
    if IS_REPLICA.swap(is_replica, Ordering::Relaxed) != is_replica
        && let Err(e) = lock().apply()
    {
        tracing::warn!("Unable to write oom_score_adj: {e}");
    }
}

fn lock() -> std::sync::MutexGuard<'static, State> {
    STATE.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
}

impl State {
    fn apply(&mut self) -> io::Result<()> {
        let score = match (self.wanted, self.original) {
            (None, None) => return Ok(()),
            (None, Some(original)) => original,
            (Some(scores), original) => {
                let original = original.map_or_else(current, Ok)?;
                self.original = Some(original);
                scores.of(IS_REPLICA.load(Ordering::Relaxed), original)
            }
        };
        std::fs::write(FILE, score.to_string())
    }
}

fn current() -> io::Result<i32> {
    let text = std::fs::read_to_string(FILE)?;
    text.trim().parse().map_err(io::Error::other)
}

impl OomScores {
    fn of(self, is_replica: bool, original: i32) -> i32 {
        let score = if is_replica { self.replica } else { self.primary };
        let base = if self.is_relative { original } else { 0 };
        (base + score).clamp(-1000, 1000)
    }
}

#[cfg(test)]
mod tests {
    use super::OomScores;

    #[test]
    fn scores_stay_within_what_linux_takes() {
        let scores = OomScores { primary: -100, replica: 2000, is_relative: true };
        assert_eq!((scores.of(false, 50), scores.of(true, 50)), (-50, 1000));
        assert_eq!(OomScores { is_relative: false, ..scores }.of(false, 50), -100);
    }
}
