//! Seeded schemas, documents and queries.

use std::borrow::Cow;
use std::cell::Cell;
use std::ops::{Bound, RangeInclusive};

use seawall_base::probe::{self, Probe};
use seawall_search_query::document::{Document, Values};
use seawall_search_query::language::Language;
use seawall_search_query::query::{Circle, Node, Pattern, Proximity, Term};
use seawall_search_query::schema::{Definition, Field, Flags, Kind, Tag, Text};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::{Collect, Order, Scorer};

pub const TEXT: usize = 0;
pub const TAG: usize = 1;
pub const NUMBER: usize = 2;
const PLACE: usize = 3;
const SECOND_TAG: usize = 7;
const SECOND_NUMBER: usize = 8;

const WORDS: [&str; 12] =
    ["aa", "bb", "cc", "run", "runs", "running", "ab", "Ab", "longprefix", "longprefixa", "longprefixb", ""];

thread_local!(static TUNING: Cell<Option<u64>> = const { Cell::new(None) });

struct Tuner;

impl Probe for Tuner {
    fn meet(&self, _: &'static str) {}

    fn tune(&self, name: &'static str, small: RangeInclusive<u64>) -> Option<u64> {
        let hash = xxh3_64_with_seed(name.as_bytes(), TUNING.get()?);
        (hash >> 61 != 0).then(|| small.start() + hash % (small.end() - small.start() + 1))
    }

    fn buggify(&self, _: &'static str) -> bool {
        false
    }
}

/// Makes most thresholds small on this thread.
pub fn tune(seed: u64) {
    probe::install(&Tuner);
    TUNING.set(Some(seed));
}

pub fn field(kind: Kind) -> Field {
    let flags = Flags { sortable: true, index_missing: true, index_empty: true, ..Flags::default() };
    Field { name: Vec::new(), identifier: Vec::new(), kind, flags }
}

pub fn definition() -> Definition {
    let text = |number, weight| Kind::Text(Text { number, weight, no_stem: false, phonetic: false });
    let tag = |case_sensitive| Kind::Tag(Tag { separator: Some(b' '), case_sensitive });
    let first = [text(0, 1.0), tag(false), Kind::Numeric, Kind::Geo];
    let others = [text(1, 5.0), text(19, 1.0), text(127, 3e9), tag(true), Kind::Numeric];
    Definition { fields: first.into_iter().chain(others).map(field).collect(), ..Definition::default() }
}

pub fn document(fields: Vec<Values<'static>>) -> Document<'static> {
    Document { score: 1.0, language: Default::default(), fields }
}

pub fn text(text: String) -> Values<'static> {
    Values::Texts(vec![text.into_bytes().into()])
}

pub fn word(text: &str) -> Node {
    Node::Word(vec![Term { bytes: text.into(), fields: !0 }])
}

pub struct Random(pub u64);

impl Random {
    pub fn below(&mut self, end: usize) -> usize {
        self.0 = xxh3_64_with_seed(b"next", self.0);
        self.0 as usize % end
    }

