//! What the clients of a steady load send. Each shape leaves another kind of work behind, or memory to give back.

use std::time::Duration;

use crate::random::Random;
use crate::session::{Words, words};
use crate::workload::reading::UNNOTED;
use crate::workload::values::incompressible;

/// The longest TTL of a key or a field.
pub(super) const TTL_MAX: Duration = Duration::from_millis(300);
const VALUE_BYTES: usize = 40;

/// A kind of request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Shape {
    Counter,
    ExpiringKey,
    ExpiringFields,
    ShrinkingHash,
    ShrinkingSortedSet,
    Queue,
    /// Reads all of the list [`SLOW_LIST`].
    SlowRead,
}

pub(super) const WRITES: [Shape; 6] = [
    Shape::Counter,
    Shape::ExpiringKey,
    Shape::ExpiringFields,
    Shape::ShrinkingHash,
    Shape::ShrinkingSortedSet,
    Shape::Queue,
];
pub(super) const SLOW_LIST: &str = "slow";

/// The name of a key of a load.
pub(super) fn key(tag: &str, name: &str) -> String {
    format!("{UNNOTED}{{{tag}}}load:{name}")
}

/// The requests of one client.
#[derive(Clone)]
pub(super) struct Requests {
    pub shapes: Vec<Shape>,
    pub tag: &'static str,
    pub db: usize,
    /// The number of keys of each shape, and the number of elements that a request adds.
    pub keys: u64,
    pub elements: usize,
    pub random: Random,
}

impl Requests {
    pub fn draw(&mut self) -> Vec<Words> {
        let shape = self.random.pick(&self.shapes);
        let own = key(self.tag, &format!("{shape:?}:{}", self.random.below(self.keys)));
        let (ttl_ms, count) =
            ((1 + self.random.below(TTL_MAX.as_millis() as u64)).to_string(), self.elements);
        let names = Vec::from_iter((0..count).map(|number| format!("element-{number}").into_bytes()));
        let value = incompressible(VALUE_BYTES, self.random.bits());
        let with = |head: &[&str], rest: &[Vec<u8>]| [words(head), rest.to_vec()].concat();
        let fields = || Vec::from_iter(names.iter().flat_map(|name| [name.clone(), value.clone()]));
        let scored = || Vec::from_iter(names.iter().flat_map(|it| [b"1".into(), [&value[..], it].concat()]));
        match shape {
            Shape::Counter => vec![words(&["INCR", &own])],
            Shape::ExpiringKey => vec![with(&["PSETEX", &own, &ttl_ms], &[value])],
            Shape::ExpiringFields => vec![
                with(&["HSET", &own], &fields()),
                with(&["HPEXPIRE", &own, &ttl_ms, "FIELDS", &count.to_string()], &names),
            ],
            Shape::ShrinkingHash => {
                vec![with(&["HSET", &own], &fields()), with(&["HDEL", &own, "none"], &names[1..])]
            }
            Shape::ShrinkingSortedSet => {
                vec![with(&["ZADD", &own], &scored()), words(&["ZREMRANGEBYRANK", &own, "0", "-3"])]
            }
            Shape::Queue => vec![with(&["RPUSH", &own], &names), words(&["LTRIM", &own, "-2", "-1"])],
            Shape::SlowRead => vec![words(&["LPOS", &key(self.tag, SLOW_LIST), "none"])],
        }
    }
}
