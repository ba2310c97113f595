//! LMOVEM and BLMOVEM: they move several elements to another list.
//!
//! Servers before Redis 8.10 lack them. So they are propagated as LMOVE, or as pushes and a pop in one atomic batch.

use std::ops::ControlFlow;

use seawall_base::protocol::request::OwnedRequest;
use seawall_data::keyspace::{Key, Kind, Value, View};
use seawall_data::types::List;
use seawall_data::types::list::{End, ListRef};
use seawall_engine::command::Command;
use seawall_engine::regions::ListEdit;
use seawall_engine::{Call, Class, Failure, LookupFlags, Nothing, Wait};

use super::transfer::{TRANSFER, WAITING, has_list};
use super::words::{end, limits, pop_command, popped, pushed, report_loss};
use crate::propagation::propagate_in_parts;
use crate::timeout;

const OF_MOVED: &str = "O(N) with the number of elements moved";
/// What a copy of an element takes beside its text, at most.
const ELEMENT_OVERHEAD_BYTES: usize = 16;
/// The elements that are moved in a slice of the budget.
const ELEMENTS_PER_STEP: usize = 2000;

pub(super) const LMOVEM: Command = Command {
    name: "lmovem",
    arity: -5,
    since: "8.10.0",
    summary: "Moves elements from the head or tail of a list to the head or tail of another, and returns them.",
    complexity: OF_MOVED,
    syntax: "source destination <LEFT | RIGHT> <LEFT | RIGHT> [<COUNT count | EXACTLY exactly:integer> <OBO | BULK>]",
    handler: lmovem,
    ..TRANSFER
};

fn lmovem(call: &mut Call<'_>) -> Result<(), Failure> {
    if !Move::of_one(call)?.with_options(call, 5)?.run(call)? {
        call.reply.null_array();
    }
    Ok(())
}

pub(super) const BLMOVEM: Command = Command {
    name: "blmovem",
    arity: -6,
    since: "8.10.0",
    summary: "Moves elements between the ends of two lists and returns them, or waits until there are enough.",
    complexity: OF_MOVED,
    syntax: "source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout:double \
             [<COUNT count | EXACTLY exactly:integer> <OBO | BULK>]",
    handler: blmovem,
    ..WAITING
};

fn blmovem(call: &mut Call<'_>) -> Result<(), Failure> {
    let (of_one, timeout) = (Move::of_one(call)?, timeout::seconds(call, 5)?);
    if !of_one.with_options(call, 6)?.run(call)? {
        let (keys, on_timeout) = (vec![call.arg(1).to_vec()], Nothing::NullArray);
        call.block(Wait { keys, timeout, on_timeout, request: None, wants_loss: false });
    }
    Ok(())
}

/// What a request asks for.
struct Move<'a> {
    source: Key<'a>,
    destination: Key<'a>,
    from: End,
    to: End,
    count_min: usize,
    count_max: usize,
    /// BULK. With OBO the elements are pushed in the order in which they were popped.
    keeps_order: bool,
}

impl<'a> Move<'a> {
    fn of_one(call: &Call<'a>) -> Result<Self, Failure> {
        let (source, destination, from, to) = (call.key(1), call.key(2), end(call, 3)?, end(call, 4)?);
        Ok(Move { source, destination, from, to, count_min: 1, count_max: 1, keeps_order: false })
    }

    fn with_options(self, call: &Call<'_>, at: usize) -> Result<Self, Failure> {
        match call.len() - at {
            0 => return Ok(self),
            3 => {}
            _ => return Err(Failure::SYNTAX),
        }
        let is_exact = is_first_of(call, at, ["exactly", "count"])?;
        let count = call.integer(at + 1).ok().filter(|count| *count > 0);
        let count_max = count.ok_or(Failure::fixed("ERR count should be greater than 0"))? as usize;
        let keeps_order = is_first_of(call, at + 2, ["bulk", "obo"])?;
        Ok(Move { count_min: if is_exact { count_max } else { 1 }, count_max, keeps_order, ..self })
    }

    /// Moves the elements, and replies with them as they stand in the destination. False if there are too few.
    fn run(&self, call: &mut Call<'_>) -> Result<bool, Failure> {
        let copied = self.copy_elements(call);
        let Ok(Some(Copied { texts, is_whole_list })) = copied else {
            call.note_access(&self.source);
            return copied.map(|_| false);
        };
        let is_reversed = self.keeps_order && self.from == self.to;
        self.apply(call, in_order(&texts, is_reversed))?;
        self.propagate(call, in_order(&texts, is_reversed), is_whole_list);
        call.reply.array(texts.len());
        in_order(&texts, is_reversed != (self.to == End::Front)).for_each(|text| call.reply.bulk(text));
        Ok(true)
    }

