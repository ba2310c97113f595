//! What a reducer keeps for one group.

use std::collections::BTreeMap;
use std::mem;
use std::rc::Rc;

use seawall_search_query::work::Work;
use xxhash_rust::xxh3::xxh3_64;

use super::reducer::Kind;
use super::sum::{ExactSum, Moments};
use crate::row::lookup_units;
use crate::value::{List, Value};

/// The first node of a tree of values.
const ROOT_BYTES: usize = 384;
/// An entry of such a tree, whose nodes may be half empty.
const ENTRY_BYTES: usize = 64;
const POP_UNITS: usize = 8;

#[derive(Debug)]
pub enum Accumulator {
    Count(u64),
    /// With the count of its numbers.
    Sum(ExactSum, u64),
    Extreme(Option<Value>),
    Deviation(Box<Moments>),
    /// The value, and that of BY.
    First(Option<(Value, Value)>),
    Distinct(Box<Distinct>),
    Sample(Sample),
}

impl Accumulator {
    pub fn new(kind: Kind) -> Accumulator {
        match kind {
            Kind::Count => Accumulator::Count(0),
            Kind::Sum | Kind::Average => Accumulator::Sum(ExactSum::default(), 0),
            Kind::Min | Kind::Max => Accumulator::Extreme(None),
            Kind::Deviation => Accumulator::Deviation(Box::default()),
            Kind::First { .. } => Accumulator::First(None),
            Kind::CountDistinct | Kind::ToList | Kind::Quantile(_) => Accumulator::Distinct(Box::default()),
            Kind::Sample(_) => Accumulator::Sample(Sample::default()),
        }
    }

    #[inline]
    pub fn add(&mut self, kind: Kind, value: Option<&Value>, by: Option<&Value>, work: &mut Work) {
        match (self, kind, value) {
            (Accumulator::Count(count), ..) => *count += 1,
            (Accumulator::First(first), Kind::First { ascending }, _) => {
                let by = by.unwrap_or(&Value::Null);
                work.spend(by.heap_bytes() / 64);
                if first.as_ref().is_none_or(|(_, best)| precedes(by, best, ascending)) {
                    *first = Some((value.cloned().unwrap_or_default(), by.clone()));
                }
            }
            (_, _, None) | (_, Kind::CountDistinct, Some(Value::Null)) => {}
            (Accumulator::Distinct(all), Kind::CountDistinct | Kind::ToList, Some(value)) => {
                all.add(value, work)
            }
            (Accumulator::Sample(sample), Kind::Sample(size), Some(value)) => sample.add(value, size),
            (Accumulator::Distinct(all), _, Some(value)) => {
                value.to_numeric().iter().for_each(|it| all.add(it, work))
            }
            (Accumulator::Extreme(best), _, Some(value)) => keep_extreme(best, value, kind == Kind::Min),
            (numeric, _, Some(value)) => value.to_number().into_iter().for_each(|it| numeric.add_number(it)),
        }
    }

    #[inline]
    fn add_number(&mut self, number: f64) {
        match self {
            Accumulator::Sum(sum, count) => {
                sum.add(number);
                *count += 1;
            }
            Accumulator::Deviation(moments) => moments.add(number),
            _ => {}
        }
    }

    /// The result, or `None` if it needs another slice. Afterwards little is left to free.
    pub fn finish(&mut self, kind: Kind, work: &mut Work) -> Option<Value> {
        work.spend(POP_UNITS);
        Some(match self {
            Accumulator::Count(count) => Value::Number(*count as f64),
            Accumulator::Sum(sum, _) if kind == Kind::Sum => Value::Number(sum.rounded()),
            Accumulator::Sum(sum, count) => Value::Number(sum.rounded() / (*count).max(1) as f64),
            Accumulator::Extreme(best) => best.take().unwrap_or(Value::Number(if kind == Kind::Min {
                f64::INFINITY
            } else {
                f64::NEG_INFINITY
            })),
            Accumulator::Deviation(moments) => Value::Number(mem::take(&mut **moments).deviation()),
            Accumulator::First(first) => first.take().unwrap_or_default().0,
            Accumulator::Distinct(all) => all.finish(kind, work)?,
            Accumulator::Sample(sample) => {
                work.spend(sample.values.len() * POP_UNITS);
                Value::list(mem::take(sample).values)
            }
        })
    }

