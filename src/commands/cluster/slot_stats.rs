//! CLUSTER SLOT-STATS: keys, memory, run time and traffic of the hash slots of this shard.

use std::cmp::Reverse;

use seawall_config::SlotStats;
use seawall_data::keyspace::SLOT_COUNT;
use seawall_engine::{Call, Engine, Failure};

use super::access::routes;
use super::slots::slot;

struct Metric {
    name: &'static str,
    is_enabled: fn(SlotStats) -> bool,
    read: fn(&Engine, u16) -> u64,
}

/// In the order of the reply.
const METRICS: &[Metric] = &[
    Metric {
        name: "key-count",
        is_enabled: |_| true,
        read: |engine, slot| engine.keyspace.slot_len(slot) as u64,
    },
    Metric {
        name: "memory-bytes",
        is_enabled: SlotStats::has_memory,
        read: |engine, slot| {
            engine
                .keyspace
                .databases
                .iter()
                .map(|it| (it.slot_memory_bytes(slot) + it.slot_cold_bytes(slot)) as u64)
                .sum()
        },
    },
    Metric {
        name: "cpu-usec",
        is_enabled: SlotStats::has_cpu,
        read: |engine, slot| engine.stats.slots.of(slot).cpu_micros(),
    },
    Metric {
        name: "network-bytes-in",
        is_enabled: SlotStats::has_net,
        read: |engine, slot| engine.stats.slots.of(slot).request_bytes,
    },
    Metric {
        name: "network-bytes-out",
        is_enabled: SlotStats::has_net,
        read: |engine, slot| engine.stats.slots.of(slot).reply_bytes,
    },
];

pub(super) fn slot_stats(call: &mut Call<'_>) -> Result<(), Failure> {
    let served = routes(call)?.slots().iter();
    // SIZES is like SLOTSRANGE, with keys and bytes whatever the parameter says. `seawall rebalance` cuts its jobs by it.
    let wants_sizes = call.arg_is(2, "sizes");
    let enabled = METRICS.iter().filter(|it| (it.is_enabled)(call.engine.config.cluster.slot_stats));
    let metrics: Vec<_> = if wants_sizes { METRICS[..2].iter().collect() } else { enabled.collect() };
    let slots = match call.len() {
        5 if wants_sizes || call.arg_is(2, "slotsrange") => in_range(call, served)?,
        _ if call.arg_is(2, "orderby") => in_order(call, served, &metrics)?,
        _ => return Err(Failure::subcommand("cluster", call.arg(1))),
    };
    call.reply.array(slots.len());
    slots.into_iter().for_each(|slot| write_slot(call, slot, &metrics));
    Ok(())
}

fn write_slot(call: &mut Call<'_>, slot: u16, metrics: &[&Metric]) {
    call.reply.array(2);
    call.reply.integer(slot.into());
    call.reply.map(metrics.len());
    for metric in metrics {
        call.reply.integer_field(metric.name, (metric.read)(call.engine, slot) as i64);
    }
}

fn in_range(call: &Call<'_>, served: impl Iterator<Item = u16>) -> Result<Vec<u16>, Failure> {
    let (first, last) = (slot(call, 3)?, slot(call, 4)?);
    if first > last {
        return Err(Failure::new(format!(
            "ERR Start slot number {first} is greater than end slot number {last}"
        )));
    }
    Ok(served.filter(|slot| (first..=last).contains(slot)).collect())
}

/// Hash slots with equal values stay in rising order.
fn in_order(
    call: &Call<'_>,
    served: impl Iterator<Item = u16>,
    metrics: &[&Metric],
) -> Result<Vec<u16>, Failure> {
    let metric = metrics.iter().find(|metric| call.arg_is(3, metric.name));
    let read = metric.ok_or(Failure::fixed("ERR Unrecognized sort metric for ORDERBY."))?.read;
    let Order { limit, is_ascending } = Order::parse(call)?;
    let mut slots: Vec<u16> = served.collect();
    match is_ascending {
        Some(true) => slots.sort_by_cached_key(|slot| read(call.engine, *slot)),
        _ => slots.sort_by_cached_key(|slot| Reverse(read(call.engine, *slot))),
    }
    slots.truncate(limit.unwrap_or(SLOT_COUNT).into());
    Ok(slots)
}

/// The options of ORDERBY, as far as they were given.
#[derive(Default)]
struct Order {
    limit: Option<u16>,
    is_ascending: Option<bool>,
}

impl Order {
    fn parse(call: &Call<'_>) -> Result<Order, Failure> {
        let (mut order, mut places) = (Order::default(), 4..call.len());
        while let Some(at) = places.next() {
            let is_repeated = match call.arg(at).to_ascii_lowercase().as_slice() {
                b"limit" => {
                    order.limit.replace(limit(call, places.next().ok_or(Failure::SYNTAX)?)?).is_some()
                }
                word @ (b"asc" | b"desc") => order.is_ascending.replace(word == b"asc").is_some(),
                _ => return Err(Failure::SYNTAX),
            };
            if is_repeated {
                return Err(Failure::fixed("ERR Multiple filters of the same type are disallowed."));
            }
        }
        Ok(order)
    }
}

fn limit(call: &Call<'_>, at: usize) -> Result<u16, Failure> {
    let limit = call.integer(at).ok().filter(|limit| (1..=SLOT_COUNT.into()).contains(limit));
    let error = "ERR Limit has to lie in between 1 and 16384 (maximum number of slots).";
    limit.map(|limit| limit as u16).ok_or(Failure::fixed(error))
}