    /// Makes all checks, and changes nothing.
    fn copy_elements(&self, call: &mut Call<'_>) -> Result<Option<Copied>, Failure> {
        let length = peek(call, &self.source)?.map_or(0, |list| list.len());
        if length < self.count_min {
            return Ok(None);
        }
        has_list(call, &self.destination)?;
        let count = length.min(self.count_max);
        if (count / ELEMENTS_PER_STEP) as u64 > call.budget_slices() {
            return Err(Failure::OVER_TIME);
        }
        // The reply and the effects are further copies.
        let bytes_max = call.budget_bytes() / (2 + usize::from(call.has_followers()));
        let texts =
            peek(call, &self.source)?.map(|list| copy(list, self.from, count, bytes_max)).transpose()?;
        Ok(texts.map(|texts| Copied { texts, is_whole_list: count == length }))
    }

    fn is_within_one_list(&self) -> bool {
        self.source.bytes == self.destination.bytes
    }

    fn apply<'t>(&self, call: &mut Call<'_>, texts: impl Texts<'t>) -> Result<(), Failure> {
        let (count, limits) = (texts.len(), limits(call.config()));
        let edited = call.edit(&self.source, |list: &mut List, _| {
            list.pop(self.from, count, limits, |_| {});
            // A list that is empty after an edit would lose its key and TTL.
            if self.is_within_one_list() {
                list.push(self.to, texts.clone(), limits);
            }
        })?;
        call.record_list(&self.source, ListEdit::Popped(self.from, count));
        if !self.is_within_one_list() {
            call.edit_or_create(&self.destination, |list: &mut List, _| list.push(self.to, texts, limits))?;
        }
        call.record_list(&self.destination, ListEdit::Pushed(self.to, count));
        call.changed(Class::List, pushed(self.to), &self.destination);
        report_loss(call, popped(self.from), &self.source, edited.is_some_and(|edited| edited.removed));
        call.count_elements(count);
        Ok(())
    }

    /// Within one list the commands must not empty it on the way, or it would lose its TTL.
    fn propagate<'t>(&self, call: &mut Call<'_>, texts: impl Texts<'t>, is_whole_list: bool) {
        let (source, destination, count) = (self.source.bytes, self.destination.bytes, texts.len() as i64);
        if count == 1 {
            return call.propagate(&[b"LMOVE", source, destination, call.arg(3), call.arg(4)]);
        }
        let (push, other_end) =
            if self.to == End::Front { (b"LPUSH", End::Back) } else { (b"RPUSH", End::Front) };
        if self.is_within_one_list() && is_whole_list {
            propagate_in_parts(call, [push, destination], texts);
            call.propagate_with_number(&[pop_command(other_end), source], count);
        } else {
            call.propagate_with_number(&[pop_command(self.from), source], count);
            propagate_in_parts(call, [push, destination], texts);
        }
    }
}

/// The elements to move, the outermost first.
struct Copied {
    texts: OwnedRequest,
    is_whole_list: bool,
}

trait Texts<'t>: ExactSizeIterator<Item = &'t [u8]> + Clone {}
impl<'t, T: ExactSizeIterator<Item = &'t [u8]> + Clone> Texts<'t> for T {}

fn in_order(texts: &OwnedRequest, is_reversed: bool) -> impl Texts<'_> {
    let (texts, count) = (texts.request(), texts.len());
    (0..count).map(move |i| texts.arg(if is_reversed { count - 1 - i } else { i }))
}

/// Which of two words an argument is. Any other is an error.
fn is_first_of(call: &Call<'_>, at: usize, words: [&str; 2]) -> Result<bool, Failure> {
    words.iter().position(|word| call.arg_is(at, word)).map(|found| found == 0).ok_or(Failure::SYNTAX)
}

/// The list at a key. This does not count as an access to the key.
fn peek<'c>(call: &'c mut Call<'_>, key: &Key<'_>) -> Result<Option<ListRef<'c>>, Failure> {
    match call.lookup(key, LookupFlags::NONE).0.map(|entry| entry.value()) {
        None => Ok(None),
        Some(Value::Object(object)) => List::of(object).map(Some).ok_or(Failure::WRONG_TYPE),
        Some(_) => Err(Failure::WRONG_TYPE),
    }
}

/// Copies at least one element from an end. They are measured first, because a list may be compressed.
fn copy(list: ListRef<'_>, from: End, count: usize, bytes_max: usize) -> Result<OwnedRequest, Failure> {
    let text_bytes_max = bytes_max.checked_sub(count * ELEMENT_OVERHEAD_BYTES).ok_or(Failure::OVER_BUDGET)?;
    let (mut left, mut bytes) = (count, 0);
    list.walk(from, 0, |item| {
        (left, bytes) = (left - 1, bytes + item.text_len());
        if left == 0 || bytes > text_bytes_max { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    });
    if bytes > text_bytes_max {
        return Err(Failure::OVER_BUDGET);
    }
    let mut texts = OwnedRequest::with_capacity(count, bytes);
    list.take(from, 0, count, |item| texts.push(item.text(&mut itoa::Buffer::new())));
    Ok(texts)
}
