use seawall_search_query::query::Reach;
use seawall_search_query::schema::{Element, Hnsw, Metric, Vector};

use super::model::{ELEMENTS, METRICS, Model, Random, SPARSE, Shape, kinds, value};
use crate::{distance, elements};

fn change(model: &mut Model, shape: Shape, keys: usize, random: &mut Random) {
    for _ in 0..keys / 3 {
        model.set(random.below(keys) as u32, value(&model.field, shape, random));
    }
    model.hide(random.below(keys) as u32);
    assert_eq!(model.index.memory_bytes(), model.index.recount_bytes());
}

#[test]
#[ignore = "slow: ci/test tests"]
fn flat_equals_brute_force() {
    let random = &mut Random(1);
    for ((shape, metric), element) in kinds().flat_map(|kind| ELEMENTS.map(|it| (kind, it))) {
        for dimensions in [random.pick(&[1, 2, 15, 40]), random.pick(&[64, 77])] {
            let mut model = Model::new(Vector { element, dimensions, metric, hnsw: None }, 7);
            for _ in 0..5 {
                change(&mut model, shape, 60, random);
                let (vector, filter) = (random.vector(&model.field, shape), random.pick(&[1, 1, 2, 7]));
                let nearest = Reach::Nearest(random.pick(&[0, 1, 3, 10, usize::MAX]));
                let radius =
                    model.search(&vector, nearest, filter).last().map_or(0.0, |it| f64::from_bits(it.1));
                for reach in [nearest, Reach::Within(radius)] {
                    let expected = model.brute_force(&vector, reach, filter);
                    assert_eq!(model.search(&vector, reach, filter), expected, "{shape:?} {:?}", model.field);
                }
            }
        }
    }
}

#[test]
#[ignore = "slow: ci/test tests"]
fn graph_gives_k_true_hits_whenever_k_documents_match() {
    let random = &mut Random(2);
    for (shape, metric) in kinds() {
        let (element, dimensions) = (random.pick(&ELEMENTS), random.pick(&[3, 64]));
        let mut model = Model::new(Vector { element, dimensions, metric, hnsw: Some(SPARSE) }, 9);
        for _ in 0..8 {
            change(&mut model, shape, 250, random);
            model.settle(random.below(300));
            let (vector, filter) = (random.vector(&model.field, shape), random.pick(&[1, 1, 2, 90]));
            let count = 1 + random.below(5);
            let all = model.brute_force(&vector, Reach::Nearest(usize::MAX), filter);
            let hits = model.search(&vector, Reach::Nearest(count), filter);
            assert_eq!(hits.len(), count.min(all.len()));
            assert!(all.iter().filter(|hit| hits.contains(hit)).eq(&hits), "{shape:?} {:?}", model.field);
        }
    }
}

#[test]
#[ignore = "slow: ci/test tests"]
fn recall_stays_high_on_data_that_round_badly() {
    let (random, hnsw) = (&mut Random(3), Some(Hnsw { m: 8, ef_construction: 40, ef_runtime: 20, ..SPARSE }));
    for (shape, metric) in kinds() {
        let field = Vector { element: Element::Float32, dimensions: 64, metric, hnsw };
        let (mut model, mut found) = (Model::filled(field, shape, 1100, random), [0, 0]);
        for _ in 0..20 {
            let vector = random.vector(&field, shape);
            let best = model.brute_force(&vector, Reach::Nearest(5), 1);
            let radius = f64::from_bits(best[4].1);
            let range = if radius.is_nan() { Reach::Nearest(5) } else { Reach::Within(radius) };
            for (found, reach) in found.iter_mut().zip([Reach::Nearest(5), range]) {
                *found += model.search(&vector, reach, 1).iter().filter(|hit| best.contains(hit)).count();
            }
        }
        assert!(found.iter().all(|it| *it >= 85), "{shape:?} {metric:?}: {found:?} of 100");
    }
}

#[test]
fn flat_reads_few_keys_despite_an_offset_or_a_dominant_dimension() {
    let random = &mut Random(4);
    for (shape, metric) in kinds().filter(|it| matches!(it.0, Shape::Plain | Shape::Offset | Shape::Dominant))
    {
        let field = Vector { element: Element::Float32, dimensions: 64, metric, hnsw: None };
        let mut model = Model::filled(field, shape, 600, random);
        model.search(&random.vector(&field, shape), Reach::Nearest(5), 1);
        assert!(model.reads < 40, "{shape:?} {metric:?}: {}", model.reads);
    }
}

#[test]
fn keys_removed_during_a_search_are_replaced_by_the_next_nearest() {
    let random = &mut Random(5);
    for hnsw in [None, Some(SPARSE)] {
        let field = Vector { element: Element::Float32, dimensions: 64, metric: Metric::L2, hnsw };
        let mut model = Model::filled(field, Shape::Plain, 200, random);
        let vector = random.vector(&field, Shape::Plain);
        let search = model.begin(&vector, Reach::Nearest(3), 1);
        model
            .brute_force(&vector, Reach::Nearest(197), 1)
            .iter()
            .for_each(|hit| model.set(hit.0, Vec::new()));
        model.settle(197);
        assert_eq!(model.finish(search, 0), model.brute_force(&vector, Reach::Nearest(3), 1));
    }
}

#[test]
fn distances_have_the_digits_of_redisearch() {
    let recorded = [
        (Element::Float32, [0.0499999970198, 0.819999992847, 0.0741798877716]),
        (Element::Float64, [0.05, 0.82, 0.0741799002274]),
    ];
    for (element, distances) in recorded {
        let mut both = Vec::new();
        assert!([0.1, 0.1, 0.5, 0.1, 0.2, 0.3].iter().all(|it| elements::append(element, *it, &mut both)));
        let (a, b) = both.split_at(both.len() / 2);
        for (metric, expected) in METRICS.into_iter().zip(distances) {
            let found = distance(&Vector { element, dimensions: 3, metric, hnsw: None }, a, b);
            assert_eq!(format!("{found:.11e}"), format!("{expected:.11e}"));
        }
    }
}

#[test]
fn integer_types_refuse_numbers_that_they_cannot_hold() {
    let fits = |element| {
        [-129.0, -128.0, 0.5, 127.0, 255.0, 256.0].map(|it| elements::append(element, it, &mut Vec::new()))
    };
    assert_eq!(fits(Element::Int8), [false, true, false, true, false, false]);
    assert_eq!(fits(Element::Uint8), [false, false, false, true, true, false]);
}

#[test]
fn keys_that_leave_a_range_during_a_search_stay_its_hits() {
    let random = &mut Random(5);
    let field = Vector { element: Element::Uint8, dimensions: 1, metric: Metric::L2, hnsw: None };
    let mut model = Model::filled(field, Shape::Plain, 3, random);
    [1, 2, 50].into_iter().zip(0..).for_each(|(value, key)| model.set(key, vec![value]));
    let search = model.begin(&[0], Reach::Within(10.0), 1);
    model.set(0, vec![100]);
    model.set(1, Vec::new());
    assert_eq!(Vec::from_iter(model.finish(search, 0).iter().map(|hit| hit.0)), [0, 1]);
}
