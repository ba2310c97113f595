//! VRANGE and VRANDMEMBER: the names of many elements.

use std::collections::BTreeMap;

use seawall_base::protocol::reply::Reply;
use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};
use siphasher::sip::SipHasher13;

use super::common::{Answer, READ, answer_in_slices, read, write_items};
use crate::elements::{Elements, Place};
use crate::hnsw::Node;
use crate::set::Contents;

pub const VRANGE: Command = Command {
    name: "vrange",
    arity: -4,
    since: "8.4.0",
    summary: "Returns the elements of a vector set whose names lie in a range, in the order of their bytes.",
    complexity: "O(log N + M) with the size of the set and the number of elements returned",
    syntax: "key start end [count]",
    handler: vrange,
    ..READ
};

pub const VRANDMEMBER: Command = Command {
    name: "vrandmember",
    arity: -2,
    summary: "Returns random elements of a vector set, with repetitions if the count is negative.",
    complexity: "O(N) with the number of elements returned",
    syntax: "key [count]",
    tips: &["nondeterministic_output"],
    handler: vrandmember,
    ..READ
};

/// The most bytes that a reply with repetitions may be expected to have.
const REPEATED_BYTES_MAX: u64 = 1 << 30;

/// Which elements a reply names.
#[derive(Debug)]
enum Choice {
    Range(Place),
    Repeated(Random),
    /// A Fisher-Yates shuffle that stores only the positions which it has changed.
    Distinct {
        random: Random,
        drawn: usize,
        moved: BTreeMap<Node, Node>,
    },
}

impl Choice {
    fn next(&mut self, elements: &Elements) -> Option<Node> {
        match self {
            Choice::Range(place) => elements.next(place),
            Choice::Repeated(random) => Some(random.below(elements.len())),
            Choice::Distinct { random, drawn, moved } => {
                let (first, at) = (*drawn as Node, *drawn as Node + random.below(elements.len() - *drawn));
                *drawn += 1;
                let at_first = moved.remove(&first).unwrap_or(first);
                Some(if at == first { at_first } else { moved.insert(at, at_first).unwrap_or(at) })
            }
        }
    }
}

/// A seed and a counter.
#[derive(Debug)]
struct Random(u64, u64);

impl Random {
    fn below(&mut self, bound: usize) -> Node {
        self.1 += 1;
        (SipHasher13::new_with_keys(self.0, self.1).hash(&[]) % bound as u64) as Node
    }
}

#[derive(Debug)]
struct Names {
    choice: Choice,
    left: usize,
    has_begun: bool,
}

impl Names {
    fn new(choice: Choice, count: usize) -> Names {
        Names { choice, left: count, has_begun: false }
    }
}

impl Answer for Names {
    fn step(&mut self, set: &Contents, reply: &mut Reply<'_>) -> bool {
        if !std::mem::replace(&mut self.has_begun, true) {
            reply.array(self.left);
        }
        write_items(reply, |reply| {
            self.left = self.left.checked_sub(1)?;
            reply.bulk(self.choice.next(&set.elements).map_or(&[][..], |node| set.elements.name(node)));
            Some(0)
        })
    }

    fn held_bytes(&self, _: &Contents) -> usize {
        // The nodes of the tree are at least half full.
        if let Choice::Distinct { moved, .. } = &self.choice {
            2 * moved.len() * size_of::<(Node, Node)>()
        } else {
            0
        }
    }

    fn free_step(&mut self, allocations: usize) -> bool {
        let Choice::Distinct { moved, .. } = &mut self.choice else { return true };
        moved.len() <= allocations || (0..allocations).any(|_| moved.pop_last().is_none())
    }
}

