//! Path hashes against plain maps, with enough paths and fields for trees of three levels.

use std::collections::BTreeMap;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use seawall_data::dump::{Fault, Reader, Writer};
use seawall_data::types::module::{Module, ModuleRef, ModuleValue, Piece};

use crate::paths::PathHash;
use crate::rdb::LOADER;

type Bytes = Vec<u8>;
type Model = BTreeMap<Bytes, BTreeMap<Bytes, Bytes>>;

#[derive(Clone, Debug)]
enum Write {
    /// Sets a field at so many paths below one.
    SetPaths(Bytes, usize),
    /// Sets so many fields to values of this length.
    SetFields(Bytes, usize, usize),
    RemoveFields(Bytes, usize),
    RemovePath(Bytes),
    RemovePrefix(Bytes),
}

fn path() -> impl Strategy<Value = Bytes> {
    prop::collection::vec(prop::sample::select(&b"\x0012\xff"[..]), 0..4)
}

fn writes() -> impl Strategy<Value = Vec<Write>> {
    let count = || prop_oneof![4 => 1..5usize, 2 => 30..300usize, 1 => Just(1500)];
    let write = prop_oneof![
        2 => (path(), count()).prop_map(|(path, count)| Write::SetPaths(path, count)),
        3 => (path(), count(), prop_oneof![0..9usize, 255..257usize]).prop_map(|(a, b, c)| Write::SetFields(a, b, c)),
        2 => (path(), count()).prop_map(|(path, count)| Write::RemoveFields(path, count)),
        1 => path().prop_map(Write::RemovePath),
        2 => path().prop_map(Write::RemovePrefix),
    ];
    prop::collection::vec(write, 0..16)
}

fn number(number: usize) -> Bytes {
    number.to_string().into()
}

fn set(hash: &mut PathHash, model: &mut Model, path: &[u8], name: Bytes, value: Bytes) {
    let is_new = model.entry(path.into()).or_default().insert(name.clone(), value.clone()).is_none();
    hash.edit(path, &mut |fields| assert_eq!(fields.set(&name, &value), is_new));
}

fn apply(hash: &mut PathHash, model: &mut Model, write: &Write) {
    let before = model.len();
    match write {
        Write::SetPaths(path, count) => {
            (0..*count)
                .for_each(|at| set(hash, model, &[path.clone(), number(at)].concat(), number(0), number(at)));
        }
        Write::SetFields(path, count, bytes) => {
            (0..*count).for_each(|at| set(hash, model, path, number(at), vec![b'v'; *bytes]));
        }
        Write::RemoveFields(path, count) => {
            for name in (0..*count).map(number) {
                let existed = model.get_mut(path).is_some_and(|fields| fields.remove(&name).is_some());
                hash.edit(path, &mut |fields| assert_eq!(fields.remove(&name), existed));
            }
            model.retain(|_, fields| !fields.is_empty());
        }
        Write::RemovePath(path) => {
            model.remove(path);
            assert_eq!(hash.records.remove(hash.ranks_of(path)).len(), before - model.len());
        }
        Write::RemovePrefix(prefix) => {
            model.retain(|path, _| !path.starts_with(prefix));
            assert_eq!(hash.records.remove(hash.ranks_with(prefix)).len(), before - model.len());
        }
    }
}

fn after(writes: &[Write]) -> (PathHash, Model) {
    let (mut hash, mut model) = Default::default();
    writes.iter().for_each(|write| apply(&mut hash, &mut model, write));
    (hash, model)
}

fn as_model(hash: &PathHash) -> Model {
    let records = Vec::from_iter(hash.records.iter_from(0));
    assert!(records.len() == hash.len() && records.is_sorted_by(|a, b| a.path < b.path));
    let mut model = Model::new();
    for record in records {
        let fields: BTreeMap<_, _> =
            record.fields.iter_from(0).map(|(a, b)| (a.to_vec(), b.to_vec())).collect();
        assert!(!fields.is_empty() && fields.len() == record.fields.len());
        assert!(fields.iter().all(|(name, value)| record.fields.get(name) == Some(value)));
        model.insert(record.path.to_vec(), fields);
    }
    model
}

fn saved(hash: &PathHash) -> Bytes {
    let mut writer = Writer::new(Vec::new(), false);
    ModuleRef::Whole(&Module::new(hash.clone())).save(&mut |piece| match piece {
        Piece::Length(number) => writer.length(number),
        Piece::Text(text) => writer.text(text),
        Piece::Raw(bytes) => writer.raw(bytes),
        Piece::End => {}
    });
    writer.out
}

/// Reads bytes that arrive in parts of this size.
fn loaded(bytes: &[u8], part_bytes: usize) -> Option<PathHash> {
    let (mut builder, mut start, mut end) = ((LOADER.begin)(0)?, 0, 0);
    loop {
        end = bytes.len().min(end + part_bytes);
        let mut reader = Reader::of_part(&bytes[start..end], (bytes.len() - end) as u64);
        if let Some(module) = builder.go_on(&mut reader) {
            return module.get().cloned();
        }
        let Fault::Missing(_) = reader.fault() else { return None };
        start = end - reader.rest().len();
    }
}

fn fingerprint(hash: &PathHash) -> u64 {
    ModuleRef::Whole(&Module::new(hash.clone())).fingerprint()
}

