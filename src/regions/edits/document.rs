//! The edits of a JSON document. The notes are a tree beside it, which has only the values that edits have reached.
//!
//! Each value has the dot of the edit that has set it, which is zero if it has come with its container. Two values with the
//! same dot are joined. So an edit within a value is lost if another region replaces or deletes that value meanwhile.

use std::collections::{BTreeMap, BTreeSet};

use super::Edits;
use super::json::{self, DEPTH_MAX, Json};
use super::parts::{Appended, Seen, Sums, read_all};
use crate::format::cell::Amount;
use crate::format::codec::{Dot, Input, Output};

/// No array of a document that may be edited is longer.
const ELEMENTS_MAX: usize = 1 << 26;

/// The way from a container to one of its values.
pub enum DocumentStep {
    Index(usize),
    Name(Vec<u8>),
}

/// What a command has done to one value of a document.
#[derive(Clone, Copy, PartialEq)]
pub enum DocumentEdit {
    Set,
    Deleted,
    /// The number has grown by this much.
    Added(Amount),
    /// The string has grown from the first length to the second.
    Appended(usize, usize),
    /// The array has got this many elements at an index.
    Inserted {
        at: usize,
        count: usize,
    },
    /// The array has lost the element at this index.
    Popped(usize),
    /// The array has kept this many elements from an index on.
    Trimmed {
        first: usize,
        count: usize,
    },
}

/// Names an element: the batch that has inserted it and a number, or zero and its first index.
type ElementId = (Dot, usize);

#[derive(Default, PartialEq)]
pub(crate) struct Document {
    set: Dot,
    sums: Sums,
    appended: Appended,
    members: BTreeMap<Vec<u8>, Document>,
    /// The first elements. Those behind them have come with the array, from the index `unlisted` on.
    elements: Vec<(ElementId, Document)>,
    unlisted: usize,
}

impl Document {
    pub fn apply(&mut self, dot: Dot, steps: &[DocumentStep], edit: DocumentEdit) {
        match (steps, edit) {
            ([DocumentStep::Name(name)], DocumentEdit::Deleted) => _ = self.members.remove(name),
            ([DocumentStep::Index(at)], DocumentEdit::Deleted) => {
                self.apply(dot, &[], DocumentEdit::Popped(*at))
            }
            ([DocumentStep::Name(name), rest @ ..], _) => {
                self.members.entry(name.clone()).or_default().apply(dot, rest, edit)
            }
            ([DocumentStep::Index(at), rest @ ..], _) => self.listed(at + 1)[*at].1.apply(dot, rest, edit),
            ([], DocumentEdit::Set | DocumentEdit::Deleted) => {
                *self = Document { set: dot, ..Document::default() }
            }
            ([], DocumentEdit::Added(by)) => self.sums.add(dot, by),
            ([], DocumentEdit::Appended(start, end)) => self.appended.add(dot, start..end),
            ([], DocumentEdit::Inserted { at, count }) => {
                let elements = self.listed(at);
                let used =
                    elements.iter().filter(|(id, _)| id.0 == dot).map(|(id, _)| id.1 + 1).max().unwrap_or(0);
                elements
                    .splice(at..at, (used..used + count).map(|number| ((dot, number), Document::default())));
            }
            ([], DocumentEdit::Popped(at)) => _ = self.listed(at + 1).remove(at),
            ([], DocumentEdit::Trimmed { first, count }) => {
                self.listed(first + count).truncate(first + count);
                self.elements.drain(..first);
            }
        }
    }

    /// The elements, of which at least this many are listed then.
    fn listed(&mut self, count: usize) -> &mut Vec<(ElementId, Document)> {
        let new = self.unlisted..self.unlisted + count.saturating_sub(self.elements.len());
        self.unlisted = new.end;
        self.elements.extend(new.map(|index| ((Dot::default(), index), Document::default())));
        &mut self.elements
    }

    fn read_within(input: &mut Input<'_>, seen: &Seen, depth: usize) -> Option<Document> {
        if !input.flag().filter(|_| depth <= DEPTH_MAX)? {
            return Some(Document::default());
        }
        let (set, sums, appended) =
            (seen.read_dot(input)?, Sums::read(input, seen)?, Appended::read(input, seen)?);
        let members = read_all(input, |input| {
            Some((input.text()?.to_vec(), Document::read_within(input, seen, depth + 1)?))
        })?;
        let (unlisted, mut elements) = (input.size().filter(|it| *it <= ELEMENTS_MAX)?, Vec::new());
        for _ in 0..input.size()? {
            let (dot, first) = (seen.read_dot(input)?, input.size().filter(|it| *it <= ELEMENTS_MAX)?);
            let more = input.size().filter(|it| *it < ELEMENTS_MAX - elements.len())?;
            elements.push(((dot, first), Document::read_within(input, seen, depth + 1)?));
            elements.extend((1..=more).map(|step| ((dot, first + step), Document::default())));
        }
        Some(Document { set, sums, appended, members: members.into_iter().collect(), elements, unlisted })
    }
}

type Side = (Json, Document);

