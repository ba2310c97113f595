//! Decisions whose situations real servers do not produce on demand. `tests/server/copy/` has the others.

use std::hash::RandomState;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_data::dump::footer;

use super::changes::Pending;
use super::error::Retries;
use super::status::{Status, is_written};
use super::values::{Codec, Comparison, Stored};
use crate::backup::snapshot::limits;
use crate::replies::Fields;

const NOW_MS: i64 = 1_000_000;

fn stored(body: &[u8], expiry_ms: Option<i64>) -> Option<Stored> {
    let mut payload = body.to_vec();
    footer::seal(&mut payload, 10);
    Some(Stored { payload, expiry_ms, is_estimated: false })
}

fn compare(source: Option<Stored>, target: Option<Stored>) -> Comparison {
    Codec::new(limits(), RandomState::new()).compare(source.as_ref(), target.as_ref(), NOW_MS)
}

#[test]
fn a_key_may_be_gone_only_just_before_its_expiry() {
    let expiring = |in_ms: i64| stored(b"\0\x01a", Some(NOW_MS + in_ms));
    assert_eq!(compare(expiring(500), None), Comparison::Equivalent);
    assert_eq!(compare(None, expiring(-9000)), Comparison::Equivalent);
    assert_eq!(compare(expiring(9000), None), Comparison::Missing);
    assert_eq!(compare(expiring(500), stored(b"\0\x01a", None)), Comparison::Different);
}

#[test]
fn only_the_type_of_a_loadable_module_is_opaque() {
    let codec = Codec::new(limits(), RandomState::new());
    let type_of = |body| codec.opaque_type(&stored(body, None)?);
    assert_eq!(type_of(b"\x07\x81\x82\xb6\xa9\x85\xd6\xad\x68\x11\x02\x01\0"), Some("graphdata"));
    assert_eq!(type_of(b"\x07\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03\x05\x011\0"), None, "JSON is built in");
    assert_eq!(type_of(b"\0\x01a"), None);
}

#[test]
fn values_of_unknown_types_are_compared_by_their_bytes() {
    assert_eq!(compare(stored(b"\x63a", None), stored(b"\x63a", None)), Comparison::Equal);
    assert_eq!(compare(stored(b"\x63a", None), stored(b"\x63b", None)), Comparison::Different);
}

#[test]
fn saves_and_expiries_are_taken_neither_for_writes_nor_for_quiet() {
    let status = |changes: u32, saves: u32, expired: u32| {
        let text =
            format!("rdb_changes_since_last_save:{changes}\nrdb_saves:{saves}\nexpired_keys:{expired}");
        [Status(Fields::of_lines(&Value::Bulk(text.into())))]
    };
    let found = [status(5, 0, 3), status(6, 0, 0), status(5, 1, 0), status(6, 0, 1)]
        .map(|now| is_written(&status(5, 0, 0), &now));
    assert_eq!(found, [Some(false), Some(true), None, None]);
}

#[test]
fn names_beyond_the_limit_are_dropped_and_that_is_noted() {
    let mut pending = Pending::default();
    for number in 0..40 {
        let keys = Value::Array(vec![Value::Bulk(vec![number; 1 << 20])]);
        assert!(pending.on_message(&Value::Push(vec![Value::Bulk(b"invalidate".into()), keys])));
    }
    assert!(pending.is_incomplete && pending.keys.len() < 32);
}

#[test]
fn attempts_end_with_or_without_progress() {
    let attempts = |apart_s: u64, has_progressed: bool| {
        let (mut retries, timeout) = (Retries::default(), Duration::from_secs(60));
        (0..1000)
            .take_while(|it| retries.allow(Duration::from_secs(it * apart_s), has_progressed, timeout))
            .count()
    };
    assert_eq!([attempts(1, false), attempts(1, true), attempts(3600, true)], [60, 60, 10]);
}
