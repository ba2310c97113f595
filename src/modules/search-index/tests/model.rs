//! Answers queries by looking at each document.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeBounds;
use std::rc::Rc;

use seawall_search_query::document::{ColumnValue, DocId, Document, Values, compare_keys};
use seawall_search_query::geo::distance_m;
use seawall_search_query::pattern::Matcher;
use seawall_search_query::query::{Node, Pattern, Proximity};
use seawall_search_query::schema::{Definition, Kind};
use seawall_search_query::words::{Analyzer, each_tag, lower_case};
use seawall_search_query::work::Work;

use crate::{Hit, Options, Order, Scorer};

/// A term, with its field if it is a tag.
type Name = (Option<usize>, Vec<u8>);

#[derive(Default)]
struct Usage {
    frequency: u32,
    fields: u128,
    positions: Vec<u32>,
}

pub struct Entry {
    pub doc: DocId,
    pub document: Document<'static>,
    terms: BTreeMap<Name, Usage>,
    lowered: BTreeMap<usize, Vec<u8>>,
    length: u32,
}

impl Entry {
    pub fn new(doc: DocId, definition: &Definition, document: Document<'static>) -> Entry {
        let (mut terms, mut lowered, mut length) = (BTreeMap::<Name, Usage>::new(), BTreeMap::new(), 0_u32);
        Analyzer::default().each_term(definition, &document, &mut |it| {
            let usage = terms.entry((None, it.term.into())).or_default();
            usage.frequency = usage.frequency.saturating_add(it.frequency);
            usage.fields |= if definition.options.no_fields { !0 } else { 1 << it.text_number };
            usage.positions.extend((!definition.options.no_offsets).then_some(it.position));
            length = length.saturating_add(if it.is_word { it.frequency } else { 0 });
        });
        for (id, (field, values)) in definition.fields.iter().zip(&document.fields).enumerate() {
            let Values::Texts(texts) = values else { continue };
            lowered.extend(texts.first().map(|text| (id, lower_case(text).into())));
            let Kind::Tag(tag) = &field.kind else { continue };
            let mut add = |tag: &[u8]| terms.entry((Some(id), tag.into())).or_default().frequency = 1;
            texts.iter().for_each(|text| each_tag(field, tag, text, &mut add));
        }
        Entry { doc, document, terms, lowered, length }
    }

    pub fn column(&self, field: usize) -> Option<ColumnValue<'_>> {
        match self.document.fields.get(field)? {
            Values::Numbers(numbers) => numbers.first().copied().map(ColumnValue::Number),
            _ => self.lowered.get(&field).map(|text| ColumnValue::Text(text)),
        }
    }
}

#[derive(Clone, Default)]
pub struct Model {
    pub definition: Rc<Definition>,
    pub entries: BTreeMap<Vec<u8>, Rc<Entry>>,
    counts: BTreeMap<Name, u64>,
    length: u64,
}

fn fits((owner, term): &Name, field: Option<usize>, pattern: &Pattern) -> bool {
    *owner == field && term.first() != Some(&1) && Matcher::new(pattern).matches(term, &mut Work::of_units(0))
}

impl Model {
    pub fn insert(&mut self, key: &[u8], entry: Entry) -> Option<DocId> {
        let old = self.remove(key);
        entry.terms.keys().for_each(|name| *self.counts.entry(name.clone()).or_default() += 1);
        self.length += u64::from(entry.length);
        self.entries.insert(key.into(), Rc::new(entry));
        old
    }

    pub fn remove(&mut self, key: &[u8]) -> Option<DocId> {
        let entry = self.entries.remove(key)?;
        entry.terms.keys().for_each(|name| *self.counts.get_mut(name).unwrap() -= 1);
        self.length -= u64::from(entry.length);
        Some(entry.doc)
    }

    pub fn terms(&self, field: Option<usize>, pattern: &Pattern) -> BTreeMap<Vec<u8>, u64> {
        let fitting = self.counts.iter().filter(|(name, count)| **count > 0 && fits(name, field, pattern));
        fitting.map(|(name, count)| (name.1.clone(), *count)).collect()
    }

