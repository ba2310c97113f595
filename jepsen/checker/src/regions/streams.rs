//! The elements of a stream, what a command writes of them, and what a server must show.
//!
//! A command certainly writes the elements that it changes. The rules leave open whether it also writes the last ID,
//! and the groups, consumers and pending entries that it names or takes an entry from, if it leaves them as they are.
//! Those are *possible* writes. They replace nothing, and a server may show their values or not.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::commands::Command;
use super::edit::Change;
use super::key::KeyState;
use super::shown::{Element, Kind, Shown, short};
use super::writes::{Live, Operation, latest};

/// The ID of an entry: milliseconds, and a sequence number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct StreamId(pub u64, pub u64);

impl StreamId {
    pub(super) fn parse(text: &[u8]) -> Option<StreamId> {
        let text = str::from_utf8(text).ok()?;
        let (ms, sequence) = text.split_once('-').unwrap_or((text, "0"));
        Some(StreamId(ms.parse().ok()?, sequence.parse().ok()?))
    }
}

impl fmt::Display for StreamId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.0, self.1)
    }
}

/// What an element of a stream is. The names of groups and consumers are [escaped](StreamPart::escaped).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StreamPart<'a> {
    /// Its value is that ID.
    LastId,
    /// Its value is any text that is equal for equal fields.
    Entry(StreamId),
    /// Its value is the group's position.
    Group(&'a str),
    /// A group and one of its consumers. It has no value.
    Consumer(&'a str, &'a str),
    /// A group and an entry. Its value is the consumer, a blank, and any text that is equal for equal pending states.
    Pending(&'a str, StreamId),
}

impl<'a> StreamPart<'a> {
    /// A name as a text without blanks.
    pub fn escaped(name: &[u8]) -> String {
        name.escape_ascii().to_string().replace(' ', "\\x20")
    }

    /// The element with this value.
    pub fn element(self, value: impl Into<Vec<u8>>) -> Element {
        let name = match self {
            StreamPart::LastId => "last".into(),
            StreamPart::Entry(id) => format!("entry {id}"),
            StreamPart::Group(group) => format!("group {group}"),
            StreamPart::Consumer(group, consumer) => format!("consumer {group} {consumer}"),
            StreamPart::Pending(group, id) => format!("pending {group} {id}"),
        };
        Element { name: name.into(), value: value.into(), expiry: None }
    }

    pub(super) fn of(name: &'a [u8]) -> StreamPart<'a> {
        let mut words = str::from_utf8(name).unwrap_or_default().split(' ');
        let id = |text: &str| StreamId::parse(text.as_bytes()).unwrap_or_default();
        match [(); 3].map(|()| words.next().unwrap_or_default()) {
            ["entry", text, _] => StreamPart::Entry(id(text)),
            ["group", group, _] => StreamPart::Group(group),
            ["consumer", group, consumer] => StreamPart::Consumer(group, consumer),
            ["pending", group, text] => StreamPart::Pending(group, id(text)),
            _ => StreamPart::LastId,
        }
    }
}

/// The elements of a stream with their values. Any other key has none.
pub(super) fn parts(shown: &Shown) -> impl Iterator<Item = (StreamPart<'_>, &[u8])> {
    let elements = shown.elements.iter().filter(|_| shown.kind == Kind::Stream);
    elements.map(|it| (StreamPart::of(&it.name), &*it.value))
}

pub(super) fn entries(shown: &Shown) -> impl Iterator<Item = StreamId> {
    parts(shown).filter_map(|(part, _)| if let StreamPart::Entry(id) = part { Some(id) } else { None })
}

/// The last ID, or the position of a group.
pub(super) fn id_at(shown: &Shown, part: StreamPart<'_>) -> Option<StreamId> {
    StreamId::parse(parts(shown).find(|it| it.0 == part)?.1)
}

/// The certain and the possible writes of a command, apart from its removals.
pub(super) fn changes<'a>(command: Command<'_>, before: Option<&Shown>, after: &'a Shown) -> Vec<Change<'a>> {
    let old = BTreeMap::from_iter(before.iter().flat_map(|it| &it.elements).map(|it| (&it.name, &it.value)));
    let names = BTreeSet::from_iter(command.words.iter().map(|word| StreamPart::escaped(word)));
    let words = command.words.iter().copied().chain(command.reply.iter().map(Vec::as_slice));
    let ids = BTreeSet::from_iter(words.filter_map(StreamId::parse));
    let changed = before.iter().flat_map(|it| &it.elements).filter(|it| !after.elements.contains(it));
    let losers = BTreeSet::from_iter(changed.filter_map(owner));
    let is_named = |element: &Element| match StreamPart::of(&element.name) {
        StreamPart::LastId => true,
        StreamPart::Entry(_) => false,
        StreamPart::Group(group) => names.contains(group) || losers.iter().any(|it| it.0 == group),
        StreamPart::Consumer(group, consumer) => {
            names.contains(group) && names.contains(consumer) || losers.contains(&(group, consumer))
        }
        StreamPart::Pending(group, id) => names.contains(group) && ids.contains(&id),
    };
    let change = |element: &'a Element| match old.get(&element.name) == Some(&&element.value) {
        true => is_named(element).then_some(Change::Possible(element)),
        false => Some(Change::Set(Kind::Stream, element)),
    };
    after.elements.iter().filter_map(change).collect()
}

/// The group and the consumer of an element that is a pending entry.
fn owner(element: &Element) -> Option<(&str, &str)> {
    let StreamPart::Pending(group, _) = StreamPart::of(&element.name) else { return None };
    Some((group, str::from_utf8(&element.value).ok()?.split(' ').next()?))
}

/// Compares a stream with its live writes.
pub(super) fn check(model: &KeyState<'_>, shown: &Shown) -> Result<(), String> {
    if entries(shown).max() > id_at(shown, StreamPart::LastId) {
        return Err("the last ID must not be below that of an entry".into());
    }
    let values = BTreeMap::from_iter(shown.elements.iter().map(|it| (&*it.name, &*it.value)));
    let names = BTreeSet::from_iter(model.names().chain(values.keys().copied()));
    names.into_iter().try_for_each(|name| {
        let (part, value) = (StreamPart::of(name), values.get(name).copied());
        if is_open(model.live(name), shown, part, value.is_some()) {
            return Ok(());
        }
        check_element(model, part, model.live(name), value)
            .map_err(|wrong| format!("the element {} {wrong}", short(name)))
    })
}

/// A consumer or pending entry can outlive a concurrent removal of the group or consumer that it belongs to. The rules do
/// not say whether that returns with it, nor at which position.
fn is_open(live: &[Live<'_>], shown: &Shown, part: StreamPart<'_>, is_shown: bool) -> bool {
    match part {
        StreamPart::Consumer(group, _) | StreamPart::Pending(group, _) if !is_shown => {
            id_at(shown, StreamPart::Group(group)).is_none()
        }
        StreamPart::Consumer(group, consumer) => {
            shown.elements.iter().any(|it| owner(it) == Some((group, consumer)))
        }
        StreamPart::Group(group) if is_shown && live.iter().all(is_possible) => {
            !live.is_empty()
                || parts(shown).any(|(it, _)| matches!(it, StreamPart::Consumer(own, _) if own == group))
        }
        _ => false,
    }
}

fn is_possible((_, update): &Live<'_>) -> bool {
    matches!(update.operation, Operation::Possible)
}

fn check_element(
    model: &KeyState<'_>,
    part: StreamPart<'_>,
    live: &[Live<'_>],
    shown: Option<&[u8]>,
) -> Result<(), String> {
    let (possible, certain): (Vec<Live<'_>>, Vec<_>) = live.iter().copied().partition(is_possible);
    let winner = match part {
        StreamPart::LastId | StreamPart::Group(_) => {
            certain.into_iter().max_by_key(|(_, it)| StreamId::parse(&it.result.value))
        }
        _ => latest(certain.into_iter(), model.view),
    };
    let expected = winner.map(|(_, it)| &*it.result.value);
    let is_possible = possible.iter().any(|(_, it)| Some(&*it.result.value) == shown);
    let is_further = shown.and_then(StreamId::parse) >= expected.and_then(StreamId::parse);
    let is_right = match part {
        StreamPart::LastId => is_further,
        StreamPart::Group(_) => shown == expected || is_possible && is_further,
        _ => shown == expected || is_possible,
    };
    let wrong = || expected.map_or("must be absent".into(), |it| format!("must be {}", short(it)));
    if is_right { Ok(()) } else { Err(wrong()) }
}
