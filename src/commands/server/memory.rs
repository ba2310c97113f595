//! MEMORY: how much memory is used, and for what.

use seawall_base::text::size::human;
use seawall_engine::big_keys::Search;
use seawall_engine::command::{Category, Command, DataUse, Flag, Group, KeySpec, ValueUse};
use seawall_engine::figures::{DatabaseOverhead, MemoryUse, ratio};
use seawall_engine::key_flags::RO;
use seawall_engine::{Call, Failure, Flow, Job, LookupFlags};

use crate::help;

pub(super) const MEMORY: Command = Command {
    name: "memory",
    arity: -2,
    data_use: DataUse::ByFlags,
    group: Group::Server,
    since: "4.0.0",
    summary: "Groups the commands for memory usage.",
    complexity: "Depends on subcommand.",
    subcommands: &[BIGKEYS, DOCTOR, HELP, MALLOC_STATS, PURGE, STATS, USAGE],
    ..Command::DEFAULT
};

/// Common fields of the subcommands.
const SUBCOMMAND: Command = Command { group: Group::Server, since: "4.0.0", ..Command::DEFAULT };

/// Tips for subcommands that a client of a cluster must send to all shards, and whose replies it cannot
/// merge.
const SPECIAL: &[&str] = &["nondeterministic_output", "request_policy:all_shards", "response_policy:special"];

const HELP: Command = Command {
    name: "memory|help",
    arity: 2,
    flags: &[Flag::Loading, Flag::Stale],
    summary: "Prints this help.",
    handler: help::of_container,
    ..SUBCOMMAND
};

const USAGE: Command = Command {
    name: "memory|usage",
    arity: -3,
    value_use: ValueUse::Never,
    flags: &[Flag::ReadOnly],
    keys: &[KeySpec::one(2, &[RO])],
    summary: "Returns the bytes of memory that a key and its value use.",
    complexity: "O(N) where N is the number of samples",
    syntax: "key [SAMPLES count]",
    handler: usage,
    ..SUBCOMMAND
};

fn usage(call: &mut Call<'_>) -> Result<(), Failure> {
    for at in (3..call.len()).step_by(2) {
        // Only loaded modules take samples. Other sizes are exact.
        if !call.arg_is(at, "samples") || at + 1 >= call.len() || call.integer(at + 1)? < 0 {
            return Err(Failure::SYNTAX);
        }
    }
    let key = call.key(2);
    let samples = if call.len() > 3 { call.integer(call.len() - 1)? } else { 5 };
    let of_module = seawall_engine::host::reported_bytes(
        call,
        &key,
        if samples == 0 { i64::MAX } else { samples } as usize,
    );
    match call.lookup(&key, LookupFlags::NONE).0.map(seawall_data::flex::stored_bytes) {
        None => call.reply.null(),
        Some(bytes) => {
            let bytes = (bytes + call.region_bytes_of(&key)).saturating_add(of_module);
            call.reply.integer(bytes as i64);
        }
    }
    Ok(())
}

const BIGKEYS: Command = Command {
    name: "memory|bigkeys",
    arity: -2,
    flags: &[Flag::ReadOnly, Flag::NoScript, Flag::NoAsyncLoading],
    categories: &[Category::Keyspace, Category::Dangerous],
    since: "0.1.0",
    summary: "Returns the keys of all databases that use the most memory, and fills INFO keysizes.",
    complexity: "O(N) where N is the number of keys. Other clients are served meanwhile",
    syntax: "[COUNT count]",
    tips: SPECIAL,
    handler: bigkeys,
    ..SUBCOMMAND
};

fn bigkeys(call: &mut Call<'_>) -> Result<(), Failure> {
    let count = match call.len() {
        2 => 10,
        4 if call.arg_is(2, "count") => call.integer(3)?,
        _ => return Err(Failure::SYNTAX),
    };
    if !(1..=1000).contains(&count) {
        return Err(Failure::fixed("ERR COUNT must be between 1 and 1000"));
    }
    let command = call.engine.command_of(call.request).ok_or(Failure::SYNTAX)?;
    let search = Search { count: count as usize, command, version: call.reply.version() };
    call.then(Flow::Job(Job::FindBigKeys(search)));
    Ok(())
}

