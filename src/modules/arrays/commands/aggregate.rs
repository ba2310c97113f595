//! AROP: one figure for a range.

use std::cmp::Ordering;

use seawall_base::protocol::reply::Reply;
use seawall_base::work::Work;
use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};

use super::common::{READING, parse_span};
use super::scan::{self, Scan, Step};
use crate::number::{Number, add_up};
use crate::store::{Array, Element, Span};

pub const AROP: Command = Command {
    name: "arop",
    arity: -5,
    summary: "Returns the sum, the minimum or another figure of the elements in a range.",
    complexity: "O(log N + M) with the number of elements in the range; O(log N) for USED",
    syntax: "key start end <SUM | MIN | MAX | AND | OR | XOR | MATCH value | USED>",
    handler: arop,
    ..READING
};

fn arop(call: &mut Call<'_>) -> Result<(), Failure> {
    let (span, operation) = (parse_span(call, 2)?, parse_operation(call)?);
    if call.len() != 5 && !matches!(operation, Operation::Match(_)) {
        return Err(Failure::arity("arop"));
    }
    scan::answer(call, |_, _| Ok(Aggregate { span, operation, number: None, integer: None }))
}

fn parse_operation(call: &Call<'_>) -> Result<Operation, Failure> {
    Ok(match &call.arg(4)[..call.arg(4).len().min(6)].to_ascii_lowercase()[..] {
        b"sum" => Operation::Sum,
        b"min" => Operation::Extreme(Ordering::Less),
        b"max" => Operation::Extreme(Ordering::Greater),
        b"and" => Operation::Bits(|one, two| one & two),
        b"or" => Operation::Bits(|one, two| one | two),
        b"xor" => Operation::Bits(|one, two| one ^ two),
        b"used" => Operation::Used,
        b"match" if call.len() == 6 => Operation::Match(call.arg(5).to_vec()),
        b"match" => return Err(Failure::fixed("ERR MATCH requires a value argument")),
        _ => return Err(Failure::fixed("ERR unknown operation")),
    })
}

#[derive(Debug)]
enum Operation {
    Sum,
    Extreme(Ordering),
    Bits(fn(i64, i64) -> i64),
    Match(Vec<u8>),
    Used,
}

#[derive(Debug)]
struct Aggregate {
    span: Span,
    operation: Operation,
    /// The result so far of SUM, MIN and MAX.
    number: Option<Number>,
    /// The result so far of the other operations.
    integer: Option<i64>,
}

impl Scan for Aggregate {
    fn step(&mut self, array: &Array, step: &mut Step, reply: &mut Reply<'_>) -> bool {
        let is_complete = self.advance(array, &mut step.work);
        if is_complete {
            self.write(reply);
        }
        is_complete
    }

    fn held_bytes(&self) -> usize {
        if let Operation::Match(text) = &self.operation { text.len() } else { 0 }
    }
}

impl Aggregate {
    fn advance(&mut self, array: &Array, work: &mut Work) -> bool {
        let Aggregate { span, operation, number, integer } = self;
        match operation {
            Operation::Sum => add_up(array, span, work, number),
            Operation::Extreme(order) => each_number(array, span, work, |new| {
                fold(number, new, |old, new| if new.is(*order, old) { new } else { old });
            }),
            Operation::Bits(combine) => each_number(array, span, work, |new| {
                new.truncated().into_iter().for_each(|new| fold(integer, new, *combine));
            }),
            Operation::Match(text) => {
                count_equal(array, span, work, Element::of(text), integer.get_or_insert(0))
            }
            Operation::Used => {
                *integer = Some(array.count_in(&span.range) as i64);
                true
            }
        }
    }

    fn write(&self, reply: &mut Reply<'_>) {
        match (self.number, self.integer) {
            (Some(number), _) => {
                let mut text = Vec::new();
                number.real().write_significant(&mut text);
                reply.bulk(&text);
            }
            (None, Some(integer)) => reply.integer(integer),
            (None, None) => reply.null(),
        }
    }
}

#[inline]
fn fold<T: Copy>(result: &mut Option<T>, new: T, combine: impl FnOnce(T, T) -> T) {
    *result = Some(result.map_or(new, |old| combine(old, new)));
}

fn each_number(array: &Array, span: &mut Span, work: &mut Work, mut each: impl FnMut(Number)) -> bool {
    array.walk(span, |_, element| {
        Number::of(element, work).into_iter().for_each(&mut each);
        work.spend_step(element.copy_units())
    })
}

fn count_equal(
    array: &Array,
    span: &mut Span,
    work: &mut Work,
    wanted: Element<'_>,
    count: &mut i64,
) -> bool {
    array.walk(span, |_, element| {
        *count += i64::from(element == wanted);
        work.spend_step(element.copy_units())
    })
}
