//! What all sketches promise: they are saved and loaded without a change, their clones stay as they were, and no
//! bytes make them panic.

use std::collections::BTreeMap;

use proptest::collection::vec;
use proptest::prelude::*;
use seawall_config::Config;
use seawall_data::dump::{self, Begun, Fault, Form, Limits, Reader, TypeLoaders, Writer};
use seawall_data::types::module::{Module, ModuleRef, ModuleValue};
use seawall_data::types::{HashKey, Object, ObjectRef, Value};

use crate::bloom::{BloomFilter, Format, Growth, Layer, Plan, ValkeyFormat};
use crate::count_min::CountMinSketch;
use crate::cuckoo::{Addition, CuckooFilter, Settings};
use crate::pages::Pages;
use crate::t_digest::{Reading, TDigest};
use crate::top_k::{Dimensions, TopK};
use crate::work::slices;
use crate::{MODULE, Room};

const KINDS: usize = 6;
const SEED: [u8; 32] = *b"0123456789abcdefghijklmnopqrstuv";

fn room() -> Room {
    Room(1 << 20)
}

fn bloom(capacity: u64, error_rate: f64, is_valkeys: bool) -> BloomFilter {
    let valkey = ValkeyFormat { error_rate, tightening: 0.5, seed: SEED, is_seed_random: true };
    let format = if is_valkeys { Format::Valkey(Box::new(valkey)) } else { Format::REDIS };
    BloomFilter::new(&Plan { capacity, error_rate, growth: Growth::by(2), format }, &mut room()).unwrap()
}

fn cuckoo(capacity: u64) -> CuckooFilter {
    CuckooFilter::new(Settings::new(capacity, 3, 4, 2), &mut room()).unwrap()
}

/// A sketch of about `size` times 4 bytes.
fn sketch(kind: usize, size: u64) -> Module {
    match kind {
        0 | 1 => Module::new(bloom(size * 3, 0.01, kind == 1)),
        2 => Module::new(cuckoo(size * 4)),
        3 => Module::new(CountMinSketch::new(size, 2, &mut room()).unwrap()),
        4 => {
            let dimensions = Dimensions { k: 4, width: size as u32, depth: 2, decay: 0.9 };
            Module::new(TopK::new(dimensions, 1, &mut room()).unwrap())
        }
        _ => Module::new(TDigest::new(size)),
    }
}

/// Changes a sketch of any kind by an item, and reads it.
fn write(sketch: &mut Module, number: u8) {
    let item = &[number, 0, number][..usize::from(number % 4)];
    if let Some(filter) = sketch.get_mut::<BloomFilter>() {
        assert!(filter.add(item, &mut room()).is_err() || filter.contains(item));
    } else if let Some(filter) = sketch.get_mut::<CuckooFilter>() {
        _ = filter.delete(item) || filter.add(item, 8, &mut room()).is_ok();
    } else if let Some(sketch) = sketch.get_mut::<CountMinSketch>() {
        assert_eq!(sketch.increase(item, number.into()), sketch.estimate(item));
    } else if let Some(sketch) = sketch.get_mut::<TopK>() {
        _ = (sketch.add(item, u32::from(number % 5)), sketch.count(item), sketch.list());
    } else if let Some(digest) = sketch.get_mut::<TDigest>() {
        _ = digest.add(&[f64::from(number % 16) - 4.0]);
        _ = digest.estimates().map(|it| (it.quantile(0.3), it.rank(2.5), it.trimmed_mean(0.1, 0.9)));
    }
}

fn written(kind: usize, size: u64, numbers: &[u8]) -> Module {
    let mut sketch = sketch(kind, size);
    numbers.iter().for_each(|number| write(&mut sketch, *number));
    sketch
}

fn fingerprint(sketch: &Module) -> u64 {
    ModuleRef::Whole(sketch).fingerprint()
}

fn saved(sketch: &Module, compress: bool) -> Vec<u8> {
    let mut writer = Writer::new(Vec::new(), compress);
    dump::save(&mut writer, Form::Module, Value::Object(ObjectRef::Module(ModuleRef::Whole(sketch))));
    writer.out
}

fn limits() -> Limits {
    let mut loaders = TypeLoaders::default();
    MODULE.loaders.iter().for_each(|loader| loaders.add(loader));
    Limits::of(&Config::default(), HashKey::new(1, 2)).with_types(loaders)
}

