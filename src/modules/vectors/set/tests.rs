use std::collections::{BTreeMap, BTreeSet};

use seawall_base::work::Work;
use seawall_data::dump::{Fault, Reader, Writer};
use seawall_data::types::module::pages::PageContent;
use seawall_data::types::module::{Fields, Piece};
use siphasher::sip::SipHasher13;

use super::load::Loading;
use super::save::Progress;
use super::{Allowance, BYTES_PER_UNIT, Contents, Query, Querying, VectorSet};
use crate::filter::Filter;
use crate::hnsw::{Node, Space};
use crate::projection::Projection;
use crate::vectors::{Encoding, Quantization};

const DIMENSIONS: usize = 10;
const QUANTIZATIONS: [Quantization; 3] = [Quantization::Floats, Quantization::Bytes, Quantization::Bits];

/// A seed and a counter.
#[derive(Clone)]
struct Random(u64, u64);

impl Random {
    fn below(&mut self, bound: usize) -> usize {
        self.1 += 1;
        SipHasher13::new_with_keys(self.0, self.1).hash(&[]) as usize % bound
    }

    fn vector(&mut self, set: &Contents) -> Vec<u8> {
        set.encoding().encode((0..DIMENSIONS).map(|_| self.below(201) as f32 - 100.0).collect())
    }
}

/// The vector and the attribute of each name.
type Model = BTreeMap<Vec<u8>, (Vec<u8>, Vec<u8>)>;

fn any_work() -> Allowance {
    Allowance::unlimited()
}

fn empty(quantization: Quantization, m: usize) -> Contents {
    Contents::new(Encoding { quantization, dimensions: DIMENSIONS }, m, Some(Projection::new(12, DIMENSIONS)))
}

fn filled(quantization: Quantization, m: usize, len: usize, random: &mut Random) -> Contents {
    let mut set = empty(quantization, m);
    for number in 0..len {
        let attribute = format!(r#"{{"n":{}}}"#, number % 50);
        set.insert(
            number.to_string().as_bytes(),
            &random.vector(&set),
            attribute.as_bytes(),
            30,
            &any_work(),
        );
    }
    set
}

fn model_of(set: &Contents) -> Model {
    let values = |node| (set.vectors.vector(node).to_vec(), set.elements.attribute(node).to_vec());
    (0..set.len() as Node).map(|node| (set.elements.name(node).to_vec(), values(node))).collect()
}

/// Adds, removes, replaces or labels an element.
fn change(set: &mut Contents, model: &mut Model, random: &mut Random) {
    let (name, vector) = (random.below(150).to_string().into_bytes(), random.vector(set));
    let attribute = b"x".repeat(random.below(3));
    match (set.elements.find(&name), random.below(3)) {
        (None, _) => {
            set.insert(&name, &vector, &attribute, 12, &any_work());
            model.insert(name, (vector, attribute));
        }
        (Some(node), 0) => drop((set.remove(node, &any_work()), model.remove(&name))),
        (Some(node), 1) => {
            set.replace(node, &vector, 12, &any_work());
            model.get_mut(&name).unwrap().0 = vector;
        }
        (Some(node), _) => {
            set.elements.set_attribute(node, &attribute);
            model.get_mut(&name).unwrap().1 = attribute;
        }
    }
}

fn saved(set: &Contents) -> Vec<u8> {
    let (mut writer, mut progress) = (Writer::new(Vec::new(), true), Progress::default());
    let mut write = |piece: Piece<'_>| match piece {
        Piece::Length(number) => writer.length(number),
        Piece::Text(text) => writer.text(text),
        Piece::Raw(bytes) => writer.raw(bytes),
        Piece::End => {}
    };
    while !progress.save(set, &mut Fields::new(&mut write)) {}
    writer.out
}

fn loaded(bytes: &[u8], chunk_bytes: usize) -> Option<Contents> {
    let (mut loading, mut start, mut end) = (Loading::default(), 0, 0);
    loop {
        end = bytes.len().min(end + chunk_bytes);
        let mut reader = Reader::of_part(&bytes[start..end], (bytes.len() - end) as u64);
        let set = loading.read(&mut reader);
        if set.is_some() || !matches!(reader.fault(), Fault::Missing(_)) {
            return set;
        }
        start = end - reader.rest().len();
    }
}

/// Each level is connected, and its links are mutual.
fn check_graph(set: &Contents) {
    let graph = &set.graph;
    for level in 0..=graph.top_level() {
        let (mut seen, mut next) = (BTreeSet::new(), Vec::from_iter(graph.entry()));
        while let Some(node) = next.pop() {
            if seen.insert(node) {
                let links = graph.links(node, level);
                assert!(links.iter().all(|it| *it != node && graph.links(*it, level).contains(&node)));
                next.extend(links);
            }
        }
        assert_eq!(seen.len(), (0..set.len() as Node).filter(|it| graph.level_of(*it) >= level).count());
    }
}

