//! Figures about compressed values.

use seawall_data::flex::compressed::Figures;

use super::Unit::{Bytes, Count};
use super::row::{Row, counter, flag, gauge, own};
use super::{Value, View};

pub(super) const ROWS: &[Row] = &[
    own(
        "1 with `value-compression yes`.",
        flag("compression_enabled", |view| view.config.value_compression.enabled.into()),
    ),
    own(
        "Values that are compressed.",
        gauge("compressed_values", Count, |view| of(view).usage.values.into()),
    ),
    own(
        "The memory that the compressed values take.",
        gauge("compressed_bytes", Bytes, |view| of(view).usage.stored_bytes.into()),
    ),
    own("By how much the compressed values have shrunk.", gauge("compression_saved_bytes", Bytes, saved)),
    own(
        "Only without `value-compression`: what it would save if no value were in use, roughly.",
        gauge("compression_estimated_saved_bytes", Bytes, estimate),
    ),
    own(
        "The dictionaries in use.",
        gauge("compression_dictionaries", Count, |view| of(view).dictionaries.into()),
    ),
    own(
        "The memory of dictionaries and buffers. It does not count against `maxmemory`.",
        gauge("compression_overhead_bytes", Bytes, |view| of(view).overhead_bytes.into()),
    ),
    own(
        "How often a value was compressed.",
        counter("compressions", Count, |view| of(view).compressions.into()),
    ),
    own(
        "How often a value has not shrunk enough, and has stayed plain.",
        counter("compressions_failed", Count, |view| of(view).failed_compressions.into()),
    ),
    own(
        "How often a value was decompressed, also for a snapshot.",
        counter("decompressions", Count, |view| of(view).decompressions.into()),
    ),
];

fn of(view: &View<'_>) -> Figures {
    view.engine.background.compression.figures()
}

fn saved<'a>(view: &View<'a>) -> Value<'a> {
    let usage = of(view).usage;
    usage.plain_bytes.saturating_sub(usage.stored_bytes).into()
}

fn estimate<'a>(view: &View<'a>) -> Value<'a> {
    (!view.config.value_compression.enabled).then(|| view.engine.keyspace.compressible_bytes()).into()
}
