//! Scans of a database and of a key. Each step copies a bucket before it calls the module, which may then change data.

use std::ffi::c_int;

use seawall_base::text::float::DoubleText;
use seawall_data::keyspace::set::Live;
use seawall_data::types::{ObjectRef, Value};

use super::access::{attempt, held};
use super::hashes::time_of_fields;
use crate::api::keys::{OpenKey, READ};
use crate::context::Context;
use crate::ffi::{Data, Errno, functions};
use crate::text::{Held, Text};

functions! {
    ScanCursorCreate => create,
    ScanCursorRestart => restart,
    ScanCursorDestroy => destroy,
    Scan => scan,
    ScanKey => scan_key,
}

/// `None` when the scan is complete.
struct Cursor(std::cell::Cell<Option<u64>>);

type OnKey = extern "C" fn(&Context, &Text, &OpenKey, Data);
type OnElement = extern "C" fn(Option<&OpenKey>, &Text, Option<&Text>, Data);

impl Cursor {
    /// `collect` returns the next position. The result is 1 if there is more.
    fn step<T>(&self, collect: impl FnOnce(u64, &mut Vec<T>) -> Option<u64>, visit: impl FnMut(T)) -> c_int {
        let mut found = Vec::new();
        let next = attempt(|| collect(self.0.get().ok_or(Errno::ENOENT)?, &mut found).ok_or(Errno::EINVAL));
        let Some(next) = next else { return 0 };
        found.into_iter().for_each(visit);
        self.0.set((next != 0).then_some(next));
        Errno::clear();
        (next != 0).into()
    }
}

extern "C" fn create() -> Box<Cursor> {
    Box::new(Cursor(Some(0).into()))
}

extern "C" fn restart(cursor: &Cursor) {
    cursor.0.set(Some(0));
}

extern "C" fn destroy(_: Option<Box<Cursor>>) {}

/// A cold key is fetched only if the module reads its value.
extern "C" fn scan(context: &Context, cursor: &Cursor, callback: OnKey, data: Data) -> c_int {
    let collect = |position, names: &mut Vec<Held>| {
        context.with_engine(|engine, caller, _| {
            engine.keyspace.databases[caller.db].scan(position, |entry| names.push(Held::new(entry.key())))
        })
    };
    cursor.step(collect, |name| {
        if let Some(key) = OpenKey::new(context, &name, READ).filter(|key| key.type_name() != "none") {
            callback(context, &name, &key, data);
        }
    })
}

fn elements(key: &OpenKey, position: u64, found: &mut Vec<(Held, Option<Held>)>) -> Option<u64> {
    let now_ms = time_of_fields(key);
    key.read(|value| match value {
        Value::Object(ObjectRef::Set(set)) => {
            Some(Live::at(set, now_ms).scan(position, |member| found.push((held(member), None))))
        }
        Value::Object(ObjectRef::Hash(hash)) => {
            Some(hash.scan(position, now_ms, |field| found.push((held(field.name), Some(held(field.value))))))
        }
        Value::Object(ObjectRef::SortedSet(set)) => Some(set.scan(position, |element| {
            found.push((held(element.member), Some(Held::new(&*DoubleText::of(element.score)))));
        })),
        _ => None,
    })
}

extern "C" fn scan_key(key: Option<&OpenKey>, cursor: &Cursor, callback: OnElement, data: Data) -> c_int {
    cursor.step(
        |position, found| elements(key?, position, found),
        |(name, value)| callback(key, &name, value.as_deref(), data),
    )
}