    pub fn search(&self, root: &Node, options: &Options, order: Order) -> Vec<Hit> {
        let given = self
            .entries
            .iter()
            .filter(|it| options.within.as_ref().is_none_or(|docs| docs.contains(&it.1.doc)));
        let score = |entry| Evaluation { model: self, options, entry }.score(root);
        let mut all: Vec<_> = given.filter_map(|(key, entry)| Some((key, entry, score(entry)?))).collect();
        all.sort_by(|a, b| compare(order, (a.1, a.2), (b.1, b.2)).then(compare_keys(a.0, b.0)));
        let highest = all.iter().map(|it| it.2).fold(0.0, f64::max);
        let divisor =
            if options.scorer == Some(Scorer::Bm25StdNorm) && highest > 0.0 { highest } else { 1.0 };
        all.iter().map(|it| Hit { doc: it.1.doc, score: it.2 / divisor }).collect()
    }
}

fn compare(order: Order, a: (&Entry, f64), b: (&Entry, f64)) -> Ordering {
    match order {
        Order::Score => b.1.total_cmp(&a.1),
        Order::Key => Ordering::Equal,
        Order::Any => a.0.doc.cmp(&b.0.doc),
        Order::Column { field, ascending } => match (a.0.column(field), b.0.column(field)) {
            (Some(a), Some(b)) => if ascending { a.partial_cmp(&b) } else { b.partial_cmp(&a) }.unwrap(),
            (a, b) => a.is_none().cmp(&b.is_none()),
        },
    }
}

#[derive(Default)]
struct Match {
    addends: Vec<f64>,
    dismax: f64,
    positions: BTreeSet<u32>,
}

fn combine(parts: impl IntoIterator<Item = Match>, dismax: fn(f64, f64) -> f64) -> Option<Match> {
    parts.into_iter().reduce(|a, b| Match {
        addends: [a.addends, b.addends].concat(),
        dismax: dismax(a.dismax, b.dismax),
        positions: &a.positions | &b.positions,
    })
}

struct Evaluation<'a> {
    model: &'a Model,
    options: &'a Options,
    entry: &'a Entry,
}

