//! Values of the types that the crates in `src/modules/` add, such as JSON documents and Bloom filters.
//!
//! Such a type implements [`ModuleValue`], and that is all that this crate knows of it. It becomes a [`Kind`](super::Kind) by
//! that, so handlers read and edit it like a list or a hash.
//!
//! Snapshots, COPY and long reads work on clones. So a large value must consist of shared pages, which a
//! write copies. `pages::Pages` is a list of them, and `tree::Tree` a sequence of items in such pages.

mod compressing;
mod erased;
mod fields;
#[doc(hidden)]
pub mod pages;
mod saving;
mod small;
#[doc(hidden)]
pub mod tree;

use std::any::Any;
use std::fmt::Debug;
use std::hash::Hasher;

pub use fields::{Fields, Piece, tag};
pub(super) use saving::Saving;
pub use small::Small;

use super::moves::Moves;
use super::payload::View;
use super::size_class;
use erased::Erased;

/// What all values of a type have in common. Types are told apart by the address of this, so it must be a `static`.
#[derive(Debug)]
pub struct ValueType {
    /// What TYPE answers. With [`Framing::Module`] it has nine characters, and RDB files name the type by it.
    pub name: &'static str,
    /// What OBJECT ENCODING answers.
    pub encoding: &'static str,
    /// How its values stand in RDB files.
    pub framing: Framing,
    /// Present if small values are plain bytes ([`ModuleValue::take_small`]).
    pub small: Option<Small>,
}

impl ValueType {
    /// A type that is a module's in Redis.
    pub const fn of_module(name: &'static str) -> ValueType {
        assert!(name.len() == 9, "RDB files have room for nine characters");
        ValueType { name, encoding: "raw", framing: Framing::Module, small: None }
    }
}

impl PartialEq for ValueType {
    fn eq(&self, other: &ValueType) -> bool {
        std::ptr::eq(self, other)
    }
}

impl Eq for ValueType {}

/// What surrounds the fields of a value in RDB files.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Framing {
    /// The form 7 and the module's ID come first, and the tag 0 last. Each field has a tag.
    Module,
    /// The type is built into Redis. Only the number of its form comes first.
    Own {
        /// The number of its form.
        form: u8,
        /// The number of the type in DEBUG DIGEST.
        number: u32,
    },
}

/// A value of a module's type.
#[allow(clippy::len_without_is_empty, reason = "`is_gone` decides about empty values")]
pub trait ModuleValue: Clone + Debug + 'static {
    /// How far [`save`](Self::save) has come.
    type Progress: Default;

    /// Its type.
    fn value_type(&self) -> &'static ValueType;

    /// The version of the encoding that [`save`](Self::save) writes, below 1024.
    fn encoding_version(&self) -> u16;

    /// The number of elements, in a sense that suits the type.
    fn len(&self) -> usize;

    /// Bytes that it has allocated, by [`size_class`], without its own `size_of`. Shared pages count fully. It is
    /// called before and after each change, so it must be cheap.
    fn memory_bytes(&self) -> usize;

    /// The part of these bytes that no clone shares. It may look at each page.
    fn unshared_bytes(&self) -> usize {
        self.memory_bytes()
    }

    /// Writes the next fields, about a page at most. True if they were the last.
    fn save(&self, progress: &mut Self::Progress, out: &mut Fields<'_>) -> bool;

    /// Frees about `pages` allocations of a value that is no longer needed, and lowers
    /// [`memory_bytes`](Self::memory_bytes) by them. True when the rest can be dropped at once.
    fn dismantle(&mut self, pages: usize) -> bool {
        let _ = pages;
        true
    }

    /// Moves a few of its allocations, for active defragmentation. False if more are left.
    #[doc(hidden)]
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        let _ = moves;
        true
    }

    /// Whether its key must be removed after an edit, because nothing is left.
    fn is_gone(&self) -> bool {
        false
    }

    /// Hashes all that replicas and restarted servers must have alike: by default what is saved. How the bytes are
    /// divided among calls of `hasher` makes no difference.
    fn fingerprint(&self, hasher: &mut dyn Hasher) {
        let mut progress = Self::Progress::default();
        let mut hash = |piece: Piece<'_>| piece.hash(hasher);
        while !self.save(&mut progress, &mut Fields::new(&mut hash)) {}
    }

    /// Does to the sum of DEBUG DIGEST what Redis does. Of most modules' values it sees only that they exist.
    fn digest(&self, sum: &mut dyn DigestSum) {
        let _ = sum;
    }

    /// Calls `each` with the terms by which its database finds the key. After an edit that may change them, they
    /// have to be noted again ([`Database::note_fields`](crate::keyspace::Database::note_fields)).
    fn terms(&self, each: &mut dyn FnMut(&[u8])) {
        let _ = each;
    }

    /// Gives up the bytes of a value that is small, for [`Small::unpack`]. Up to 254 of them stand within the key's
    /// entry. Such a value has no terms.
    fn take_small(&mut self) -> Option<Vec<u8>> {
        None
    }
}

