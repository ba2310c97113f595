//! Figures about cold values. They exist only with `enable-flex yes`.

use seawall_data::flex::{Status, Store};

use super::Unit::{Bytes, Count, Microseconds};
use super::row::{Row, counter, gauge, own, state};
use super::{Value, View};

pub(super) const ROWS: &[Row] = &[
    own("`ok`, or why values stay in memory: `full` or `failing`.", state("flex_status", status)),
    own(
        "Keys whose values are only in the file.",
        gauge("flex_cold_keys", Count, |view| of_store(view, |it| it.counts().cold_keys as u64)),
    ),
    own(
        "The records in the file that keys refer to. They may reach 80 % of its limit.",
        gauge("flex_live_bytes", Bytes, |view| of_store(view, Store::live_bytes)),
    ),
    own(
        "The space that the file takes on the disk.",
        gauge("flex_file_bytes", Bytes, |view| of_store(view, Store::file_bytes)),
    ),
    own(
        "The limit of the file that is in force.",
        gauge("flex_max_storage_bytes", Bytes, |view| of_store(view, Store::limit_bytes)),
    ),
    own(
        "The memory of keys, tables, search indexes and values that always stay hot.",
        gauge("flex_unspillable_bytes", Bytes, unspillable),
    ),
    own(
        "Values that were fetched from the file.",
        counter("flex_reads", Count, |view| of_store(view, |it| it.counters.borrow().reads)),
    ),
    own(
        "Fetches for which all clients have waited.",
        counter("flex_blocking_reads", Count, |view| {
            of_store(view, |it| it.counters.borrow().blocking_reads)
        }),
    ),
    own(
        "What was written to move values out of memory.",
        counter("flex_spilled_bytes", Bytes, |view| of_store(view, |it| it.counters.borrow().spilled_bytes)),
    ),
    own(
        "What compaction has written.",
        counter("flex_compacted_bytes", Bytes, |view| {
            of_store(view, |it| it.counters.borrow().compacted_bytes)
        }),
    ),
    own(
        "Clients that wait for a value or for room.",
        gauge("flex_waiting_clients", Count, |view| {
            view.engine.flex.as_ref().map(|it| it.waiting_clients()).into()
        }),
    ),
    own(
        "Reads and writes that have failed, and wrong checksums. A full disk does not count.",
        counter("flex_errors", Count, |view| of_store(view, |it| it.counters.borrow().errors)),
    ),
    own(
        "The median time of a fetch.",
        gauge("flex_read_p50_usec", Microseconds, |view| read_time(view, 50.0)),
    ),
    own("Its 99th percentile.", gauge("flex_read_p99_usec", Microseconds, |view| read_time(view, 99.0))),
    own("Its 99.9th percentile.", gauge("flex_read_p999_usec", Microseconds, |view| read_time(view, 99.9))),
];

fn of_store(view: &View<'_>, read: impl Fn(&Store) -> u64) -> Value<'static> {
    view.engine.flex.as_ref().map(|flex| read(&flex.tiering.store)).into()
}

fn status<'a>(view: &View<'a>) -> Value<'a> {
    let name = |status| match status {
        Status::Ok => "ok",
        Status::Full => "full",
        Status::Failing => "failing",
    };
    view.engine.flex.as_ref().map(|flex| name(flex.tiering.status())).into()
}

fn unspillable<'a>(view: &View<'a>) -> Value<'a> {
    let engine = view.engine;
    let all =
        || engine.keyspace.memory_bytes() + engine.incoming_bytes() + engine.states.status().memory_bytes;
    of_store(view, |store| {
        (all() + store.block_memory_bytes()).saturating_sub(store.counts().spillable_bytes) as u64
    })
}

fn read_time(view: &View<'_>, percent: f64) -> Value<'static> {
    let times = view.engine.flex.as_ref().map(|flex| &flex.read_times);
    times.map(|it| if it.count() == 0 { 0 } else { it.percentile_us(percent) as u64 }).into()
}
