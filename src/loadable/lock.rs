//! The lock by which a module's thread gets the engine.
//!
//! The node's thread offers the engine while it sleeps. A busy node never sleeps, so a waiter also wakes a task that
//! offers it and waits. It also offers it while a module's code on that thread has unlocked. In all cases no task runs
//! meanwhile, so the `Rc`s of the engine are used by one thread at a time.

use std::cell::{Cell, OnceCell, RefCell};
use std::ptr::NonNull;
use std::rc::Rc;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_engine::activity::Activity;
use seawall_engine::{Engine, host};
use seawall_runtime::Runtime;
use seawall_runtime::tokio::Tokio;

use crate::ffi::locked;
use crate::module::Module;
use crate::scope::{self, RELOCK, Scope, with_engine};
use crate::wake::{is_child, wake};

/// What the node's thread must call before and after it sleeps.
pub const SLEEP_HOOKS: [fn(); 2] = [before_sleep, after_sleep];

/// Which threads may take the engine.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Terms {
    All,
    /// Writes are paused, so only the threads of commands that read may.
    Readers,
    /// A callback on the node's thread waits for threads. They have its right to write, whatever else holds.
    Callback {
        is_admitted: bool,
    },
}

impl Terms {
    /// Those between two tasks of the node.
    fn of(engine: &Engine, now: Monotonic) -> Option<Terms> {
        if host::may_work(engine, now) {
            Some(Terms::All)
        } else {
            (host::may_answer(engine) && engine.may_run(Activity::ModuleRead, now)).then_some(Terms::Readers)
        }
    }

    fn admit_writes(self) -> bool {
        matches!(self, Terms::All | Terms::Callback { is_admitted: true })
    }
}

struct Lock {
    offered: Option<NonNull<Engine>>,
    terms: Terms,
    /// How often the offer may still be taken.
    turns: usize,
    is_held: bool,
    waiters: usize,
    /// The waiters that work for a command that only reads.
    readers: usize,
    is_node_waiting: bool,
}

// SAFETY: one thread at a time uses the offered engine, and the mutex orders them. `begin_hold` brings its thread-local state.
unsafe impl Send for Lock {}

static LOCK: Mutex<Lock> = Mutex::new(Lock {
    offered: None,
    terms: Terms::All,
    turns: 0,
    is_held: false,
    waiters: 0,
    readers: 0,
    is_node_waiting: false,
});
static FOR_THREADS: Condvar = Condvar::new();
static FOR_NODE: Condvar = Condvar::new();

thread_local! {
    static NODE: OnceCell<Rc<dyn AsRef<RefCell<Engine>>>> = const { OnceCell::new() };
    static IS_NODE: Cell<bool> = const { Cell::new(false) };
    /// How often this thread has taken the lock. The node's thread has it from the start.
    static DEPTH: Cell<u32> = const { Cell::new(0) };
}

impl Lock {
    fn is_free_for(&self, is_reader: bool) -> bool {
        self.turns > 0 && !self.is_held && (is_reader || self.terms != Terms::Readers)
    }

    /// The number of waiters that the terms allow.
    fn takers(&self) -> usize {
        if self.terms == Terms::Readers { self.readers } else { self.waiters }
    }
}

/// Lets any number of threads take the engine, until [`take_back`].
fn offer(engine: NonNull<Engine>, terms: Terms) {
    let mut lock = locked(&LOCK);
    (lock.offered, lock.terms, lock.turns) = (Some(engine), terms, usize::MAX);
    pass_on(lock);
}

/// Lets the next thread go on, or the node. The mutex is released first, so that they do not wake only to wait for it.
fn pass_on(lock: MutexGuard<'_, Lock>) {
    let has_taker = lock.is_free_for(true) && lock.takers() > 0;
    let (terms, is_node_waiting) = (lock.terms, lock.is_node_waiting);
    drop(lock);
    if has_taker && terms == Terms::Readers {
        FOR_THREADS.notify_all();
    } else if has_taker {
        FOR_THREADS.notify_one();
    } else if is_node_waiting {
        FOR_NODE.notify_one();
    }
}

/// Ends the offer, after at most `turns` further holds.
fn take_back(turns: fn(&Lock) -> usize) -> Option<NonNull<Engine>> {
    let mut lock = locked(&LOCK);
    (lock.turns, lock.is_node_waiting) = (lock.turns.min(turns(&lock)), true);
    let is_in_use = |lock: &mut Lock| lock.is_held || lock.turns > 0 && lock.takers() > 0;
    let mut lock = FOR_NODE.wait_while(lock, is_in_use).unwrap_or_else(PoisonError::into_inner);
    (lock.turns, lock.is_node_waiting) = (0, false);
    if lock.offered.is_some() && lock.takers() > 0 {
        wake();
    }
    lock.offered.take()
}

