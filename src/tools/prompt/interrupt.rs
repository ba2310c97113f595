//! Ctrl-C ends the command that runs, and not the program.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{io, thread};

use nix::sys::signal::{SigSet, Signal};

/// Whether Ctrl-C was pressed. Until [`Interrupt::catch`] is called, the signal ends the program.
#[derive(Clone, Default)]
pub struct Interrupt(Arc<AtomicBool>);

impl Interrupt {
    /// Call it before any thread is started, so that all of them block the signal.
    pub fn catch(&self) -> io::Result<()> {
        let (signals, raised) = (SigSet::from(Signal::SIGINT), self.0.clone());
        signals.thread_block()?;
        let listen = move || {
            while signals.wait().is_ok() {
                raised.store(true, Ordering::SeqCst);
            }
        };
        thread::Builder::new().spawn(listen).map(drop)
    }

    pub fn raise(&self) {
        self.0.store(true, Ordering::SeqCst);
    }

    pub fn is_raised(&self) -> bool {
        self.0.load(Ordering::SeqCst)
    }

    pub fn take(&self) -> bool {
        self.0.swap(false, Ordering::SeqCst)
    }
}
