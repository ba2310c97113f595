//! Whether memory and the buffers of replication fit the load.

use seawall_base::text::size::human;

use crate::deployment::Role;
use crate::doctor::finding::Severity::Warning;
use crate::doctor::finding::{Check, Finding, Severity, for_nodes};
use crate::doctor::survey::{Examined, Survey};

/// A replica that was away for this long should get a partial resync. It is the default of `repl-timeout`.
const ABSENCE_SECONDS: u64 = 60;
/// The assumed speed of a full resync, with saving, sending and loading.
const RESYNC_BYTES_PER_SECOND: u64 = 50 << 20;
/// A full server falls a little below its limit whenever a client leaves, and then takes a few writes.
const FULL_PERCENT: u64 = 98;
/// The kinds of background work that free memory, and the age from which their backlog is reported.
const FREEING_WORK: [&str; 3] = ["expiry", "eviction", "freeing"];
const BACKLOG_SECONDS_MAX: f64 = 60.0;

pub const CHECKS: &[Check] = &[
    Check {
        name: "small-backlog",
        run: small_backlogs,
        risk: "A replica that is away for longer needs a full resync, and cannot take over until that ends.",
        fix: "Raise repl-backlog-size at all servers of the shard.",
    },
    Check {
        name: "small-replica-buffer",
        run: small_buffers,
        risk: "Each full resync can be broken off and begun again, so that the replica never gets the data.",
        fix: "Raise 'client-output-buffer-limit replica' at all servers of the shard.",
    },
    Check {
        name: "no-maxmemory",
        run: no_maxmemory,
        risk: "When the memory is used up, the system ends the server, and what is not on disk is lost.",
        fix: "Set maxmemory to at most three quarters of the memory that the server may use.",
    },
    Check {
        name: "memory-full",
        run: memory_full,
        risk: "At the limit, writes fail.",
        fix: "Raise maxmemory, delete keys, or choose a maxmemory-policy that evicts. The volatile ones evict only keys with a TTL.",
    },
    Check {
        name: "work-behind",
        run: work_behind,
        risk: "Data that should be gone keep their memory, and their notifications come late.",
        fix: "Wait if many keys were just deleted or have just expired. Otherwise lower the load, or add shards.",
    },
];

fn small_backlogs(survey: &Survey) -> Vec<Finding> {
    for_nodes(survey, |node| {
        let (rate, size) =
            (node.details.written_bytes_per_second?, node.info.number::<u64>("repl_backlog_size")?);
        let seconds = size.checked_div(rate).filter(|seconds| *seconds < ABSENCE_SECONDS)?;
        let (size, needed, rate) = (human(size), human(rate.saturating_mul(ABSENCE_SECONDS)), human(rate));
        let problem =
            format!("At {rate} a second, its backlog of {size} lasts {seconds} s. A minute needs {needed}.");
        Some((Warning, problem))
    })
}

fn small_buffers(survey: &Survey) -> Vec<Finding> {
    for_nodes(survey, |node| {
        let (rate, [hard, soft, soft_seconds]) =
            (node.details.written_bytes_per_second?, replica_limits(node)?);
        let data_bytes = node.info.number::<u64>("used_memory")?.saturating_add(node.flex().live_bytes);
        let seconds =
            data_bytes.saturating_add(node.compression_saved_bytes()).div_ceil(RESYNC_BYTES_PER_SECOND);
        // Servers raise a hard limit that is below the backlog's size to that.
        let hard = if hard == 0 { 0 } else { hard.max(node.info.number("repl_backlog_size").unwrap_or(0)) };
        let is_passed = |(limit, seconds): &(u64, u64)| *limit > 0 && rate.saturating_mul(*seconds) > *limit;
        let (limit, _) =
            [(hard, seconds), (soft, seconds.saturating_sub(soft_seconds))].into_iter().find(is_passed)?;
        let (limit, needed) = (human(limit), human(rate.saturating_mul(seconds)));
        Some((
            Warning,
            format!(
                "During a full resync of about {seconds} s it writes {needed}, and buffers only {limit}."
            ),
        ))
    })
}

/// The hard limit, the soft limit, and its seconds.
fn replica_limits(node: Examined) -> Option<[u64; 3]> {
    let words: Vec<&str> = node.details.config.get("client-output-buffer-limit")?.split(' ').collect();
    let class = words.as_chunks::<4>().0.iter().find(|class| matches!(class[0], "slave" | "replica"))?;
    Some([class[1].parse().ok()?, class[2].parse().ok()?, class[3].parse().ok()?])
}

fn no_maxmemory(survey: &Survey) -> Vec<Finding> {
    for_nodes(survey, |node| {
        let limit = node.info.number::<u64>("maxmemory").filter(|_| node.has_data())?;
        match node.info.number::<u64>("total_system_memory") {
            _ if limit == 0 => Some((Warning, "maxmemory is not set.".into())),
            Some(total) if (1..=limit).contains(&total) => Some((
                Warning,
                format!("maxmemory is {}, and the machine has {}.", human(limit), human(total)),
            )),
            _ => None,
        }
    })
}

fn memory_full(survey: &Survey) -> Vec<Finding> {
    for_nodes(survey, |node| {
        let (used, limit) = (node.needed_bytes()?, node.maxmemory_bytes()?);
        let percent = used.saturating_mul(100).checked_div(limit).filter(|percent| *percent >= 90)?;
        let problem = format!("It uses {percent} % of maxmemory, and evicts nothing.");
        let severity = Severity::danger_if(percent >= FULL_PERCENT && node.role() == Role::Primary);
        (node.has_data() && node.evicts_nothing()).then_some((severity, problem))
    })
}

fn work_behind(survey: &Survey) -> Vec<Finding> {
    for_nodes(survey, |node| {
        FREEING_WORK.iter().find_map(|work| {
            let seconds: f64 = node.details.safety.number(&format!("background_backlog_seconds_{work}"))?;
            (seconds > BACKLOG_SECONDS_MAX)
                .then(|| (Warning, format!("Its {work} is {seconds:.0} s behind.")))
        })
    })
}
