//! Generated paths and documents.

use proptest::collection::{btree_map, vec};
use proptest::option;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;
use serde_json::{Value as Json, json};

use super::{answer, parsed};
use crate::{Budget, Dialect, Node, Path, Step, portable_path};

const NAMES: &[&str] = &["a", "b", "", " a", "ü", "\"\\", "'", "\n", "a~"];
const SEGMENTS: &[&str] = &[
    ".a",
    ".b",
    ".ü",
    "[' a']",
    "['']",
    r#"["\"\\"]"#,
    "[0]",
    "[-1]",
    "[-2]",
    ".*",
    "..*",
    "..a",
    "[0,'a',0]",
    "[::-1]",
    "[1:]",
    "[?@.a]",
    "[?@>0]",
];
const TOKENS: &str = "$ @ . .. [ ] [? ] ( ) * , : ' \" \\ \\u d800 a ü 0 1 - + / % e 9223372036854775807 == < =~ && ! ~ { } \
                      .keys() .append( .index( .sum() match( true";

fn documents() -> impl Strategy<Value = Json> {
    select(vec![json!(null), json!(0), json!(1.5), json!("a")]).prop_recursive(4, 24, 4, |inner| {
        let members = btree_map(select(NAMES), inner.clone(), 0..5);
        prop_oneof![vec(inner, 0..4).prop_map(Json::from), members.prop_map(Json::from_iter)]
    })
}

fn paths() -> impl Strategy<Value = String> {
    vec(select(SEGMENTS), 0..4).prop_map(|segments| format!("${}", segments.concat()))
}

fn at<'d>(root: &'d Json, steps: &[Step<'_>]) -> Option<&'d Json> {
    steps.iter().try_fold(root, |node, step| match step {
        Step::Index(index) => node.element(*index),
        Step::Name(name) => node.member(name),
    })
}

/// Goes over all positions, and keeps those that the slice reaches.
fn slice_model(length: i64, start: Option<i64>, end: Option<i64>, step: i64) -> Vec<i64> {
    let absolute = |index: i64| if index < 0 { index + length } else { index };
    let (start, end) = (start.map(absolute), end.map(absolute));
    let range: Vec<i64> = match step.signum() {
        1 => (0..length).filter(|it| start.is_none_or(|s| *it >= s) && end.is_none_or(|e| *it < e)).collect(),
        -1 => (0..length)
            .rev()
            .filter(|it| start.is_none_or(|s| *it <= s) && end.is_none_or(|e| *it > e))
            .collect(),
        _ => return Vec::new(),
    };
    range.into_iter().step_by(step.unsigned_abs() as usize).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1000, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..<_>::default() })]

    #[test]
    fn all_ways_of_asking_agree(text in paths(), document in documents()) {
        let (path, budget) = (parsed(&text), &mut Budget::unlimited());
        let (nodes, located) = (path.select(&document, budget)?, path.locate(&document, budget)?);
        prop_assert_eq!(path.first(&document, budget)?, nodes.first().copied());
        prop_assert_eq!(located.len(), nodes.len());
        for (found, node) in located.iter().zip(nodes) {
            prop_assert!(std::ptr::eq(found.node, node) && std::ptr::eq(at(&document, &found.steps).unwrap(), node));
        }
    }

    #[test]
    fn a_location_as_a_path_leads_there_in_both_dialects(document in documents()) {
        for found in parsed("$..*").locate(&document, &mut Budget::unlimited())? {
            let (text, covered) = portable_path(&found.steps);
            for dialect in [Dialect::Standard, Dialect::Redis] {
                let path = Path::parse(&text, dialect)?;
                prop_assert!(path.is_portable());
                prop_assert_eq!(&path.locate(&document, &mut Budget::unlimited())?[0].steps, &found.steps[..covered]);
            }
        }
    }

    #[test]
    fn a_portable_path_with_a_match_means_the_same_to_a_replica(text in paths(), document in documents()) {
        let ours = answer(&text, &document, Dialect::Standard);
        if parsed(&text).is_portable() && ours != json!([]) {
            prop_assert_eq!(answer(&text, &document, Dialect::Redis), ours);
        }
    }

    #[test]
    fn slices_agree_with_a_model(length in 0..50_i64, start in option::of(-60..60_i64), end in option::of(-60..60_i64), step in -4..20_i64) {
        let text = |bound: Option<i64>| bound.map_or(String::new(), |bound| bound.to_string());
        let path = format!("$[{}:{}:{step}]", text(start), text(end));
        prop_assert_eq!(answer(&path, &(0..length).collect(), Dialect::Standard), json!(slice_model(length, start, end, step)));
    }

    #[test]
    fn any_text_is_answered_or_refused_at_a_position_within_it(
        start in select(vec!["", "$", "$[?@", "$.a"]),
        tokens in vec(select(TOKENS.split_whitespace().chain([" "]).collect::<Vec<_>>()), 0..7),
        document in documents(),
    ) {
        let text = format!("{start}{}", tokens.concat());
        for dialect in [Dialect::Standard, Dialect::Redis] {
            match Path::parse(text.as_bytes(), dialect) {
                Ok(_) => prop_assert!(answer(&text, &document, dialect).is_array()),
                Err(error) => prop_assert!(error.position() <= "$.".len() + text.len()),
            }
        }
    }
}
