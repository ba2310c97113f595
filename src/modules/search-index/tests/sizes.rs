//! Full segments, large documents, wide schemas and deep queries.

use std::ops::Bound;
use std::rc::Rc;

use seawall_search_query::document::Values;
use seawall_search_query::query::{Node, Pattern, Proximity};
use seawall_search_query::schema::{Definition, FIELDS_MAX, Kind};
use seawall_search_query::work::Work;

use super::generate::{NUMBER, TAG, definition, document, field, text, word};
use super::sliced::{merge_all, search};
use crate::{Collect, Options, Order, Scorer, Store};

fn put(store: &mut Store, number: usize, fields: Vec<Values<'static>>) {
    store.put(number.to_string().as_bytes(), &document(fields), 0, &mut Work::slice());
    merge_all(store);
}

/// The total, and the key of the first hit.
fn best(store: &Store, root: &Node, order: Order) -> (usize, usize) {
    let options =
        Options { scorer: Some(Scorer::default()), collect: Collect::Best(order, 1), ..Options::default() };
    let found = search(&store.snapshot(), root, &options, 1000);
    (found.total, str::from_utf8(store.key(found.hits[0].doc)).unwrap().parse().unwrap())
}

fn phrase(parts: Vec<Node>) -> Node {
    Node::And(parts, Proximity { slop: Some(0), in_order: true })
}

#[test]
fn a_full_segment_is_merged_and_searched_in_slices() {
    let (mut store, len) = (Store::new(Rc::new(definition())), 1 << 16);
    for at in 0..len {
        put(
            &mut store,
            at,
            vec![text("aa bb".into()), text(at.to_string()), Values::Numbers(vec![at as f64])],
        );
    }
    assert_eq!(store.figures().segments, 1);
    let all_tags = Node::Tags(TAG, vec![Pattern::Prefix(Vec::new())]);
    for root in [all_tags, phrase(vec![word("aa"), word("bb")]), Node::Missing(NUMBER + 1), Node::All] {
        assert_eq!(best(&store, &root, Order::Score), (len, 0));
    }
    let range = Node::Range(NUMBER, Bound::Excluded(0.0), Bound::Unbounded);
    assert_eq!(best(&store, &range, Order::Column { field: NUMBER, ascending: false }), (len - 1, len - 1));
    let tags = Node::Tags(TAG, (5..5000).map(|at| Pattern::Exact(at.to_string().into())).collect());
    assert_eq!(best(&store, &tags, Order::Key), (4995, 5));
}

#[test]
fn a_large_document_is_searched_in_slices_and_freed_when_removed() {
    let mut store = Store::new(Rc::new(definition()));
    (0..50).for_each(|at| put(&mut store, at, vec![text("bb aa".into())]));
    put(&mut store, 50, vec![text("aa ".repeat(140_000) + "bb")]);
    assert_eq!(best(&store, &phrase(vec![word("aa"), word("bb")]), Order::Score), (1, 50));
    store.remove(b"50");
    merge_all(&mut store);
    assert!(store.memory_bytes() < 50_000, "{}", store.memory_bytes());
}

#[test]
fn missing_fields_take_no_memory() {
    let fields = vec![field(Kind::Numeric); FIELDS_MAX];
    let mut store = Store::new(Rc::new(Definition { fields, ..Definition::default() }));
    for at in 0..FIELDS_MAX {
        let mut values = vec![Values::Missing; FIELDS_MAX];
        values[at] = Values::Numbers(vec![1.0]);
        put(&mut store, at, values);
    }
    assert_eq!(best(&store, &Node::Missing(0), Order::Column { field: 1023, ascending: true }), (1023, 1023));
    assert!(store.memory_bytes() < 400 * store.len(), "{}", store.memory_bytes());
}

#[test]
fn nested_phrases_and_unions_are_matched_once_each() {
    let mut store = Store::new(Rc::new(definition()));
    put(&mut store, 7, vec![text("aa aa".into())]);
    let root =
        (0..64).fold(word("aa"), |inner, _| Node::Or(vec![phrase(vec![word("aa"), inner]), word("bb")]));
    assert_eq!(best(&store, &root, Order::Score), (1, 7));
}

#[test]
fn an_equal_fingerprint_skips_a_put_unless_the_schema_has_grown() {
    let mut store =
        Store::new(Rc::new(Definition { fields: definition().fields[..1].into(), ..definition() }));
    put(&mut store, 1, vec![text("aa".into())]);
    put(&mut store, 1, vec![text("bb".into())]);
    assert_eq!(best(&store, &word("aa"), Order::Score), (1, 1));
    store.redefine(Rc::new(definition()));
    put(&mut store, 1, vec![text("aa".into()), Values::Missing]);
    assert_eq!(best(&store, &Node::Missing(TAG), Order::Score), (1, 1));
}
