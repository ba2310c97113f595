//! RENAME, COPY and MOVE: they give a value another key or another database.

use seawall_data::flex::type_name;
use seawall_data::keyspace::{Entry, Expiry, Key, NewValue};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::host;
use seawall_engine::key_flags::{ACCESS, DELETE, INSERT, OW, RO, RW, UPDATE};
use seawall_engine::module::Arrival;
use seawall_engine::{Call, Class, Failure, LookupFlags};

const BASE: Command =
    Command { group: Group::Generic, categories: &[Category::Keyspace], ..Command::DEFAULT };

pub(super) const RENAME: Command = Command {
    name: "rename",
    arity: 3,
    flags: &[Flag::Write],
    keys: &[KeySpec::one(1, &[RW, ACCESS, DELETE]), KeySpec::one(2, &[OW, UPDATE])],
    summary: "Renames a key, replacing any key that has the new name.",
    syntax: "key newkey",
    handler: rename,
    ..BASE
};

fn rename(call: &mut Call<'_>) -> Result<(), Failure> {
    give_name(call, true)?;
    call.reply.ok();
    Ok(())
}

pub(super) const RENAMENX: Command = Command {
    name: "renamenx",
    arity: 3,
    flags: &[Flag::Write, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, ACCESS, DELETE]), KeySpec::one(2, &[OW, INSERT])],
    summary: "Renames a key if no key has the new name.",
    syntax: "key newkey",
    handler: renamenx,
    ..BASE
};

fn renamenx(call: &mut Call<'_>) -> Result<(), Failure> {
    let renamed = give_name(call, false)?;
    call.reply.integer(i64::from(renamed));
    Ok(())
}

/// Renames the key in argument 1 to argument 2. Returns `false`, and changes nothing, if the new key exists
/// and `overwrite` is not set.
fn give_name(call: &mut Call<'_>, overwrite: bool) -> Result<bool, Failure> {
    let (from, to) = (call.key(1), call.key(2));
    if call.lookup(&from, LookupFlags::NONE).0.is_none() {
        return Err(Failure::NO_SUCH_KEY);
    }
    if from.bytes == to.bytes {
        call.note_access(&from);
        return Ok(overwrite);
    }
    if call.lookup(&to, LookupFlags::NONE).0.is_some() && !overwrite {
        call.note_access(&from);
        call.note_access(&to);
        return Ok(false);
    }
    let changes_type = changes_type(call, &from, call.db_index(), &to);
    let is_blessed = call.database().is_blessed(from.bytes);
    let Entry::Occupied(entry) = call.entry(&from) else { return Err(Failure::NO_SUCH_KEY) };
    let entry = entry.remove();
    let old = call.db().insert_removed(&to, entry);
    call.engine.discard(old);
    call.keep_blessing(call.db_index(), &to, is_blessed);
    call.arrived(call.db_index(), &to, Arrival::Renamed(&from));
    call.event(Class::New, "new", &to);
    call.changed(Class::Generic, "rename_from", &from);
    call.engine.key_changed(call.db_index(), &to, Some(call.client));
    call.event(Class::Generic, "rename_to", &to);
    if let Some(changes_type) = changes_type {
        call.overwritten(call.db_index(), &to, changes_type);
    }
    Ok(true)
}

/// Whether the target has another type than the source. `None` if one of them does not exist.
fn changes_type(call: &mut Call<'_>, from: &Key<'_>, db: usize, to: &Key<'_>) -> Option<bool> {
    let old = type_name(call.lookup_in(db, to, LookupFlags::NONE).0?);
    Some(old != type_name(call.lookup(from, LookupFlags::NONE).0?))
}

pub(super) const COPY: Command = Command {
    name: "copy",
    arity: -3,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::one(1, &[RO, ACCESS]), KeySpec::one(2, &[OW, UPDATE])],
    since: "6.2.0",
    summary: "Copies a key, optionally to another database.",
    complexity: "O(N) with the number of elements; O(1) for strings",
    syntax: "source destination [DB destination-db] [REPLACE]",
    handler: copy,
    ..BASE
};

