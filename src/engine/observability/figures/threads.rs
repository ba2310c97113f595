//! The threads that serve clients. Number 0 is the main thread.

use super::Unit::Count;
use super::row::Row;
use super::{Family, Field, Kind, Member, View};
use crate::observability::stats::ThreadStats;

pub(super) const ROWS: &[Row] = &[Row::Each(Family {
    prefix: "io_thread_",
    label: "thread",
    fields: &[
        Field { name: "clients", kind: Kind::Gauge, unit: Count },
        Field { name: "reads", kind: Kind::Counter, unit: Count },
        Field { name: "writes", kind: Kind::Counter, unit: Count },
    ],
    read: threads,
})];

/// All threads up to the limit, and those beyond it that have not ended yet.
fn threads<'a>(view: &View<'a>) -> Vec<Member<'a>> {
    let threads = &view.engine.io_threads;
    let with_clients = threads.clients.iter().rposition(|count| *count > 0).map_or(0, |last| last + 1);
    let others = (0..threads.max.max(threads.worked.len()).max(with_clients)).map(|thread| {
        let stats = view.stats.io_threads.get(thread).copied().unwrap_or_default();
        member(thread + 1, threads.clients.get(thread).copied().unwrap_or(0), stats)
    });
    [main_thread(view)].into_iter().chain(others).collect()
}

fn main_thread(view: &View<'_>) -> Member<'static> {
    let (lent, others) = (view.engine.io_threads.clients.iter().sum::<usize>(), view.stats.of_io_threads());
    let reads = view.stats.total_reads_processed - others.reads;
    let writes = view.stats.total_writes_processed - others.writes;
    member(0, view.engine.sessions.len().saturating_sub(lent), ThreadStats { reads, writes })
}

fn member(number: usize, clients: usize, ThreadStats { reads, writes }: ThreadStats) -> Member<'static> {
    Member { label: number.to_string().into(), values: vec![clients.into(), reads.into(), writes.into()] }
}