fn join_values(own: Side, other: Side, seen: [&Seen; 2]) -> Side {
    let (own_set, other_set) = (own.1.set, other.1.set);
    if own_set != other_set {
        // One that the other has seen was replaced. Otherwise the later wins.
        let is_own = (!seen[1].covers(own_set), own_set) > (!seen[0].covers(other_set), other_set);
        return if is_own { own } else { other };
    }
    let ((value, mut notes), (other_value, other_notes)) = (own, other);
    let value = match (value, other_value) {
        (Json::Object(own), Json::Object(other)) => {
            Json::Object(join_objects((own, &mut notes), (other, other_notes), seen))
        }
        (Json::Array(own), Json::Array(other)) => {
            Json::Array(join_arrays((own, &mut notes), (other, other_notes), seen))
        }
        (Json::Text(mut text), Json::Text(other)) => {
            notes.appended.join(&mut text, &other_notes.appended, &other);
            Json::Text(text)
        }
        (value, other_value) => {
            let news = (notes.sums.beyond(&other_notes.sums), other_notes.sums.beyond(&notes.sums));
            notes.sums.join(&other_notes.sums);
            match news {
                (_, None) => value,
                (None, Some(_)) => other_value,
                (Some(_), Some(by)) => value.plus(by),
            }
        }
    };
    (value, notes)
}

type Members = Vec<(Vec<u8>, Json)>;

/// A member that only one has stays, unless the other has seen it.
fn join_objects(
    (own, notes): (Members, &mut Document),
    other: (Members, Document),
    seen: [&Seen; 2],
) -> Members {
    let (mut own_notes, mut other_notes) = (std::mem::take(&mut notes.members), other.1.members);
    let mut theirs = BTreeMap::from_iter(other.0.into_iter().enumerate().map(|(at, (name, value))| {
        let notes = other_notes.remove(&name).unwrap_or_default();
        (name, (at, (value, notes)))
    }));
    let mut all = Vec::new();
    for (name, value) in own {
        let side = (value, own_notes.remove(&name).unwrap_or_default());
        match theirs.remove(&name) {
            Some((_, other)) => all.push((name, join_values(side, other, seen))),
            None if !seen[1].covers(side.1.set) => all.push((name, side)),
            None => {}
        }
    }
    let mut new =
        Vec::from_iter(theirs.into_iter().filter(|(_, (_, (_, notes)))| !seen[0].covers(notes.set)));
    new.sort_by_key(|(_, (at, _))| *at);
    all.extend(new.into_iter().map(|(name, (_, side))| (name, side)));
    let split = |(name, (value, inner)): (Vec<u8>, Side)| {
        if inner != Document::default() {
            notes.members.insert(name.clone(), inner);
        }
        (name, value)
    };
    all.into_iter().map(split).collect()
}

fn with_ids(values: Vec<Json>, notes: &mut Document) -> Vec<(ElementId, Side)> {
    let elements = std::mem::take(notes.listed(values.len()));
    elements.into_iter().zip(values).map(|((id, notes), value)| (id, (value, notes))).collect()
}

/// A new element of the other follows the common one that it follows there. Those of both in one gap go by their IDs.
fn join_arrays(
    (own, notes): (Vec<Json>, &mut Document),
    other: (Vec<Json>, Document),
    seen: [&Seen; 2],
) -> Vec<Json> {
    let (other, mut other_notes) = other;
    let (own, other) = (with_ids(own, notes), with_ids(other, &mut other_notes));
    let own_ids = BTreeSet::from_iter(own.iter().map(|(id, _)| *id));
    let (mut common, mut gaps, mut last) = (BTreeMap::new(), BTreeMap::<_, Vec<_>>::new(), None);
    for (id, side) in other {
        if own_ids.contains(&id) {
            common.insert(id, side);
            last = Some(id);
        } else if !seen[0].covers(id.0) {
            gaps.entry(last).or_default().push((id, side));
        }
    }
    let mut gap_after = |id: Option<ElementId>| gaps.remove(&id).unwrap_or_default().into_iter().peekable();
    let (mut all, mut gap) = (Vec::new(), gap_after(None));
    for (id, side) in own {
        if let Some(other) = common.remove(&id) {
            all.extend(std::mem::replace(&mut gap, gap_after(Some(id))));
            all.push((id, join_values(side, other, seen)));
        } else if !seen[1].covers(id.0) {
            all.extend(std::iter::from_fn(|| gap.next_if(|(other, _)| *other < id)));
            all.push((id, side));
        }
    }
    all.extend(gap);
    notes.unlisted = notes.unlisted.max(other_notes.unlisted);
    let split = |(id, (value, inner)): (ElementId, Side)| {
        notes.elements.push((id, inner));
        value
    };
    all.into_iter().map(split).collect()
}

impl Edits for Document {
    type Value = Json;

    fn parse(bytes: &[u8]) -> Option<Json> {
        json::parse(bytes)
    }

    fn print(value: Json, like: &[u8]) -> Option<Vec<u8>> {
        json::payload(&value, like)
    }

    fn read(input: &mut Input<'_>, seen: &Seen) -> Option<Document> {
        Document::read_within(input, seen, 0)
    }

    /// Elements in a row that have come together, and have no notes, share one entry.
    fn write(&self, out: &mut Vec<u8>, seen: &Seen) {
        let is_untouched = |notes: &Document| *notes == Document::default();
        out.byte((!is_untouched(self)).into());
        if is_untouched(self) {
            return;
        }
        seen.write_dot(self.set, out);
        self.sums.write(out, seen);
        self.appended.write(out, seen);
        out.number(self.members.len() as u64);
        for (name, notes) in &self.members {
            out.text(name);
            notes.write(out, seen);
        }
        let rows =
            self.elements.chunk_by(|(id, _), (next, notes)| *next == (id.0, id.1 + 1) && is_untouched(notes));
        out.number(self.unlisted as u64);
        out.number(rows.clone().count() as u64);
        for row in rows {
            let ((dot, first), notes) = &row[0];
            seen.write_dot(*dot, out);
            out.number(*first as u64);
            out.number(row.len() as u64 - 1);
            notes.write(out, seen);
        }
    }

    fn join(own: Side, other: Side, seen: [&Seen; 2]) -> Side {
        join_values(own, other, seen)
    }
}
