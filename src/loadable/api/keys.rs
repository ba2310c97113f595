//! An open key is a database and a name. It is looked up at each use, since entries move.

use std::any::Any;
use std::cell::Cell;
use std::ffi::c_int;

use seawall_base::protocol::request::OwnedRequest;
use seawall_data::flex::type_name;
use seawall_data::keyspace::{EntryRef, Key, Place};
use seawall_engine::{Call, Failure, LookupFlags, host};

use super::key_writes::{defers_signal, note_refusal};
use crate::context::{Context, Owner};
use crate::ffi::{Status, functions};
use crate::module::{Module, SIGNALS_CHANGES_ITSELF};
use crate::scope::{with_engine, write_back};
use crate::text::{Held, Text};

functions! {
    OpenKey => open,
    CloseKey => close,
    GetOpenKeyModesAll => all_modes,
    KeyExists => exists,
    KeyType => kind,
    DeleteKey => delete,
    UnlinkKey => delete,
    SignalModifiedKey => signal_change,
    GetKeyNameFromModuleKey => name,
    GetDbIdFromModuleKey => db,
}

pub const READ: c_int = 1;
pub const WRITE: c_int = 1 << 1;
const NO_TOUCH: c_int = 1 << 16;
const NO_EVENTS: c_int = 1 << 17;
const NO_STATISTICS: c_int = 1 << 18;
const NO_EXPIRY: c_int = 1 << 19;
const NO_EFFECTS: c_int = 1 << 20;
pub const SHOWS_EXPIRED: c_int = 1 << 21;

/// In the order of their numbers.
const KINDS: [&str; 8] = ["none", "string", "list", "hash", "set", "zset", "module", "stream"];
const MODULE_KIND: usize = 6;

pub struct OpenKey {
    pub owner: Owner,
    pub module: Option<&'static Module>,
    pub db: usize,
    pub name: Held,
    pub mode: c_int,
    place: Place,
    /// The cursor of a sorted set or a stream, or what keeps the copy of a string alive.
    attached: Cell<Option<Box<dyn Any>>>,
}

impl OpenKey {
    /// `None` without the engine.
    #[inline]
    pub fn new(context: &Context, name: &Text, mode: c_int) -> Option<OpenKey> {
        let place = with_engine(|engine, _| engine.keyspace.hasher().key(name.bytes()).place())?;
        Some(OpenKey {
            owner: Owner::of(context),
            module: context.module,
            db: context.db.get(),
            name: name.hold(),
            mode,
            place,
            attached: Cell::default(),
        })
    }

