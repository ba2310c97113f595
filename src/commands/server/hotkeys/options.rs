//! The arguments of HOTKEYS START.

use std::time::Duration;

use seawall_data::keyspace::SLOT_COUNT;
use seawall_engine::hot_keys::Options;
use seawall_engine::{Call, Failure};
use seawall_ha::cluster::SlotSet;

/// The place of the first metric, after `HOTKEYS START METRICS count`.
const FIRST_METRIC: usize = 4;

pub(super) fn parse(call: &Call<'_>) -> Result<Options, Failure> {
    let mut options =
        Options { by_cpu: false, by_net: false, count: 10, duration: None, sample_ratio: 1, slots: None };
    let mut at = parse_metrics(call, &mut options)?;
    while at < call.len() {
        at = parse_option(call, at, &mut options)?;
    }
    Ok(options)
}

/// Returns the place of the next argument.
fn parse_metrics(call: &Call<'_>, options: &mut Options) -> Result<usize, Failure> {
    if call.len() < FIRST_METRIC || !call.arg_is(2, "metrics") {
        return Err(Failure::fixed("ERR METRICS parameter is required"));
    }
    let count = positive(call, 3, 2, "ERR METRICS count must be > 0 and <= 2")?;
    let end = FIRST_METRIC + count;
    if end > call.len() {
        return Err(Failure::fixed("ERR METRICS count does not match number of metric types provided"));
    }
    let is_named = |metric: &str| match (FIRST_METRIC..end).filter(|at| call.arg_is(*at, metric)).count() {
        0 => Ok(false),
        1 => Ok(true),
        _ => Err(Failure::new(format!("ERR METRICS {metric} defined more than once!"))),
    };
    (options.by_cpu, options.by_net) = (is_named("CPU")?, is_named("NET")?);
    match usize::from(options.by_cpu) + usize::from(options.by_net) {
        0 => Err(Failure::fixed("ERR METRICS no valid metrics passed. Supported: CPU|NET")),
        known if known < count => {
            Err(Failure::fixed("ERR METRICS has an unknown metric. Supported: CPU|NET"))
        }
        _ => Ok(end),
    }
}

/// Returns the place of the next option.
fn parse_option(call: &Call<'_>, at: usize, options: &mut Options) -> Result<usize, Failure> {
    let value = |max, error| positive(call, at + 1, max, error);
    match call.arg(at).to_ascii_lowercase().as_slice() {
        _ if at + 1 == call.len() => return Err(Failure::SYNTAX),
        b"count" => options.count = value(64, "ERR COUNT must be between 1 and 64")?,
        b"duration" => {
            let seconds = value(1_000_000, "ERR DURATION must be between 1 and 1000000")?;
            options.duration = Some(Duration::from_secs(seconds as u64));
        }
        b"sample" => {
            options.sample_ratio = value(i32::MAX.into(), "ERR SAMPLE ratio must be positive")? as u64
        }
        b"slots" => return parse_slots(call, at + 1, options),
        _ => return Err(Failure::SYNTAX),
    }
    Ok(at + 2)
}

/// Reads the number of hash slots at `at`, and the hash slots behind it. Returns the place of the next option.
fn parse_slots(call: &Call<'_>, at: usize, options: &mut Options) -> Result<usize, Failure> {
    let Some(routes) = call.engine.routes() else {
        return Err(Failure::fixed("ERR SLOTS parameter cannot be used in non-cluster mode"));
    };
    if options.slots.is_some() {
        return Err(Failure::fixed("ERR SLOTS parameter already specified"));
    }
    let end = at + 1 + positive(call, at, SLOT_COUNT.into(), "ERR SLOTS count must be between 1 and 16384")?;
    if end > call.len() {
        return Err(Failure::fixed("ERR not enough slot numbers provided"));
    }
    let slots = options.slots.insert(SlotSet::default());
    (at + 1..end).try_for_each(|at| select(slots, crate::cluster::slot(call, at)?, routes.slots()))?;
    Ok(end)
}

fn select(selected: &mut SlotSet, slot: u16, served: &SlotSet) -> Result<(), Failure> {
    if !served.contains(slot) {
        return Err(Failure::new(format!("ERR slot {slot} not handled by this node")));
    }
    selected.insert(slot).then_some(()).ok_or(Failure::fixed("ERR duplicate slot number"))
}

fn positive(call: &Call<'_>, at: usize, max: i64, error: &'static str) -> Result<usize, Failure> {
    let number = call.integer(at).ok().filter(|number| (1..=max).contains(number));
    number.map(|number| number as usize).ok_or(Failure::fixed(error))
}
