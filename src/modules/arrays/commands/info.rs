//! ARINFO. Redis's fields about its layout describe ours: a slice is a page.

use seawall_base::protocol::reply::Reply;
use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};

use super::common::{READING, reply_index};
use super::scan::{self, Scan, Step};
use crate::store::{Array, ELEMENTS_MAX, Span};

/// The work of looking at a page.
const PAGE_UNITS: usize = 25;

pub const ARINFO: Command = Command {
    name: "arinfo",
    arity: -2,
    summary: "Returns the sizes of an array, its cursor, and how it is stored.",
    complexity: "O(log N), and O(N) with FULL",
    syntax: "key [FULL]",
    handler: arinfo,
    ..READING
};

fn arinfo(call: &mut Call<'_>) -> Result<(), Failure> {
    let is_full = call.len() == 3 && call.arg_is(2, "full");
    if call.len() > 2 && !is_full {
        return Err(Failure::SYNTAX);
    }
    scan::answer(call, |array, reply| {
        if array.count() == 0 {
            return Err(Failure::NO_SUCH_KEY);
        }
        reply.map(if is_full { 12 } else { 7 });
        write_sizes(array, reply);
        Ok(Census { rest: is_full.then(|| Span::ascending(0..u64::MAX)), dense_pages: 0, dense_elements: 0 })
    })
}

fn write_sizes(array: &Array, reply: &mut Reply<'_>) {
    let fields = [
        ("count", array.count() as u64),
        ("len", array.end()),
        ("next-insert-index", if array.cursor == u64::MAX { 0 } else { array.cursor }),
        ("slices", array.pages() as u64),
        ("directory-size", array.pages() as u64),
        ("super-dir-entries", array.directories() as u64),
        ("slice-size", ELEMENTS_MAX as u64),
    ];
    for (name, number) in fields {
        reply.bulk(name.as_bytes());
        reply_index(reply, number);
    }
}

/// Counts the pages without holes, for FULL.
#[derive(Debug)]
struct Census {
    /// `None` without FULL.
    rest: Option<Span>,
    dense_pages: usize,
    dense_elements: usize,
}

impl Scan for Census {
    fn step(&mut self, array: &Array, step: &mut Step, reply: &mut Reply<'_>) -> bool {
        let Some(rest) = &mut self.rest else { return true };
        let is_complete = array.walk_pages(rest, &mut |page, _| {
            if page.is_dense() {
                self.dense_pages += 1;
                self.dense_elements += page.len();
            }
            (!step.work.spend_step(PAGE_UNITS)).then(|| page.index(page.len() - 1))
        });
        if is_complete {
            self.write(array, reply);
        }
        is_complete
    }
}

impl Census {
    fn write(&self, array: &Array, reply: &mut Reply<'_>) {
        let sparse_pages = array.pages() - self.dense_pages;
        reply.integer_field("dense-slices", self.dense_pages as i64);
        reply.integer_field("sparse-slices", sparse_pages as i64);
        let ratios = [
            ("avg-dense-size", self.dense_elements, self.dense_pages),
            ("avg-dense-fill", self.dense_elements, self.dense_elements),
            ("avg-sparse-size", array.count() - self.dense_elements, sparse_pages),
        ];
        for (name, dividend, divisor) in ratios {
            reply.bulk(name.as_bytes());
            reply.double(dividend as f64 / divisor.max(1) as f64);
        }
    }
}
