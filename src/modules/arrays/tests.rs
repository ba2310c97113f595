//! Properties of the data structure and its saved form, against a `BTreeMap`.

use std::collections::BTreeMap;
use std::ops::Range;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::RngSeed;
use seawall_base::text::{Case, matches};
use seawall_base::work::Work;
use seawall_data::dump::{Fault, Reader, Writer};
use seawall_data::types::module::{Module, ModuleRef, ModuleValue, Piece};

use crate::filter::{Filter, Kind, Pattern};
use crate::number::{Number, add_up};
use crate::rdb::LOADER;
use crate::store::{Array, Element, Span};
use crate::work::step_bytes;

#[derive(Clone, Debug)]
enum Write {
    /// This many copies of a text, from an index on.
    Set(u64, u64, Vec<u8>),
    Remove(Range<u64>),
    Ring(u64, Vec<u8>),
    Seek(u64),
}

#[derive(Clone, Default)]
struct Model {
    texts: BTreeMap<u64, Vec<u8>>,
    cursor: u64,
}

impl Model {
    fn apply(&mut self, write: &Write) {
        match write {
            Write::Set(first, count, text) => {
                self.texts.extend((*first..first + count).map(|at| (at, text.clone())))
            }
            Write::Remove(range) => self.texts.retain(|index, _| !range.contains(index)),
            Write::Ring(size, text) => {
                self.resize(*size);
                self.texts.insert(self.cursor % size, text.clone());
                self.cursor = self.cursor % size + 1;
            }
            Write::Seek(cursor) => self.cursor = *cursor,
        }
    }

    fn resize(&mut self, size: u64) {
        let end = self.texts.last_key_value().map_or(0, |(last, _)| last + 1);
        if size < end || (size > end && self.cursor > 0 && self.cursor < end) {
            let newest = self.cursor.checked_sub(1).map_or(end - 1, |last| last % end);
            let back = (0..=newest).rev().chain((newest + 1..end).rev()).take(size as usize);
            let kept: Vec<_> = back.map_while(|index| self.texts.get(&index).cloned()).collect();
            (self.cursor, self.texts) = (kept.len() as u64, (0..).zip(kept.into_iter().rev()).collect());
        }
    }
}

fn apply(array: &mut Array, write: &Write) {
    match write {
        Write::Set(first, count, text) => {
            (*first..first + count).for_each(|at| _ = array.set(at, Element::of(text)))
        }
        Write::Remove(range) => _ = array.remove(range),
        Write::Ring(size, text) => {
            array.resize_ring(*size);
            array.push_to_ring(*size, Element::of(text));
        }
        Write::Seek(cursor) => array.cursor = *cursor,
    }
}

fn index() -> impl Strategy<Value = u64> {
    prop_oneof![6 => 0..1500_u64, 1 => 65_000..66_000_u64, 1 => (0..u64::MAX - 2000, 0..64_u32).prop_map(|(n, by)| n >> by)]
}

fn text() -> impl Strategy<Value = Vec<u8>> {
    prop_oneof![
        (any::<i64>(), 0..64_u32).prop_map(|(number, by)| (number >> by).to_string().into_bytes()),
        select(&["", "1.5", "-0.0", "2.0", "0.1", "1.50", "007", "-0", "1e3"]).prop_map(Vec::from),
        vec(any::<u8>(), 0..12),
        (any::<u8>(), 400..600_usize).prop_map(|(byte, len)| vec![byte; len]),
    ]
}

fn range() -> impl Strategy<Value = Range<u64>> {
    prop_oneof![
        3 => (index(), 1..300_u64).prop_map(|(first, len)| first..first + len),
        1 => (index(), index()).prop_map(|(one, two)| Span::between(one, two).range),
    ]
}

fn writes() -> impl Strategy<Value = Vec<Write>> {
    let count = prop_oneof![3 => Just(1), 1 => 1..400_u64];
    let write = prop_oneof![
        16 => (index(), count, text()).prop_map(|(first, count, text)| Write::Set(first, count, text)),
        2 => (1..900_u64, text()).prop_map(|(count, text)| Write::Set(0, count, text)),
        4 => range().prop_map(Write::Remove),
        1 => (1..1000_u64, text()).prop_map(|(size, text)| Write::Ring(size, text)),
        1 => (0..600_u64).prop_map(Write::Seek),
    ];
    vec(write, 1..30)
}