/// The checksum of DEBUG DIGEST.
pub trait DigestSum {
    /// Adds a text whose position matters.
    fn ordered(&mut self, text: &[u8]);
    /// Adds a sequence of texts whose position among the others does not matter.
    fn unordered(&mut self, words: &[&[u8]]);
}

/// A [`ModuleValue`] of any type.
#[derive(Debug)]
pub struct Module(Box<dyn Erased>);

impl Module {
    /// Hides the type of a value.
    pub fn new(value: impl ModuleValue) -> Module {
        Module(Box::new(value))
    }

    /// The value, if it has this type.
    #[inline]
    pub fn get<T: ModuleValue>(&self) -> Option<&T> {
        (&*self.0 as &dyn Any).downcast_ref()
    }

    /// The value, if it has this type.
    #[inline]
    pub fn get_mut<T: ModuleValue>(&mut self) -> Option<&mut T> {
        (&mut *self.0 as &mut dyn Any).downcast_mut()
    }

    pub(super) fn memory_bytes(&self) -> usize {
        size_class(size_of_val(&*self.0)) + self.0.memory_bytes()
    }

    pub(super) fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        if let Some(moved) = self.0.moved(moves) {
            *self = moved;
        }
        self.0.defrag(moves)
    }

    pub(super) fn dismantle(&mut self, elements: usize) -> bool {
        self.0.dismantle(elements)
    }
}

impl Clone for Module {
    fn clone(&self) -> Module {
        self.0.share()
    }
}

/// A view of a [`Module`].
#[derive(Clone, Copy, Debug)]
pub enum ModuleRef<'a> {
    /// A value with an allocation of its own.
    Whole(&'a Module),
    /// The bytes of a small value, followed by the number of its type.
    Small(&'a [u8]),
}

impl<'a> ModuleRef<'a> {
    /// The type of the value.
    pub fn value_type(self) -> &'static ValueType {
        match self {
            ModuleRef::Whole(module) => module.0.value_type(),
            ModuleRef::Small(packed) => small::split(packed).0,
        }
    }

    /// The value, if it has this type and is not stored as small bytes.
    #[inline]
    pub fn whole<T: ModuleValue>(self) -> Option<&'a T> {
        if let ModuleRef::Whole(module) = self { module.get() } else { None }
    }

    /// What [`ModuleValue::take_small`] gave, if the value has this type and is stored so.
    #[inline]
    pub fn small(self, wanted: &ValueType) -> Option<&'a [u8]> {
        let ModuleRef::Small(packed) = self else { return None };
        let (value_type, bytes) = small::split(packed);
        (value_type == wanted).then_some(bytes)
    }

    /// The version of the encoding in which it is saved.
    pub fn encoding_version(self) -> u16 {
        self.with(|value| value.encoding_version())
    }

    /// Passes on all pieces of its encoding.
    pub fn save(self, each: &mut dyn FnMut(Piece<'_>)) {
        self.with(|value| value.save_whole(each));
    }

    /// See [`ModuleValue::unshared_bytes`].
    #[doc(hidden)]
    pub fn unshared_bytes(self) -> usize {
        self.with(|value| value.unshared_bytes())
    }

    /// See [`ModuleValue::fingerprint`].
    pub fn fingerprint(self) -> u64 {
        let mut hasher = siphasher::sip::SipHasher13::new();
        hasher.write(self.value_type().name.as_bytes());
        self.with(|value| value.fingerprint(&mut hasher));
        hasher.finish()
    }

    /// See [`ModuleValue::digest`].
    pub fn digest(self, sum: &mut dyn DigestSum) {
        self.with(|value| value.digest(sum));
    }

    /// See [`ModuleValue::terms`].
    pub fn terms(self, each: &mut dyn FnMut(&[u8])) {
        if let ModuleRef::Whole(module) = self {
            module.0.terms(each);
        }
    }

    fn with<R>(self, look: impl FnOnce(&dyn Erased) -> R) -> R {
        match self {
            ModuleRef::Whole(module) => look(&*module.0),
            ModuleRef::Small(packed) => look(&*Module::unpack(packed.to_vec()).0),
        }
    }
}

impl View for ModuleRef<'_> {
    fn encoding(&self) -> &'static str {
        self.value_type().encoding
    }

    fn len(&self) -> usize {
        self.with(|value| value.len())
    }
}
