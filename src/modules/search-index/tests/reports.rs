//! Explanations against the scores, profiles against the matches, and the digits and items of columns.

use std::rc::Rc;

use seawall_search_query::document::{ColumnValue, DocId, DocSet, Values};
use seawall_search_query::number;
use seawall_search_query::query::{Node, Query};
use seawall_search_query::work::Work;

use super::generate::{NUMBER, Random, TAG, definition, document, tune};
use super::sliced::{finish, merge_all, search};
use crate::{Clause, Collect, Explanation, Found, Options, Order, Profiling, Scorer, Search, Store};

const ALL_HITS: Collect = Collect::Best(Order::Score, usize::MAX);

fn random_store(random: &mut Random) -> Store {
    let definition = Rc::new(definition());
    let mut store = Store::new(Rc::clone(&definition));
    for _ in 0..80 {
        store.put(&random.key(50), &random.document(&definition), random.0.into(), &mut Work::slice());
        while random.one_in(2) || store.is_behind() {
            store.step(&mut Work::of_units(900));
        }
    }
    store
}

fn run(store: &Store, root: &Node, options: Options, units: usize, prepare: impl Fn(&mut Search)) -> Found {
    let query = Rc::new(Query { root: root.clone(), knn: None, ranges: Vec::new() });
    let mut search = Search::new(store.snapshot(), query, options);
    prepare(&mut search);
    finish(units, |work| search.step(work).unwrap())
}

fn each_query(check: impl Fn(&mut Random, &Store, &Node, Options)) {
    for seed in 0..12 {
        tune(seed);
        let random = &mut Random(seed);
        let (store, mut range) = (random_store(random), DocSet::default());
        (0..20).for_each(|_| range.insert(random.below(50) as DocId));
        for _ in 0..60 {
            let (root, scorer) = (random.node(3), random.scorer().or(Some(Scorer::Hamming)));
            check(
                random,
                &store,
                &root,
                Options { scorer, collect: ALL_HITS, ranges: vec![range.clone()], ..Options::default() },
            );
        }
    }
}

/// Computes the right side of a line as a reader would. Words are names, and only `tanh` means something.
struct Calculator<'a>(std::iter::Peekable<std::vec::IntoIter<&'a str>>);

impl Calculator<'_> {
    fn value_of(text: &str) -> f64 {
        let spaced = text.replace('(', " ( ").replace(')', " ) ");
        let counts = |it: &&str| *it == "tanh" || !it.starts_with(char::is_alphabetic);
        Calculator(Vec::from_iter(spaced.split_whitespace().filter(counts)).into_iter().peekable()).sum()
    }

    fn sum(&mut self) -> f64 {
        let mut sum = self.product();
        while let Some(sign) = self.0.next_if(|it| ["+", "-"].contains(it)) {
            sum += if sign == "+" { self.product() } else { -self.product() };
        }
        sum
    }

    fn product(&mut self) -> f64 {
        let mut product = self.factor();
        while let Some(sign) = self.0.next_if(|it| ["*", "/"].contains(it)) {
            product *= if sign == "*" { self.factor() } else { 1.0 / self.factor() };
        }
        product
    }

    fn factor(&mut self) -> f64 {
        match self.0.next().unwrap() {
            "tanh" => self.factor().tanh(),
            "(" => (self.sum(), self.0.next()).0,
            number => number.parse().unwrap(),
        }
    }
}

/// The lines show k1 as 1.2, and the scores have it in single precision.
fn assert_near(one: f64, other: f64, line: &Explanation) {
    assert!((one - other).abs() <= 1e-6 * one.abs(), "{one} is not {other}: {line:#?}");
}

/// Checks a line and its parts by their texts alone, and returns the number that it states.
fn checked_value(line: &Explanation) -> f64 {
    let (left, right) = line.text.split_once(" = ").unwrap();
    let stated: f64 = left.rsplit([' ', '(']).next().unwrap().parse().unwrap();
    let parts = Vec::from_iter(line.parts.iter().map(checked_value));
    let computed = match right {
        "sum of children)" => parts.iter().sum(),
        "highest of children)" => parts.iter().copied().fold(0.0, f64::max),
        _ => Calculator::value_of(right),
    };
    if let Some((_, words)) = right.split_once("words ") {
        assert_near(words.split(' ').next().unwrap().parse().unwrap(), parts.iter().sum(), line);
    }
    assert_near(stated, computed, line);
    stated
}

