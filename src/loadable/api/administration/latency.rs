//! A module reports a slow moment to LATENCY.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::time::Duration;

use crate::ffi::{CText, functions, locked};
use crate::scope::{now, with_engine};

functions! {
    LatencyAddSample => add,
}

/// The engine keeps the names of events for ever, so each is allocated once.
static NAMES: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());

extern "C" fn add(event: CText, ms: i64) {
    let (mut names, event) = (locked(&NAMES), event.string());
    let name = names.get(&*event).copied().unwrap_or_else(|| event.leak());
    names.insert(name);
    with_engine(|engine, _| engine.note_latency(name, Duration::from_millis(ms.max(0) as u64), now()));
}