    pub fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    pub fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())]
    }

    pub fn several<T>(&mut self, counts: &[usize], mut make: impl FnMut(&mut Random) -> T) -> Vec<T> {
        (0..self.pick(counts)).map(|_| make(self)).collect()
    }

    pub fn key(&mut self, count: usize) -> Vec<u8> {
        let number = self.below(count);
        format!("doc:{}{number}", "x".repeat([0, 0, 0, 9, 300][number % 5])).into()
    }

    fn word(&mut self) -> String {
        let among = self.pick(&[3, WORDS.len()]);
        if self.one_in(8) { format!("a{}", self.below(60)) } else { self.pick(&WORDS[..among]).into() }
    }

    fn number(&mut self) -> f64 {
        if self.one_in(8) {
            self.pick(&[-0.0, f64::INFINITY, f64::NEG_INFINITY])
        } else {
            self.below(30) as f64 - 9.0
        }
    }

    fn place(&mut self) -> [f64; 2] {
        [self.pick(&[-179.5, 0.0, 1.0, 179.5]), self.below(4) as f64]
    }

    pub fn document(&mut self, definition: &Definition) -> Document<'static> {
        let fields = definition.fields.iter().enumerate().map(|(id, it)| self.values(id, &it.kind)).collect();
        let language = Language::named(self.pick(&[&b"english"[..], b"english", b"german"])).unwrap();
        Document { language, score: self.pick(&[1.0, 1.0, 1.0, 0.3, 0.0]), fields }
    }

    fn values(&mut self, id: usize, kind: &Kind) -> Values<'static> {
        let counts = [0, 1, 1, 1, 1, 2];
        let text =
            |it: &mut Random| Cow::from(it.several(&[1, 2, 4, 7], Random::word).join(" ").into_bytes());
        match kind {
            _ if id == NUMBER => Values::Numbers(vec![self.number()]),
            _ if self.below(11) <= id => Values::Missing,
            Kind::Numeric => Values::Numbers(self.several(&counts, Random::number)),
            Kind::Shape(_) => Values::Missing,
            Kind::Geo => Values::Places(self.several(&counts, Random::place)),
            _ => Values::Texts(self.several(&counts, text)),
        }
    }

    pub fn pattern(&mut self) -> Pattern {
        match self.below(8) {
            0 => Pattern::Prefix(self.pick(&["", "a", "a1", "run", "longprefix"]).into()),
            1 => Pattern::Suffix(self.pick(&["b", "un"]).into()),
            2 => Pattern::Wildcard(self.pick(&["?b", "a*1"]).into()),
            3 => Pattern::Fuzzy(self.word().into(), 1),
            _ => Pattern::Exact(self.word().into()),
        }
    }

    fn bound(&mut self) -> Bound<f64> {
        let number = self.number();
        self.pick(&[Bound::Included(number), Bound::Excluded(number), Bound::Unbounded])
    }

    pub fn node(&mut self, depth: usize) -> Node {
        let child = |it: &mut Random| it.node(depth - 1);
        let proximity =
            Proximity { slop: self.pick(&[None, None, Some(0), Some(2)]), in_order: self.one_in(3) };
        match if depth == 0 { usize::MAX } else { self.below(12) } {
            0..3 => Node::And(self.several(&[1, 2, 2, 2, 3], child), proximity),
            3..5 => Node::Or(self.several(&[0, 2, 2, 3, 3], child)),
            5 => Node::Not(Box::new(child(self))),
            6 => Node::Optional(Box::new(child(self))),
            7 => Node::Weighted(Box::new(child(self)), self.pick(&[0.0, 0.7, 3.0])),
            _ => self.leaf(),
        }
    }

    fn leaf(&mut self) -> Node {
        let fields = self.pick(&[!0, !0, !0, !0, 1, 2, 1 << 19, 1 << 127 | 1]);
        match self.below(18) {
            0 => Node::All,
            1 => Node::Missing(self.below(SECOND_NUMBER)),
            2 => Node::VectorRange(0),
            3 => Node::Circle(PLACE, Circle { centre: self.place(), radius_m: self.pick(&[0.0, 12e4, 3e7]) }),
            4..6 => Node::Range(self.pick(&[NUMBER, SECOND_NUMBER]), self.bound(), self.bound()),
            6..8 => Node::Tags(self.pick(&[TAG, SECOND_TAG]), self.several(&[1, 3], Random::pattern)),
            8..10 => Node::Pattern(fields, self.pattern()),
            10 => Node::Word(["runs", "\u{1}run", "run"].map(|it| Term { bytes: it.into(), fields }).into()),
            _ => Node::Word(vec![Term { bytes: self.word().into(), fields }]),
        }
    }

    pub fn scorer(&mut self) -> Option<Scorer> {
        let others =
            ["", "BM25STD.NORM", "BM25STD.TANH", "BM25", "TFIDF", "TFIDF.DOCNORM", "DISMAX", "DOCSCORE"];
        Scorer::named(if self.one_in(3) { "BM25STD" } else { self.pick(&others) }.as_bytes())
    }

    pub fn collect(&mut self) -> Collect {
        let field = self.pick(&[TEXT, TAG, NUMBER, NUMBER, SECOND_NUMBER]);
        let column = Order::Column { field, ascending: self.one_in(2) };
        match self.below(10) {
            0 => Collect::Set,
            1 => Collect::Best(Order::Any, usize::MAX),
            _ => Collect::Best(
                self.pick(&[Order::Score, Order::Score, Order::Key, column, column]),
                self.pick(&[0, 1, 2, 7, usize::MAX]),
            ),
        }
    }
}
