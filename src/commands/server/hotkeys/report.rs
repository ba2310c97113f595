//! The reply to HOTKEYS GET.

use seawall_base::protocol::reply::Reply;
use seawall_base::time::Now;
use seawall_data::keyspace::SLOT_COUNT;
use seawall_engine::hot_keys::Collection;
use seawall_engine::stats::{Cost, TopKeys};
use seawall_engine::{Call, Engine};

/// The names of a total, for the sampled commands, the selected hash slots and all hash slots.
type Names = [&'static str; 3];

const CPU_TOTALS: Names =
    ["sampled-commands-selected-slots-us", "all-commands-selected-slots-us", "all-commands-all-slots-us"];
const NET_TOTALS: Names = [
    "net-bytes-sampled-commands-selected-slots",
    "net-bytes-all-commands-selected-slots",
    "net-bytes-all-commands-all-slots",
];

pub(super) fn write(call: &mut Call<'_>, is_tracking: bool) {
    let (engine, client) = (&*call.engine, call.client);
    let Some((collection, command)) = engine.hot_keys.collection().zip(engine.command_of(call.request))
    else {
        return call.reply.null();
    };
    // Keys of all databases are counted together. A name that may have been cut cannot be matched with patterns.
    let is_shown = |name: &[u8]| {
        let whole = Some(name).filter(|name| name.len() < TopKeys::NAME_BYTES_MAX);
        engine.may_see_key(client, command, 0..engine.keyspace.databases.len(), whole)
    };
    let (totals, rankings) = (totals(engine, collection, call.now), rankings(collection, is_shown));
    let reply = &mut call.reply;
    reply.array(1);
    reply.map(3 + totals.len() + rankings.len());
    reply.integer_field("tracking-active", is_tracking.into());
    reply.integer_field("sample-ratio", collection.options.sample_ratio as i64);
    write_slots(reply, engine, collection);
    totals.into_iter().for_each(|(name, value)| reply.integer_field(name, value));
    rankings.into_iter().for_each(|(name, keys)| write_ranking(reply, name, keys));
}

/// Writes ranges of hash slots. A range of one has only one number.
fn write_slots(reply: &mut Reply<'_>, engine: &Engine, collection: &Collection) {
    let served = engine.routes().map(|routes| routes.slots());
    let slots = collection.options.slots.as_ref().or(served);
    let ranges = slots
        .map_or_else(|| Vec::from_iter(Some(0..=SLOT_COUNT - 1)), |slots| Vec::from_iter(slots.ranges()));
    reply.bulk(b"selected-slots");
    reply.array(ranges.len());
    for (first, last) in ranges.into_iter().map(|range| range.into_inner()) {
        let ends: &[u16] = if first == last { &[first] } else { &[first, last] };
        reply.array(ends.len());
        ends.iter().for_each(|slot| reply.integer((*slot).into()));
    }
}

fn totals(engine: &Engine, collection: &Collection, now: Now) -> Vec<(&'static str, i64)> {
    let mut totals: Vec<_> = costs(collection, CPU_TOTALS, Cost::cpu_micros).collect();
    totals.extend(costs(collection, NET_TOTALS, Cost::net_bytes));
    totals.push(("collection-start-time-unix-ms", collection.began.wall.millis()));
    totals.push(("collection-duration-ms", collection.duration(now.mono).as_millis() as i64));
    if collection.options.by_cpu {
        let (user, system) = collection.process_cpu(engine.process_cpu);
        totals.push(("total-cpu-time-user-ms", user.as_millis() as i64));
        totals.push(("total-cpu-time-sys-ms", system.as_millis() as i64));
    }
    if collection.options.by_net {
        totals.push(("total-net-bytes", collection.sampled.net_bytes() as i64));
    }
    totals
}

/// As in Redis, the parts of a total are shown only if hash slots were selected.
fn costs(
    collection: &Collection,
    names: Names,
    figure: fn(Cost) -> u64,
) -> impl Iterator<Item = (&'static str, i64)> {
    let selects = collection.options.slots.is_some();
    let samples = selects && collection.options.sample_ratio > 1;
    let costs =
        [samples.then_some(collection.sampled), selects.then_some(collection.selected), Some(collection.all)];
    names.into_iter().zip(costs).filter_map(move |(name, cost)| Some((name, figure(cost?) as i64)))
}

type Ranking<'a> = Vec<(&'a [u8], u64)>;

fn rankings(collection: &Collection, is_shown: impl Fn(&[u8]) -> bool) -> Vec<(&'static str, Ranking<'_>)> {
    let all = [("by-cpu-time-us", &collection.by_cpu, 1000), ("by-net-bytes", &collection.by_net, 1)];
    let tracked = all.into_iter().filter_map(|(name, keys, unit)| {
        let shown = keys.as_ref()?.ranking().into_iter().filter(|(key, _)| is_shown(key));
        Some((name, shown.map(|(key, weight)| (key, weight / unit)).collect()))
    });
    tracked.collect()
}

fn write_ranking(reply: &mut Reply<'_>, name: &str, keys: Ranking<'_>) {
    reply.bulk(name.as_bytes());
    reply.array(2 * keys.len());
    for (key, weight) in keys {
        reply.bulk(key);
        reply.integer(weight as i64);
    }
}