fn array_of(writes: &[Write]) -> Array {
    let mut array = Array::default();
    writes.iter().for_each(|write| apply(&mut array, write));
    array.set(3, Element::Integer(3));
    array
}

fn listed(array: &Array, range: Range<u64>, is_reversed: bool) -> Vec<(u64, Vec<u8>)> {
    let mut found = Vec::new();
    array.walk(&mut Span { range, is_reversed }, |index, element| {
        found.push((index, element.text(&mut itoa::Buffer::new()).to_vec()));
        true
    });
    found
}

fn check(array: &Array, model: &Model, range: Range<u64>) {
    assert!(listed(array, 0..u64::MAX, false).into_iter().eq(model.texts.clone()));
    assert_eq!((array.count(), array.cursor), (model.texts.len(), model.cursor));
    let reversed: Vec<_> =
        model.texts.range(range.clone()).rev().map(|(at, text)| (*at, text.clone())).collect();
    assert_eq!(array.count_in(&range), reversed.len());
    assert_eq!(array.get(range.start), model.texts.get(&range.start).map(|text| Element::of(text)));
    assert_eq!(listed(array, range, true), reversed);
}

fn check_sum(array: &Array, mut span: Span, units: usize) {
    let texts = listed(array, span.range.clone(), span.is_reversed);
    let numbers = texts.iter().filter_map(|(_, text)| Number::of(Element::of(text), &mut Work::of_units(0)));
    let mut sum = None;
    while !add_up(array, &mut span, &mut Work::of_units(units), &mut sum) {}
    assert_eq!(sum.map(Number::real), numbers.map(Number::real).reduce(|one, two| one + two));
}

#[test]
fn a_sum_of_integers_is_rounded_once_a_part_of_it_exceeds_64_bits() {
    for small in 0..5 {
        let (mut array, numbers) = (Array::default(), [i64::MAX, i64::MAX, small, -i64::MAX, -i64::MAX]);
        (0..).zip(numbers).for_each(|(index, number)| _ = array.set(index, Element::Integer(number)));
        for (first, last) in [(0, 2), (0, 4), (4, 0)] {
            check_sum(&array, Span::between(first, last), 1000);
        }
    }
}

fn saved(array: &Array) -> Vec<u8> {
    let mut writer = Writer::new(Vec::new(), true);
    ModuleRef::Whole(&Module::new(array.clone())).save(&mut |piece| match piece {
        Piece::Length(number) => writer.length(number),
        Piece::Text(text) => writer.text(text),
        Piece::Raw(bytes) => writer.raw(bytes),
        Piece::End => {}
    });
    writer.out
}

fn loaded(bytes: &[u8], chunk_bytes: usize) -> Option<Array> {
    let (mut builder, mut start, mut end) = ((LOADER.begin)(0)?, 0, 0);
    loop {
        end = bytes.len().min(end + chunk_bytes);
        let mut reader = Reader::of_part(&bytes[start..end], (bytes.len() - end) as u64);
        if let Some(module) = builder.go_on(&mut reader) {
            return module.get().cloned();
        }
        let Fault::Missing(_) = reader.fault() else { return None };
        start = end - reader.rest().len();
    }
}

