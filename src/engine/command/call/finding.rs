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

use seawall_base::protocol::request::Request;

use crate::Engine;
use crate::command::table::CommandId;
use crate::command::value_use::ValueUse;
use crate::keys::compression::Compressing;
use crate::keys::expiry::is_due;
use crate::roles::regions::pending::update_key;

/// The command that looks a key up.
pub(super) type Reader<'c, 'a> = (&'c CommandId, &'c Request<'a>);

/// What a lookup has found, with the parts of the engine that its caller needs beside it.
pub(super) struct Found<'e, E> {
    pub entry: E,
    pub config: &'e Config,
    pub access: &'e Access,
    pub random: &'e mut ChaCha8Rng,
}

/// The entry of a key that has not expired, counted as a hit if `counts`. Otherwise it returns the engine, and whether
/// the key or one of its fields may have expired, or its value may be cold or is compressed.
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
    if database.needs_care(now_ms) {
        return Err((engine, true));
    }
    let Some(entry) = database.get(key) else { return Err((engine, false)) };
    if is_due(entry, now_ms) || entry.is_compressed() {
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
    (now, reader): (&Now, Reader<'_, '_>),
    now_ms: i64,
) -> Found<'e, Entry<'e>> {
    if engine.keyspace.databases[db].needs_care(now_ms) {
        prepare_write(engine, (db, *key), now, reader);
    }
    let mut is_prepared = false;
    loop {
        // SAFETY: if a result that borrows from this reference is returned, `engine` is not used again. Otherwise the
        // reference and all that comes from it are not used after `engine` is.
        let Engine { keyspace, config, access, random, .. } = unsafe { &mut *std::ptr::from_mut(engine) };
        match keyspace.databases[db].entry(key) {
            Entry::Occupied(occupied) if is_due(occupied.entry(), now_ms) => expire(engine, db, *key, now),
            Entry::Occupied(occupied) if occupied.entry().is_compressed() && !is_prepared => {
                let uses_value = engine.table.row(*reader.0).value_use.holds_for(reader.1);
                Compressing::of(engine)
                    .into_iter()
                    .for_each(|it| it.before_write(db, *key, uses_value, now_ms));
                is_prepared = true;
            }
            entry => return Found { entry, config, access, random },
        }
    }
}

#[cold]
fn expire(engine: &mut Engine, db: usize, key: Key<'_>, now: &Now) {
    engine.expire_before_write(db, &key, *now);
}

#[cold]
fn prepare_write(engine: &mut Engine, (db, key): (usize, Key<'_>), now: &Now, reader: Reader<'_, '_>) {
    update_key(engine, db, &key);
    if engine.keyspace.databases[db].fields_may_be_due(now.wall.millis()) {
        expire(engine, db, key, now);
    }
    fetch_if_needed(engine, (db, &key), now, reader);
}

/// Makes a key hot, unless it has expired or the command needs no value.
#[inline]
pub(super) fn fetch_if_needed(
    engine: &mut Engine,
    (db, key): (usize, &Key<'_>),
    now: &Now,
    (command, request): Reader<'_, '_>,
) {
    if engine.flex.is_some()
        && engine.table.row(*command).value_use.holds_for(request)
        && engine.keyspace.databases[db]
            .get(key)
            .is_some_and(|it| it.is_cold() && !is_due(it, now.wall.millis()))
    {
        if engine.table.row(*command).value_use == ValueUse::OneAtATime {
            crate::flex::batch::release_earlier_values(engine);
        }
        engine.fetch_blocking(db, key);
    }
}

/// [`to_read`] for a database that may have cold values. It returns the engine if anything is special about the key.
#[inline(always)]
pub(super) fn to_read_hot<'e>(
    engine: &'e mut Engine,
    (db, key): (usize, &Key<'_>),
    now_ms: i64,
    counts: bool,
) -> Result<Found<'e, EntryRef<'e>>, &'e mut Engine> {
    // SAFETY: as in `to_read`.
    let Engine { keyspace, config, access, random, stats, .. } = unsafe { &mut *std::ptr::from_mut(engine) };
    let entry =
        Some(&keyspace.databases[db]).filter(|it| !it.fields_may_be_due(now_ms)).and_then(|it| it.get(key));
    let Some(entry) = entry.filter(|it| !it.is_cold() && !it.is_compressed() && !is_due(*it, now_ms)) else {
        return Err(engine);
    };
    stats.keyspace_hits += u64::from(counts);
    Ok(Found { entry, config, access, random })
}

#[cfg(test)]
mod tests {
    use seawall_base::protocol::request::OwnedRequest;
    use seawall_base::time::{Monotonic, UnixTime};
    use seawall_data::keyspace::NewValue;

    use super::*;
    use crate::Identity;
    use crate::command::table::CommandTable;

    const EXPIRY_MS: i64 = 1000;

    fn write<'e>(engine: &'e mut Engine, key: &Key<'e>, now_ms: i64) -> Entry<'e> {
        let now = Now { mono: Monotonic(1), wall: UnixTime(now_ms * 1000) };
        let request = OwnedRequest::from_iter(["SET"]);
        to_write(engine, (0, key), (&now, (&0, &request.request())), now_ms).entry
    }

    fn engine_with_key() -> (Engine, Key<'static>) {
        let mut engine = Engine::new(Config::default(), CommandTable::default(), Identity::default(), 1);
        let key = engine.keyspace.hasher().key(b"key");
        let Entry::Vacant(vacant) = write(&mut engine, &key, 0) else { panic!("a new engine has no key") };
        vacant.insert(NewValue::Int(7), Some(EXPIRY_MS), 0);
        (engine, key)
    }

    #[test]
    fn a_reader_gets_the_entry_until_it_expires_and_then_the_engine() {
        let (mut engine, key) = engine_with_key();
        assert!(to_read(&mut engine, (0, &key), EXPIRY_MS, true).is_ok_and(|it| it.entry.key() == b"key"));
        assert!(
            to_read_hot(&mut engine, (0, &key), EXPIRY_MS, true).is_ok_and(|it| it.entry.key() == b"key")
        );
        let Err((engine, true)) = to_read(&mut engine, (0, &key), EXPIRY_MS + 1, true) else {
            panic!("found")
        };
        let Err(engine) = to_read_hot(engine, (0, &key), EXPIRY_MS + 1, true) else { panic!("found") };
        assert_eq!((engine.stats.keyspace_hits, engine.keyspace.databases[0].len()), (2, 1));
    }

    #[test]
    fn a_writer_replaces_an_expired_key() {
        let (mut engine, key) = engine_with_key();
        assert!(matches!(write(&mut engine, &key, EXPIRY_MS), Entry::Occupied(_)));
        let Entry::Vacant(vacant) = write(&mut engine, &key, EXPIRY_MS + 1) else { panic!("it has expired") };
        vacant.insert(NewValue::Int(8), None, 0);
        assert_eq!(engine.keyspace.databases[0].get(&key).map(|it| it.expiry()), Some(None));
        assert_eq!(engine.stats.expired_keys, 1);
    }
}