fn copy(call: &mut Call<'_>) -> Result<(), Failure> {
    let (db, replace) = copy_options(call)?;
    let (from, to) = (call.key(1), call.key(2));
    if db == call.db_index() && from.bytes == to.bytes {
        return Err(SAME_PLACE);
    }
    let found = call.read(&from).0.is_some();
    let changes_type = found.then(|| changes_type(call, &from, db, &to)).flatten();
    let may_copy = found && (call.lookup_in(db, &to, LookupFlags::NONE).0.is_none() || replace);
    if may_copy {
        seawall_engine::flex::check_room_for_copy(call, &from)?;
    }
    let copied = may_copy && copy_entry(call, &from, db, &to)?;
    if copied {
        call.event_in(db, Class::New, "new", &to);
        call.changed_in(db, Class::Generic, "copy_to", &to);
        if let Some(changes_type) = changes_type {
            call.overwritten(db, &to, changes_type);
        }
    } else if found {
        call.note_access_in(db, &to);
    }
    call.reply.integer(i64::from(copied));
    Ok(())
}

const SAME_PLACE: Failure = Failure::fixed("ERR source and destination objects are the same");

/// Parses the options of COPY: the target database, and whether to overwrite an existing key.
fn copy_options(call: &Call<'_>) -> Result<(usize, bool), Failure> {
    let (mut db, mut replace) = (call.db_index(), false);
    let mut i = 3;
    while i < call.len() {
        if call.arg_is(i, "replace") {
            replace = true;
        } else if call.arg_is(i, "db") && i + 1 < call.len() {
            i += 1;
            db = database(call, i)?;
        } else {
            return Err(Failure::SYNTAX);
        }
        i += 1;
    }
    Ok((db, replace))
}

/// Parses argument `i` as the index of an existing database.
fn database(call: &Call<'_>, i: usize) -> Result<usize, Failure> {
    let number = i32::try_from(call.integer(i)?).map_err(|_| {
        Failure::fixed("ERR value is out of range, value must between -2147483648 and 2147483647")
    })?;
    let exists = |db: &usize| *db < call.database_count();
    if number != 0 {
        call.refuse_with_one_database("ERR Copying to another database is not allowed in cluster mode")?;
    }
    let db = usize::try_from(number).ok().filter(exists).ok_or(Failure::DB_INDEX)?;
    // The key of the other database may be at the other node.
    if db != call.db_index() && call.is_slot_open(call.key(1).slot) && !call.is_applying() {
        return Err(Failure::fixed("TRYAGAIN Multiple keys request during rehashing of slot"));
    }
    Ok(db)
}

fn copy_entry(call: &mut Call<'_>, from: &Key<'_>, db: usize, to: &Key<'_>) -> Result<bool, Failure> {
    let (clock, of_module) = (call.new_clock(), host::copy(call, from, (db, to.bytes))?);
    let Some(copy) = call.db().get(from).map(|entry| entry.to_owned()) else { return Ok(false) };
    copy.entry().set_clock(clock);
    let old = call.insert_in(db, to, copy);
    call.engine.discard(old);
    if let Some(object) = of_module {
        call.in_database(db, |call| {
            if let Entry::Occupied(mut entry) = call.db().entry(to) {
                drop(entry.set(NewValue::Object(object), Expiry::Keep));
            }
        });
    }
    host::separate_copy(call, db, to);
    let is_blessed = call.database().is_blessed(from.bytes);
    call.keep_blessing(db, to, is_blessed);
    call.arrived(db, to, Arrival::Copied);
    Ok(true)
}

pub(super) const MOVE: Command = Command {
    name: "move",
    arity: 3,
    flags: &[Flag::Write, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, ACCESS, UPDATE])],
    summary: "Moves a key to another database, if the key does not exist there.",
    syntax: "key db",
    handler: move_to,
    ..BASE
};

fn move_to(call: &mut Call<'_>) -> Result<(), Failure> {
    call.refuse_with_one_database("ERR MOVE is not allowed in cluster mode")?;
    let (key, db) = (call.key(1), database(call, 2)?);
    if db == call.db_index() {
        return Err(SAME_PLACE);
    }
    let moves = call.lookup(&key, LookupFlags::NONE).0.is_some()
        && call.lookup_in(db, &key, LookupFlags::NONE).0.is_none();
    let is_blessed = call.database().is_blessed(key.bytes);
    if let (true, Entry::Occupied(entry)) = (moves, call.entry(&key)) {
        let entry = entry.remove();
        let old = call.insert_in(db, &key, entry);
        call.engine.discard(old);
        call.keep_blessing(db, &key, is_blessed);
        call.arrived(db, &key, Arrival::Moved);
        call.event_in(db, Class::New, "new", &key);
        call.changed(Class::Generic, "move_from", &key);
        call.changed_in(db, Class::Generic, "move_to", &key);
    }
    call.reply.integer(i64::from(moves));
    Ok(())
}
