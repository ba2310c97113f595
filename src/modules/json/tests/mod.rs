//! Pages are tiny in these tests, so most documents are trees.

mod commands;
mod formats;
mod origins;
mod server;
mod slices;

use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value as Json, json};

use crate::Document;
use crate::formats::DEPTH_MAX;
use crate::formats::parser::{self, Floats, Options};
use crate::stored::Secret;

/// Among them are names that a path for Redis cannot have.
const NAMES: &[&str] = &["a", "b", "c", "d", "e", "f", "g", "h", "", " s", "q\"\\", "l\n", "ü"];

fn scalar() -> impl Strategy<Value = Json> {
    prop_oneof![
        select(vec![json!(null), json!(true), json!(false), json!(i64::MIN), json!(u64::MAX), json!(1e20)]),
        (-300..300).prop_map(Json::from),
        (-300..300).prop_map(|quarters| json!(f64::from(quarters) / 4.0)),
        (select(NAMES), 0..30usize).prop_map(|(text, times)| json!(text.repeat(times))),
    ]
}

fn any_json() -> BoxedStrategy<Json> {
    let container = |inner: BoxedStrategy<Json>| {
        let members = prop::collection::vec((select(NAMES), inner.clone()), 0..12);
        prop_oneof![
            prop::collection::vec(inner, 0..12).prop_map(Json::from),
            members.prop_map(Json::from_iter)
        ]
    };
    scalar().prop_recursive(3, 80, 6, container).boxed()
}

fn document(text: &str, floats: Option<Floats>) -> Option<Document> {
    let options = Options { depth_max: DEPTH_MAX, floats, ignores_rest: false, secret: Secret(7) };
    parser::parse(text, options).ok().map(Document::new)
}