/// One end of a range.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Bound<'a> {
    Lowest,
    Highest,
    Included(&'a [u8]),
    Excluded(&'a [u8]),
}

impl Bound<'_> {
    fn parse<'a>(text: &'a [u8], end: &str) -> Result<Bound<'a>, Failure> {
        match text {
            b"-" => Ok(Bound::Lowest),
            b"+" => Ok(Bound::Highest),
            [b'[', name @ ..] if !name.is_empty() => Ok(Bound::Included(name)),
            [b'(', name @ ..] if !name.is_empty() => Ok(Bound::Excluded(name)),
            _ => Err(Failure::new(format!("ERR invalid {end} range format"))),
        }
    }

    /// The place of the first name in the range, or of the first after it.
    fn place(self, elements: &Elements, is_end: bool) -> Place {
        elements.seek(|name| match self {
            Bound::Lowest => false,
            Bound::Highest => true,
            Bound::Included(bound) => name < bound || name == bound && is_end,
            Bound::Excluded(bound) => name < bound || name == bound && !is_end,
        })
    }
}

fn vrange(call: &mut Call<'_>) -> Result<(), Failure> {
    let most = range_count(call)?;
    let (start, end) = (Bound::parse(call.arg(2), "start")?, Bound::parse(call.arg(3), "end")?);
    if start == Bound::Highest || end == Bound::Lowest {
        return Err(Failure::fixed("ERR '-' can only be used as first argument, '+' only as second"));
    }
    let Some(set) = read(call)?.0.cloned() else { return answer_empty(call) };
    let elements = &set.contents().elements;
    let start = start.place(elements, false);
    let names = Names::new(Choice::Range(start), elements.count(start, end.place(elements, true), most));
    answer_in_slices(call, set, names, false);
    Ok(())
}

/// A negative count means all.
fn range_count(call: &Call<'_>) -> Result<usize, Failure> {
    let count = match call.len() {
        4 => -1,
        5 => call.integer(4).or(Err(Failure::fixed("ERR invalid COUNT value")))?,
        _ => return Err(Failure::arity(VRANGE.name)),
    };
    Ok(usize::try_from(count).unwrap_or(usize::MAX))
}

fn answer_empty(call: &mut Call<'_>) -> Result<(), Failure> {
    call.reply.array(0);
    Ok(())
}

fn vrandmember(call: &mut Call<'_>) -> Result<(), Failure> {
    let random = Random(call.random(), 0);
    match call.len() {
        2 => draw_one(call, random),
        3 => match call.integer(2).or(Err(Failure::fixed("ERR COUNT value is not an integer")))? {
            0 => answer_empty(call),
            count => draw_many(call, count, random),
        },
        _ => Err(Failure::arity(VRANDMEMBER.name)),
    }
}

fn draw_one(call: &mut Call<'_>, mut random: Random) -> Result<(), Failure> {
    let (set, reply) = read(call)?;
    match set.map(|set| &set.contents().elements) {
        Some(elements) => reply.bulk(elements.name(random.below(elements.len()))),
        None => reply.null(),
    }
    Ok(())
}

fn draw_many(call: &mut Call<'_>, count: i64, random: Random) -> Result<(), Failure> {
    let Some(set) = read(call)?.0.cloned() else { return answer_empty(call) };
    let elements = &set.contents().elements;
    let names = match usize::try_from(count) {
        Ok(count) if count >= elements.len() => Names::new(Choice::Range(Place::default()), elements.len()),
        Ok(count) => Names::new(Choice::Distinct { random, drawn: 0, moved: BTreeMap::new() }, count),
        Err(_) => Names::new(Choice::Repeated(random), repetitions(elements, count.unsigned_abs())?),
    };
    answer_in_slices(call, set, names, false);
    Ok(())
}

fn repetitions(elements: &Elements, count: u64) -> Result<usize, Failure> {
    const FRAME_BYTES: usize = 16;
    let item_bytes = (FRAME_BYTES + elements.names_bytes() / elements.len()) as u64;
    let fits = count.saturating_mul(item_bytes) <= REPEATED_BYTES_MAX;
    if fits { Ok(count as usize) } else { Err(Failure::fixed("ERR value is out of range")) }
}
