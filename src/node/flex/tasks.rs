//! How other tasks reach the one for cold values.

use std::cell::{Cell, OnceCell};
use std::path::PathBuf;
use std::task::Waker;

use seawall_engine::Engine;
use tokio::sync::{Mutex, Notify};

#[derive(Default)]
pub(crate) struct FlexTasks {
    /// Present while the task sleeps.
    pub(super) waker: Cell<Option<Waker>>,
    /// It has taken a step, as it does at least with each tick.
    pub(super) stepped: Notify,
    /// Held by the client that goes on next after a slow read.
    pub(super) resuming: Mutex<()>,
    /// The directory of the file, once the task runs. CONFIG SET dir does not move it.
    pub(super) directory: OnceCell<PathBuf>,
}

impl FlexTasks {
    /// Wakes it if the engine has work for it.
    #[inline(never)]
    pub fn wake_for(&self, engine: &Engine) {
        match self.waker.take() {
            Some(waker) if engine.has_flex_work() => waker.wake(),
            waker => self.waker.set(waker),
        }
    }
}