fn prefixes(hash: &PathHash, query: &[u8]) -> Vec<Bytes> {
    let (mut found, mut rest) = (Vec::new(), Some(query.len()));
    while let Some(bytes) = rest {
        let rank;
        (rank, rest) = hash.step_to_prefix(&query[..bytes]);
        found.extend(rank.map(|rank| hash.records.get(rank).unwrap().path.to_vec()));
    }
    found
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..<_>::default() })]

    #[test]
    fn a_path_hash_and_its_clone_follow_the_model(first in writes(), second in writes()) {
        let (clone, old) = after(&first);
        let (mut hash, mut model) = (clone.clone(), old.clone());
        second.iter().for_each(|write| apply(&mut hash, &mut model, write));
        prop_assert!(as_model(&hash) == model && as_model(&clone) == old);
        prop_assert_eq!(fingerprint(&hash) == fingerprint(&clone), model == old);
        drop(clone);
        // This one is counted afresh.
        prop_assert_eq!(hash.unshared_bytes(), hash.memory_bytes());
        let back = loaded(&saved(&hash), 100).unwrap_or_default();
        prop_assert!(as_model(&back) == model && fingerprint(&back) == fingerprint(&hash));
        while !hash.dismantle(3) {}
        prop_assert!(hash.is_gone());
    }

    #[test]
    fn prefixes_are_found_in_both_directions(writes in writes(), queries in prop::collection::vec((path(), path()), 30)) {
        let (hash, model) = after(&writes);
        for (start, end) in queries {
            let query = [start.clone(), end].concat();
            let above = model.keys().rev().filter(|path| query.starts_with(path)).cloned();
            prop_assert_eq!(prefixes(&hash, &query), Vec::from_iter(above));
            let (before, below) = (model.range(..start.clone()).count(), model.keys().filter(|it| it.starts_with(&start)).count());
            prop_assert_eq!(hash.ranks_with(&start), before..before + below);
        }
    }

    #[test]
    fn a_scan_shows_each_field_that_stays(count in 1..600usize, page in 1..50usize) {
        let (mut hash, _) = after(&[Write::SetFields(Vec::new(), count, 3)]);
        let (mut cursor, mut seen) = (0, Vec::new());
        for round in 0.. {
            let end = seen.len() + page;
            cursor = hash.fields(b"").unwrap().scan(cursor, &mut |(name, _)| {
                seen.push(name.to_vec());
                seen.len() < end
            });
            if cursor == 0 {
                break;
            }
            hash.edit(b"", &mut |fields| _ = (fields.remove(&number(2 * round + 1)), fields.set(&number(1000 + round), b"")));
        }
        prop_assert!((0..count).step_by(2).all(|at| seen.contains(&number(at))));
    }

    #[test]
    fn damaged_bytes_give_a_whole_value_or_none(writes in writes(), damage in prop::collection::vec((0..200usize, any::<u8>()), 20)) {
        let whole = saved(&after(&writes[..writes.len().min(4)]).0);
        prop_assert!((0..whole.len()).step_by(1 + whole.len() / 20).all(|end| loaded(&whole[..end], 1 << 20).is_none()));
        for (at, byte) in damage {
            let mut bytes = whole.clone();
            bytes[at % whole.len()] = byte;
            if let Some(hash) = loaded(&bytes, 500) {
                prop_assert!(hash.memory_bytes() <= 300 + 40 * bytes.len());
                prop_assert!(as_model(&loaded(&saved(&hash), 500).unwrap()) == as_model(&hash));
            }
        }
    }
}

#[test]
fn the_form_is_valkeys() {
    let hash = loaded(b"\x02\x01b\x01\x01f\xC0\x07\x00\x02\x01g\x01x\x01f\x00", 1).unwrap();
    assert_eq!(saved(&hash), b"\x02\x00\x02\x01g\x01x\x01f\x00\x01b\x01\x01f\xC0\x07");
    assert!(loaded(b"\x00", 1).is_none(), "no path");
    assert!(loaded(b"\x01\x01a\x00", 1).is_none(), "no field");
    assert!(loaded(b"\x01\x01a\x02\x01f\x01x\x01f\x01y", 1).is_none(), "a field twice");
    assert!(loaded(b"\x02\x01a\x01\x01f\x01x\x01a\x01\x01g\x01y", 1).is_none(), "a path twice");
}

#[test]
fn a_write_beside_a_clone_copies_little() {
    let (mut hash, mut model) =
        after(&[Write::SetPaths(Vec::new(), 20_000), Write::SetFields(number(7), 20_000, 9)]);
    let clone = hash.clone();
    set(&mut hash, &mut model, b"7", number(5), number(5));
    assert!(hash.unshared_bytes() < 16 << 10 && clone.memory_bytes() > 2 << 20, "{}", hash.unshared_bytes());
}

#[test]
fn a_path_hash_that_has_shrunk_is_about_as_small_as_a_new_one() {
    let (mut hash, _) = after(&[Write::SetPaths(Vec::new(), 400)]);
    hash.records.remove(2..400);
    let (new, _) = after(&[Write::SetPaths(Vec::new(), 2)]);
    assert!(hash.memory_bytes() <= new.memory_bytes(), "{}", hash.memory_bytes());
}
