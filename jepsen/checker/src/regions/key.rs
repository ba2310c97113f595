//! The value of a key, from its live writes.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::batches::View;
use super::element::Expected;
use super::order::{Order, Unordered};
use super::shown::{Element, Kind, Shown, short};
use super::writes::{Live, Name, Operation, Write, latest};
use super::{chunks, streams};

pub(super) const EQUAL_ITEMS: &str = "concurrent items of a list cannot be told apart";
/// Servers with the same writes must still agree, and a property of the engine checks the results.
pub(super) const MERGED: &str = "concurrent edits or stored lists are merged";

/// How far a key could be compared with the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Judged {
    /// The key is right.
    Fully,
    /// Some or all of it is open, for this reason.
    Declined(&'static str),
}

/// What a server must show of one key.
pub(super) struct KeyState<'a> {
    all: &'a [Write],
    pub view: View<'a>,
    /// The type of the latest live write. `None` if the key is absent.
    pub kind: Option<Kind>,
    /// The live writes of that type.
    elements: BTreeMap<&'a Name, Vec<Live<'a>>>,
    pub expiry: Option<i64>,
    pub doubt: Option<&'static str>,
}

impl<'a> KeyState<'a> {
    /// The possible writes of a stream count only if the server shows a stream.
    pub fn of(all: &'a [Write], view: View<'a>, shown: Option<&Shown>) -> KeyState<'a> {
        let is_stream = shown.is_some_and(|it| it.kind == Kind::Stream);
        let counts = |(_, it): &Live<'a>| is_stream || !matches!(it.operation, Operation::Possible);
        let live = Vec::from_iter(all.iter().filter(|write| write.is_live(view)));
        let updates = || live.iter().filter_map(|write| Some((*write, write.update()?))).filter(counts);
        let kind = latest(updates(), view).map(|(_, update)| update.kind);
        let mut elements = BTreeMap::<_, Vec<_>>::new();
        let dependents = Vec::from_iter(live.iter().copied().filter(|it| it.anchor.is_some()));
        let is_shown = |(write, update): &Live<'a>| {
            Some(update.kind) == kind && !write.is_superseded(dependents.iter().copied())
        };
        for (write, update) in updates().filter(is_shown) {
            elements.entry(&update.name).or_default().push((write, update));
        }
        let expiry = live.iter().filter_map(|write| write.lasts_until()).max().filter(|at| *at < i64::MAX);
        // An item that LSET has changed still has the position of its stored list.
        let is_merging = |it: &Live<'a>| it.0.is_merging && (is_shown(it) || kind == Some(Kind::List));
        let merging = Vec::from_iter(updates().filter(is_merging).map(|(write, _)| write.batch));
        let merged = merging.iter().any(|it| *it != merging[0]).then_some(MERGED);
        KeyState {
            all,
            view,
            kind,
            elements,
            expiry,
            doubt: live.iter().find_map(|write| write.doubt()).or(merged),
        }
    }

    pub fn element(&self, name: &[u8]) -> Option<Expected<'a>> {
        Some(Expected::of(Some(self.live(name)).filter(|it| !it.is_empty())?, self.all, self.view))
    }

    /// The live writes of an element that is no item of a list.
    pub fn live(&self, name: &[u8]) -> &[Live<'a>] {
        self.elements.get(&Name::Text(name.to_vec())).map_or(&[], Vec::as_slice)
    }

    /// The fields or members.
    pub fn names(&self) -> impl Iterator<Item = &'a [u8]> {
        self.elements.values().map(|live| &*live[0].1.result.name)
    }

    pub fn writes(&self) -> impl Iterator<Item = Live<'a>> {
        self.elements.values().flatten().copied()
    }

    pub fn order(&self) -> Order<'a> {
        let mut order = Order::of(self.elements.iter().filter_map(|(name, live)| {
            let Name::Item(number) = name else { return None };
            Some((*number, &*latest(live.iter().copied(), self.view)?.1.result.value))
        }));
        let seen =
            |(_, it): Live<'a>| if let Operation::Place(seen) = &it.operation { Some(seen) } else { None };
        let mut all = Vec::from_iter(self.writes().filter_map(seen));
        all.dedup_by(|one, other| Rc::ptr_eq(one, other));
        all.into_iter().for_each(|seen| order.keep(seen));
        order
    }

    /// The error says what the model has instead.
    pub fn check(&self, shown: Option<&Shown>) -> Result<Judged, String> {
        match (self.doubt, shown) {
            (Some(reason), _) => Ok(Judged::Declined(reason)),
            _ if shown.map(|it| it.kind) != self.kind.map(Kind::shown) => {
                Err(format!("the type must be {:?}", self.kind))
            }
            (_, None) => Ok(Judged::Fully),
            (_, Some(it)) if it.expiry != self.expiry => Err(format!("the expiry must be {:?}", self.expiry)),
            (_, Some(it)) if it.kind == Kind::List => self.check_list(&it.elements),
            (_, Some(it)) => self.check_value(it).map(|()| Judged::Fully),
        }
    }

    fn check_value(&self, shown: &Shown) -> Result<(), String> {
        match self.kind {
            Some(Kind::Stream) => streams::check(self, shown),
            Some(kind @ (Kind::Bitmap | Kind::Sketch)) => chunks::check(kind, self, shown),
            _ => self.check_elements(shown),
        }
    }

    fn check_elements(&self, shown: &Shown) -> Result<(), String> {
        shown.elements.iter().try_for_each(|element| self.check_element(element))?;
        if shown.elements.len() == self.elements.len() {
            return Ok(());
        }
        let missing = self.names().filter(|name| shown.get(name).is_none());
        Err(format!("it must also have {}", Vec::from_iter(missing.map(short)).join(" ")))
    }

    fn check_element(&self, shown: &Element) -> Result<(), String> {
        let wrong = match self.element(&shown.name) {
            None => "must be absent".to_owned(),
            Some(it) if !it.value.admits(&shown.value) => format!("must be {}", it.value),
            Some(it) if it.expiry != shown.expiry => format!("must have the expiry {:?}", it.expiry),
            Some(_) => return Ok(()),
        };
        Err(format!("the element {} {wrong}", short(&shown.name)))
    }

    fn check_list(&self, shown: &[Element]) -> Result<Judged, String> {
        let (order, mut values) = (self.order(), Vec::from_iter(shown.iter().map(|it| &*it.value)));
        values.sort_unstable();
        if values != order.contents() {
            return Err(format!(
                "the items must be {}",
                Vec::from_iter(order.contents().into_iter().map(short)).join(" ")
            ));
        }
        match order.arrange(|index, value| shown[index].value == value) {
            Ok(_) => Ok(Judged::Fully),
            Err(Unordered::Ambiguous) => Ok(Judged::Declined(EQUAL_ITEMS)),
            Err(Unordered::Wrong(index)) => Err(format!("a writer has seen item {index} behind a later one")),
        }
    }
}