    #[inline(always)]
    pub fn heap_bytes(&self) -> usize {
        match self {
            Accumulator::Count(_) | Accumulator::Extreme(None) | Accumulator::First(None) => 0,
            Accumulator::Extreme(Some(best)) => best.heap_bytes(),
            Accumulator::Sum(sum, _) => sum.heap_bytes(),
            Accumulator::Deviation(moments) => size_of::<Moments>() + moments.heap_bytes(),
            Accumulator::First(Some((value, by))) => value.heap_bytes() + by.heap_bytes(),
            Accumulator::Distinct(all) => {
                size_of::<Distinct>() + ROOT_BYTES + all.entries_bytes + all.list.heap_bytes()
            }
            Accumulator::Sample(sample) => {
                sample.values.capacity() * size_of::<Value>() + sample.values_heap_bytes
            }
        }
    }
}

/// MIN and MAX choose a value, so it keeps its digits. Any number replaces NaN.
#[inline]
fn keep_extreme(best: &mut Option<Value>, value: &Value, is_min: bool) {
    let Some(number) = value.to_number() else { return };
    let bound = best.as_ref().and_then(Value::to_number).filter(|it| !it.is_nan());
    if bound.is_none_or(|bound| if is_min { number <= bound } else { number >= bound }) {
        let new = value.to_numeric();
        if bound.is_none() || if is_min { new < *best } else { new > *best } {
            *best = new;
        }
    }
}

/// Null is last in both directions.
fn precedes(value: &Value, other: &Value, ascending: bool) -> bool {
    !value.is_null() && (other.is_null() || if ascending { value < other } else { value > other })
}

/// The distinct values, and how often each has come.
#[derive(Default, Debug)]
pub struct Distinct {
    counts: BTreeMap<Value, u64>,
    entries_bytes: usize,
    added: u64,
    /// How many values `finish` has passed. QUANTILE counts each as often as it has come.
    passed: u64,
    /// The result of QUANTILE so far.
    quantile: Option<Value>,
    /// The result so far, if it is a list.
    list: List,
}

impl Distinct {
    fn add(&mut self, value: &Value, work: &mut Work) {
        work.spend(lookup_units(self.counts.len(), value.heap_bytes()));
        self.added += 1;
        *self.counts.entry(value.canonical()).or_insert_with(|| {
            self.entries_bytes += ENTRY_BYTES + value.heap_bytes();
            0
        }) += 1;
    }

    fn finish(&mut self, kind: Kind, work: &mut Work) -> Option<Value> {
        while let Some((value, count)) = self.counts.pop_first() {
            self.entries_bytes -= ENTRY_BYTES + value.heap_bytes();
            work.spend(POP_UNITS + value.heap_bytes() / 64);
            self.pass(kind, value, count);
            if work.is_spent() {
                return None;
            }
        }
        Some(match kind {
            Kind::ToList => Value::List(Rc::new(mem::take(&mut self.list))),
            _ => self.quantile.take().unwrap_or(Value::Number(self.passed as f64)),
        })
    }

    fn pass(&mut self, kind: Kind, value: Value, count: u64) {
        match (kind, value) {
            (Kind::ToList, value) => {
                self.list.reserve(self.counts.len() + 1);
                self.list.push(value);
            }
            (Kind::Quantile(fraction), value) => {
                if self.passed == 0 || (self.passed as f64) < fraction * self.added as f64 {
                    self.quantile = Some(value);
                }
                self.passed += count;
            }
            _ => self.passed += 1,
        }
    }
}

/// Reservoir sampling. Its choices are a fixed hash of a value's position.
#[derive(Default, Debug)]
pub struct Sample {
    values: Vec<Value>,
    values_heap_bytes: usize,
    seen: u64,
}

impl Sample {
    fn add(&mut self, value: &Value, size: usize) {
        self.seen += 1;
        if self.values.len() < size {
            self.values.push(value.clone());
            self.values_heap_bytes += value.heap_bytes();
        } else if let Some(old) =
            self.values.get_mut((xxh3_64(&self.seen.to_le_bytes()) % self.seen) as usize)
        {
            self.values_heap_bytes = self.values_heap_bytes - old.heap_bytes() + value.heap_bytes();
            *old = value.clone();
        }
    }
}
