//! The lock by which a module's thread gets the engine.
//!
//! The node's thread offers the engine while it sleeps. A busy node never sleeps, so a waiter also wakes a task that
//! offers it and waits. In both cases no task runs meanwhile, so the `Rc`s of the engine are used by one thread at a time.

use std::cell::{Cell, OnceCell, RefCell};
use std::ptr::NonNull;
use std::rc::Rc;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use seawall_engine::{Engine, host};
use seawall_runtime::Runtime;
use seawall_runtime::tokio::Tokio;

use crate::ffi::locked;
use crate::module::Module;
use crate::scope::{self, Scope, with_engine};
use crate::wake::{is_child, wake};

/// What the node's thread must call before and after it sleeps.
pub const SLEEP_HOOKS: [fn(); 2] = [before_sleep, after_sleep];

struct Lock {
    offered: Option<NonNull<Engine>>,
    /// How often the offer may still be taken.
    turns: usize,
    is_held: bool,
    waiters: usize,
    is_node_waiting: bool,
}

// SAFETY: one thread at a time uses the offered engine, and the mutex orders them. `begin_hold` brings its thread-local state.
unsafe impl Send for Lock {}

static LOCK: Mutex<Lock> =
    Mutex::new(Lock { offered: None, turns: 0, is_held: false, waiters: 0, is_node_waiting: false });
static FOR_THREADS: Condvar = Condvar::new();
static FOR_NODE: Condvar = Condvar::new();

thread_local! {
    static NODE: OnceCell<Rc<dyn AsRef<RefCell<Engine>>>> = const { OnceCell::new() };
    /// How often this thread has taken the lock. The node's thread has it from the start.
    static DEPTH: Cell<u32> = const { Cell::new(0) };
}

impl Lock {
    fn is_free(&self) -> bool {
        self.turns > 0 && !self.is_held
    }

    fn offer(&mut self, engine: NonNull<Engine>, turns: usize) {
        (self.offered, self.turns) = (Some(engine), turns);
    }
}

/// Lets the next thread go on, or the node. The mutex is released first, so that they do not wake only to wait for it.
fn pass_on(lock: MutexGuard<'_, Lock>) {
    let next = if lock.is_free() && lock.waiters > 0 {
        Some(&FOR_THREADS)
    } else {
        lock.is_node_waiting.then_some(&FOR_NODE)
    };
    drop(lock);
    next.into_iter().for_each(Condvar::notify_one);
}

/// Must be called on the node's thread, before a module is loaded.
pub fn start() {
    DEPTH.set(1);
}

pub fn attach(node: Rc<dyn AsRef<RefCell<Engine>>>) {
    // The node must outlive the threads of modules, also at the exit.
    std::mem::forget(node.clone());
    NODE.with(|place| _ = place.set(node));
}

/// `None` on other threads, and while a task has borrowed the engine.
pub fn with_idle_engine<T>(work: impl FnOnce(&mut Engine) -> T) -> Option<T> {
    NODE.with(|node| Some(work(&mut *(**node.get()?).as_ref().try_borrow_mut().ok()?)))
}

pub fn is_node_thread() -> bool {
    NODE.with(|node| node.get().is_some())
}

fn before_sleep() {
    let lendable = |engine: &mut Engine| host::may_work(engine, Tokio::now()).then(|| NonNull::from(engine));
    if let Some(engine) = with_idle_engine(lendable).flatten() {
        let mut lock = locked(&LOCK);
        lock.offer(engine, usize::MAX);
        pass_on(lock);
    }
}

fn after_sleep() {
    let mut lock = locked(&LOCK);
    lock.turns = 0;
    take_back(lock);
}

/// Gives each thread that waits one turn.
pub fn lend(engine: &mut Engine) {
    let mut lock = locked(&LOCK);
    if let waiters @ 1.. = lock.waiters {
        lock.offer(engine.into(), waiters);
        FOR_THREADS.notify_one();
        take_back(lock);
    }
}

fn take_back(mut lock: MutexGuard<'_, Lock>) {
    lock.is_node_waiting = true;
    let is_in_use = |lock: &mut Lock| lock.is_held || lock.turns > 0 && lock.waiters > 0;
    let mut lock = FOR_NODE.wait_while(lock, is_in_use).unwrap_or_else(PoisonError::into_inner);
    (lock.turns, lock.is_node_waiting) = (0, false);
    if lock.offered.take().is_some() && lock.waiters > 0 {
        wake();
    }
}

pub fn is_held_here() -> bool {
    DEPTH.get() > 0
}

/// False if the patience has ended first.
pub fn acquire(module: Option<&'static Module>, patience: Duration) -> bool {
    if !is_held_here() && !is_child() {
        let Some(engine) = wait_for_turn(patience) else { return false };
        // SAFETY: the node waits until `is_held` is cleared, and so do the other threads.
        unsafe { Scope::of(module, true).begin(engine) };
        DEPTH.set(1);
        return with_engine(|engine, _| host::begin_hold(engine)).is_some();
    }
    DEPTH.set(DEPTH.get() + 1);
    true
}

fn wait_for_turn(patience: Duration) -> Option<NonNull<Engine>> {
    let mut lock = locked(&LOCK);
    lock.waiters += 1;
    if lock.turns == 0 {
        wake();
    }
    let (mut lock, _) = FOR_THREADS
        .wait_timeout_while(lock, patience, |it| !it.is_free())
        .unwrap_or_else(PoisonError::into_inner);
    lock.waiters -= 1;
    let engine = lock.offered.filter(|_| lock.is_free())?;
    (lock.is_held, lock.turns) = (true, lock.turns - 1);
    Some(engine)
}

pub fn release() {
    if DEPTH.get() != 1 || is_child() {
        return DEPTH.set(DEPTH.get().saturating_sub(1));
    } else if is_node_thread() {
        return;
    }
    scope::write_back();
    let ended = with_engine(|engine, Scope { now, .. }| {
        (host::end_hold(engine, now), host::may_work(engine, now.mono))
    });
    let Some((has_news, may_go_on)) = ended else { return };
    Scope::end();
    DEPTH.set(0);
    let mut lock = locked(&LOCK);
    (lock.is_held, lock.turns) = (false, if may_go_on { lock.turns } else { 0 });
    pass_on(lock);
    if has_news {
        wake();
    }
}