fn fingerprint(array: Array) -> u64 {
    ModuleRef::Whole(&Module::new(array)).fingerprint()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..<_>::default() })]

    #[test]
    fn an_array_and_its_clone_follow_the_model(before in writes(), after in writes(), range in range()) {
        let (mut array, mut model, mut clones) = (Array::default(), Model::default(), Vec::new());
        for writes in [before, after] {
            for write in &writes {
                apply(&mut array, write);
                model.apply(write);
            }
            clones.push((array.clone(), model.clone()));
        }
        clones.iter().for_each(|(array, model)| check(array, model, range.clone()));
    }

    #[test]
    fn a_sum_equals_that_of_long_doubles(writes in writes(), range in range(), is_reversed: bool, units in 1..2000_usize) {
        check_sum(&array_of(&writes), Span { range, is_reversed }, units);
    }

    #[test]
    fn counted_memory_equals_a_recount_until_all_is_freed(writes in writes()) {
        let mut array = array_of(&writes);
        prop_assert_eq!(array.memory_bytes(), array.unshared_bytes());
        while !array.dismantle(3) {
            prop_assert_eq!(array.memory_bytes(), array.unshared_bytes());
        }
    }

    #[test]
    fn what_is_saved_is_loaded_in_any_chunks(writes in writes(), chunk_bytes in 1..500_usize) {
        let array = array_of(&writes);
        let copy = loaded(&saved(&array), chunk_bytes).unwrap();
        prop_assert_eq!(listed(&copy, 0..u64::MAX, false), listed(&array, 0..u64::MAX, false));
        prop_assert_eq!(copy.cursor, array.cursor);
        prop_assert_eq!(fingerprint(copy), fingerprint(array));
    }

    #[test]
    fn damaged_bytes_are_refused_or_give_a_sound_array(writes in writes(), place: Index, byte: u8) {
        let mut bytes = saved(&array_of(&writes[..writes.len().min(4)]));
        let at = place.index(bytes.len());
        prop_assert!(loaded(&bytes[..at], 100).is_none());
        bytes[at] = byte;
        if let Some(array) = loaded(&bytes, 100) {
            prop_assert_eq!(loaded(&saved(&array), 100).map(fingerprint), Some(fingerprint(array)));
        }
    }

    #[test]
    fn each_pattern_is_translated_or_refused_with_a_reason(pattern in r"[\]\[ab()|*+?{}^$.\\,:1xQEi-]{1,8}") {
        let refusal = crate::posix::compile(pattern.as_bytes(), false, 1 << 20).err();
        prop_assert_ne!(refusal, Some("regular expression is too complex"));
    }
}

#[test]
fn a_text_that_is_saved_in_parts_may_come_first_or_last() {
    let text: Vec<u8> = (0..600_000).map(|at| (at % 251) as u8).collect();
    let array = array_of(&[Write::Set(0, 1, text.clone()), Write::Set(9, 2, text)]);
    let copy = loaded(&saved(&array), 100_000).unwrap();
    assert!(listed(&copy, 0..u64::MAX, false) == listed(&array, 0..u64::MAX, false));
}

/// Tests texts with one filter, in the shortest steps.
fn accepted(pattern: Pattern<'_>, case: Case, texts: &[String]) -> Vec<bool> {
    let mut filter = Filter::new(&[(Kind::Exact, b"never"), pattern], case, false);
    filter.compile_some().unwrap();
    let test = |text: &String| {
        std::iter::repeat_with(|| filter.test(text.as_bytes(), &mut Work::of_units(1))).flatten().next()
    };
    texts.iter().filter_map(test).collect()
}

#[test]
fn a_part_is_found_across_the_end_of_a_window() {
    let texts: Vec<_> = (step_bytes() - 4..step_bytes() + 5).map(|at| "x".repeat(at) + "aBcxxxxx").collect();
    assert_eq!(accepted((Kind::Match, b"Abc"), Case::Ignored, &texts), [true; 9]);
    assert_eq!(accepted((Kind::Match, b"Abc"), Case::Matters, &texts), [false; 9]);
}

proptest! {
    #[test]
    fn a_glob_in_steps_matches_as_at_once(
        pattern in r"(a|b|\*|\?|\[\^a\]){0,6}",
        texts in prop::collection::vec("[ab]{0,6}", 8),
    ) {
        let at_once = texts.iter().map(|text| matches(pattern.as_bytes(), text.as_bytes(), Case::Matters));
        prop_assert!(at_once.eq(accepted((Kind::Glob, pattern.as_bytes()), Case::Matters, &texts)));
    }

    #[test]
    fn a_regular_expression_in_steps_matches_as_the_crate_regex(
        pattern in r"((a|b|\.|\(ab\| \))(\*|\+|\?|\{2\})?|\^|\$|\||\\<|\\>|\\B){1,5}",
        texts in prop::collection::vec("[abA ]{0,6}", 8),
    ) {
        let regex = regex::bytes::Regex::new(&format!("(?i-u){pattern}")).unwrap();
        let at_once = texts.iter().map(|text| regex.is_match(text.as_bytes()));
        prop_assert!(at_once.eq(accepted((Kind::Re, pattern.as_bytes()), Case::Ignored, &texts)));
    }
}
