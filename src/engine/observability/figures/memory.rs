//! Figures about memory.

use seawall_base::text::size::human;
use seawall_data::types::listpack::shared_names;

use super::Unit::{Bytes, Count, Percent, Ratio, Seconds};
use super::row::{Row, counter, gauge, never, own, state, text};
use super::{Value, View, ratio};
use crate::ScriptFigures;

pub(super) const ROWS: &[Row] = &[
    gauge("used_memory", Bytes, |view| whole(view.memory().used)),
    text("used_memory_human", |view| human(view.memory().used as u64).into()),
    gauge("used_memory_rss", Bytes, |view| view.engine.process_memory.rss.into()),
    text("used_memory_rss_human", |view| human(view.engine.process_memory.rss).into()),
    gauge("used_memory_peak", Bytes, |view| whole(view.memory().peak)),
    text("used_memory_peak_human", |view| human(view.memory().peak as u64).into()),
    gauge("used_memory_peak_time", Seconds, |view| {
        let is_now = view.memory().used > view.stats.peak_memory_bytes as f64;
        if is_now { view.now.wall.seconds() } else { view.stats.private.peak_memory_time }.into()
    }),
    gauge("used_memory_peak_perc", Percent, |view| {
        Value::Percent(ratio(view.memory().used, view.memory().peak) * 100.0)
    }),
    gauge("used_memory_overhead", Bytes, |view| whole(view.memory().overhead)),
    gauge("used_memory_startup", Bytes, |view| whole(view.memory().startup)),
    gauge("used_memory_dataset", Bytes, |view| whole(view.memory().dataset())),
    gauge("used_memory_dataset_perc", Percent, |view| Value::Percent(view.memory().dataset_percent())),
    gauge("allocator_allocated", Bytes, |view| view.engine.process_memory.allocated.into()),
    gauge("allocator_active", Bytes, |view| view.engine.process_memory.active.into()),
    gauge("allocator_resident", Bytes, |view| view.engine.process_memory.resident.into()),
    gauge("allocator_muzzy", Bytes, never),
    gauge("total_system_memory", Bytes, |view| view.engine.identity.system_memory_bytes.into()),
    text("total_system_memory_human", |view| human(view.engine.identity.system_memory_bytes).into()),
    // Scripts and functions share one Lua machine. Its memory is shown in the figures for scripts.
    gauge("used_memory_lua", Bytes, |view| scripts(view).machine_bytes.into()),
    gauge("used_memory_vm_eval", Bytes, |view| scripts(view).machine_bytes.into()),
    text("used_memory_lua_human", |view| human(scripts(view).machine_bytes as u64).into()),
    gauge("used_memory_scripts_eval", Bytes, |view| scripts(view).cache_bytes.into()),
    gauge("number_of_cached_scripts", Count, |view| scripts(view).scripts.into()),
    gauge("number_of_functions", Count, |view| scripts(view).functions.into()),
    gauge("number_of_libraries", Count, |view| scripts(view).libraries.into()),
    gauge("used_memory_vm_functions", Bytes, never),
    gauge("used_memory_vm_total", Bytes, |view| scripts(view).machine_bytes.into()),
    text("used_memory_vm_total_human", |view| human(scripts(view).machine_bytes as u64).into()),
    gauge("used_memory_functions", Bytes, |view| scripts(view).library_bytes.into()),
    gauge("used_memory_scripts", Bytes, |view| texts_bytes(view).into()),
    text("used_memory_scripts_human", |view| human(texts_bytes(view) as u64).into()),
    gauge("maxmemory", Bytes, |view| view.config.maxmemory_bytes.into()),
    text("maxmemory_human", |view| human(view.config.maxmemory_bytes).into()),
    state("maxmemory_policy", |view| view.config.maxmemory_policy.name().into()),
    gauge("allocator_frag_ratio", Ratio, |view| Value::Decimal(view.memory().allocator_fragmentation().0, 2)),
    gauge("allocator_frag_bytes", Bytes, |view| whole(view.memory().allocator_fragmentation().1)),
    gauge("allocator_rss_ratio", Ratio, |view| Value::Decimal(view.memory().allocator_rss().0, 2)),
    gauge("allocator_rss_bytes", Bytes, |view| whole(view.memory().allocator_rss().1)),
    gauge("rss_overhead_ratio", Ratio, |view| Value::Decimal(view.memory().rss_overhead().0, 2)),
    gauge("rss_overhead_bytes", Bytes, |view| whole(view.memory().rss_overhead().1)),
    gauge("mem_fragmentation_ratio", Ratio, |view| Value::Decimal(view.memory().fragmentation().0, 2)),
    gauge("mem_fragmentation_bytes", Bytes, |view| whole(view.memory().fragmentation().1)),
    gauge("mem_not_counted_for_evict", Bytes, |view| view.engine.memory_not_evictable().into()),
    gauge("mem_replication_backlog", Bytes, |view| view.memory().replication.backlog.into()),
    gauge("mem_total_replication_buffers", Bytes, |view| view.memory().replication.total().into()),
    gauge("mem_replica_full_sync_buffer", Bytes, never),
    gauge("mem_clients_slaves", Bytes, |view| view.memory().replication.replicas.into()),
    gauge("mem_clients_normal", Bytes, |view| whole(view.memory().clients)),
    gauge("mem_clients_normal_shared", Bytes, |view| view.clients().shared_bytes.into()),
    gauge("mem_clients_normal_unshared", Bytes, |view| view.clients().unshared_bytes.into()),
    gauge("mem_cluster_slot_migration_output_buffer", Bytes, never),
    gauge("mem_cluster_slot_migration_input_buffer", Bytes, never),
    gauge("mem_cluster_slot_migration_input_buffer_peak", Bytes, never),
    gauge("mem_cluster_links", Bytes, |view| view.engine.bus_bytes().into()),
    gauge("mem_aof_buffer", Bytes, |view| view.engine.aof_memory().into()),
    text("mem_allocator", |_| "jemalloc".into()),
    gauge("mem_overhead_db_hashtable_rehashing", Bytes, never),
    gauge("active_defrag_running", Percent, |view| view.engine.defrag_cpu_percent().into()),
    gauge("lazyfree_pending_objects", Count, |view| view.engine.garbage_len().into()),
    counter("lazyfreed_objects", Count, |view| view.stats.lazyfreed_objects.into()),
    own(
        "The names of fields that small hashes share, at most 16,384.",
        gauge("shared_field_names", Count, |_| shared_names().into()),
    ),
    own(
        "The memory of the machine, or less if the container or `ulimit -v` limits the process.",
        gauge("usable_memory", Bytes, |view| view.engine.usable_memory_bytes().into()),
    ),
];

/// A number of bytes. [`MemoryUse`](super::MemoryUse) keeps them as floats, since it divides them.
fn whole(bytes: f64) -> Value<'static> {
    Value::Whole(bytes as i128)
}

fn scripts(view: &View<'_>) -> ScriptFigures {
    view.engine.scripts.figures()
}

/// The memory of the texts of scripts and libraries, in bytes.
fn texts_bytes(view: &View<'_>) -> usize {
    scripts(view).cache_bytes + scripts(view).library_bytes
}
