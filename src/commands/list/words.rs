//! Helpers that the list commands share: ends, event names, limits, and elements in replies.

use std::ops::{ControlFlow, Range};

use seawall_base::protocol::reply::Reply;
use seawall_config::Config;
use seawall_data::keyspace::Key;
use seawall_data::types::Item;
use seawall_data::types::list::{End, Limits, ListRef};
use seawall_engine::command::{Category, Command, Group};
use seawall_engine::{Call, Class, Failure};

/// Common fields of the list commands.
pub(super) const BASE: Command =
    Command { group: Group::List, categories: &[Category::List], ..Command::DEFAULT };

/// The configured limits for the nodes of a list.
#[inline]
pub(super) fn limits(config: &Config) -> Limits {
    Limits::new(config.list_max_listpack_size, config.list_compress_depth)
}

/// Parses argument `i`: LEFT or RIGHT.
pub(super) fn end(call: &Call<'_>, i: usize) -> Result<End, Failure> {
    if call.arg_is(i, "left") {
        Ok(End::Front)
    } else if call.arg_is(i, "right") {
        Ok(End::Back)
    } else {
        Err(Failure::SYNTAX)
    }
}

/// The name of the event for a push at this end.
pub(super) fn pushed(end: End) -> &'static str {
    match end {
        End::Front => "lpush",
        End::Back => "rpush",
    }
}

/// The name of the event for a pop at this end.
pub(super) fn popped(end: End) -> &'static str {
    match end {
        End::Front => "lpop",
        End::Back => "rpop",
    }
}

/// The name of the command that pops at this end.
pub(super) fn pop_command(end: End) -> &'static [u8] {
    match end {
        End::Front => b"LPOP",
        End::Back => b"RPOP",
    }
}

/// Reports that elements were removed. `removed` says whether the list is gone too.
#[inline]
pub(super) fn report_loss(call: &mut Call<'_>, event: &'static str, key: &Key<'_>, removed: bool) {
    call.changed(Class::List, event, key);
    if removed {
        call.event(Class::Generic, "del", key);
    }
}

/// Writes an element.
#[inline]
pub(super) fn write(reply: &mut Reply<'_>, item: Item<'_>) {
    match item {
        Item::Int(number) => reply.bulk_integer(number),
        Item::Bytes(bytes) => reply.bulk(bytes),
    }
}

/// Writes the elements at these distances from an end as an array. Stops when the reply lacks more than so many bytes.
#[inline]
pub(super) fn write_range(
    reply: &mut Reply<'_>,
    list: ListRef<'_>,
    (from, range): (End, Range<usize>),
    missing_bytes_max: usize,
) {
    let mut left = range.len();
    reply.array(left);
    if left > 0 {
        list.walk(from, range.start, |item| {
            write(reply, item);
            left -= 1;
            let goes_on = left > 0 && reply.missing_bytes() <= missing_bytes_max;
            if goes_on { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        });
    }
}
