//! Ordered maps from bytes to pointers, for a module's own use. They need no engine, so any thread may have them.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::ffi::c_int;
use std::ops::Bound::{self, Excluded, Included, Unbounded};
use std::ptr::NonNull;

use crate::context::{Context, Owner};
use crate::ffi::{Array, CText, Data, Out, Status, functions};
use crate::text::{Held, Text};

functions! {
    CreateDict => create,
    FreeDict => free,
    DictSize => length,
    MallocSizeDict => memory_bytes,
    DictSetC => set::<false>,
    DictSet => set_by_text::<false>,
    DictReplaceC => set::<true>,
    DictReplace => set_by_text::<true>,
    DictGetC => get,
    DictGet => get_by_text,
    DictDelC => delete,
    DictDel => delete_by_text,
    DictIteratorStartC => start,
    DictIteratorStart => start_by_text,
    DictIteratorReseekC => seek,
    DictIteratorReseek => seek_by_text,
    DictIteratorStop => stop,
    DictNextC => step::<false>,
    DictNext => step_to_text::<false>,
    DictPrevC => step::<true>,
    DictPrev => step_to_text::<true>,
    DictCompareC => compare,
    DictCompare => compare_to_text,
}

/// A key is on the heap of the modules, so that it counts in `used_memory`.
struct Name(Held);

impl std::borrow::Borrow<[u8]> for Name {
    fn borrow(&self) -> &[u8] {
        self.0.bytes()
    }
}

impl Ord for Name {
    fn cmp(&self, other: &Name) -> Ordering {
        self.0.bytes().cmp(other.0.bytes())
    }
}

