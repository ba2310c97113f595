//! Figures about each command and each error code.

use super::{Family, Field, Kind, Member, Row, Unit, Value, View};
use crate::observability::stats::CommandStats;

pub(super) const COMMANDS: &[Row] = &[Row::Each(Family {
    prefix: "cmdstat_",
    label: "command",
    fields: &[
        Field { name: "calls", kind: Kind::Counter, unit: Unit::Count },
        Field { name: "usec", kind: Kind::Counter, unit: Unit::Microseconds },
        Field { name: "usec_per_call", kind: Kind::Gauge, unit: Unit::Microseconds },
        Field { name: "rejected_calls", kind: Kind::Counter, unit: Unit::Count },
        Field { name: "failed_calls", kind: Kind::Counter, unit: Unit::Count },
        // Only for commands that have been in the slow log.
        Field { name: "slowlog_count", kind: Kind::Counter, unit: Unit::Count },
        Field { name: "slowlog_time_ms_sum", kind: Kind::Counter, unit: Unit::Milliseconds },
        Field { name: "slowlog_time_ms_max", kind: Kind::Gauge, unit: Unit::Milliseconds },
    ],
    read: commands,
})];

pub(super) const ERRORS: &[Row] = &[Row::Each(Family {
    prefix: "errorstat_",
    label: "error",
    fields: &[Field { name: "count", kind: Kind::Counter, unit: Unit::Count }],
    read: errors,
})];

pub(super) const LATENCIES: &[Row] = &[Row::Each(Family {
    prefix: "latency_percentiles_usec_",
    label: "command",
    fields: &[Field { name: "", kind: Kind::Percentiles, unit: Unit::Microseconds }],
    read: latencies,
})];

fn commands<'a>(view: &View<'a>) -> Vec<Member<'a>> {
    let rows = view.engine.table().rows().iter().zip(&view.stats.commands);
    let used = rows.enumerate().filter(|(_, (_, stats))| stats.calls + stats.rejected + stats.failed > 0);
    used.map(|(id, (row, stats))| {
        let mut values = calls(stats);
        if let Some(slow) = view.stats.private.slow_by_command.get(&id) {
            values.extend([slow.count.into(), Value::millis(slow.sum_us), Value::millis(slow.max_us)]);
        }
        Member { label: row.command.name.into(), values }
    })
    .collect()
}

fn calls(stats: &CommandStats) -> Vec<Value<'static>> {
    let micros = stats.duration().as_micros();
    let per_call = if stats.calls == 0 { 0.0 } else { micros as f64 / stats.calls as f64 };
    vec![
        stats.calls.into(),
        micros.into(),
        Value::Decimal(per_call, 2),
        stats.rejected.into(),
        stats.failed.into(),
    ]
}

fn errors<'a>(view: &View<'a>) -> Vec<Member<'a>> {
    let errors = view.stats.errors.iter();
    errors.map(|(code, count)| Member { label: code.into(), values: vec![(*count).into()] }).collect()
}

fn latencies<'a>(view: &View<'a>) -> Vec<Member<'a>> {
    let percentiles = &view.config.latency_tracking_info_percentiles.0;
    let rows = view.engine.table().rows().iter().zip(&view.stats.durations);
    let used = rows.filter_map(|(row, durations)| Some((row, durations.as_ref()?)));
    used.map(|(row, durations)| {
        let shown = percentiles.iter().map(|percent| (*percent, durations.percentile_us(*percent)));
        Member { label: row.command.name.into(), values: vec![Value::Percentiles(shown.collect())] }
    })
    .collect()
}
