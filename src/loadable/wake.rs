//! Wakes the node's task for modules, from any thread.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::Duration;

use crate::ffi::locked;

static IS_DUE: AtomicBool = AtomicBool::new(false);
static WAKER: Mutex<Option<Waker>> = Mutex::new(None);
static IS_CHILD: AtomicBool = AtomicBool::new(false);

pub fn wake() {
    if !is_child() && !IS_DUE.swap(true, SeqCst) {
        let waker = locked(&WAKER).take();
        waker.into_iter().for_each(Waker::wake);
    }
}

pub fn poll(cx: &mut Context<'_>) -> Poll<()> {
    let mut waker = locked(&WAKER);
    *waker = (!IS_DUE.swap(false, SeqCst)).then(|| cx.waker().clone());
    if waker.is_some() { Poll::Pending } else { Poll::Ready(()) }
}

/// Lets the node's thread sleep until [`wake`] is called, within a task. That call is used up, so another must follow.
pub fn sleep(longest: Duration) {
    let task = locked(&WAKER).take();
    task.into_iter().for_each(Waker::wake);
    let waker = Waker::from(Arc::new(Sleeper(thread::current())));
    if poll(&mut Context::from_waker(&waker)).is_pending() {
        thread::park_timeout(longest);
    }
}

struct Sleeper(Thread);

impl Wake for Sleeper {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

/// A child has no node. It must take no mutex that threads use without the lock: one may have held it at the fork.
pub fn is_child() -> bool {
    IS_CHILD.load(Relaxed)
}

pub fn become_child() {
    IS_CHILD.store(true, Relaxed);
}
