use std::collections::BTreeMap;

use seawall_search_query::query::Reach;
use seawall_search_query::schema::{Element, Metric, Vector};
use seawall_search_query::work::Work;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::model::{ELEMENTS, METRICS, Model, Random, SPARSE, Shape, kinds, load, value};
use crate::VectorIndex;

const FIELD: Vector =
    Vector { element: Element::Float32, dimensions: 64, metric: Metric::L2, hnsw: Some(SPARSE) };

/// The replica gets the changes in another order, sees values that the primary does not, and may restart.
fn change_both(primary: &mut Model, replica: &mut Model, shape: Shape, random: &mut Random) {
    let field = primary.field;
    let changes: BTreeMap<_, _> =
        (0..100).map(|_| (random.below(250) as u32, value(&field, shape, random))).collect();
    changes.into_iter().for_each(|(key, vectors)| primary.set(key, vectors));
    (0..50).for_each(|_| replica.set(random.below(250) as u32, value(&field, shape, random)));
    if random.below(2) == 0 {
        replica.restart_with(load(field, &replica.parts()).unwrap());
    }
    (0..250).rev().for_each(|key| replica.set(key, primary.data.get(&key).cloned().unwrap_or_default()));
}

#[test]
#[ignore = "slow: ci/test tests"]
fn graph_and_answers_depend_only_on_the_data_at_each_mark() {
    let (random, mut inexact) = (&mut Random(6), 0);
    for (shape, metric) in kinds() {
        let field =
            Vector { element: random.pick(&ELEMENTS), dimensions: random.pick(&[9, 64]), metric, ..FIELD };
        let (mut primary, mut replica) = (Model::new(field, 0), Model::new(field, 0x3a7));
        for _ in 0..6 {
            change_both(&mut primary, &mut replica, shape, random);
            assert_eq!(primary.index.differences(), replica.index.differences());
            let count = 50 + random.below(150);
            [&mut primary, &mut replica].into_iter().for_each(|it| it.settle(count));
            assert!(primary.parts() == replica.parts(), "{shape:?} {field:?}");
            for (count, filter) in [(1, 1), (2, 1), (4, 1), (1, 2)] {
                let (vector, reach) = (random.vector(&field, shape), Reach::Nearest(count));
                let hits = primary.search(&vector, reach, filter);
                assert_eq!(
                    hits,
                    replica.finish(replica.begin(&vector, reach, filter), 0),
                    "{shape:?} {field:?}"
                );
                inexact += usize::from(hits != primary.brute_force(&vector, reach, filter));
            }
        }
    }
    assert!(inexact > 10, "only {inexact} answers show the graph");
}

/// Nodes with other processors or versions must build the same graph, so these never change.
#[test]
fn saved_graphs_have_the_recorded_bits() {
    let hash =
        |field| xxh3_64(&Model::filled(field, Shape::Plain, 100, &mut Random(7)).parts().concat()) as u32;
    let hashes =
        [40, 70].map(|dimensions| METRICS.map(|metric| hash(Vector { dimensions, metric, ..FIELD })));
    assert_eq!(hashes, [[3581963893, 103831271, 3716087357], [1638531957, 2684511614, 2417346517]]);
}

#[test]
fn damaged_missing_or_foreign_parts_are_refused() {
    let random = &mut Random(8);
    let parts = Model::filled(FIELD, Shape::Plain, 700, random).parts();
    assert!(parts.len() > 2 && load(FIELD, &parts).is_some());
    for at in 0..parts.len() {
        let mut changed = parts.clone();
        changed[at][random.below(parts[at].len())] ^= 1;
        let (missing, twice) =
            ([&parts[..at], &parts[at + 1..]].concat(), [&parts[..=at], &parts[at..]].concat());
        assert!([changed, missing, twice].iter().all(|parts| load(FIELD, parts).is_none()));
    }
    assert!(load(Vector { metric: Metric::Cosine, ..FIELD }, &parts).is_none());
    assert!(load(Vector { hnsw: None, ..FIELD }, &parts).is_none());
}

fn mend_checksums(parts: &mut [Vec<u8>]) {
    let mut checksum = 0;
    for (body, end) in parts.iter_mut().filter_map(|part| part.split_last_chunk_mut()) {
        checksum = xxh3_64_with_seed(body, checksum);
        *end = checksum.to_le_bytes();
    }
}

#[test]
fn changed_parts_with_right_checksums_are_refused_or_usable() {
    let (random, mut accepted) = (&mut Random(9), 0);
    for field in [FIELD, Vector { dimensions: 2, metric: Metric::InnerProduct, ..FIELD }] {
        let mut model = Model::filled(field, Shape::Plain, 30, random);
        let saved = model.parts();
        for _ in 0..200 {
            let (mut parts, at) = (saved.clone(), random.pick(&[0, 1, 1, 1]));
            parts[at][random.below(saved[at].len())] = random.pick(&[0, 1, 7, 0x7f, 0x80, 0xff]);
            mend_checksums(&mut parts);
            let Some(index) = load(field, &parts) else { continue };
            model.restart_with(index);
            assert_eq!(model.search(&random.vector(&field, Shape::Plain), Reach::Nearest(1), 1).len(), 1);
            (0..30_u32).for_each(|key| model.index.remove(&key.to_be_bytes()));
            model.settle(30);
            assert_eq!(model.index.memory_bytes(), VectorIndex::new(field).memory_bytes());
            accepted += 1;
        }
    }
    assert!((50..350).contains(&accepted), "{accepted}");
}

#[test]
fn large_index_is_freed_in_several_steps() {
    let field = Vector { dimensions: 63, hnsw: None, ..FIELD };
    let mut index = Model::filled(field, Shape::Plain, 4096, &mut Random(10)).index;
    assert!(!index.free_step(&mut Work::of_units(0)));
    while !index.free_step(&mut Work::of_units(0)) {}
    assert_eq!(index.memory_bytes(), VectorIndex::new(field).memory_bytes());
}
