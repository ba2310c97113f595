//! Finds a key with one lookup, although it may turn out to have expired.
//!
//! A function that returns a borrowed entry in one branch may not use the engine in another, as far as the borrow
//! checker sees (problem case 3 of RFC 2094). But removing an expired key needs all of the engine. Without `unsafe`,
//! every key of a database with expiries would have to be looked up twice.
#![allow(unsafe_code)]

use rand_chacha::ChaCha8Rng;
use seawall_base::time::Now;
use seawall_config::Config;
use seawall_data::keyspace::{Access, Entry, EntryRef, Key};

use crate::Engine;
use crate::keys::expiry::is_due;

/// What a lookup has found, with the parts of the engine that its caller needs beside it.
pub(super) struct Found<'e, E> {
    pub entry: E,
    pub config: &'e Config,
    pub access: &'e Access,
    pub random: &'e mut ChaCha8Rng,
}

/// The entry of a key that has not expired, counted as a hit if `counts`. Otherwise it returns the engine, and whether
/// the key or one of its fields may have expired.
#[inline(always)]
pub(super) fn to_read<'e>(
    engine: &'e mut Engine,
    (db, key): (usize, &Key<'_>),
    now_ms: i64,
    counts: bool,
) -> Result<Found<'e, EntryRef<'e>>, (&'e mut Engine, bool)> {
    // SAFETY: either a result that borrows from this reference is returned, or `engine` is: never both. The reference
    // and all that comes from it are not used after `engine` is used again.
    let Engine { keyspace, config, access, random, stats, .. } = unsafe { &mut *std::ptr::from_mut(engine) };
    let database = &keyspace.databases[db];
    if database.fields_may_be_due(now_ms) {
        return Err((engine, true));
    }
    let Some(entry) = database.get(key) else { return Err((engine, false)) };
    if is_due(entry, now_ms) {
        return Err((engine, true));
    }
    stats.keyspace_hits += u64::from(counts);
    Ok(Found { entry, config, access, random })
}

/// The entry of a key, to change it. If it has expired it is removed first, also where readers only hide it.
#[inline(always)]
pub(super) fn to_write<'e>(
    engine: &'e mut Engine,
    (db, key): (usize, &Key<'e>),
    now: &Now,
    now_ms: i64,
) -> Found<'e, Entry<'e>> {
    if engine.keyspace.databases[db].fields_may_be_due(now_ms) {
        expire(engine, db, *key, now);
    }
    loop {
        // SAFETY: if a result that borrows from this reference is returned, `engine` is not used again. Otherwise the
        // reference and all that comes from it are not used after `engine` is.
        let Engine { keyspace, config, access, random, .. } = unsafe { &mut *std::ptr::from_mut(engine) };
        match keyspace.databases[db].entry(key) {
            Entry::Occupied(occupied) if is_due(occupied.entry(), now_ms) => {}
            entry => return Found { entry, config, access, random },
        }
        expire(engine, db, *key, now);
    }
}

#[cold]
fn expire(engine: &mut Engine, db: usize, key: Key<'_>, now: &Now) {
    engine.expire_before_write(db, &key, *now);
}