/// Loads bytes that arrive in chunks.
fn loaded(bytes: &[u8], chunk_bytes: usize) -> Option<Module> {
    let (limits, mut reader) = (limits(), Reader::new(bytes));
    let Begun::Partly(mut building) = dump::begin(Form::Module, &mut reader, &limits)? else { return None };
    let mut start = bytes.len() - reader.rest().len();
    let mut end = start;
    loop {
        end = bytes.len().min(end + chunk_bytes);
        let mut reader = Reader::of_part(&bytes[start..end], (bytes.len() - end) as u64);
        match (building.go_on(&mut reader, &limits), reader.fault()) {
            (Some(Object::Module(module)), _) => return Some(module),
            (None, Fault::Missing(_)) => start = end - reader.rest().len(),
            _ => return None,
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(120))]

    #[test]
    fn a_loaded_sketch_goes_on_as_the_saved_one(
        kind in 0..KINDS,
        (size, chunk_bytes) in prop_oneof![4 => (2..6_u64, 1..40_usize), 1 => (Just(20_000), 500..9000_usize)],
        (before, after) in (vec(any::<u8>(), 0..90), vec(any::<u8>(), 0..90)),
        compress: bool,
    ) {
        let mut sketch = written(kind, size, &before);
        let (snapshot, at_snapshot) = (sketch.clone(), fingerprint(&sketch));
        let mut copy = loaded(&saved(&sketch, compress), chunk_bytes).unwrap();
        prop_assert_eq!(fingerprint(&copy), at_snapshot);
        for number in after {
            write(&mut sketch, number);
            write(&mut copy, number);
        }
        prop_assert_eq!(fingerprint(&copy), fingerprint(&sketch));
        prop_assert_eq!(fingerprint(&snapshot), at_snapshot);
    }

    #[test]
    fn a_cuckoo_filter_has_what_was_added_and_not_deleted(steps in vec((0..60_u8, any::<bool>()), 0..200)) {
        let (mut filter, mut counts) = (cuckoo(6), BTreeMap::<u8, usize>::new());
        for (item, is_deletion) in steps {
            let count = counts.entry(item).or_default();
            if is_deletion && *count > 0 {
                prop_assert!(filter.delete(&[item]));
                *count -= 1;
            } else if filter.add(&[item], 12, &mut room()) == Ok(Addition::Added) {
                *count += 1;
            }
        }
        filter.compact(true);
        prop_assert!(counts.iter().all(|(item, count)| filter.count(&[*item]) >= *count));
        prop_assert_eq!(filter.items, counts.values().sum::<usize>() as u64);
    }

    #[test]
    fn quantiles_are_finite_and_reach_the_extremes(values in vec(prop_oneof![-9.0..9.0, Just(f64::MAX), Just(f64::MIN)], 1..150)) {
        let mut digest = TDigest::new(5);
        digest.add(&values).unwrap();
        let estimates = digest.estimates().unwrap();
        let quantiles: Vec<f64> = (0..=20).map(|step| estimates.quantile(f64::from(step) / 20.0)).collect();
        prop_assert!(quantiles.iter().all(|it| it.is_finite() && (0.0..=1.0).contains(&estimates.share_below(*it))));
        prop_assert_eq!(digest.range(), Some((quantiles[0], quantiles[20])));
    }
}

/// A filter with a layer for each part: its length, and how many of each 100 bytes are noise. The others are zeros.
fn filter_of(parts: &[(usize, usize)]) -> Module {
    let (mut filter, mut noise) = (bloom(1, 0.01, false), 1_u64);
    let shape = filter.layers.pop().unwrap().shape;
    for (len, percent) in parts {
        let bytes = (0..*len).map(|at| {
            noise = noise.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            if at % 100 < *percent { (noise >> 56) as u8 } else { 0 }
        });
        filter.layers.push(Layer { shape, bytes: Pages::of(&bytes.collect::<Vec<_>>()) });
    }
    Module::new(filter)
}

#[test]
fn long_strings_come_back_whether_they_compress_or_not() {
    let filter = filter_of(&[(70_000, 100), (2_400_000, 50), (900_000, 0), (70_000, 100), (2_400_000, 50)]);
    let bytes = saved(&filter, true);
    assert!(bytes.len() < 3_200_000, "{} bytes", bytes.len());
    assert_eq!(loaded(&bytes, 5003).as_ref().map(fingerprint), Some(fingerprint(&filter)));
    let noise = filter_of(&[(70_000, 100)]);
    assert_eq!(saved(&noise, true), saved(&noise, false));
}

#[test]
fn damaged_long_string_is_judged_alike_wherever_it_is_cut() {
    let bytes = saved(&filter_of(&[(66_000, 0)]), true);
    assert!(loaded(&bytes, 1).is_some());
    for at in (0..70).chain(bytes.len() - 12..bytes.len()) {
        assert!(loaded(&bytes[..at], 64).is_none(), "{at} bytes were loaded");
        for byte in [0, 0x1f, 0xc3, 0xff] {
            let damaged = [&bytes[..at], &[byte], &bytes[at + 1..]].concat();
            let [cut, whole] = [29, 1 << 20].map(|it| loaded(&damaged, it).map(|it| saved(&it, false)));
            assert_eq!(cut, whole, "{byte} at {at}");
        }
    }
}