fn search(set: &Contents, query: Query, budget_bytes: usize) -> Vec<Node> {
    let mut querying = Querying::new(set, query);
    while !querying.has_ended() {
        querying.step(set, &mut Work::of_units(budget_bytes.div_ceil(BYTES_PER_UNIT)));
    }
    std::iter::from_fn(|| querying.next_hit()).map(|hit| hit.node()).collect()
}

fn query(vector: &[u8], filter: Option<&str>, is_exact: bool) -> Query {
    let filter = filter.map(|text| Filter::new(text.as_bytes()).unwrap());
    Query {
        vector: vector.to_vec(),
        count: 10,
        ef: 30,
        filter,
        effort: 200,
        is_effort_given: false,
        is_exact,
        epsilon: None,
    }
}

fn recall(set: &Contents, filter: Option<&str>, random: &mut Random) -> f64 {
    let found = (0..20).map(|_| {
        let vector = random.vector(set);
        let [hits, truth] = [false, true].map(|it| search(set, query(&vector, filter, it), usize::MAX));
        assert_eq!(search(set, query(&vector, filter, false), 1), hits, "slices change no result");
        hits.iter().filter(|hit| truth.contains(hit)).count()
    });
    found.sum::<usize>() as f64 / 200.0
}

#[test]
fn a_set_follows_its_model_and_a_clone_stays_as_it_was() {
    for quantization in QUANTIZATIONS {
        let (mut set, mut model, mut random) = (empty(quantization, 4), Model::new(), Random(1, 0));
        for _ in 0..12 {
            let (clone, before) = (set.clone(), model.clone());
            (0..80).for_each(|_| change(&mut set, &mut model, &mut random));
            assert_eq!((model_of(&set), model_of(&clone)), (model.clone(), before));
            check_graph(&set);
        }
    }
}

#[test]
fn a_loaded_set_goes_on_as_the_saved_one() {
    for (quantization, chunk_bytes) in QUANTIZATIONS.into_iter().zip([1, 37, 100_000]) {
        let mut random = Random(2, 0);
        let mut set = filled(quantization, 4, 60, &mut random);
        let mut model = model_of(&set);
        for _ in 0..4 {
            let mut copy = loaded(&saved(&set), chunk_bytes).unwrap();
            let (mut copy_model, mut copy_random) = (model.clone(), random.clone());
            (0..150).for_each(|_| change(&mut set, &mut model, &mut random));
            (0..150).for_each(|_| change(&mut copy, &mut copy_model, &mut copy_random));
            assert_eq!(saved(&copy), saved(&set));
        }
    }
}

#[test]
fn damaged_bytes_are_refused_or_give_a_set_that_works() {
    let mut random = Random(3, 0);
    let (bytes, mut refused) = (saved(&filled(Quantization::Bytes, 4, 12, &mut random)), 0);
    for at in 0..bytes.len() {
        assert!(loaded(&bytes[..at], bytes.len()).is_none());
        let mut damaged = bytes.clone();
        damaged[at] ^= 1 << random.below(8);
        let Some(mut set) = loaded(&damaged, bytes.len()) else {
            refused += 1;
            continue;
        };
        set.insert(b"new", &random.vector(&set), b"", 8, &any_work());
        assert_eq!(model_of(&loaded(&saved(&set), 100).unwrap()), model_of(&set));
        (0..set.len()).for_each(|_| _ = set.remove(0, &any_work()));
    }
    assert!((bytes.len() / 4..bytes.len()).contains(&refused));
}

#[test]
fn recall_stays_high_when_nine_elements_in_ten_are_replaced_or_removed() {
    let mut random = Random(4, 0);
    let mut set = filled(Quantization::Bytes, 8, 2000, &mut random);
    assert!(recall(&set, None, &mut random) >= 0.95);
    assert!(recall(&set, Some(".n < 15"), &mut random) >= 0.95);
    assert_eq!(recall(&set, Some(".n == 7"), &mut random), 1.0, "few matches lead to a scan");
    (0..1800)
        .for_each(|_| _ = set.replace(random.below(2000) as Node, &random.vector(&set), 30, &any_work()));
    assert!(recall(&set, None, &mut random) >= 0.95);
    (0..1800).for_each(|_| _ = set.remove(random.below(set.len()) as Node, &any_work()));
    assert!(recall(&set, None, &mut random) >= 0.95);
    check_graph(&set);
}

