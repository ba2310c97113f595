//! Reading the values of modules' types, and what surrounds their fields.

use std::sync::{Mutex, PoisonError};

use std::borrow::Cow;
use std::fmt::Debug;

use super::decompressing::{Decompressing, portion_bytes};
use super::limits::Limits;
use super::opaque::Opaque;
use super::reader::{LongStrings, Reader};
use super::writer::{COMPRESSED, Writer};
use crate::types::HashKey;
use crate::types::module::{Fields, Framing, Module, Piece, ValueType, tag};

/// The characters of a module's name, which are stored in six bits each.
pub(crate) const LETTERS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
const VERSION_BITS: u32 = 10;

/// How the values of a type are read.
#[derive(Debug)]
pub struct TypeLoader {
    /// The type.
    pub value_type: &'static ValueType,
    /// Prepares to read a value in this version of the encoding. `None` if it is not supported.
    pub begin: fn(u16) -> Option<Box<dyn ValueBuilder>>,
}

/// A value whose fields are being read. The bytes may come from anywhere: a builder checks every count and size, never
/// panics, and takes memory only in proportion to what it has read.
pub trait ValueBuilder: Debug {
    /// Reads as far as the bytes go, and returns the value when it is complete. Otherwise [`Reader::fault`] says
    /// whether it is called again with more bytes, from where it has left the reader.
    ///
    /// So a builder reads in small units with [`Reader::whole`], and keeps those that it has. If a unit were as large
    /// as the value, it would be read again for each arriving chunk.
    fn go_on(&mut self, from: &mut Reader<'_>) -> Option<Module>;

    /// Gives it the server's secret before anything is read, for hash tables over names that users choose.
    fn set_hash_key(&mut self, key: HashKey) {
        let _ = key;
    }

    /// Tells it its type before anything is read, for a builder that serves several.
    #[doc(hidden)]
    fn set_type(&mut self, value_type: &'static ValueType) {
        let _ = value_type;
    }
}

/// The loaders of a server. It is copied with [`Limits`], so it only refers to its list.
#[derive(Clone, Copy, Debug, Default)]
pub struct TypeLoaders {
    list: &'static [&'static TypeLoader],
    takes_unknown: bool,
}

/// The loaders that were made for unknown types. They are never freed, so a file may name only a limited number.
static UNKNOWN: Mutex<Vec<&TypeLoader>> = Mutex::new(Vec::new());
const UNKNOWN_MAX: usize = 256;

#[cold]
fn loader_of_unknown(id: ModuleId) -> Option<&'static TypeLoader> {
    let (mut made, name) = (UNKNOWN.lock().unwrap_or_else(PoisonError::into_inner), id.name());
    let found = made.iter().copied().find(|it| it.value_type.name == name);
    if found.is_some() || made.len() == UNKNOWN_MAX {
        return found;
    }
    let value_type = Box::leak(Box::new(ValueType::of_module(name.leak())));
    made.push(Box::leak(Box::new(Opaque::loader(value_type))));
    made.last().copied()
}

/// Whether this process has read values of the type only through [`TypeLoaders::with_unknown`].
#[doc(hidden)]
pub fn is_unknown_type(name: &str) -> bool {
    UNKNOWN.lock().unwrap_or_else(PoisonError::into_inner).iter().any(|it| it.value_type.name == name)
}

/// A list that lives as long as the process. Equal lists are kept once, however many command tables are made.
fn interned(list: Vec<&'static TypeLoader>) -> &'static [&'static TypeLoader] {
    static LISTS: Mutex<Vec<&[&TypeLoader]>> = Mutex::new(Vec::new());
    let mut lists = LISTS.lock().unwrap_or_else(PoisonError::into_inner);
    let address = |loader: &&TypeLoader| std::ptr::from_ref(*loader);
    let known = lists.iter().copied().find(|known| known.iter().map(address).eq(list.iter().map(address)));
    known.unwrap_or_else(|| {
        lists.push(list.leak());
        lists[lists.len() - 1]
    })
}

impl TypeLoaders {
    /// Adds a loader. It replaces an earlier one of its type.
    pub fn add(&mut self, loader: &'static TypeLoader) {
        let others = self.list.iter().copied().filter(|it| it.value_type != loader.value_type);
        self.list = interned(others.chain([loader]).collect());
    }

    /// Reads the values of all other types as [`Opaque`]. This is for tools: a server must refuse them.
    #[doc(hidden)]
    pub fn with_unknown(self) -> TypeLoaders {
        TypeLoaders { takes_unknown: true, ..self }
    }

    /// The types that can be read.
    pub fn types(&self) -> impl Iterator<Item = &'static ValueType> {
        self.list.iter().map(|loader| loader.value_type)
    }

    /// The type of the value whose payload begins with these bytes, if it is one of these. Ten bytes are enough.
    pub fn type_of_payload(&self, start: &[u8]) -> Option<&'static ValueType> {
        let loader = match start.split_first()? {
            (code, id) if *code == super::Form::Module.code() => {
                self.of_id(ModuleId(Reader::new(id).length()?))
            }
            (code, _) => self.of_form(*code),
        };
        Some(loader?.value_type)
    }

    fn find(&self, is_wanted: impl Fn(&ValueType) -> bool) -> Option<&'static TypeLoader> {
        self.list.iter().copied().find(|loader| is_wanted(loader.value_type))
    }

    /// The loader for a format that is built into Redis or Valkey.
    pub(crate) fn of_form(&self, code: u8) -> Option<&'static TypeLoader> {
        self.find(|it| matches!(it.framing, Framing::Own { form, .. } if form == code))
    }

    pub(crate) fn of_id(&self, id: ModuleId) -> Option<&'static TypeLoader> {
        self.find(|it| it.framing == Framing::Module && it.name.as_bytes() == id.letters())
            .or_else(|| self.takes_unknown.then(|| loader_of_unknown(id))?)
    }
}

