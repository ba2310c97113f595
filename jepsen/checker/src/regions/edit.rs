//! What one command does to one key, and how that replaces earlier writes.

use std::collections::BTreeSet;
use std::rc::Rc;

use super::batches::{BatchId, View};
use super::shown::{Element, Kind, Shown};
use super::writes::{Amount, Name, Operation, Update, What, Write};

/// An item of a list after a command.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    Kept(usize),
    /// The item with this number has got a new value.
    Changed(usize),
    New,
}

pub(super) enum Change<'a> {
    /// Has the whole key as its scope.
    Clear,
    /// Has the elements of all other types as its scope.
    KeepOnly(Kind),
    /// Has all writes of this type as its scope, but for the one with this number.
    KeepOne(Kind, usize),
    Ttl(Option<i64>),
    Remove(&'a [u8]),
    Set(Kind, &'a Element),
    /// Like `Set`, for the other operations that have their element as their scope.
    Write(Kind, Element, Operation),
    /// With the batch whose value's own TTL it overrides. It has the earlier TTLs of the field as its scope.
    FieldTtl(&'a Element, Option<BatchId>),
    /// A write of a stream that the server may have left out. It has no scope.
    Possible(&'a Element),
    /// With its result. It has no scope.
    Increment(Kind, &'a Element, Amount),
    /// A list's items afterwards. All that are not kept are in its scope.
    List(Vec<Origin>, &'a [Element]),
    Unknown(&'static str),
    /// From here on, the writes of elements need existing values, and go with one of them.
    AsUpdates,
    /// From here on, the writes of elements are merged with concurrent ones.
    AsMerging,
}

impl Change<'_> {
    /// Whether the server must make a batch for it.
    pub fn is_certain(&self) -> bool {
        !matches!(self, Change::Possible(_) | Change::Unknown(_) | Change::AsUpdates | Change::AsMerging)
    }

    /// The changes that give a key this value, whatever it had.
    pub fn replacing(after: &Shown) -> Vec<Change<'_>> {
        let mut all = vec![Change::Clear, Change::Ttl(after.expiry)];
        match after.kind {
            Kind::List => all.push(Change::List(vec![Origin::New; after.elements.len()], &after.elements)),
            kind => all.extend(after.elements.iter().map(|element| Change::Set(kind, element))),
        }
        all
    }
}

/// Adds the writes of one batch to those of a key.
pub(super) struct Editor<'a> {
    all: &'a mut Vec<Write>,
    batch: BatchId,
    live: Vec<usize>,
    view: View<'a>,
    are_updates: bool,
    are_merging: bool,
}

impl<'a> Editor<'a> {
    pub fn new(all: &'a mut Vec<Write>, batch: BatchId, view: View<'a>) -> Editor<'a> {
        let live = all.iter().filter(|write| write.is_live(view)).map(|write| write.number).collect();
        Editor { all, batch, live, view, are_updates: false, are_merging: false }
    }

    pub fn apply(&mut self, change: Change<'_>) {
        match change {
            Change::Clear => self.replace(|_| true),
            Change::KeepOnly(kind) => self.replace_updates(|it| it.kind != kind),
            Change::KeepOne(kind, kept) => {
                self.replace(|it| it.number != kept && it.update().is_some_and(|it| it.kind == kind))
            }
            Change::Ttl(expiry) => self.set_ttl(expiry),
            Change::Remove(name) => self.replace_updates(|it| it.result.name == name),
            Change::Set(kind, element) => self.set(kind, element, Operation::Set),
            Change::Write(kind, element, operation) => self.set(kind, &element, operation),
            Change::FieldTtl(field, over) => self.set_field_ttl(field, over),
            Change::Possible(element) => self.add_named(Kind::Stream, Operation::Possible, element),
            Change::Increment(kind, result, amount) => self.increment(kind, result, amount),
            Change::List(origins, items) => self.edit_list(&origins, items),
            Change::Unknown(reason) => self.add(What::Unknown(reason)),
            Change::AsUpdates => self.are_updates = true,
            Change::AsMerging => self.are_merging = true,
        }
    }

    fn set_ttl(&mut self, expiry: Option<i64>) {
        self.replace(|write| write.lasts_until().is_some());
        self.add(What::Ttl(expiry));
    }

    fn set(&mut self, kind: Kind, element: &Element, operation: Operation) {
        let anchor = self.anchor_of(&Name::Text(element.name.clone()));
        self.replace(|it| {
            Some(it.number) != anchor && it.update().is_some_and(|it| it.result.name == element.name)
        });
        self.add_named(kind, operation, element);
        self.bind_last(anchor);
    }

    /// The live writes of an element that depend on no other, without those of its TTL.
    fn independent(&self, name: &Name) -> Vec<&Write> {
        let is_of_element = |it: &Update| it.name == *name && !it.is_field_ttl();
        let live = self.live.iter().map(|number| &self.all[*number]);
        live.filter(|it| it.anchor.is_none() && it.update().is_some_and(is_of_element)).collect()
    }

    /// The latest value of an element, if it is about to be updated, and that value is of another batch.
    fn anchor_of(&self, name: &Name) -> Option<usize> {
        let values =
            self.are_updates.then(|| self.independent(name))?.into_iter().filter(|it| !is_increment(it));
        values
            .max_by_key(|it| self.view.rank(it.batch))
            .filter(|it| it.batch != self.batch)
            .map(|it| it.number)
    }

    /// Lets the last write go with another.
    fn bind_last(&mut self, anchor: Option<usize>) {
        let replaced_by = anchor.map(|number| self.all[number].replaced_by.clone()).unwrap_or_default();
        if let Some(last) = self.all.last_mut() {
            (last.anchor, last.replaced_by) = (anchor, replaced_by);
        }
    }

    fn set_field_ttl(&mut self, field: &Element, over: Option<BatchId>) {
        let anchor = match self.independent(&Name::Text(field.name.clone()))[..] {
            [only] if self.are_updates && !is_increment(only) => Some(only.number),
            _ => None,
        };
        self.replace_updates(|it| it.is_field_ttl() && it.result.name == field.name);
        self.add_named(Kind::Hash, Operation::FieldTtl { over }, field);
        self.bind_last(anchor);
    }

    fn increment(&mut self, kind: Kind, result: &Element, amount: Amount) {
        let name = Name::Text(result.name.clone());
        let is_value = |it: &Update| it.name == name && !it.is_field_ttl();
        let is_of_element = |number: &usize| self.all[*number].update().is_some_and(is_value);
        let counts =
            |number: &usize| !self.all[*number].is_superseded(self.live.iter().map(|it| &self.all[*it]));
        let basis = self.live.iter().copied().filter(is_of_element).filter(counts).collect();
        self.add_update(kind, name, Operation::Increment { amount, basis }, result);
    }

    fn edit_list(&mut self, origins: &[Origin], items: &[Element]) {
        let order = numbers(origins, self.all.len());
        let (kept, written): (Vec<_>, Vec<_>) =
            (0..order.len()).partition(|at| matches!(origins[*at], Origin::Kept(_)));
        let kept = BTreeSet::from_iter(kept.into_iter().map(|at| Name::Item(order[at])));
        let anchors = Vec::from_iter(written.iter().map(|at| self.anchor_of(&Name::Item(order[*at]))));
        self.replace(|it| {
            !anchors.contains(&Some(it.number)) && it.update().is_some_and(|it| !kept.contains(&it.name))
        });
        for (at, anchor) in written.into_iter().zip(anchors) {
            self.add_update(Kind::List, Name::Item(order[at]), Operation::Place(order.clone()), &items[at]);
            self.bind_last(anchor);
        }
    }

    fn replace_updates(&mut self, is_in_scope: impl Fn(&Update) -> bool) {
        self.replace(|write| write.update().is_some_and(&is_in_scope));
    }

    fn replace(&mut self, is_in_scope: impl Fn(&Write) -> bool) {
        let replaced = Vec::from_iter(self.live.extract_if(.., |number| is_in_scope(&self.all[*number])));
        if replaced.is_empty() {
            return;
        }
        let is_replaced = |number: usize| replaced.binary_search(&number).is_ok();
        for write in
            self.all.iter_mut().filter(|it| is_replaced(it.number) || it.anchor.is_some_and(is_replaced))
        {
            write.replaced_by.push(self.batch);
        }
    }

    fn add_named(&mut self, kind: Kind, operation: Operation, result: &Element) {
        self.add_update(kind, Name::Text(result.name.clone()), operation, result);
    }

    fn add_update(&mut self, kind: Kind, name: Name, operation: Operation, result: &Element) {
        self.add(What::Update(Update { kind, name, operation, result: result.clone() }));
    }

    fn add(&mut self, what: What) {
        let number = self.all.len();
        self.live.push(number);
        self.all.push(Write {
            number,
            batch: self.batch,
            what,
            replaced_by: Vec::new(),
            anchor: None,
            is_merging: self.are_merging,
        });
    }
}

fn is_increment(write: &Write) -> bool {
    write.update().is_some_and(|it| matches!(it.operation, Operation::Increment { .. }))
}

/// The number of each item. New ones are numbered from `first` on.
fn numbers(origins: &[Origin], first: usize) -> Rc<[usize]> {
    let mut unused = first..;
    let number = |origin: &Origin| match *origin {
        Origin::Kept(number) | Origin::Changed(number) => Some(number),
        Origin::New => unused.next(),
    };
    origins.iter().filter_map(number).collect()
}