#[test]
fn explanations_add_up_to_the_scores() {
    each_query(|random, store, root, options| {
        let mut plain = search(&store.snapshot(), root, &options, 25_000);
        plain.hits.retain(|_| !random.one_in(3));
        let within = Some(plain.hits.iter().map(|it| it.doc).collect());
        let found =
            run(store, root, Options { within, ..options }, random.pick(&[0, 60, 25_000]), Search::explain);
        assert_eq!(found.explanations.len(), plain.hits.len());
        for hit in plain.hits {
            let (line, divisor) =
                (&found.explanations[&hit.doc], Some(plain.highest_score).filter(|it| *it > 0.0));
            assert_near(hit.score, checked_value(line) / divisor.unwrap_or(1.0), line);
        }
    });
}

fn check_clause(clause: &Clause) {
    let matches = || clause.children.iter().map(|it| it.matches);
    assert!(clause.units >= clause.children.iter().map(|it| it.units).sum(), "{clause:#?}");
    assert!(clause.size.is_none_or(|size| clause.matches <= size), "{clause:#?}");
    match (clause.kind, clause.term_count) {
        ("INTERSECT", _) => assert!(matches().all(|it| it >= clause.matches), "{clause:#?}"),
        ("UNION", None) => {
            assert!((matches().max().unwrap()..=matches().sum()).contains(&clause.matches), "{clause:#?}")
        }
        _ => {}
    }
    clause.children.iter().for_each(check_clause);
}

#[test]
fn profile_counts_the_matches_and_changes_no_hit() {
    each_query(|random, store, root, options| {
        let plain = search(&store.snapshot(), root, &options, 25_000);
        let profile = |it: &mut Search| it.profile(Profiling { names_terms: true, ranges: vec![(0, 1000)] });
        let found = run(store, root, options, random.pick(&[0, 60, 25_000]), profile);
        let clause = found.profile.unwrap().root;
        assert_eq!((found.hits, clause.matches), (plain.hits, plain.total), "{root:?}");
        check_clause(&clause);
    });
}

#[test]
fn columns_keep_digits_and_items_through_merges_and_sort_by_all_digits() {
    tune(3);
    let (mut store, mut ids) = (Store::new(Rc::new(definition())), Vec::new());
    for at in 0..300_u64 {
        let id = if at % 3 == 0 { at } else { 1_788_123_456_789_012_000 + at * 7 % 300 };
        let digits = number::long_digits(id.to_string().as_bytes(), id as f64).unwrap_or_default();
        let tags = Values::Texts((0..at % 4).map(|it| vec![b'a' + it as u8].into()).collect());
        let fields = vec![Values::Missing, tags, Values::LongNumbers(vec![(id as f64, digits)])];
        let doc = store.put(at.to_string().as_bytes(), &document(fields), 0, &mut Work::slice());
        ids.push((id, doc, at % 4));
        merge_all(&mut store);
    }
    let (snapshot, order) = (store.snapshot(), Order::Column { field: NUMBER, ascending: true });
    for (id, doc, tags) in &ids {
        let (number, digits) = snapshot.column(*doc, NUMBER).map(ColumnValue::parts).unwrap();
        assert_eq!(number::format_stored(number.unwrap(), digits), id.to_string());
        assert_eq!(snapshot.column_values(*doc, TAG).map_or(0, Iterator::count) as u64, *tags);
    }
    ids.sort_unstable();
    let found = search(
        &snapshot,
        &Node::All,
        &Options { collect: Collect::Best(order, 150), ..Options::default() },
        60,
    );
    assert!(found.hits.iter().map(|it| it.doc).eq(ids[..150].iter().map(|it| it.1)));
}
