//! Values that are not strings.
//!
//! Every type is a pair, like `String` and `str`. The owned value ([`Object`], [`Hash`], ...) can be changed.
//! The view ([`ObjectRef`], [`HashRef`], ...) can be copied, and is used for reading. Small values are plain
//! bytes, so a view can be made of the bytes where they are stored, without building the owned value.
//!
//! These bytes are a listpack or an intset. Up to 448 of them stand within their key's
//! entry, and an edit takes them out and puts them back. So a hash of five short fields is one allocation.

use seawall_base::injected;

use super::hash::{Hash, HashRef};
use super::list::{List, ListRef};
use super::module::{Module, ModuleRef, ModuleValue};
use super::payload::{InSlabs, Payload, RETURNING_BYTES_MAX, View};
use super::set::{Set, SetRef};
use super::sorted_set::{SortedSet, SortedSetRef};
use super::stream::Stream;

/// A list, set, sorted set, hash or stream, or a value of a module's type.
#[derive(Clone, Debug)]
#[allow(missing_docs)] // the variants are named after the types
pub enum Object {
    List(List),
    Set(Set),
    SortedSet(SortedSet),
    Hash(Hash),
    Stream(Stream),
    Module(Module),
}

/// A view of an [`Object`].
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs)] // the variants are named after the types
pub enum ObjectRef<'a> {
    List(ListRef<'a>),
    Set(SetRef<'a>),
    SortedSet(SortedSetRef<'a>),
    Hash(HashRef<'a>),
    Stream(&'a Stream),
    Module(ModuleRef<'a>),
}

/// Evaluates the same expression for the value in any variant of an object or of a view.
macro_rules! each {
    ($of:expr, $type:ident, $held:ident => $does:expr) => {
        match $of {
            $type::List($held) => $does,
            $type::Set($held) => $does,
            $type::SortedSet($held) => $does,
            $type::Hash($held) => $does,
            $type::Stream($held) => $does,
            $type::Module($held) => $does,
        }
    };
}

/// Its entries lie in the slabs of one thread:
///
/// ```compile_fail,E0277
/// fn send<T: Send>() {}
/// send::<seawall_data::types::Object>();
/// ```
impl Payload for Object {
    const SLABS: Option<InSlabs> = Some(InSlabs(()));
    const INDEXES_EXPIRIES: bool = true;
    type Ref<'a> = ObjectRef<'a>;

    #[inline]
    fn view(&self) -> ObjectRef<'_> {
        match self {
            Object::List(list) => ObjectRef::List(list.view()),
            Object::Set(set) => ObjectRef::Set(set.view()),
            Object::SortedSet(sorted_set) => ObjectRef::SortedSet(sorted_set.view()),
            Object::Hash(hash) => ObjectRef::Hash(hash.view()),
            Object::Stream(stream) => ObjectRef::Stream(stream),
            Object::Module(module) => ObjectRef::Module(ModuleRef::Whole(module)),
        }
    }

    #[inline]
    fn memory_bytes(&self) -> usize {
        each!(self, Object, held => held.memory_bytes())
    }

    #[inline]
    fn pack(self) -> Result<(u8, Vec<u8>), Object> {
        match self {
            Object::List(list) => packed(list, LIST, Object::List),
            Object::Set(set) => packed(set, SET, Object::Set),
            Object::SortedSet(sorted_set) => packed(sorted_set, SORTED_SET, Object::SortedSet),
            Object::Hash(hash) => packed(hash, HASH, Object::Hash),
            Object::Stream(stream) => Err(Object::Stream(stream)),
            Object::Module(module) => module.pack().map(|bytes| (MODULE, bytes)).map_err(Object::Module),
        }
    }

    #[inline]
    fn unpack(tag: u8, bytes: Vec<u8>) -> Object {
        match tag {
            MODULE.. => Object::Module(Module::unpack(bytes)),
            HASH.. => Object::Hash(Hash::unpack(tag - HASH, bytes)),
            SORTED_SET.. => Object::SortedSet(SortedSet::unpack(tag - SORTED_SET, bytes)),
            SET.. => Object::Set(Set::unpack(tag - SET, bytes)),
            _ => Object::List(List::unpack(tag - LIST, bytes)),
        }
    }

    #[inline]
    fn view_packed(tag: u8, bytes: &[u8]) -> ObjectRef<'_> {
        match tag {
            MODULE.. => ObjectRef::Module(ModuleRef::Small(bytes)),
            HASH.. => ObjectRef::Hash(Hash::view_packed(tag - HASH, bytes)),
            SORTED_SET.. => ObjectRef::SortedSet(SortedSet::view_packed(tag - SORTED_SET, bytes)),
            SET.. => ObjectRef::Set(Set::view_packed(tag - SET, bytes)),
            _ => ObjectRef::List(List::view_packed(tag - LIST, bytes)),
        }
    }

    #[inline]
    fn release_unused(&mut self) -> bool {
        match self {
            Object::SortedSet(_) | Object::Hash(_) if injected!("small-values-keep-memory") => false,
            Object::List(List::Small(pack))
            | Object::Set(Set::Small(pack))
            | Object::SortedSet(SortedSet::Small(pack))
            | Object::Hash(Hash::Small(pack) | Hash::Timed(pack)) => pack.release_unused(),
            // An intset shrinks by itself, and so do the tables, trees and nodes of large values.
            Object::Set(Set::Ints(ints)) => ints.memory_bytes() <= RETURNING_BYTES_MAX,
            _ => false,
        }
    }

    fn dismantle(&mut self, elements: usize) -> bool {
        each!(self, Object, held => held.dismantle(elements))
    }
}

/// The first tag of each type. A list has one small form, a set two (integers and others), a sorted set one,
/// and a hash two (without and with field TTLs). Each type counts its own tags from 0.
const LIST: u8 = 1;
const SET: u8 = 2;
const SORTED_SET: u8 = 4;
const HASH: u8 = 5;
const MODULE: u8 = 7;

#[inline]
fn packed<T: Payload>(held: T, first: u8, object: fn(T) -> Object) -> Result<(u8, Vec<u8>), Object> {
    held.pack().map(|(tag, bytes)| (first + tag, bytes)).map_err(object)
}

impl View for ObjectRef<'_> {
    fn encoding(&self) -> &'static str {
        each!(self, ObjectRef, held => held.encoding())
    }

    fn len(&self) -> usize {
        each!(self, ObjectRef, held => held.len())
    }
}

impl ObjectRef<'_> {
    /// The name of the type, as TYPE answers it.
    pub fn type_name(&self) -> &'static str {
        match self {
            ObjectRef::List(_) => "list",
            ObjectRef::Set(_) => "set",
            ObjectRef::SortedSet(_) => "zset",
            ObjectRef::Hash(_) => "hash",
            ObjectRef::Stream(_) => "stream",
            ObjectRef::Module(module) => module.value_type().name,
        }
    }

    /// The earliest expiry among the fields of a hash or the members of a set, in Unix milliseconds.
    #[doc(hidden)]
    #[inline]
    pub fn soonest(&self) -> Option<i64> {
        match self {
            ObjectRef::Hash(hash) => hash.soonest(),
            ObjectRef::Set(set) => set.soonest(),
            _ => None,
        }
    }
}

