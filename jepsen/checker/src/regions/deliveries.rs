//! What the groups of one stream have delivered. XREADGROUP with `>` must skip no entry, also none that has arrived
//! behind the group's position. Nor may it repeat a delivery that its server knows of.

use std::collections::BTreeSet;

use super::batches::{BatchId, Batches};
use super::commands::{Command, is};
use super::element::parse;
use super::shown::Shown;
use super::streams::{StreamId, StreamPart, entries, id_at, parts};

/// Commands that leave the positions of groups as they are, unless a comparison shows a change.
const KEEPING: [&str; 4] = ["x", "expire", "pexpire", "persist"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Cause {
    /// XREADGROUP with `>` has returned exactly these entries.
    Read,
    /// The reply of another read or of a claim has these IDs.
    Named,
    /// The position was set behind these entries, or the group or the key was removed.
    Reset,
}

/// Entries that a group need not deliver any more.
#[derive(Debug)]
struct Passed {
    batch: BatchId,
    /// `None` stands for all groups.
    group: Option<String>,
    cause: Cause,
    ids: BTreeSet<StreamId>,
    /// A position beyond the stream's last ID also passes the entries that are still to come.
    up_to: Option<StreamId>,
}

/// The history of all groups of one key.
#[derive(Debug, Default)]
pub(super) struct Deliveries(Vec<Passed>);

/// An XREADGROUP with `>` at one key.
pub(super) struct Read {
    group: String,
    count: usize,
    /// Each ID in its reply is a new entry of this stream.
    is_exact: bool,
}

impl Read {
    pub fn of(command: Command<'_>, key: &[u8]) -> Option<Read> {
        let mut read = Read { group: String::new(), count: usize::MAX, is_exact: true };
        let mut words = command.words.get(1..).filter(|_| command.name == "xreadgroup")?;
        while !is(words.first()?, "streams") {
            words = read.take_option(words)?;
        }
        let (keys, ids) = words[1..].split_at(words.len() / 2);
        read.is_exact &= keys.len() == 1;
        (ids[keys.iter().position(|it| *it == key)?] == b">").then_some(read)
    }

    fn take_option<'a>(&mut self, words: &'a [&'a [u8]]) -> Option<&'a [&'a [u8]]> {
        match &*words[0].to_ascii_lowercase() {
            b"noack" => return words.get(1..),
            b"group" => {
                self.group = StreamPart::escaped(words[1]);
                return words.get(3..);
            }
            b"count" => self.count = parse(words[1]).filter(|it| *it > 0).unwrap_or(usize::MAX),
            b"claim" => self.is_exact = false,
            _ => {}
        }
        words.get(2..)
    }
}

/// Recording.
impl Deliveries {
    /// The whole key is removed or replaced.
    pub fn clear(&mut self, batch: BatchId) {
        self.0.push(Passed { batch, group: None, cause: Cause::Reset, ids: BTreeSet::new(), up_to: None });
    }

    /// A key that was no region's has these groups.
    pub fn adopt(&mut self, batch: BatchId, shown: &Shown) {
        groups(shown).for_each(|group| self.reset(batch, group, shown));
    }

    pub fn record(
        &mut self,
        batch: BatchId,
        (command, read): (Command<'_>, Option<&Read>),
        before: Option<&Shown>,
        after: &Shown,
    ) {
        for group in BTreeSet::from_iter(before.into_iter().flat_map(groups).chain(groups(after))) {
            if sets_position(command, group, before, after) {
                self.reset(batch, group, after);
            }
            if delivers(command, group) {
                let is_exact = read.is_some_and(|it| it.is_exact && it.group == group);
                let (cause, ids) =
                    (if is_exact { Cause::Read } else { Cause::Named }, replied(command, after));
                self.0.push(Passed { batch, group: Some(group.into()), cause, ids, up_to: None });
            }
        }
    }

    fn reset(&mut self, batch: BatchId, group: &str, shown: &Shown) {
        let position = id_at(shown, StreamPart::Group(group));
        let ids = entries(shown).filter(|id| Some(*id) <= position).collect();
        let up_to = position.filter(|_| position > id_at(shown, StreamPart::LastId));
        self.0.push(Passed { batch, group: Some(group.into()), cause: Cause::Reset, ids, up_to });
    }
}

/// Judging. The read is not recorded yet.
impl Deliveries {
    /// An entry that the read has left out, although it has returned fewer than its COUNT.
    pub fn skipped(
        &self,
        (batches, batch): (&Batches, BatchId),
        (command, read): (Command<'_>, &Read),
        after: &Shown,
    ) -> Option<StreamId> {
        let (known, replied) = (self.known(batches, batch, read), replied(command, after));
        let is_passed = |id| known.iter().any(|it| it.ids.contains(&id) || Some(id) <= it.up_to);
        let mut left = entries(after).filter(|id| replied.len() < read.count && !replied.contains(id));
        left.find(|id| !is_passed(*id))
    }

    /// The entries of the read that an earlier one has delivered, which had seen each reset of the group.
    pub fn repeated(
        &self,
        (batches, batch): (&Batches, BatchId),
        (command, read): (Command<'_>, &Read),
        after: &Shown,
    ) -> BTreeSet<StreamId> {
        let known = self.known(batches, batch, read);
        let is_reset = |it: &&&Passed| it.cause == Cause::Reset;
        let since = known.iter().rev().take_while(|it| !is_reset(it));
        let has_seen_resets = |it: &Passed| {
            known.iter().filter(is_reset).all(|reset| batches.view_within(it.batch).has(reset.batch))
        };
        let replied = replied(command, after);
        let earlier = since.filter(|it| read.is_exact && it.cause == Cause::Read && has_seen_resets(it));
        earlier.flat_map(|it| it.ids.intersection(&replied)).copied().collect()
    }

    fn known(&self, batches: &Batches, batch: BatchId, read: &Read) -> Vec<&Passed> {
        let view = batches.view_within(batch);
        let of_group = self.0.iter().filter(|it| it.group.as_ref().is_none_or(|group| *group == read.group));
        of_group.filter(|it| view.has(it.batch)).collect()
    }
}

fn groups(shown: &Shown) -> impl Iterator<Item = &str> {
    parts(shown).filter_map(|(part, _)| if let StreamPart::Group(name) = part { Some(name) } else { None })
}

/// The entries whose IDs are in the reply. One of another stream, or a field that looks like an ID, counts too.
fn replied(command: Command<'_>, after: &Shown) -> BTreeSet<StreamId> {
    let words = BTreeSet::from_iter(command.reply.iter().map(Vec::as_slice));
    entries(after).filter(|id| words.contains(id.to_string().as_bytes())).collect()
}

fn names(command: Command<'_>, group: &str) -> bool {
    command.words.iter().any(|word| StreamPart::escaped(word) == group)
}

fn delivers(command: Command<'_>, group: &str) -> bool {
    matches!(command.name, "xreadgroup" | "xclaim" | "xautoclaim") && names(command, group)
}

/// Commands such as RENAME and RESTORE set the positions of all groups.
fn sets_position(command: Command<'_>, group: &str, before: Option<&Shown>, after: &Shown) -> bool {
    let position = |shown| id_at(shown, StreamPart::Group(group));
    match command.name {
        "xreadgroup" => false,
        "xgroup|setid" => names(command, group),
        // As at a plain server, a group skips the entries between a lowered last ID and its position.
        "xsetid" if position(after) > id_at(after, StreamPart::LastId) => true,
        name if KEEPING.iter().any(|start| name.starts_with(start)) => {
            before.and_then(position) != position(after)
        }
        _ => true,
    }
}
