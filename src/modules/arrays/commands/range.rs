//! Reading ranges: with their holes, or only their elements.

use seawall_base::protocol::reply::Reply;
use seawall_base::text::parse_i64;
use seawall_base::tuned;
use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};

use super::common::{READING, parse_limit, parse_span};
use super::scan::{self, Scan, Step};
use crate::store::{Array, Span};

/// ARGETRANGE answers for each hole too, so even an empty array could give a reply without end.
const RANGE_MAX: u64 = 1_000_000;
/// A step covers at most this many indexes of a span, elements and holes.
const STEP_INDEXES: u64 = 8192;

pub const ARGETRANGE: Command = Command {
    name: "argetrange",
    arity: 4,
    summary: "Returns what stands at each index of a range, with nulls for holes.",
    complexity: "O(M) with the length of the range",
    syntax: "key start end",
    handler: argetrange,
    ..READING
};

fn argetrange(call: &mut Call<'_>) -> Result<(), Failure> {
    let span = parse_span(call, 2)?;
    scan::answer(call, |_, reply| {
        if span.len() > RANGE_MAX {
            return Err(Failure::new(format!("ERR range exceeds maximum of {RANGE_MAX} items")));
        }
        reply.array(span.len() as usize);
        Ok(WithHoles([span, Span::ascending(0..0)]))
    })
}

pub const ARLASTITEMS: Command = Command {
    name: "arlastitems",
    arity: -3,
    summary: "Returns what stands before the cursor of an array, the oldest first.",
    complexity: "O(M) with the count",
    syntax: "key count [REV]",
    handler: arlastitems,
    ..READING
};

fn arlastitems(call: &mut Call<'_>) -> Result<(), Failure> {
    let count = parse_i64(call.arg(2)).ok_or(Failure::fixed("ERR invalid COUNT"))?;
    if count <= 0 {
        call.reply.array(0);
        return Ok(());
    }
    let is_reversed = has_option(call, "arlastitems", "rev", 3..4)?;
    scan::answer(call, |array, reply| {
        let count = count.unsigned_abs().min(array.count() as u64);
        let [older, newer] = array.newest(count).map(|range| Span { range, is_reversed });
        reply.array(count as usize);
        Ok(WithHoles(if is_reversed { [newer, older] } else { [older, newer] }))
    })
}

pub const ARSCAN: Command = Command {
    name: "arscan",
    arity: -4,
    summary: "Returns the elements in a range with their indexes, and skips holes.",
    complexity: "O(log N + M) with the number of elements returned",
    syntax: "key start end [LIMIT limit]",
    handler: arscan,
    ..READING
};

fn arscan(call: &mut Call<'_>) -> Result<(), Failure> {
    let span = parse_span(call, 2)?;
    let limit =
        if has_option(call, "arscan", "limit", 4..6)? { parse_limit(call.arg(5))? } else { usize::MAX };
    scan::answer(call, |array, reply| {
        let left = array.count_up_to(&span, limit);
        reply.array(left);
        Ok(Pairs { span, left })
    })
}

/// Whether the command has its only option, which would take these last arguments.
fn has_option(
    call: &Call<'_>,
    name: &str,
    option: &str,
    place: std::ops::Range<usize>,
) -> Result<bool, Failure> {
    match call.len() {
        len if len == place.start => Ok(false),
        len if len != place.end => Err(Failure::arity(name)),
        _ if call.arg_is(place.start, option) => Ok(true),
        _ => Err(Failure::SYNTAX),
    }
}

/// Writes an element or a null for each index of two spans.
#[derive(Debug)]
struct WithHoles([Span; 2]);

impl Scan for WithHoles {
    fn step(&mut self, array: &Array, step: &mut Step, reply: &mut Reply<'_>) -> bool {
        self.0.iter_mut().all(|span| {
            if !step.work.is_spent() {
                span.skip(write_with_holes(array, &span.head(tuned!(STEP_INDEXES, 16..=64)), step, reply));
            }
            span.range.is_empty()
        })
    }
}

/// Returns the number of indexes that it has covered.
fn write_with_holes(array: &Array, span: &Span, step: &mut Step, reply: &mut Reply<'_>) -> u64 {
    let mut done = 0;
    let is_complete = array.walk(&mut span.clone(), |index, element| {
        (done..span.distance(index)).for_each(|_| reply.null());
        done = span.distance(index) + 1;
        step.write(reply, index, Some(element))
    });
    let end = if is_complete { span.len() } else { done };
    (done..end).for_each(|_| reply.null());
    end
}

/// Writes the first elements of a span with their indexes.
#[derive(Debug)]
struct Pairs {
    span: Span,
    left: usize,
}

impl Scan for Pairs {
    fn step(&mut self, array: &Array, step: &mut Step, reply: &mut Reply<'_>) -> bool {
        array.walk(&mut self.span, |index, element| {
            self.left -= 1;
            step.write_pair(reply, index, Some(element)) && self.left > 0
        });
        self.left == 0
    }
}