/// Implemented by each type that an [`Object`] can be.
pub trait Kind: Sized {
    /// The view of this type.
    type Ref<'a>: Copy;
    /// The view of a value, if it is of this type.
    fn of(view: ObjectRef<'_>) -> Option<Self::Ref<'_>>;
    /// The value in an object, if it is of this type.
    fn of_mut(object: &mut Object) -> Option<&mut Self>;
    /// Wraps the value in an object.
    fn into_object(self) -> Object;
    /// Whether the key must be removed because the value has no elements. Never true for a stream, which may
    /// be empty.
    fn is_gone(&self) -> bool;
    /// Whether it is a hash or a set in which a field or member has a TTL.
    #[doc(hidden)]
    #[inline(always)]
    fn has_timed_fields(&self) -> bool {
        false
    }
}

macro_rules! kind {
    ($type:ident, $view:ty, $held:ident => $gone:expr $(, $timed:expr)?) => {
        impl Kind for $type {
            type Ref<'a> = $view;

            #[inline]
            fn of(view: ObjectRef<'_>) -> Option<Self::Ref<'_>> {
                if let ObjectRef::$type(held) = view { Some(held) } else { None }
            }

            #[inline]
            fn of_mut(object: &mut Object) -> Option<&mut Self> {
                if let Object::$type(held) = object { Some(held) } else { None }
            }

            fn into_object(self) -> Object {
                Object::$type(self)
            }

            #[inline]
            fn is_gone(&self) -> bool {
                let $held = self;
                $gone
            }

            $(#[inline]
            fn has_timed_fields(&self) -> bool {
                let $held = self;
                $timed
            })?
        }
    };
}

kind!(List, ListRef<'a>, list => list.view().is_empty());
kind!(Set, SetRef<'a>, set => set.view().is_empty(), set.view().soonest().is_some());
kind!(SortedSet, SortedSetRef<'a>, sorted_set => sorted_set.view().is_empty());
kind!(Hash, HashRef<'a>, hash => hash.view().is_empty(), hash.view().soonest().is_some());
kind!(Stream, &'a Stream, _stream => false);

/// [`Kind::of`] does not find a value that is stored as small bytes. [`ModuleRef::small`] does.
impl<T: ModuleValue> Kind for T {
    type Ref<'a> = &'a T;

    #[inline]
    fn of(view: ObjectRef<'_>) -> Option<&T> {
        if let ObjectRef::Module(module) = view { module.whole() } else { None }
    }

    #[inline]
    fn of_mut(object: &mut Object) -> Option<&mut T> {
        if let Object::Module(module) = object { module.get_mut() } else { None }
    }

    fn into_object(self) -> Object {
        Object::Module(Module::new(self))
    }

    #[inline]
    fn is_gone(&self) -> bool {
        ModuleValue::is_gone(self)
    }
}

/// Every collection that does not fit into its entry allocates one.
#[test]
fn an_object_takes_32_bytes() {
    assert_eq!(size_of::<Object>(), 32);
}