#[test]
fn lookup_of_long_item_takes_slices_and_finds_its_count() {
    let (mut sketch, item) = (CountMinSketch::new(1000, 2, &mut room()).unwrap(), b"abc".repeat(400_001));
    sketch.increase(&item, 7);
    let mut state = Default::default();
    let found = (0..).find_map(|step| Some((step > 2, sketch.search(&item, &mut state, &mut slices(1))?)));
    assert_eq!(found, Some((true, 7)));
}

#[test]
fn digest_that_is_merged_in_slices_gives_the_same_estimates() {
    let mut digest = TDigest::new(3000);
    digest.add(&(0..15_000).map(|n| f64::from(n * 7919 % 5003)).collect::<Vec<_>>()).unwrap();
    let (at_once, mut reading) = (digest.clone(), Reading::of(&digest));
    assert!((0..).take_while(|_| reading.estimates(&mut slices(1)).is_none()).count() > 4);
    assert_eq!(digest.centroids_units(), 0, "the key's digest has the result");
    assert_eq!(format!("{:?}", digest.estimates()), format!("{:?}", at_once.estimates()));
}

#[test]
fn a_damaged_sketch_is_refused_or_can_be_used() {
    let numbers: Vec<u8> = (0..24).collect();
    for kind in 0..KINDS {
        let bytes = saved(&written(kind, 2, &numbers), false);
        assert!(
            (0..bytes.len()).all(|len| loaded(&bytes[..len], 64).is_none()),
            "kind {kind} was loaded in part"
        );
        for (at, byte) in (0..bytes.len()).flat_map(|at| [0, 1, 0x3f, 0x7f, 0xff].map(|byte| (at, byte))) {
            let Some(mut sketch) = loaded(&[&bytes[..at], &[byte], &bytes[at + 1..]].concat(), 64) else {
                continue;
            };
            (30..36).for_each(|number| write(&mut sketch, number));
            let again = loaded(&saved(&sketch, false), 1 << 20).map(|it| fingerprint(&it));
            assert_eq!(again, Some(fingerprint(&sketch)), "kind {kind} with {byte} at {at}");
        }
    }
}

#[test]
fn a_write_copies_only_its_page_and_dismantling_frees_all() {
    let mut pages = Pages::of(&[7; 100_000]);
    let (counted, clone) = (pages.memory_bytes(), pages.clone());
    let table_bytes = clone.unshared_bytes();
    pages.write(50_000, b"x");
    assert_eq!((clone.unshared_bytes() - table_bytes, clone.run(50_000)[0]), (16 << 10, 7));
    drop(clone);
    assert_eq!((pages.unshared_bytes(), pages.memory_bytes()), (counted, counted));
    while !pages.dismantle(2) {}
    assert_eq!((pages.unshared_bytes(), pages.memory_bytes()), (0, 0));
}

#[test]
fn the_items_of_a_top_k_are_counted_as_they_come_and_go() {
    let sketch = written(4, 3, &(0..=255).collect::<Vec<u8>>());
    let recounted = loaded(&saved(&sketch, false), 64).unwrap();
    assert_eq!(sketch.get::<TopK>().unwrap().memory_bytes(), recounted.get::<TopK>().unwrap().memory_bytes());
}

#[test]
fn a_frequent_value_keeps_its_quantiles() {
    let mut digest = TDigest::new(100);
    digest.add(&(0..20_000).map(|n| if n % 100 == 7 { 100.0 } else { 1.0 }).collect::<Vec<_>>()).unwrap();
    let estimates = digest.estimates().unwrap();
    assert_eq!([0.5, 0.95, 0.98, 0.995].map(|share| estimates.quantile(share)), [1.0, 1.0, 1.0, 100.0]);
}

/// The bits were recorded from the crate `bloomfilter` 3, which Valkey uses.
#[test]
fn valkeys_format_has_the_bits_of_its_library() {
    for (capacity, error_rate, hashes, bits) in [
        (10, 0.01, 7, "96c3af309a79674481b96306"),
        (20, 0.005, 8, "8cabb7709a392ad6facd258d95457527db59e0c09cecbc08c7e4a766"),
        (1, 0.9, 6, "f9"),
    ] {
        let mut filter = bloom(capacity, error_rate, true);
        (0..capacity).for_each(|n| assert_eq!(filter.add(format!("i{n}").as_bytes(), &mut room()), Ok(true)));
        let layer = &filter.layers[0];
        let ours: String = layer.bytes.run(0).iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!((layer.shape.hashes, &ours[..]), (hashes, bits));
    }
}
