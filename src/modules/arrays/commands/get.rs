//! Reading single elements and figures.

use seawall_base::protocol::reply::Reply;
use seawall_engine::command::{Command, Flag};
use seawall_engine::{Call, Failure};

use super::common::{READING, parse_index, reply_index};
use super::scan::{self, LOOKUP_UNITS, Scan, Step};
use crate::store::Array;

const FAST: Command = Command { flags: &[Flag::ReadOnly, Flag::Fast], arity: 2, syntax: "key", ..READING };

pub const ARGET: Command = Command {
    name: "arget",
    arity: 3,
    summary: "Returns the element at an index of an array.",
    complexity: "O(log N) with the number of elements",
    syntax: "key index",
    handler: arget,
    ..FAST
};

fn arget(call: &mut Call<'_>) -> Result<(), Failure> {
    let index = call.arg(2);
    scan::answer(call, |_, _| parse_index(index).map(OneElement))
}

#[derive(Debug)]
struct OneElement(u64);

impl Scan for OneElement {
    fn step(&mut self, array: &Array, step: &mut Step, reply: &mut Reply<'_>) -> bool {
        step.write(reply, self.0, array.get(self.0));
        true
    }
}

pub const ARMGET: Command = Command {
    name: "armget",
    arity: -3,
    summary: "Returns the elements at several indexes of an array.",
    complexity: "O(log N) for each index",
    syntax: "key index [index ...]",
    handler: armget,
    ..FAST
};

fn armget(call: &mut Call<'_>) -> Result<(), Failure> {
    let request = call.request;
    scan::answer(call, |_, reply| {
        let indexes: Vec<u64> = request.iter_from(2).map(parse_index).collect::<Result<_, _>>()?;
        reply.array(indexes.len());
        Ok(Elements { indexes, written: 0 })
    })
}

#[derive(Debug)]
struct Elements {
    indexes: Vec<u64>,
    written: usize,
}

impl Scan for Elements {
    fn step(&mut self, array: &Array, step: &mut Step, reply: &mut Reply<'_>) -> bool {
        while let Some(&index) = self.indexes.get(self.written).filter(|_| !step.work.is_spent()) {
            step.write(reply, index, array.get(index));
            step.work.spend_step(LOOKUP_UNITS);
            self.written += 1;
        }
        self.written == self.indexes.len()
    }

    fn held_bytes(&self) -> usize {
        self.indexes.capacity() * size_of::<u64>()
    }
}

pub const ARCOUNT: Command = Command {
    name: "arcount",
    summary: "Returns how many elements an array has, without its holes.",
    handler: |call| reply_figure(call, |array| Some(array.count() as u64)),
    ..FAST
};

pub const ARLEN: Command = Command {
    name: "arlen",
    summary: "Returns the highest index in use, plus one.",
    complexity: "O(log N) with the number of elements",
    handler: |call| reply_figure(call, |array| Some(array.end())),
    ..FAST
};

pub const ARNEXT: Command = Command {
    name: "arnext",
    summary: "Returns the cursor of an array: the index at which ARINSERT writes.",
    handler: |call| reply_figure(call, |array| Some(array.cursor).filter(|cursor| *cursor < u64::MAX)),
    ..FAST
};

/// A missing key has the figure 0.
fn reply_figure(call: &mut Call<'_>, figure: fn(&Array) -> Option<u64>) -> Result<(), Failure> {
    let key = call.key(1);
    let (array, reply) = call.read_as::<Array>(&key)?;
    match array.map_or(Some(0), figure) {
        Some(figure) => reply_index(reply, figure),
        None => reply.null(),
    }
    Ok(())
}