/// The name of a module's type and the version of its encoding: nine characters of six bits each, above ten bits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ModuleId(pub u64);

impl ModuleId {
    fn new(name: &str, version: u16) -> ModuleId {
        let place = |letter| LETTERS.iter().position(|it| *it == letter).unwrap_or_default() as u64;
        let name = name.bytes().fold(0, |bits, letter| bits << 6 | place(letter));
        ModuleId(name << VERSION_BITS | u64::from(version))
    }

    fn letters(self) -> [u8; 9] {
        std::array::from_fn(|at| LETTERS[(self.0 >> VERSION_BITS >> (6 * (8 - at)) & 63) as usize])
    }

    pub fn name(self) -> String {
        self.letters().map(char::from).iter().collect()
    }

    pub fn version(self) -> u16 {
        (self.0 & ((1 << VERSION_BITS) - 1)) as u16
    }
}

/// Data of a module that belongs to no key.
#[doc(hidden)]
pub struct ModuleAux<'a> {
    /// The name of the module's type.
    pub type_name: String,
    /// The version of its encoding.
    pub version: u16,
    /// Whether its module has meant it to stand before the keys of its file.
    pub is_before_keys: bool,
    /// Its fields, and the tag for their end.
    pub fields: Reader<'a>,
}

impl ModuleAux<'_> {
    /// A loader that keeps such data returns it as an AUX field of this name.
    pub const NAME: &'static [u8] = b"module-aux";
    const BEFORE_KEYS: u64 = 1;
    const AFTER_KEYS: u64 = 2;

    /// Reads what follows the opcode.
    pub fn parse(bytes: &[u8]) -> Option<ModuleAux<'_>> {
        let mut fields = Reader::new(bytes);
        let (id, is_before_keys) = (ModuleId(fields.length()?), fields.unsigned()? == Self::BEFORE_KEYS);
        Some(ModuleAux { type_name: id.name(), version: id.version(), is_before_keys, fields })
    }

    /// What follows the opcode. Readers go by `is_before_keys`, wherever the data stand.
    pub fn encode(
        type_name: &str,
        version: u16,
        is_before_keys: bool,
        write: impl FnOnce(&mut Fields<'_>),
    ) -> Vec<u8> {
        let mut out = Writer::new(Vec::new(), false);
        out.length(ModuleId::new(type_name, version).0);
        let mut add = |piece: Piece<'_>| write_piece(&mut out, true, piece);
        let mut fields = Fields::new(&mut add);
        fields.unsigned(if is_before_keys { Self::BEFORE_KEYS } else { Self::AFTER_KEYS });
        write(&mut fields);
        fields.piece(Piece::End);
        out.out
    }
}

/// Writes what comes between the byte of the form and the fields.
pub(super) fn write_head(out: &mut Writer, value_type: &ValueType, version: u16) {
    if value_type.framing == Framing::Module {
        out.length(ModuleId::new(value_type.name, version).0);
    }
}

