//! What an index keeps beside its answers: copies of tags, and segments for snapshots.

use std::collections::BTreeMap;
use std::rc::Rc;

use seawall_search_query::document::Values;
use seawall_search_query::work::Work;

use super::generate::{Random, TAG, definition, document, text, tune};
use super::sliced::merge_all;
use crate::Store;

fn store() -> Store {
    let mut definition = definition();
    definition.fields[TAG].flags.sortable = false;
    Store::new(Rc::new(definition))
}

fn put(store: &mut Store, key: usize, tag: Option<&str>, fingerprint: u128) {
    let fields = vec![Values::Missing, tag.map_or(Values::Missing, |it| text(it.into()))];
    store.put(&key.to_le_bytes(), &document(fields), fingerprint, &mut Work::slice());
    store.step(&mut Work::of_units(200));
    assert_eq!(store.memory_bytes(), store.recount_bytes());
}

/// Checks all copies after random writes, and returns how many values have none.
fn uncopied_values(random: &mut Random, writes: usize) -> usize {
    let (mut store, mut model) = (store(), BTreeMap::new());
    for write in 0..writes {
        let key = random.below(writes / 2);
        let tag =
            (!random.one_in(5)).then(|| random.pick(&["", "a", "A", " a", "a b", "b a", "c", "d", "e"]));
        put(&mut store, key, tag, write as u128);
        model.insert(store.find(&key.to_le_bytes()).unwrap(), tag.map(str::as_bytes));
    }
    let snapshot = store.snapshot();
    model.retain(|doc, tag| snapshot.copied_tag(*doc, TAG) != *tag);
    assert!(model.keys().all(|doc| snapshot.copied_tag(*doc, TAG).is_none()));
    model.len()
}

#[test]
fn a_field_with_few_values_has_all_of_them_as_stored() {
    assert_eq!(uncopied_values(&mut Random(1), 6000), 0);
}

#[test]
fn a_field_with_many_values_has_some_of_them_and_no_wrong_one() {
    let uncopied = (0..12).inspect(|seed| tune(*seed)).map(|seed| uncopied_values(&mut Random(seed), 400));
    assert!(uncopied.sum::<usize>() > 0);
}

#[test]
fn segments_that_only_snapshots_hold_count_once_until_they_are_freed() {
    for len in [500, 2500] {
        let mut store = store();
        (0..len).for_each(|key| put(&mut store, key, Some("a"), 0));
        merge_all(&mut store);
        let (before_bytes, snapshots) = (store.memory_bytes(), vec![store.snapshot(); 3]);
        put(&mut store, len, None, 0);
        (0..=len).for_each(|key| assert!(store.remove(&key.to_le_bytes()).is_some()));
        merge_all(&mut store);
        assert!((before_bytes / 2..before_bytes).contains(&store.memory_bytes()), "{}", store.memory_bytes());
        drop(snapshots);
        assert!(store.has_work());
        merge_all(&mut store);
        assert_eq!(store.memory_bytes(), 0);
    }
}
