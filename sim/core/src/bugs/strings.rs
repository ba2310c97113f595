//! Injected bugs in commands on strings. Their state belongs to the run's thread.

use std::cell::RefCell;
use std::time::Duration;

use seawall_data::keyspace::{Entry, Expiry, NewValue};
use seawall_engine::command::Handler;
use seawall_engine::{Call, Failure, LookupFlags};
use seawall_runtime::Monotonic;

use super::sound;

pub(super) const REPLY_BEFORE_WRITE: &[(&str, Handler)] = &[("set", set_later), ("get", get_applied)];
pub(super) const LOST_INCREMENT: &[(&str, Handler)] = &[("incr", incr_forgotten)];
pub(super) const STALE_READ: &[(&str, Handler)] = &[("set", set_remembered), ("get", get_stale)];
pub(super) const NIL_BEFORE_DEL: &[(&str, Handler)] = &[("get", get_without_deleting)];

/// How long a write is answered but not applied.
const DELAY: Duration = Duration::from_millis(4);
/// How long after an overwrite the old value may be returned.
const STALE_FOR: Duration = Duration::from_millis(20);
/// One increment in this number is lost, on average.
const LOST_ONE_IN: u64 = 100;
/// One read in this number returns the old value within that time, on average.
const STALE_ONE_IN: u64 = 4;

/// The value of a key before or after a write, and when that was noted.
struct Note {
    at: Monotonic,
    key: Vec<u8>,
    value: Option<Vec<u8>>,
}

thread_local!(static NOTES: RefCell<Vec<Note>> = const { RefCell::new(Vec::new()) });

fn set_later(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.len() != 3 {
        return sound("set")(call);
    }
    apply(call, Duration::ZERO);
    let note = Note { at: call.now.mono, key: call.arg(1).to_vec(), value: Some(call.arg(2).to_vec()) };
    NOTES.with_borrow_mut(|notes| notes.push(note));
    call.reply.ok();
    Ok(())
}

fn get_applied(call: &mut Call<'_>) -> Result<(), Failure> {
    apply(call, DELAY);
    sound("get")(call)
}

/// Applies the noted writes that are at least this old.
fn apply(call: &mut Call<'_>, age: Duration) {
    let now = call.now.mono;
    let due = NOTES.with_borrow_mut(|notes| {
        let (due, later) = std::mem::take(notes).into_iter().partition(|note| now - note.at >= age);
        *notes = later;
        due
    });
    let due: Vec<Note> = due;
    for Note { key, value, .. } in due {
        let key = call.engine.keyspace.hasher().key(&key);
        let value = NewValue::Bytes(value.as_deref().unwrap_or_default());
        let clock = call.new_clock();
        match call.engine.keyspace.databases[0].entry(&key) {
            Entry::Occupied(mut occupied) => drop(occupied.set(value, Expiry::Clear)),
            Entry::Vacant(vacant) => vacant.insert(value, None, clock),
        };
    }
}

fn incr_forgotten(call: &mut Call<'_>) -> Result<(), Failure> {
    if !call.engine.random().is_multiple_of(LOST_ONE_IN) {
        return sound("incr")(call);
    }
    let value = current(call).and_then(|text| String::from_utf8(text).ok()?.parse::<i64>().ok());
    call.reply.integer(value.unwrap_or(0) + 1);
    Ok(())
}

fn set_remembered(call: &mut Call<'_>) -> Result<(), Failure> {
    let note = Note { at: call.now.mono, key: call.arg(1).to_vec(), value: current(call) };
    NOTES.with_borrow_mut(|notes| {
        notes.retain(|old| old.key != note.key);
        notes.push(note);
    });
    sound("set")(call)
}

fn get_stale(call: &mut Call<'_>) -> Result<(), Failure> {
    let (now, key) = (call.now.mono, call.arg(1));
    let fresh = |note: &&Note| note.key == key && now - note.at < STALE_FOR;
    let before = NOTES.with_borrow(|notes| notes.iter().find(fresh).and_then(|note| note.value.clone()));
    match before {
        Some(value) if call.engine.random().is_multiple_of(STALE_ONE_IN) => {
            call.reply.bulk(&value);
            Ok(())
        }
        _ => sound("get")(call),
    }
}

fn get_without_deleting(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(1);
    let expiry = call.db().get(&key).and_then(|entry| entry.expiry());
    if expiry.is_none_or(|at| at >= call.now.wall.millis()) {
        return sound("get")(call);
    }
    call.reply.null();
    Ok(())
}

/// The current value of the command's key.
fn current(call: &mut Call<'_>) -> Option<Vec<u8>> {
    let key = call.key(1);
    let (entry, _) = call.lookup(&key, LookupFlags::NONE);
    entry.map(|entry| {
        let mut text = Vec::new();
        entry.value().write_to(&mut text);
        text
    })
}