/// The fields that `write` gives, and the tag for their end.
#[doc(hidden)]
pub fn encode_fields(write: impl FnOnce(&mut Fields<'_>)) -> Vec<u8> {
    let mut out = Writer::new(Vec::new(), true);
    write(&mut Fields::new(&mut |piece| write_piece(&mut out, true, piece)));
    out.length(tag::END);
    out.out
}

pub(super) fn write_piece(out: &mut Writer, has_tags: bool, piece: Piece<'_>) {
    match piece {
        Piece::Length(number) => out.length(number),
        Piece::Text(text) => out.text(text),
        Piece::Raw(bytes) => out.raw(bytes),
        Piece::End if has_tags => out.length(tag::END),
        Piece::End => {}
    }
}

/// A builder, and then the value while the tag after it has not arrived.
#[derive(Debug)]
pub(super) struct Building {
    builder: Box<dyn ValueBuilder>,
    string: Option<Box<Decompressing>>,
    value: Option<Module>,
    has_tags: bool,
}

impl Building {
    pub fn of_module(from: &mut Reader<'_>, loaders: &TypeLoaders, key: HashKey) -> Option<Building> {
        let id = ModuleId(from.length()?);
        let loader = loaders.of_id(id)?;
        let mut builder = (loader.begin)(id.version())?;
        builder.set_type(loader.value_type);
        builder.set_hash_key(key);
        Some(Building { builder, string: None, value: None, has_tags: true })
    }

    pub fn of_form(code: u8, limits: &Limits) -> Option<Building> {
        let mut builder = (limits.types.of_form(code)?.begin)(0)?;
        builder.set_hash_key(limits.hash.hash_key);
        Some(Building { builder, string: None, value: None, has_tags: false })
    }

    pub fn go_on(&mut self, from: &mut Reader<'_>) -> Option<Module> {
        while self.value.is_none() {
            if let Some(string) = &mut self.string {
                (self.value, self.string) = (string.go_on(from, |from| self.builder.go_on(from))?, None);
            } else {
                self.build(from)?;
            }
        }
        if self.has_tags {
            from.whole(|from| from.tag(tag::END))?;
        }
        self.value.take()
    }

    /// Reads up to the end of the value, or to a long compressed string.
    fn build(&mut self, from: &mut Reader<'_>) -> Option<()> {
        from.long_strings = LongStrings::Stop;
        self.value = self.builder.go_on(from);
        if let LongStrings::Stopped { rest_bytes, is_sparse } =
            std::mem::replace(&mut from.long_strings, LongStrings::Read)
        {
            self.string = Some(Box::new(Decompressing::begin(from, rest_bytes, is_sparse)?));
        }
        (self.value.is_some() || self.string.is_some()).then_some(())
    }
}

/// The fields of modules' values. Each has its tag, and another tag makes the value malformed.
impl<'a> Reader<'a> {
    /// Reads an integer. Signed ones come as their bits.
    pub fn unsigned(&mut self) -> Option<u64> {
        self.length().filter(|tag| matches!(*tag, tag::UNSIGNED | tag::SIGNED))?;
        self.length()
    }

    /// Reads the number of things that follow. Each takes at least one byte, so a number above that of the remaining
    /// bytes is refused.
    pub fn unsigned_count(&mut self) -> Option<usize> {
        self.tag(tag::UNSIGNED)?;
        self.count()
    }

    /// Reads a number of 32 bits.
    pub fn float(&mut self) -> Option<f32> {
        self.tag(tag::FLOAT)?;
        self.array().map(f32::from_le_bytes)
    }

    /// Reads a number of 64 bits.
    pub fn double(&mut self) -> Option<f64> {
        self.tag(tag::DOUBLE)?;
        self.array().map(f64::from_le_bytes)
    }

    /// Reads a whole string.
    pub fn string(&mut self) -> Option<Cow<'a, [u8]>> {
        self.tag(tag::STRING)?;
        self.text()
    }

    /// Begins to read a string that may be long. If this fails, the builder must return at once. It must read the
    /// last byte of the string and the next field in different units.
    pub fn begin_string(&mut self) -> Option<LongString<'a>> {
        self.begin_long_string(false)
    }

    /// [`Reader::begin_string`] for a builder that allocates no memory for long runs of zeros.
    #[doc(hidden)]
    pub fn begin_sparse_string(&mut self) -> Option<LongString<'a>> {
        self.begin_long_string(true)
    }

    fn is_at_long_compressed(mut self) -> bool {
        self.byte() == Some(COMPRESSED)
            && self.compressed_lengths().is_some_and(|(_, len)| len > portion_bytes())
    }

    fn begin_long_string(&mut self, is_sparse: bool) -> Option<LongString<'a>> {
        self.tag(tag::STRING)?;
        self.begin_long_text(is_sparse)
    }

    /// [`Reader::begin_string`] without a tag.
    #[doc(hidden)]
    pub fn begin_text(&mut self) -> Option<LongString<'a>> {
        self.begin_long_text(false)
    }

    fn begin_long_text(&mut self, is_sparse: bool) -> Option<LongString<'a>> {
        if matches!(self.long_strings, LongStrings::Stop) && self.is_at_long_compressed() {
            self.long_strings = LongStrings::Stopped { rest_bytes: self.rest().len(), is_sparse };
            return None;
        }
        match self.rest().first() {
            Some(0xC0..) => self.text().map(LongString::Whole),
            _ => self.count().map(LongString::Follows),
        }
    }

    /// Reads the next bytes of a string: those that have arrived, at least one and at most `most`.
    pub fn some_bytes(&mut self, most: usize) -> Option<&'a [u8]> {
        self.raw(self.rest().len().max(1).min(most))
    }

    fn tag(&mut self, wanted: u64) -> Option<()> {
        (self.length()? == wanted).then_some(())
    }
}

/// The beginning of a string that may be long.
#[derive(Debug)]
pub enum LongString<'a> {
    /// It was short and compressed, or an integer, and has been read.
    Whole(Cow<'a, [u8]>),
    /// This many bytes follow, for [`Reader::some_bytes`]. The input is long enough to give them.
    Follows(usize),
}