    #[inline]
    pub fn key(&self) -> Key<'_> {
        self.place.key(self.name.bytes())
    }

    pub fn is_writable(&self) -> bool {
        self.mode & WRITE != 0
    }

    pub fn attach(&self, state: impl Any) {
        self.attached.set(Some(Box::new(state)));
    }

    pub fn detach<S: Any>(&self) -> Option<Box<S>> {
        self.attached.take()?.downcast().map_err(|other| self.attached.set(Some(other))).ok()
    }

    pub fn with_attached<S: Any, T>(&self, work: impl FnOnce(&mut S) -> T) -> Option<T> {
        let mut state = self.detach::<S>()?;
        let result = work(&mut state);
        self.attached.set(Some(state));
        Some(result)
    }

    /// Shows the entry, which may be cold. `None` if there is none.
    #[inline]
    pub fn peek<T>(&self, look: impl FnOnce(EntryRef<'_>) -> Option<T>) -> Option<T> {
        with_engine(|engine, scope| {
            let shows_all = engine.is_applying() || self.mode & SHOWS_EXPIRED != 0;
            let entry = engine.keyspace.databases[self.db].get(&self.key())?;
            let is_alive = entry.expiry().is_none_or(|at_ms| shows_all || at_ms >= scope.now.wall.millis());
            (is_alive && !engine.is_slot_hidden(self.key().slot)).then(|| look(entry))?
        })?
    }

    /// Lends the lookups of a handler. `None` if it `writes` and may not.
    #[inline]
    pub fn with_call<T>(&self, writes: bool, work: impl FnOnce(&mut Call<'_>, &Key<'_>) -> T) -> Option<T> {
        with_engine(|engine, scope| {
            let (caller, names) = (scope.caller(self.module, self.db), [self.name.bytes()].into_iter());
            let may = !writes
                || self.is_writable()
                    && host::check_write(engine, caller, names, scope.now.mono)
                        .map_err(|refusal| note_refusal(scope, &refusal.failure()))
                        .is_ok();
            may.then(|| host::with_keys(engine, caller, writes, scope.now, |call| work(call, &self.key())))
        })?
    }

    /// Runs a command for this key, and returns its reply in RESP2. Each change of a built-in type goes this way, so that
    /// a group can log it.
    pub fn run(&self, command: &str, rest: &[&[u8]]) -> Result<Vec<u8>, Failure> {
        write_back();
        let request = OwnedRequest::from_iter([command.as_bytes(), self.name.bytes()].iter().chain(rest));
        let reply = with_engine(|engine, scope| {
            host::edit(engine, scope.caller(self.module, self.db), request.request(), scope.now)
                .inspect_err(|failure| note_refusal(scope, failure))
        });
        reply.unwrap_or(Err(Failure::fixed("ERR A module can't use keys here")))
    }

    #[inline]
    fn signal_change(&self) {
        if !defers_signal(self.db, &self.name) {
            with_engine(|engine, scope| engine.key_changed(self.db, &self.key(), scope.client));
        }
    }

    /// Expires and counts it as a command would. True if it exists.
    #[inline]
    fn look_up(&self) -> bool {
        let unless = |modes, flag| if self.mode & modes == 0 { flag } else { LookupFlags::NONE };
        let flags = unless(NO_TOUCH, LookupFlags::TOUCH)
            | unless(WRITE | NO_EVENTS, LookupFlags::KEYMISS)
            | unless(WRITE | NO_STATISTICS, LookupFlags::COUNT);
        if self.mode & (NO_EXPIRY | NO_EFFECTS | SHOWS_EXPIRED) != 0 {
            return self.peek(|_| Some(())).is_some();
        }
        self.with_call(false, |call, key| call.lookup(key, flags).0.is_some()) == Some(true)
    }
}

impl Drop for OpenKey {
    #[inline]
    fn drop(&mut self) {
        if self.is_writable() {
            write_back();
        }
        if self.is_writable() && !self.module.is_some_and(|module| module.has(SIGNALS_CHANGES_ITSELF)) {
            self.signal_change();
        }
    }
}

/// A missing key opens only for writing.
extern "C" fn open(context: &Context, name: &Text, mode: c_int) -> Option<Box<OpenKey>> {
    let key = OpenKey::new(context, name, mode).filter(|key| key.look_up() || key.is_writable())?;
    Some(key.owner.give(Box::new(key)))
}

extern "C" fn close(key: Option<Box<OpenKey>>) {
    key.into_iter().for_each(|key| _ = key.owner.take_back(&*key));
}

extern "C" fn all_modes() -> c_int {
    READ | WRITE | NO_TOUCH | NO_EVENTS | NO_STATISTICS | NO_EXPIRY | NO_EFFECTS | SHOWS_EXPIRED
}

extern "C" fn exists(context: &Context, name: &Text) -> c_int {
    OpenKey::new(context, name, READ | NO_TOUCH).is_some_and(|key| key.look_up()).into()
}

extern "C" fn kind(key: Option<&OpenKey>) -> c_int {
    let name = key.and_then(|key| key.peek(|entry| Some(type_name(entry))));
    name.map_or(0, |name| KINDS.iter().position(|kind| *kind == name).unwrap_or(MODULE_KIND)) as c_int
}

extern "C" fn delete(key: Option<&OpenKey>) -> Status {
    key.is_some_and(|key| key.is_writable() && key.run("DEL", &[]).is_ok()).into()
}

extern "C" fn signal_change(context: &Context, name: &Text) -> Status {
    OpenKey::new(context, name, READ).map(|key| key.signal_change()).into()
}

extern "C" fn name(key: Option<&OpenKey>) -> Option<&Text> {
    Some(&key?.name)
}

extern "C" fn db(key: Option<&OpenKey>) -> c_int {
    key.map_or(-1, |key| key.db as c_int)
}