const PURGE: Command = Command {
    name: "memory|purge",
    arity: 2,
    summary: "Returns unused memory of the allocator to the operating system.",
    complexity: "Depends on how much memory is allocated, could be slow",
    tips: &["request_policy:all_shards", "response_policy:all_succeeded"],
    handler: purge,
    ..SUBCOMMAND
};

fn purge(call: &mut Call<'_>) -> Result<(), Failure> {
    call.then(Flow::Job(Job::PurgeMemory));
    Ok(())
}

const MALLOC_STATS: Command = Command {
    name: "memory|malloc-stats",
    arity: 2,
    summary: "Returns the statistics of the memory allocator.",
    complexity: "Depends on how much memory is allocated, could be slow",
    tips: SPECIAL,
    handler: malloc_stats,
    ..SUBCOMMAND
};

fn malloc_stats(call: &mut Call<'_>) -> Result<(), Failure> {
    let memory = call.engine.process_memory;
    let text = format!(
        "Allocated: {}, active: {}, resident: {}\nResident set of the process: {}\n",
        memory.allocated, memory.active, memory.resident, memory.rss
    );
    call.reply.verbatim("txt", text.as_bytes());
    Ok(())
}

const STATS: Command = Command {
    name: "memory|stats",
    arity: 2,
    summary: "Returns what the server uses memory for.",
    tips: SPECIAL,
    handler: stats,
    ..SUBCOMMAND
};

/// Rounds to single precision. Redis computes these ratios as `float`, which clients can see in the digits.
fn single(value: f64) -> f64 {
    f64::from(value as f32)
}

fn stats(call: &mut Call<'_>) -> Result<(), Failure> {
    let figures = MemoryUse::of(call.engine);
    let shared = seawall_engine::figures::View::new(call.engine, call.now).shared_output_bytes();
    let (whole, ratios) = (whole(&figures, shared), ratios(&figures));
    call.reply.map(whole.len() + ratios.len() + figures.databases.len());
    for DatabaseOverhead { index, tables, expires } in &figures.databases {
        call.reply.bulk(format!("db.{index}").as_bytes());
        call.reply.map(2);
        for (name, bytes) in [("overhead.hashtable.main", tables), ("overhead.hashtable.expires", expires)] {
            call.reply.bulk(name.as_bytes());
            call.reply.integer(*bytes as i64);
        }
    }
    for (name, value) in whole {
        call.reply.bulk(name.as_bytes());
        call.reply.integer(value);
    }
    for (name, value) in ratios {
        call.reply.bulk(name.as_bytes());
        call.reply.double(single(value));
    }
    Ok(())
}

fn whole(memory: &MemoryUse, (shared, unshared): (usize, usize)) -> Vec<(&'static str, i64)> {
    let a_key = ratio(memory.used - memory.startup, memory.keys as f64) as i64;
    vec![
        ("peak.allocated", memory.peak as i64),
        ("total.allocated", memory.used as i64),
        ("startup.allocated", memory.startup as i64),
        ("replication.backlog", memory.replication.backlog as i64),
        ("replica.fullsync.buffer", 0),
        ("clients.slaves", memory.replication.replicas as i64),
        ("clients.normal", memory.clients as i64),
        ("clients.normal.shared", shared as i64),
        ("clients.normal.unshared", unshared as i64),
        ("cluster.links", memory.bus as i64),
        ("aof.buffer", memory.aof_buffer as i64),
        ("lua.caches", memory.scripts as i64),
        ("functions.caches", memory.functions as i64),
        ("script.VMs", memory.machine as i64),
        ("overhead.db.hashtable.lut", memory.databases.iter().map(|db| db.tables as i64).sum()),
        // A table grows one bucket at a time, without a second one.
        ("overhead.db.hashtable.rehashing", 0),
        ("db.dict.rehashing.count", 0),
        ("overhead.total", memory.overhead as i64),
        ("keys.count", memory.keys as i64),
        ("keys.bytes-per-key", a_key),
        ("dataset.bytes", memory.dataset() as i64),
        ("allocator.allocated", memory.allocated as i64),
        ("allocator.active", memory.active as i64),
        ("allocator.resident", memory.resident as i64),
        ("allocator.muzzy", 0),
        ("allocator-fragmentation.bytes", memory.allocator_fragmentation().1 as i64),
        ("allocator-rss.bytes", memory.allocator_rss().1 as i64),
        ("rss-overhead.bytes", memory.rss_overhead().1 as i64),
        ("fragmentation.bytes", memory.fragmentation().1 as i64),
    ]
}