impl Evaluation<'_> {
    fn score(&self, root: &Node) -> Option<f64> {
        let (found, entry) = (self.node(root, 1.0)?, self.entry);
        let sum = found.addends.iter().fold(0.0, |a, b| a + b) * entry.document.score;
        let top = || entry.terms.values().map(|it| it.frequency).max().unwrap_or(1);
        Some(match self.options.scorer {
            None | Some(Scorer::Hamming) => 0.0,
            Some(Scorer::Bm25Std | Scorer::Bm25StdNorm) => sum,
            Some(Scorer::Bm25StdTanh(_)) => libm::tanh(sum / 4.0),
            Some(Scorer::Bm25) => sum / self.spread(root),
            Some(Scorer::TfIdf) => sum / f64::from(top()) / self.spread(root),
            Some(Scorer::TfIdfDocNorm) => sum / f64::from(entry.length.max(1)) / self.spread(root),
            Some(Scorer::DisMax) => found.dismax,
            Some(Scorer::DocScore) => entry.document.score,
        })
    }

    fn spread(&self, root: &Node) -> f64 {
        let (children, default) = match root {
            Node::Weighted(child, _) => return self.spread(child),
            Node::And(children, _) => (children, (children.len() - 1).max(1)),
            Node::Or(children) => (children, 1),
            _ => return 1.0,
        };
        let all = children.iter().filter_map(|it| Some(self.node(it, 1.0)?.positions));
        let all: Vec<_> = all.filter(|it| !it.is_empty()).collect();
        let least =
            all.windows(2).map(|it| it[0].iter().flat_map(|a| it[1].iter().map(|b| a.abs_diff(*b))).min());
        let sum: u32 = least.map(|it| it.unwrap().pow(2)).sum();
        if sum == 0 { default as f64 } else { sum.isqrt().into() }
    }

    fn node(&self, node: &Node, weight: f64) -> Option<Match> {
        let (terms, values) = (&self.entry.terms, |field: &usize| self.entry.document.fields.get(*field));
        let any =
            |names: Vec<&Name>| combine(names.into_iter().map(|it| self.term(Some(it), weight)), f64::max);
        let value = || if self.is_standard() { Match::default() } else { self.term(None, weight) };
        let in_fields =
            |fields: u128| terms.iter().filter(move |it| it.1.fields & fields != 0).map(|it| it.0);
        match node {
            Node::Nothing => None,
            Node::All => Some(self.term(None, weight)),
            Node::Word(all) => any(all
                .iter()
                .filter_map(|it| in_fields(it.fields).find(|name| name.1 == it.bytes))
                .collect()),
            Node::Pattern(fields, pattern) => {
                any(in_fields(*fields).filter(|it| fits(it, None, pattern)).collect())
            }
            Node::Tags(id, all) => {
                any(terms.keys().filter(|name| all.iter().any(|it| fits(name, Some(*id), it))).collect())
            }
            Node::And(children, proximity) => self.intersection(children, *proximity, weight),
            Node::Or(children) => combine(children.iter().filter_map(|it| self.node(it, weight)), f64::max),
            Node::Not(child) => self.node(child, weight).is_none().then(Match::default),
            Node::Optional(child) => Some(self.node(child, weight).unwrap_or_default()),
            Node::Weighted(child, by) => self.node(child, weight * by),
            Node::Range(field, low, high) => {
                let Values::Numbers(all) = values(field)? else { return None };
                all.iter().any(|it| (*low, *high).contains(it)).then(value)
            }
            Node::Circle(field, circle) => {
                let Values::Places(all) = values(field)? else { return None };
                all.iter().any(|it| distance_m(circle.centre, *it) <= circle.radius_m).then(value)
            }
            Node::Missing(field) => (*values(field)? == Values::Missing).then(Match::default),
            Node::VectorRange(at) => self.options.ranges[*at].contains(self.entry.doc).then(Match::default),
            Node::Shape(..) | Node::Split(_) => unreachable!("the generator makes no such node"),
        }
    }

    fn intersection(&self, children: &[Node], proximity: Proximity, weight: f64) -> Option<Match> {
        let parts = children.iter().map(|it| self.node(it, weight)).collect::<Option<Vec<_>>>()?;
        let bound: Vec<_> =
            parts.iter().zip(children).filter(|it| is_positional(it.1)).map(|it| it.0).collect();
        let is_free =
            bound.len() < 2 || proximity == Proximity::default() || self.model.definition.options.no_offsets;
        (is_free || can_choose(&[], &bound, proximity)).then(|| combine(parts, |a, b| a + b))?
    }

    fn is_standard(&self) -> bool {
        self.options.scorer.is_some_and(|it| it.name().starts_with("BM25STD"))
    }

    fn term(&self, name: Option<&Name>, weight: f64) -> Match {
        let (usage, model) = (name.map(|name| &self.entry.terms[name]), self.model);
        let f =
            usage.filter(|_| !model.definition.options.no_frequencies).map_or(1.0, |it| it.frequency.into());
        let (all, n) = (model.entries.len() as f64, name.map(|name| model.counts[name] as f64));
        let (mean, k) = (model.length as f64 / all, f64::from(1.2_f32));
        let addend = if self.is_standard() {
            let idf = n.map_or(1.0, |n| libm::log(1.0 + (all - n + 0.5) / (n + 0.5)));
            let relative = if mean == 0.0 { 0.75 } else { 0.75 * f64::from(self.entry.length) / mean };
            weight * idf * f * f64::from(2.2_f32) / (f + k * (0.25 + relative))
        } else {
            let divisor =
                if self.options.scorer == Some(Scorer::Bm25) { f + k * (0.5 + 0.5 * mean) } else { 1.0 };
            weight * n.map_or(1.0, |n| libm::log2(1.0 + (all + 1.0) / n).floor()) * f / divisor
        };
        let positions = usage.iter().flat_map(|it| &it.positions).copied().collect();
        Match { addends: vec![addend], dismax: weight * f, positions }
    }
}

fn is_positional(node: &Node) -> bool {
    match node {
        Node::And(children, _) => children.iter().any(is_positional),
        Node::Or(children) => children.iter().all(is_positional),
        Node::Weighted(child, _) => is_positional(child),
        _ => matches!(node, Node::Word(_) | Node::Pattern(..) | Node::Nothing),
    }
}

/// Tries every choice of one position for each part.
fn can_choose(chosen: &[u32], parts: &[&Match], proximity: Proximity) -> bool {
    if let Some(part) = parts.get(chosen.len()) {
        return part.positions.iter().any(|it| can_choose(&[chosen, &[*it]].concat(), parts, proximity));
    }
    let width = chosen.iter().max().unwrap() - chosen.iter().min().unwrap();
    let is_ordered = if proximity.in_order { chosen.is_sorted_by(|a, b| a < b) } else { width > 0 };
    is_ordered && proximity.slop.is_none_or(|slop| width < slop + parts.len() as u32)
}
