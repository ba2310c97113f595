//! Asks a primary whether it would accept a write, without making one.
//!
//! A server checks a command when a transaction queues it: memory, disk, replicas, slots and pauses. Redis tells of
//! a pause in no other way. The transaction is discarded. If a proxy ran the command all the same, it would fail,
//! because NX and XX exclude each other.

use std::time::{Duration, Instant};

use seawall_base::hash_slot::hash_slot;

use super::survey::Probe;
use crate::deployment::{Node, Session};
use crate::rights::Rights;

/// The most keys that are tried to find one in a slot of the node.
const KEYS_MAX: u32 = 1_000_000;
/// These errors are about the doctor's request, and say nothing of other writes.
const UNRELATED: [&str; 5] = ["ERR", "NOPERM", "NOAUTH", "MOVED", "ASK"];

/// A key that this primary serves.
pub fn key_at(primary: &Node) -> Option<String> {
    let mut keys = (0..KEYS_MAX).map(|number| format!("seawall-doctor:{number}"));
    if !primary.is_in_cluster() {
        return keys.next();
    }
    let own = primary.myself().filter(|own| !own.slots.is_empty())?;
    let is_served = |slot| own.slots.iter().any(|it| it.contains(&slot)) && !own.open_slots.contains(&slot);
    keys.find(|key| is_served(hash_slot(key.as_bytes())))
}

pub fn is_allowed(rights: &Rights, key: &str) -> bool {
    rights.may_run("multi") && rights.may_run("discard") && rights.may_set(key)
}

/// `timeout` is that of the session.
pub fn run(session: &mut Session, key: &str, timeout: Duration) -> Probe {
    let known = session.node.denied.len();
    let probe = session.ask(&["MULTI"]).map_or(Probe::Untried, |_| queue_and_discard(session, key, timeout));
    session.node.denied.truncate(known);
    probe
}

fn queue_and_discard(session: &mut Session, key: &str, timeout: Duration) -> Probe {
    let began = Instant::now();
    let probe = match (session.ask(&["SET", key, "", "NX", "XX"]), session.node.denied.last()) {
        (Some(_), _) => Probe::Accepted,
        (None, Some(denied)) if is_refusal(&denied.error) => Probe::Refused(denied.error.clone()),
        // The system's timer may end a little early.
        _ if began.elapsed() >= timeout.mul_f32(0.9) => Probe::TimedOut,
        _ => Probe::Untried,
    };
    session.ask(&["DISCARD"]);
    probe
}

/// A server's error begins with a code in capitals. That of a failed connection does not.
fn is_refusal(error: &str) -> bool {
    let code = error.split(' ').next().unwrap_or_default();
    code.bytes().all(|letter| letter.is_ascii_uppercase()) && !UNRELATED.contains(&code)
}