fn ratios(memory: &MemoryUse) -> [(&'static str, f64); 6] {
    [
        ("dataset.percentage", memory.dataset_percent()),
        ("peak.percentage", ratio(memory.used, memory.peak) * 100.0),
        ("allocator-fragmentation.ratio", memory.allocator_fragmentation().0),
        ("allocator-rss.ratio", memory.allocator_rss().0),
        ("rss-overhead.ratio", memory.rss_overhead().0),
        ("fragmentation", memory.fragmentation().0),
    ]
}

const DOCTOR: Command = Command {
    name: "memory|doctor",
    arity: 2,
    summary: "Returns a readable report on memory problems, with advice.",
    tips: SPECIAL,
    handler: doctor,
    ..SUBCOMMAND
};

fn doctor(call: &mut Call<'_>) -> Result<(), Failure> {
    let figures = MemoryUse::of(call.engine);
    let text = diagnosis(&figures, call.engine.sessions.len());
    call.reply.verbatim("txt", text.as_bytes());
    Ok(())
}

const MIB: f64 = 1024.0 * 1024.0;

/// The text of MEMORY DOCTOR. Its thresholds are those of Redis.
fn diagnosis(figures: &MemoryUse, clients: usize) -> String {
    if figures.used < 5.0 * MIB {
        return "The server uses too little memory for a useful report.\n".to_owned();
    }
    let wasted = |(share, bytes): (f64, f64), limit: f64| share > limit && bytes > 10.0 * MIB;
    let (peak, used) = (human(figures.peak as u64), human(figures.used as u64));
    let findings = [
        (
            figures.peak / figures.used > 1.5,
            format!(
                "Peak: {used} are used now, but the peak was {peak}. RSS may still include memory freed since then."
            ),
        ),
        (
            wasted(figures.fragmentation(), 1.4),
            "Fragmentation: RSS is more than 1.4 times the used memory.".to_owned(),
        ),
        (
            wasted(figures.allocator_fragmentation(), 1.1),
            "Allocator fragmentation: over 10% of the allocator's active memory is unused. See activedefrag.".to_owned(),
        ),
        (
            wasted(figures.allocator_rss(), 1.1),
            "Allocator RSS: the allocator keeps freed memory. MEMORY PURGE returns it to the operating system.".to_owned(),
        ),
        (
            wasted(figures.rss_overhead(), 1.1),
            "Process RSS: over 10% of RSS was not allocated by the allocator.".to_owned(),
        ),
        (
            ratio(figures.clients, clients as f64) > 200.0 * 1024.0,
            "Clients: they use over 200K each on average. Some may not be reading their replies.".to_owned(),
        ),
    ];
    let found: Vec<String> =
        findings.into_iter().filter(|(is, _)| *is).map(|(_, text)| format!(" * {text}\n")).collect();
    match found.as_slice() {
        [] => "No memory problems were found.\n".to_owned(),
        found => format!("Memory problems:\n\n{}", found.concat()),
    }
}
