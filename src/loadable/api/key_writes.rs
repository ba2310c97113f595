//! What a callback's operations on keys leave for its end.

use std::cell::{Cell, RefCell};

use seawall_engine::{Engine, Failure};

use crate::lock;
use crate::scope::Scope;
use crate::text::{Held, Text};

thread_local! {
    static REFUSAL: Cell<Option<Box<Failure>>> = const { Cell::new(None) };
    static UNSIGNALLED: RefCell<Option<Vec<(usize, Held)>>> = const { RefCell::new(None) };
}

/// Modules seldom test the result of a write, and cannot see that of a string's copy. Their client must not get OK.
pub fn note_refusal(scope: Scope, failure: &Failure) {
    if scope.client.is_some() || !lock::is_node_thread() {
        REFUSAL.set(REFUSAL.take().or_else(|| Some(Box::new(failure.clone()))));
    }
}

/// Why the first write of this module's thread has failed, since the last call.
pub fn take_refusal() -> Option<Failure> {
    (!lock::is_node_thread()).then(|| REFUSAL.take())?.map(|failure| *failure)
}

/// Also returns why the first of the writes for a client has failed.
#[inline]
pub fn with_refusal<T>(work: impl FnOnce() -> T) -> (T, Option<Failure>) {
    let outer = REFUSAL.take();
    (work(), REFUSAL.replace(outer).map(|failure| *failure))
}

/// True if [`signal_if_served`] takes over the signal that this key has changed.
#[inline]
pub fn defers_signal(db: usize, name: &Text) -> bool {
    UNSIGNALLED.with_borrow_mut(|keys| keys.as_mut().map(|keys| keys.push((db, name.hold()))).is_some())
}

/// The callback of a client that waits for a key may open it for writing, and then go on waiting. If that counted as a
/// change, the callback would run again without end.
pub fn signal_if_served<T>(engine: &mut Engine, attempt: impl FnOnce(&mut Engine) -> (bool, T)) -> (bool, T) {
    let outer = UNSIGNALLED.replace(Some(Vec::new()));
    let (is_served, result) = attempt(engine);
    for (db, name) in UNSIGNALLED.replace(outer).filter(|_| is_served).unwrap_or_default() {
        engine.key_changed(db, &engine.keyspace.hasher().key(name.bytes()), None);
    }
    (is_served, result)
}
