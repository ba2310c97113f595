//! A module's value in the keyspace. Callbacks ask for its key, so it keeps that.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use seawall_data::dump::Opaque;
use seawall_data::keyspace::{EntryRef, Key, ObjectRef, Value};
use seawall_data::types::module::{DigestSum, Fields, ModuleValue, ValueType};
use seawall_engine::command::Arrival;
use seawall_engine::host::{Event, Stage};
use seawall_engine::{Call, Engine};

use super::digests::Digest;
use super::io::About;
use super::keys::OpenKey;
use super::types::{self, Methods, Type};
use crate::ffi::{Data, Out, Status, functions, locked};
use crate::text::Held;
use crate::wake::wake;

functions! {
    ModuleTypeSetValue => set,
    ModuleTypeReplaceValue => replace,
    ModuleTypeGetValue => get,
    ModuleTypeGetType => type_of,
}

/// A label for the contents of each database. It moves with SWAPDB and ends with a flush, which visit no value.
struct Labels {
    of_databases: BTreeMap<usize, u64>,
    last: u64,
}

static LABELS: Mutex<Labels> = Mutex::new(Labels { of_databases: BTreeMap::new(), last: 0 });
/// A value leaves its key in the middle of the engine, where its module could not call back.
static DEPARTED: Mutex<Vec<(Stored, Departure)>> = Mutex::new(Vec::new());
static HAS_DEPARTED: AtomicBool = AtomicBool::new(false);

/// How a value has left its key.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Departure {
    /// It lives on under another name, or in another database.
    Moved,
    Dropped,
}

fn label_of(db: usize) -> u64 {
    let Labels { of_databases, last } = &mut *locked(&LABELS);
    *last += 1;
    *of_databases.entry(db).or_insert(*last)
}

pub fn on_event(event: &Event) {
    match *event {
        Event::Flush { stage: Stage::Begun, db, .. } => {
            locked(&LABELS).of_databases.retain(|it, _| db.is_some_and(|db| db != *it))
        }
        Event::Swapped(a, b) => {
            let swapped = [(a, label_of(b)), (b, label_of(a))];
            locked(&LABELS).of_databases.extend(swapped);
        }
        _ => {}
    }
}

#[derive(Clone)]
struct Stored {
    of: &'static Type,
    value: Data,
    key: Held,
    label: u64,
}

impl Stored {
    fn about(&self) -> About<'_> {
        let db =
            locked(&LABELS).of_databases.iter().find(|(_, label)| **label == self.label).map(|(db, _)| *db);
        About { db, key: Some(&self.key) }
    }

    fn note_departure(&self, how: Departure) {
        locked(&DEPARTED).push((self.clone(), how));
        HAS_DEPARTED.store(true, Relaxed);
        wake();
    }

    /// As in Redis, a flush does not unlink.
    fn tell_departure(&self, how: Departure) {
        let (Methods { unlink, unlink_with_keys, free, .. }, about) = (&self.of.methods, self.about());
        match (about.db, unlink_with_keys, unlink) {
            (Some(_), Some(unlink), _) => unlink(&[about, About::default()], self.value),
            (Some(_), None, Some(unlink)) => unlink(&self.key, self.value),
            _ => {}
        }
        if let (Some(free), Departure::Dropped) = (free, how) {
            free(self.value);
        }
    }
}

/// A clone shares the value, so it is no snapshot.
#[derive(Clone)]
pub struct Foreign(Rc<RefCell<Stored>>);

impl Foreign {
    fn new(of: &'static Type, value: Data, db: usize, key: Held) -> Foreign {
        Foreign(Rc::new(Stored { of, value, key, label: label_of(db) }.into()))
    }

    fn of(entry: EntryRef<'_>) -> Option<&Foreign> {
        if let Value::Object(ObjectRef::Module(value)) = entry.plain_value()? { value.whole() } else { None }
    }

    pub fn copy(&self, (db, name): (usize, &[u8])) -> Option<Foreign> {
        let (stored, key) = (self.0.borrow(), Held::new(name));
        let copy = match stored.of.methods.copy_with_keys {
            Some(copy) => copy(&[stored.about(), About { db: Some(db), key: Some(&key) }], stored.value),
            None => stored.of.methods.copy?(&stored.key, &key, stored.value),
        };
        Some(Foreign::new(stored.of, copy.present()?, db, key))
    }

    pub fn can_be_saved(&self) -> bool {
        self.0.borrow().of.can_save()
    }