impl PartialOrd for Name {
    fn partial_cmp(&self, other: &Name) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Name {
    fn eq(&self, other: &Name) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Name {}

/// It has no lock, which a thread could hold while the server forks. Modules guard it, as they must in Redis.
type Dictionary = BTreeMap<Name, Data>;

extern "C" fn create(context: Option<&Context>) -> Box<Dictionary> {
    Owner::of(context).give(Box::default())
}

extern "C" fn free(context: Option<&Context>, dictionary: Option<Box<Dictionary>>) {
    dictionary.into_iter().for_each(|dictionary| _ = Owner::of(context).take_back(&*dictionary));
}

extern "C" fn length(dictionary: &Dictionary) -> u64 {
    dictionary.len() as u64
}

/// An estimate: the nodes of a B-tree are at least half full.
extern "C" fn memory_bytes(dictionary: &Dictionary) -> usize {
    let entries = dictionary.keys().map(|name| name.0.memory_bytes() + 2 * size_of::<(Name, Data)>());
    size_of::<Dictionary>() + entries.sum::<usize>()
}

/// Fails if the key exists, even if it `REPLACES` the value.
extern "C" fn set<const REPLACES: bool>(
    dictionary: &mut Dictionary,
    key: Array<u8>,
    length: usize,
    value: Data,
) -> Status {
    let before = dictionary.len();
    let stored = dictionary.entry(Name(Held::new(key.slice(length)))).or_insert(value);
    if REPLACES {
        *stored = value;
    }
    (dictionary.len() > before).into()
}

extern "C" fn set_by_text<const REPLACES: bool>(
    dictionary: &mut Dictionary,
    key: &Text,
    value: Data,
) -> Status {
    set::<REPLACES>(dictionary, key.bytes().into(), key.bytes().len(), value)
}

extern "C" fn get(dictionary: &Dictionary, key: Array<u8>, length: usize, is_missing: Out<c_int>) -> Data {
    let found = dictionary.get(key.slice(length));
    is_missing.set(found.is_none().into());
    found.copied().unwrap_or_default()
}

extern "C" fn get_by_text(dictionary: &Dictionary, key: &Text, is_missing: Out<c_int>) -> Data {
    get(dictionary, key.bytes().into(), key.bytes().len(), is_missing)
}

extern "C" fn delete(dictionary: &mut Dictionary, key: Array<u8>, length: usize, old: Out<Data>) -> Status {
    old.set_some(dictionary.remove(key.slice(length)))
}

extern "C" fn delete_by_text(dictionary: &mut Dictionary, key: &Text, old: Out<Data>) -> Status {
    delete(dictionary, key.bytes().into(), key.bytes().len(), old)
}

struct Cursor {
    dictionary: NonNull<Dictionary>,
    /// `None` at the end.
    entry: Option<(Held, Data)>,
    /// The first step after a seek gives the entry that was found, in either direction.
    is_fresh: bool,
}

impl Cursor {
    fn find(&self, from: Bound<&[u8]>, goes_back: bool) -> Option<(Held, Data)> {
        // SAFETY: the API asks that a dictionary outlives the use of its iterators.
        let dictionary = unsafe { self.dictionary.as_ref() };
        let found = match goes_back {
            true => dictionary.range::<[u8], _>((Unbounded, from)).next_back(),
            false => dictionary.range::<[u8], _>((from, Unbounded)).next(),
        };
        found.map(|(name, value)| (name.0.clone(), *value))
    }

    fn step(&mut self, goes_back: bool, value: Out<Data>) -> Option<&[u8]> {
        if !std::mem::take(&mut self.is_fresh) {
            self.entry = self.find(Excluded(self.entry.as_ref()?.0.bytes()), goes_back);
        }
        let (name, found) = self.entry.as_ref()?;
        value.set(*found);
        Some(name.bytes())
    }
}

/// Returns 1 for a known operator and 0 otherwise, which is the opposite of a [`Status`], as in Redis.
extern "C" fn seek(cursor: &mut Cursor, operator: CText, key: Array<u8>, length: usize) -> c_int {
    let key = key.slice(length);
    cursor.entry = match operator.bytes() {
        [end @ (b'^' | b'$'), ..] => cursor.find(Unbounded, *end == b'$'),
        [side @ (b'>' | b'<'), b'=', ..] => cursor.find(Included(key), *side == b'<'),
        [side @ (b'>' | b'<'), ..] => cursor.find(Excluded(key), *side == b'<'),
        [b'=', ..] => cursor.find(Included(key), false).filter(|(name, _)| name.bytes() == key),
        _ => return 0,
    };
    cursor.is_fresh = true;
    1
}

extern "C" fn seek_by_text(cursor: &mut Cursor, operator: CText, key: Option<&Text>) -> c_int {
    let key = key.map(Text::bytes).unwrap_or_default();
    seek(cursor, operator, key.into(), key.len())
}

extern "C" fn start(
    dictionary: NonNull<Dictionary>,
    operator: CText,
    key: Array<u8>,
    length: usize,
) -> Box<Cursor> {
    let mut cursor = Box::new(Cursor { dictionary, entry: None, is_fresh: true });
    seek(&mut cursor, operator, key, length);
    cursor
}

extern "C" fn start_by_text(
    dictionary: NonNull<Dictionary>,
    operator: CText,
    key: Option<&Text>,
) -> Box<Cursor> {
    let key = key.map(Text::bytes).unwrap_or_default();
    start(dictionary, operator, key.into(), key.len())
}

extern "C" fn stop(_: Option<Box<Cursor>>) {}

extern "C" fn step<const BACK: bool>(cursor: &mut Cursor, length: Out<usize>, value: Out<Data>) -> *const u8 {
    cursor.step(BACK, value).inspect(|name| length.set(name.len())).map_or(std::ptr::null(), <[u8]>::as_ptr)
}

extern "C" fn step_to_text<const BACK: bool>(
    context: Option<&Context>,
    cursor: &mut Cursor,
    value: Out<Data>,
) -> Option<Held> {
    Some(Owner::of(context).string(cursor.step(BACK, value)?))
}

extern "C" fn compare(cursor: &Cursor, operator: CText, key: Array<u8>, length: usize) -> Status {
    let order = cursor.entry.as_ref().map(|(name, _)| name.bytes().cmp(key.slice(length)));
    Status::from(matches!(
        (order, operator.bytes()),
        (Some(Ordering::Less), [b'<', ..])
            | (Some(Ordering::Greater), [b'>', ..])
            | (Some(Ordering::Equal), [_, b'=', ..])
    ))
}

extern "C" fn compare_to_text(cursor: &Cursor, operator: CText, key: &Text) -> Status {
    compare(cursor, operator, key.bytes().into(), key.bytes().len())
}
