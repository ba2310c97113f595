//! Answers are the same in slices of any size, and a small slice writes little.

use seawall_base::protocol::client::{Decoder, Value};
use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::work::Work;

use super::answers::{Keys, LabelTexts, Newest};
use super::gathering::Decoding;
use super::groups::{Grouping, Groups};
use super::listing::Shown;
use super::matches::{Answer, Forbidden, LabelQuery};
use super::ranges::Ranges;
use super::slices::Writer;
use crate::aggregate::Aggregator;
use crate::read::Query;
use crate::sample::TIME_END;

const SERIES: i64 = 100;

fn row(number: i64) -> Value {
    let text = |text: String| Value::Bulk(text.into());
    let label = |name| Value::Array(vec![text(format!("l{name}")), text(format!("{}", number % name))]);
    let sample = |time| Value::Array(vec![Value::Integer(time), text(number.to_string())]);
    let (labels, samples) = ((1..30).map(label).collect(), (0..number % 25).map(sample).collect());
    Value::Array(vec![text(format!("key:{number}")), Value::Array(labels), Value::Array(samples)])
}

fn queries() -> impl Iterator<Item = LabelQuery> {
    let range = || Query::of_times(0..TIME_END);
    let by = || Grouping { label: b"l2".into(), reducer: Aggregator::Sum };
    let answers: [Box<dyn Answer>; 7] = [
        Box::new(Keys::default()),
        Box::new(LabelTexts::new(None)),
        Box::new(Newest::new(Shown::All, true)),
        Box::new(Ranges::new(range(), Shown::All, false)),
        Box::new(Ranges::new(range(), Shown::Selected(vec![b"l3".into(); 20]), true)),
        Box::new(Groups::new(range(), Shown::All, by())),
        Box::new(Groups::new(range(), Shown::Selected(vec![b"__source__".into(); 3]), by())),
    ];
    let rows = || Decoding::new((0..SERIES).map(row).collect(), Forbidden::Refused, &|_| true);
    answers.into_iter().map(move |answer| LabelQuery::new(rows(), answer))
}

fn step(query: &mut LabelQuery, units: usize, out: &mut Vec<u8>, version: Version) -> bool {
    query.write(&mut Work::of_units(units), &mut Reply::new(out, version)).is_ready()
}

#[test]
fn small_slices_write_little_and_give_the_same_reply() {
    for (version, units) in [(Version::Resp2, 1), (Version::Resp3, 1), (Version::Resp2, 23)] {
        for (mut sliced, mut whole) in queries().zip(queries()) {
            let (mut got, mut wanted, mut before) = (Vec::new(), Vec::new(), 0);
            assert!(step(&mut whole, usize::MAX, &mut wanted, version));
            while !step(&mut sliced, units, &mut got, version) {
                assert!(got.len() < before + 120, "{}", got[before..].escape_ascii());
                before = got.len();
            }
            assert!(got.len() < before + 120 && got == wanted);
            let mut decoder = Decoder::default();
            decoder.feed(&got);
            assert!(matches!((decoder.next(), decoder.next()), (Ok(Some(_)), Ok(None))));
        }
    }
}

#[test]
fn a_query_that_is_ended_early_has_counted_its_series_and_frees_them_in_slices() {
    for mut query in queries() {
        (0..500).for_each(|_| assert!(!step(&mut query, 1, &mut Vec::new(), Version::Resp2)));
        assert!(query.held_bytes() > 1000 * SERIES as usize);
        assert!(
            (0..).take_while(|_| query.dismantle(&mut Work::of_units(1)).is_pending()).count()
                >= SERIES as usize
        );
    }
}