    pub fn reported_bytes(&self, samples: usize) -> usize {
        let stored = self.0.borrow();
        match stored.of.methods.size_with_keys {
            Some(size) => size(&[stored.about(), About::default()], stored.value, samples),
            None => stored.of.methods.size.map_or(0, |size| size(stored.value)),
        }
    }
}

impl Drop for Foreign {
    fn drop(&mut self) {
        if Rc::strong_count(&self.0) == 1 {
            self.0.borrow().note_departure(Departure::Dropped);
        }
    }
}

/// Calls `unlink` for the values that have left their keys, and `free` for those that the engine has dropped.
#[inline]
pub fn tell_departures(engine: &mut Engine) {
    if HAS_DEPARTED.load(Relaxed) {
        HAS_DEPARTED.store(false, Relaxed);
        let departed = std::mem::take(&mut *locked(&DEPARTED));
        for (stored, how) in departed {
            stored.of.scope().enter(engine, || stored.tell_departure(how));
        }
    }
}

impl std::fmt::Debug for Foreign {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.value_type().name)
    }
}

impl ModuleValue for Foreign {
    type Progress = ();

    fn value_type(&self) -> &'static ValueType {
        &self.0.borrow().of.value_type
    }

    fn encoding_version(&self) -> u16 {
        self.0.borrow().of.version
    }

    fn len(&self) -> usize {
        1
    }

    /// The heap of modules counts the rest.
    fn memory_bytes(&self) -> usize {
        size_of::<([usize; 2], RefCell<Stored>)>()
    }

    fn save(&self, (): &mut (), out: &mut Fields<'_>) -> bool {
        let stored = self.0.borrow();
        stored.of.save(stored.about(), stored.value, out);
        true
    }

    /// Equal values need not be saved alike, and saving may take seconds.
    fn fingerprint(&self, _: &mut dyn std::hash::Hasher) {}

    fn digest(&self, sum: &mut dyn DigestSum) {
        let stored = self.0.borrow();
        if let Some(digest) = stored.of.methods.digest {
            digest(&mut Digest { about: stored.about(), sum, sequence: Vec::new() }, stored.value);
        }
    }
}

pub fn read(engine: &mut Engine, (db, name): (usize, &[u8]), unread: &Opaque) -> Option<Foreign> {
    let (of, key) = (
        types::named(unread.value_type().name).filter(|_| db < engine.keyspace.databases.len())?,
        Held::new(name),
    );
    let load =
        || of.load(About { db: Some(db), key: Some(&key) }, &unread.fields, unread.encoding_version().into());
    Some(Foreign::new(of, of.scope().enter(engine, load)?, db, key))
}

pub fn on_arrival(call: &mut Call<'_>, db: usize, key: &Key<'_>, how: Arrival<'_>) {
    if let Some(mut stored) =
        call.engine.keyspace.databases[db].get(key).and_then(Foreign::of).map(|it| it.0.borrow_mut())
    {
        if matches!(how, Arrival::Renamed(_) | Arrival::Moved) {
            stored.note_departure(Departure::Moved);
        }
        (stored.key, stored.label) = (Held::new(key.bytes), label_of(db));
    }
}

#[inline]
fn with_stored<T>(key: Option<&OpenKey>, work: impl FnOnce(&mut Stored) -> Option<T>) -> Option<T> {
    key?.peek(|entry| work(&mut Foreign::of(entry)?.0.borrow_mut()))
}

extern "C" fn set(key: Option<&OpenKey>, of: &'static Type, value: Data) -> Status {
    let put = |call: &mut Call<'_>, key: &Key<'_>| {
        call.put(key, Foreign::new(of, value, call.db_index(), Held::new(key.bytes)));
    };
    key.and_then(|key| key.with_call(true, put)).into()
}

extern "C" fn replace(key: Option<&OpenKey>, of: &Type, value: Data, old: Out<Data>) -> Status {
    let swap = |stored: &mut Stored| {
        std::ptr::eq(stored.of, of).then(|| std::mem::replace(&mut stored.value, value))
    };
    old.set_some(with_stored(key.filter(|key| key.is_writable()), swap))
}

extern "C" fn get(key: Option<&OpenKey>) -> Data {
    with_stored(key, |stored| Some(stored.value)).unwrap_or_default()
}

extern "C" fn type_of(key: Option<&OpenKey>) -> Option<&'static Type> {
    with_stored(key, |stored| Some(stored.of))
}
