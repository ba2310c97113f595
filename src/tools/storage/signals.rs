//! Cleans up after SIGINT, SIGTERM and SIGHUP. A thread waits for them, so that a cleanup may do anything.

use std::sync::{Arc, Mutex, Weak};

use nix::sys::signal::{SigSet, Signal, raise};

use super::lock;
use super::terminal::note;
use crate::platform::IS_PORTABLE;

/// Returns a sentence about what is left.
type Action = dyn Fn() -> String + Send + Sync;

static ACTIONS: Mutex<Vec<Weak<Action>>> = Mutex::new(Vec::new());

/// While it lives, a signal runs its action.
pub struct Cleanup {
    _action: Arc<Action>,
}

impl Cleanup {
    pub fn new(action: impl Fn() -> String + Send + Sync + 'static) -> Cleanup {
        let action: Arc<Action> = Arc::new(action);
        lock(&ACTIONS).push(Arc::downgrade(&action));
        Cleanup { _action: action }
    }
}

/// No cleanup runs during `work`. If one has begun, `work` never does.
pub fn uninterrupted<T>(work: impl FnOnce() -> T) -> T {
    let _actions = lock(&ACTIONS);
    work()
}

/// Call it before other threads are started, so that they inherit the blocked signals.
pub fn watch() {
    let all = [Signal::SIGINT, Signal::SIGTERM, Signal::SIGHUP];
    let signals: SigSet = all.into_iter().filter(|it| !is_ignored(*it)).collect();
    let wait = move || signals.wait().map(|signal| end(signal, signals));
    if signals.thread_block().is_ok() && std::thread::Builder::new().spawn(wait).is_err() {
        let _ = signals.thread_unblock();
    }
}

/// A blocked signal arrives even under `nohup`. Without /proc, SIGHUP is therefore left alone.
fn is_ignored(signal: Signal) -> bool {
    let status = (!IS_PORTABLE).then(|| std::fs::read_to_string("/proc/self/status").ok());
    let status = status.flatten().unwrap_or_default();
    let mask = status.lines().find_map(|it| u64::from_str_radix(it.strip_prefix("SigIgn:")?.trim(), 16).ok());
    mask.map_or(signal == Signal::SIGHUP, |mask| (mask >> (signal as u32 - 1)) & 1 == 1)
}

/// A second signal ends the process at once.
fn end(signal: Signal, signals: SigSet) {
    let _ = signals.thread_unblock();
    let actions = lock(&ACTIONS);
    note("Interrupted.");
    actions.iter().filter_map(Weak::upgrade).for_each(|action| note(&action()));
    let _ = raise(signal);
    // The first process of a container survives its own signal.
    std::process::exit(128 + signal as i32)
}
