//! What a type saves to, and loads from.

use std::cell::{Cell, OnceCell, RefCell};
use std::ffi::c_int;

use seawall_data::dump::{Field, FieldIter, FieldList};
use seawall_data::types::module::Fields;

use super::server::log;
use crate::context::{Context, Purpose};
use crate::ffi::{Array, CText, Out, Status, Variadic, functions};
use crate::heap::Block;
use crate::module::{HANDLES_IO_ERRORS, Module};
use crate::text::{Held, Text};

functions! {
    SaveUnsigned => save_integer,
    SaveSigned => save_integer,
    SaveFloat => save_float,
    SaveDouble => save_double,
    SaveString => save_string,
    SaveStringBuffer => seawall_save_bytes,
    LoadUnsigned => load_integer,
    LoadSigned => load_integer,
    LoadFloat => load_float,
    LoadDouble => load_double,
    LoadString => seawall_load_string,
    LoadStringBuffer => load_bytes,
    IsIOError => has_failed,
    EmitAOF => emit_command,
    GetContextFromIO => context,
    GetKeyNameFromIO => key,
    GetDbIdFromIO => db,
    ; in C
    SaveLongDouble => seawall_c_save_long_double,
    LoadLongDouble => seawall_c_load_long_double,
    LogIOError => seawall_c_log_io_error,
}

/// The key that a callback is about, if there is one.
#[derive(Clone, Copy, Default)]
pub struct About<'a> {
    pub db: Option<usize>,
    pub key: Option<&'a Text>,
}

impl About<'_> {
    pub fn db_number(self) -> c_int {
        self.db.map_or(-1, |db| db as c_int)
    }
}

pub struct Io<'a> {
    module: &'static Module,
    about: About<'a>,
    write: RefCell<&'a mut dyn FnMut(Field<'_>)>,
    unread: RefCell<FieldIter<'a>>,
    has_failed: Cell<bool>,
    context: OnceCell<Context<'static>>,
}

impl<'a> Io<'a> {
    fn new(
        module: &'static Module,
        about: About<'a>,
        write: &'a mut dyn FnMut(Field<'_>),
        unread: FieldIter<'a>,
    ) -> Io<'a> {
        Io {
            module,
            about,
            write: write.into(),
            unread: unread.into(),
            has_failed: false.into(),
            context: OnceCell::new(),
        }
    }

    /// True if the callback has written anything.
    pub fn save(
        module: &'static Module,
        about: About<'_>,
        out: &mut Fields<'_>,
        callback: impl FnOnce(&Io),
    ) -> bool {
        let mut has_written = false;
        let mut write = |field: Field<'_>| {
            has_written = true;
            field.write(out);
        };
        callback(&Io::new(module, about, &mut write, FieldIter::default()));
        has_written
    }

    /// Also tells whether the callback has read exactly these fields.
    pub fn load<T>(
        module: &'static Module,
        about: About<'_>,
        fields: &FieldList,
        callback: impl FnOnce(&Io) -> T,
    ) -> (T, bool) {
        let ignore = &mut |_: Field<'_>| ();
        let io = Io::new(module, about, ignore, fields.iter());
        (callback(&io), !io.has_failed.get() && io.unread.borrow_mut().next().is_none())
    }

    #[inline]
    fn read<T>(&self, wanted: impl FnOnce(Field<'a>) -> Option<T>) -> Option<T> {
        let read = self.unread.borrow_mut().next().filter(|_| !self.has_failed.get()).and_then(wanted);
        self.has_failed.set(read.is_none());
        read
    }

    /// A module that does not expect errors gets an empty string, and its load fails when it returns.
    fn read_bytes(&self) -> Option<&'a [u8]> {
        let read = self.read(|field| if let Field::String(bytes) = field { Some(bytes) } else { None });
        read.or((!self.module.has(HANDLES_IO_ERRORS)).then_some(b""))
    }
}

extern "C" fn save_integer(io: &Io, number: u64) {
    io.write.borrow_mut()(Field::Integer(number));
}

extern "C" fn save_float(io: &Io, number: f32) {
    io.write.borrow_mut()(Field::Float(number));
}

extern "C" fn save_double(io: &Io, number: f64) {
    io.write.borrow_mut()(Field::Double(number));
}

extern "C" fn save_string(io: &Io, text: &Text) {
    io.write.borrow_mut()(Field::String(text.bytes()));
}

#[unsafe(no_mangle)]
extern "C" fn seawall_save_bytes(io: &Io, bytes: Array<u8>, length: usize) {
    io.write.borrow_mut()(Field::String(bytes.slice(length)));
}

extern "C" fn load_integer(io: &Io) -> u64 {
    io.read(|field| if let Field::Integer(number) = field { Some(number) } else { None }).unwrap_or(0)
}

extern "C" fn load_float(io: &Io) -> f32 {
    io.read(|field| if let Field::Float(number) = field { Some(number) } else { None }).unwrap_or(0.0)
}

extern "C" fn load_double(io: &Io) -> f64 {
    io.read(|field| if let Field::Double(number) = field { Some(number) } else { None }).unwrap_or(0.0)
}

#[unsafe(no_mangle)]
extern "C" fn seawall_load_string(io: &Io) -> Option<Held> {
    io.read_bytes().map(Held::new)
}

extern "C" fn load_bytes(io: &Io, length: Out<usize>) -> Block {
    io.read_bytes().inspect(|bytes| length.set(bytes.len())).map(Block::of).unwrap_or_default()
}

extern "C" fn has_failed(io: &Io) -> c_int {
    io.has_failed.get().into()
}

/// It is for the callback `aof_rewrite`, which never runs: the base of an AOF is an RDB file.
extern "C" fn emit_command(io: &Io) {
    io.has_failed.set(true);
}

extern "C" fn context<'i>(io: &'i Io) -> &'i Context<'static> {
    io.context.get_or_init(|| Context::new(Some(io.module), Purpose::Other, io.about.db.unwrap_or(0)))
}

extern "C" fn key<'a>(io: &Io<'a>) -> Option<&'a Text> {
    io.about.key
}

extern "C" fn db(io: &Io) -> c_int {
    io.about.db_number()
}

#[unsafe(no_mangle)]
extern "C" fn seawall_log_io_error(io: &Io, level: CText, format: CText, rest: Variadic) -> Status {
    log(Some(io.module), level, format, rest)
}
