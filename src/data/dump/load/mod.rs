//! Reading values. The bytes may come from anywhere, so everything is checked. Malformed values are refused.
//!
//! A value is read element by element, so a large one is never held twice. RDB files and RESTORE use the same
//! code. The reader knows how many bytes there are in all, so it can tell bytes that have not arrived yet
//! from a length that cannot be true.

mod counts;
mod hash;
mod list;
mod old;
mod pack;
mod set;
mod sorted_set;
mod stream;
mod template;
mod timed_set;

use std::borrow::Cow;

pub use self::template::Templates;
use super::form::Form;
use super::format::Format;
use super::limits::Limits;
use super::module;
use super::reader::Reader;
use crate::types::stream::Keep;
use crate::types::{BlockRules, Object, Payload, View};
use seawall_base::text::number::parse_i64;

/// A value that was read.
#[derive(Debug)]
pub enum Loaded<'a> {
    /// A string that is an integer in canonical form.
    Int(i64),
    /// Any other string.
    Text(Cow<'a, [u8]>),
    /// A value that is not a string. It has at least one element, unless it is a stream or a module's.
    Object(Object),
}

/// The result of reading the beginning of a value.
#[derive(Debug)]
pub enum Begun<'a> {
    /// The value is complete.
    Whole(Loaded<'a>),
    /// The elements of the value follow.
    Partly(Building),
}

/// A value whose elements are being read. They do not have to be in memory all at once.
#[derive(Debug)]
pub struct Building(Kind);

#[derive(Debug)]
enum Kind {
    List(list::Building),
    Set(set::Building),
    TimedSet(timed_set::Building),
    SortedSet(sorted_set::Building),
    Hash(hash::Building),
    Stream(Box<stream::Building>),
    Module(module::Building),
}

/// Reads a value in this form. `None` if the bytes are malformed. The limits decide how the value is stored.
pub fn value<'a>(form: Form, from: &mut Reader<'a>, limits: &Limits) -> Option<Loaded<'a>> {
    value_as(Format::Form(form), from, limits)
}

pub(super) fn value_as<'a>(format: Format, from: &mut Reader<'a>, limits: &Limits) -> Option<Loaded<'a>> {
    match begin_as(format, from, limits)? {
        Begun::Whole(loaded) => Some(loaded),
        Begun::Partly(mut building) => building.go_on(from, limits).map(Loaded::Object),
    }
}

/// Reads the beginning of a value in this form. If the value is written as a single text, this reads all of
/// it.
pub fn begin<'a>(form: Form, from: &mut Reader<'a>, limits: &Limits) -> Option<Begun<'a>> {
    let whole = match form {
        Form::Text => return from.text().map(string).map(Begun::Whole),
        Form::ListZiplist => Object::List(list::ziplist(from, limits)?),
        Form::SetIntset => Object::Set(set::intset(from, limits)?),
        Form::SetListpack => Object::Set(set::listpack(from, limits)?),
        Form::SortedSetZiplist => Object::SortedSet(sorted_set::ziplist(from, limits)?),
        Form::SortedSetListpack => Object::SortedSet(sorted_set::listpack(from, limits)?),
        Form::HashZipmap => Object::Hash(hash::zipmap(from, limits)?),
        Form::HashZiplist => Object::Hash(hash::ziplist(from, limits)?),
        Form::HashListpack => Object::Hash(hash::listpack(from, limits)?),
        Form::HashTimedListpack => Object::Hash(hash::timed_listpack(from, limits)?),
        _ if form.has_template() => Object::Hash(Templates::default().hash(form, from, limits)?),
        _ => return kind(form, from, limits).map(Building).map(Begun::Partly),
    };
    Some(Begun::Whole(Loaded::Object(whole)))
}

/// [`begin`] for any format.
#[inline]
pub(crate) fn begin_as<'a>(format: Format, from: &mut Reader<'a>, limits: &Limits) -> Option<Begun<'a>> {
    let kind = match format {
        Format::Form(form) => return begin(form, from, limits),
        Format::SetTimedListpack => {
            return timed_set::listpack(from, limits)
                .map(|set| Begun::Whole(Loaded::Object(Object::Set(set))));
        }
        Format::SetTimed | Format::SetValkey => Kind::TimedSet(timed_set::Building::begin(format, from)?),
        Format::Bitmap | Format::PathHash => Kind::Module(module::Building::of_form(format.code(), limits)?),
    };
    Some(Begun::Partly(Building(kind)))
}

fn kind(form: Form, from: &mut Reader<'_>, limits: &Limits) -> Option<Kind> {
    Some(match form {
        Form::Set => Kind::Set(set::Building::begin(from)?),
        Form::SortedSetDecimal | Form::SortedSet => {
            Kind::SortedSet(sorted_set::Building::begin(form, from, limits)?)
        }
        Form::Hash | Form::HashValkey | Form::HashTimed => {
            Kind::Hash(hash::Building::begin(form, from, limits)?)
        }
        Form::StreamOld | Form::Stream | Form::StreamActive | Form::StreamIdempotent | Form::StreamNacked => {
            Kind::Stream(Box::new(stream::Building::begin(form, from)?))
        }
        Form::Module => Kind::Module(module::Building::of_module(from, &limits.types, limits.hash.hash_key)?),
        Form::Array => Kind::Module(module::Building::of_form(form.code(), limits)?),
        _ => Kind::List(list::Building::begin(form, from)?),
    })
}

impl Building {
    /// A list or stream keeps only its end, which the checks of its next node need.
    pub(crate) fn forget_nodes(&mut self, limits: &Limits) {
        match &mut self.0 {
            Kind::List(building) => {
                let len = building.list.view().len();
                building.list.trim(len.saturating_sub(1)..len, limits.list);
            }
            Kind::Stream(building) => _ = building.stream.log_mut().trim(Keep::Newest(1), true, 0),
            _ => {}
        }
    }

    /// Returns the memory that a list or stream still has, and 0 for other values.
    pub(crate) fn follow_block_rules(&mut self, rules: &BlockRules) -> usize {
        match &mut self.0 {
            Kind::List(building) => {
                building.list.follow_block_rules(rules);
                building.list.memory_bytes()
            }
            Kind::Stream(building) => {
                building.stream.follow_block_rules(rules);
                building.stream.memory_bytes()
            }
            _ => 0,
        }
    }

    /// Reads as many elements as are available. Returns the value when it is complete. After that, this must
    /// not be used any more.
    pub fn go_on(&mut self, from: &mut Reader<'_>, limits: &Limits) -> Option<Object> {
        match &mut self.0 {
            Kind::List(list) => list.go_on(from, limits).map(Object::List),
            Kind::Set(set) => set.go_on(from, limits).map(Object::Set),
            Kind::TimedSet(set) => set.go_on(from, limits).map(Object::Set),
            Kind::SortedSet(set) => set.go_on(from, limits).map(Object::SortedSet),
            Kind::Hash(hash) => hash.go_on(from, limits).map(Object::Hash),
            Kind::Stream(stream) => stream.go_on(from).map(Object::Stream),
            Kind::Module(module) => module.go_on(from).map(Object::Module),
        }
    }
}

fn string(text: Cow<'_, [u8]>) -> Loaded<'_> {
    parse_i64(&text).map_or(Loaded::Text(text), Loaded::Int)
}
