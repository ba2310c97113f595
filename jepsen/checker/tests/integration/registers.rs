//! Tests that the check of registers without a search gives the same verdicts as the search.

use proptest::prelude::*;
use seawall_checker::registers::{Ruling, judge};
use seawall_checker::{
    Call, History, Model, Moment, Need, Operation, Outcome, Reply, StringKey, Verdict, linearizability,
    notation,
};
use std::time::Duration;

/// Like [`StringKey`], but the checker always uses the search.
struct Searched;

impl Model for Searched {
    type State = <StringKey as Model>::State;

    fn initial(&self) -> Self::State {
        StringKey.initial()
    }

    fn step(
        &self,
        state: &Self::State,
        call: &Call,
        reply: Option<&Reply>,
    ) -> impl Iterator<Item = Self::State> {
        StringKey.step(state, call, reply)
    }

    fn show(&self, state: &Self::State) -> String {
        StringKey.show(state)
    }

    fn is_read(&self, call: &Call, reply: Option<&Reply>) -> bool {
        StringKey.is_read(call, reply)
    }

    fn leaves(&self, call: &Call) -> Option<Self::State> {
        StringKey.leaves(call)
    }

    fn need(&self, call: &Call, reply: &Reply) -> Need<Self::State> {
        StringKey.need(call, reply)
    }
}

fn is_linearizable<M: Model>(history: &History, model: &M) -> bool {
    match linearizability::check(history, model, linearizability::STEPS_MAX) {
        Ok(Verdict::Linearizable { .. }) => true,
        Ok(Verdict::Violation(_)) => false,
        other => panic!("a handful of operations is judged: {other:?}"),
    }
}

/// Up to nine operations by as many clients within a short time. Each value is the number of its writer.
fn history(has_comparisons: bool) -> impl Strategy<Value = History> {
    let operation = (0..12_u64, 0..12_u64, 0..if has_comparisons { 3 } else { 2 }, 0..10_usize, 0..8_u8);
    prop::collection::vec(operation, 1..=9).prop_map(|rows| {
        let mut history = History::new();
        let values: Vec<usize> = (0..rows.len()).filter(|row| rows[*row].2 > 0).collect();
        for (row, (invoked, length, what, which, fate)) in rows.into_iter().enumerate() {
            let other = values.get(which % (values.len() + 1)).map(|value| value.to_string().into_bytes());
            let (call, reply) = match (what, other) {
                (0, Some(value)) => (Call::Get, Reply::Bytes(value)),
                (0, None) => (Call::Get, Reply::Nil),
                (2, Some(expected)) if expected != row.to_string().into_bytes() => {
                    let value = row.to_string().into_bytes();
                    (Call::Cas { expected, value }, Reply::Int(i64::from(fate > 3)))
                }
                _ => (Call::set(row.to_string()), Reply::Ok),
            };
            let at = |ns| Moment { at: Duration::from_nanos(ns), rank: 0 };
            history.push(Operation {
                client: Some(row as u32),
                key: b"k".to_vec(),
                call,
                invoked: at(invoked),
                completed: Some(at(invoked + length)),
                outcome: match fate {
                    0 => Outcome::Failed,
                    1 | 2 => Outcome::Indeterminate,
                    _ => Outcome::Ok(reply),
                },
            });
        }
        history
    })
}

/// Checks that the verdict is that of the search, and that the search also finds a violation in the proof.
/// With `may_pass` the check may be not applicable.
fn agrees_with_the_search(history: &History, may_pass: bool) -> Result<(), TestCaseError> {
    let possible = |operation: &&Operation| operation.outcome != Outcome::Failed;
    let operations: Vec<&Operation> = history.by_key()[&b"k"[..]].iter().copied().filter(possible).collect();
    let expected = is_linearizable(history, &Searched);
    match judge(&operations) {
        Ruling::Linearizable => prop_assert!(expected, "{}", notation::write(history)),
        Ruling::NotApplicable(reason) => {
            prop_assert!(may_pass, "{reason}\n{}", notation::write(history));
        }
        Ruling::Violation(few) => {
            let explains = |left_out: Option<usize>| {
                let mut proof = History::new();
                let rest = few.iter().filter(|position| Some(**position) != left_out);
                rest.for_each(|position| proof.push(operations[*position].clone()));
                is_linearizable(&proof, &Searched)
            };
            let mut reads = few.iter().filter(|position| operations[**position].call == Call::Get);
            let is_minimal = may_pass || few.len() <= 6 && reads.all(|read| explains(Some(*read)));
            prop_assert!(!explains(None) && is_minimal, "{few:?}\n{}", notation::write(history));
            prop_assert!(!expected, "{}", notation::write(history));
        }
    }
    prop_assert_eq!(is_linearizable(history, &StringKey), expected);
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(20_000))]

    #[test]
    fn the_ruling_agrees_with_the_search(history in history(false)) {
        agrees_with_the_search(&history, false)?;
    }

    #[test]
    fn where_values_are_compared_nobody_is_convicted_wrongly(history in history(true)) {
        agrees_with_the_search(&history, true)?;
    }
}

fn ruling(text: &str) -> Ruling {
    let history = notation::read(text).expect("it is in the notation");
    judge(&history.by_key()[&b"x"[..]])
}

#[test]
fn a_comparison_is_shown_with_the_write_that_it_expected() {
    let text = "10 20 c1 x SET 1 -> OK\n\
                30 40 c2 x CAS 1 2 -> 1\n\
                50 60 c1 x CAS 1 3 -> 0\n\
                70 80 c1 x SET 4 -> OK\n\
                90 95 c2 x GET -> \"4\"\n\
                96 99 c1 x GET -> \"2\"";
    assert_eq!(ruling(text), Ruling::Violation(vec![0, 1, 3, 5]));
}

#[test]
fn what_is_no_such_register_is_left_to_the_search() {
    let first = "10 20 c1 x SET 1 -> OK\n";
    for other in [
        "30 40 c2 x SET 1 -> OK",
        "30 40 c2 x INCR -> 2",
        "30 40 c2 x SET 2 GET -> \"1\"",
        "30 40 c2 x SET 2 NX -> nil",
        "30 40 wipe",
        "15 40 c1 x SET 2 -> OK",
    ] {
        assert!(matches!(ruling(&format!("{first}{other}")), Ruling::NotApplicable(_)), "{other}");
    }
    assert_eq!(ruling(&format!("{first}30 40 c1 x SET 2 -> OK")), Ruling::Linearizable);
}