/// Must be called on the node's thread, before a module is loaded.
pub fn start() {
    IS_NODE.set(true);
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
    IS_NODE.get()
}

fn before_sleep() {
    let lendable = |engine: &mut Engine| Some((Terms::of(engine, Tokio::now())?, NonNull::from(engine)));
    if let Some((terms, engine)) = with_idle_engine(lendable).flatten() {
        offer(engine, terms);
    }
}

fn after_sleep() {
    take_back(|_| 0);
}

/// Gives each thread that waits one turn, as far as the state of the server allows.
pub fn lend(engine: &mut Engine, now: Monotonic) {
    let mut lock = locked(&LOCK);
    if lock.waiters > 0
        && let Some(terms) = Terms::of(engine, now)
    {
        (lock.offered, lock.terms) = (Some(engine.into()), terms);
        lock.turns = lock.takers();
        pass_on(lock);
        take_back(|lock| lock.turns);
    }
}

/// Lets threads have the engine while the node's thread waits for them within a write command.
pub fn lend_during(engine: &mut Engine, wait: impl FnOnce()) {
    offer(engine.into(), Terms::Callback { is_admitted: true });
    wait();
    take_back(Lock::takers);
}

pub fn is_held_here() -> bool {
    DEPTH.get() > 0
}

/// False if the patience has ended first. `is_reader` says that the thread works for a command that only reads.
pub fn acquire(module: Option<&'static Module>, is_reader: bool, patience: Duration) -> bool {
    if is_held_here() || is_child() {
        DEPTH.set(DEPTH.get() + 1);
        return true;
    }
    if is_node_thread() {
        lock_on_node();
        return true;
    }
    let Some((engine, terms)) = wait_for_turn(is_reader, patience) else { return false };
    // SAFETY: the node waits until `is_held` is cleared, and so do the other threads.
    unsafe { Scope::of(module, terms.admit_writes()).begin(engine) };
    DEPTH.set(1);
    with_engine(|engine, _| host::begin_hold(engine)).is_some()
}

fn wait_for_turn(is_reader: bool, patience: Duration) -> Option<(NonNull<Engine>, Terms)> {
    let mut lock = locked(&LOCK);
    (lock.waiters, lock.readers) = (lock.waiters + 1, lock.readers + usize::from(is_reader));
    if lock.turns == 0 {
        wake();
    }
    let (mut lock, _) = FOR_THREADS
        .wait_timeout_while(lock, patience, |it| !it.is_free_for(is_reader))
        .unwrap_or_else(PoisonError::into_inner);
    (lock.waiters, lock.readers) = (lock.waiters - 1, lock.readers - usize::from(is_reader));
    let engine = lock.offered.filter(|_| lock.is_free_for(is_reader))?;
    (lock.is_held, lock.turns) = (true, lock.turns - 1);
    Some((engine, lock.terms))
}

pub fn release() {
    if DEPTH.get() != 1 || is_child() {
        return DEPTH.set(DEPTH.get().saturating_sub(1));
    }
    scope::write_back();
    if is_node_thread() { unlock_on_node() } else { unlock_on_thread() }
}

fn unlock_on_thread() {
    let ended =
        with_engine(|engine, Scope { now, .. }| (host::end_hold(engine, now), Terms::of(engine, now.mono)));
    let Some((has_news, present_terms)) = ended else { return };
    Scope::end();
    DEPTH.set(0);
    let mut lock = locked(&LOCK);
    // The thread may have begun a pause.
    let is_offer_valid = matches!(lock.terms, Terms::Callback { .. }) || present_terms == Some(lock.terms);
    (lock.is_held, lock.turns) = (false, if is_offer_valid { lock.turns } else { 0 });
    pass_on(lock);
    if has_news || !is_offer_valid {
        wake();
    }
}

/// Modules unlock within a callback in order to join threads that need the lock. In a callback that has no engine, such
/// as one that saves a value, nothing can be lent.
fn unlock_on_node() {
    if let Some((engine, scope)) = scope::give_up_engine() {
        DEPTH.set(0);
        RELOCK.set(Some(lock_on_node));
        offer(engine, Terms::Callback { is_admitted: scope.is_admitted });
    }
}

fn lock_on_node() {
    RELOCK.set(None);
    DEPTH.set(1);
    if let Some(engine) = take_back(Lock::takers) {
        // SAFETY: it is the one that `unlock_on_node` has taken from this scope, and no thread has it any longer.
        unsafe { scope::regain_engine(engine) };
    }
}