#[test]
fn a_walk_that_finds_too_few_matches_is_followed_by_a_scan_unless_the_effort_is_given() {
    let mut random = Random(8, 0);
    let set = filled(Quantization::Bytes, 4, 500, &mut random);
    let vector = random.vector(&set);
    let [all, few] = [false, true].map(|is_effort_given| {
        search(&set, Query { effort: 5, is_effort_given, ..query(&vector, Some(".n == 7"), false) }, 1000)
    });
    assert_eq!(BTreeSet::from_iter(all), (7..500).step_by(50).collect());
    assert!(few.len() < 5);
}

#[test]
fn equal_vectors_stay_connected() {
    let (mut set, mut random) = (empty(Quantization::Bytes, 4), Random(5, 0));
    let vector = random.vector(&set);
    (0..300).for_each(|number| _ = set.insert(number.to_string().as_bytes(), &vector, b"", 20, &any_work()));
    check_graph(&set);
    (0..200).for_each(|_| _ = set.remove(random.below(set.len()) as Node, &any_work()));
    check_graph(&set);
}

#[test]
fn names_stay_in_order_over_many_pages() {
    let mut random = Random(6, 0);
    let mut set = filled(Quantization::Bits, 4, 1500, &mut random);
    for _ in 0..3 {
        let mut place = set.elements.seek(|_| false);
        let names = std::iter::from_fn(|| set.elements.next(&mut place)).map(|node| set.elements.name(node));
        assert!(names.eq(model_of(&set).keys()));
        (0..500).for_each(|_| _ = set.remove(random.below(set.len()) as Node, &any_work()));
    }
}

#[test]
fn counted_memory_equals_a_recount_and_returns() {
    let mut random = Random(7, 0);
    let mut set = filled(Quantization::Floats, 4, 600, &mut random);
    // `unshared_page_bytes` looks at each page, and at texts if they are long.
    (0..600).for_each(|node| set.elements.set_attribute(node, &[b'x'; 1024]));
    (0..200).for_each(|_| _ = set.remove(random.below(set.len()) as Node, &any_work()));
    assert_eq!(set.page_bytes(), set.unshared_page_bytes());
    let mut clone = set.clone();
    assert!(clone.unshared_page_bytes() < set.page_bytes() / 50);
    while !clone.free_parts(&mut 5) {}
    (0..400).for_each(|_| _ = set.remove(0, &any_work()));
    let empty_bytes = empty(Quantization::Floats, 4).page_bytes();
    assert_eq!(set.page_bytes(), empty_bytes);
    assert!(clone.page_bytes() < empty_bytes + 1024);
}

#[test]
fn a_change_beyond_its_time_leaves_the_set_as_it_was_and_one_within_it_is_complete() {
    let mut random = Random(9, 0);
    let contents = filled(Quantization::Bytes, 256, 300, &mut random);
    let (vector, mut expected) = (random.vector(&contents), contents.clone());
    let replace = |set: &mut Contents, allowance: &Allowance| set.replace(7, &vector, 200, allowance);
    replace(&mut expected, &any_work());
    let mut set = VectorSet::new(contents.clone());
    let refused = (0..100).take_while(|slices| {
        assert!(saved(set.contents()) == saved(&contents));
        set.change_within(*slices, 200, replace).is_none()
    });
    assert!(refused.count() > 1);
    assert!(saved(set.contents()) == saved(&expected));
}

#[test]
fn a_change_can_be_given_up_at_any_point() {
    let mut random = Random(10, 0);
    let set = filled(Quantization::Bytes, 4, 100, &mut random);
    for work_bytes in (0..40_000).step_by(100) {
        let (mut changed, node) = (set.clone(), random.below(100) as Node);
        changed.replace(node, &random.vector(&set), 30, &Allowance::of(work_bytes));
        assert_eq!(changed.len(), 100);
    }
}

#[test]
fn long_attributes_are_tested_in_steps_with_the_same_hits() {
    let mut random = Random(11, 0);
    let short = filled(Quantization::Bytes, 4, 500, &mut random);
    let (mut long, vector) = (short.clone(), random.vector(&short));
    for node in 0..500 {
        long.elements.set_attribute(node, &[short.elements.attribute(node), &[b' '; 20_000]].concat());
    }
    let filter = [".n < 20"; 20].join(" and ");
    for is_exact in [false, true] {
        let query = || Query { effort: 30, is_effort_given: true, ..query(&vector, Some(&filter), is_exact) };
        assert_eq!(search(&long, query(), 1), search(&short, query(), usize::MAX));
        let mut querying = Querying::new(&long, query());
        assert!((0..1000).all(|_| querying.step(&long, &mut Work::of_units(1)) < 20_000));
    }
}
