//! What each slot holds and costs, and how much each shard can take.

use std::time::Duration;

use seawall_base::hash_slot::SLOT_COUNT;
use seawall_base::protocol::client::{Value, encode};

use super::servers::{Final, Result, Servers, checked};
use super::topology::Shard;
use crate::deployment::history::databases;
use crate::flex::Flex;
use crate::replies::Fields;
use crate::storage::terminal::note;

const STATS: [&str; 5] = ["CLUSTER", "SLOT-STATS", "SLOTSRANGE", "0", "16383"];
/// With larger figures from a server, sums could overflow.
const FIGURE_MAX: u64 = 1 << 47;

/// Slots, each with a figure.
type Figures = Vec<(u16, u64)>;

pub struct Sizes {
    /// For each slot.
    pub keys: Vec<u64>,
    pub bytes: Vec<u64>,
    /// For each shard, the bytes up to its `maxmemory`, and those that its file of cold values can take.
    pub room_bytes: Vec<u64>,
    /// For each shard, whether it has such a file.
    pub has_flex: Vec<bool>,
    /// For each shard, what its disks have left beside the room for a rewrite.
    pub spare_disk_bytes: Vec<u64>,
    /// For each shard, the size of its AOF for each byte of its data. It exceeds 1 only for compressed values, which an
    /// AOF has plain.
    pub disk_shares: Vec<f64>,
    /// The primaries whose bytes are estimated from their keys.
    pub estimated: Vec<String>,
}

impl Sizes {
    pub fn read(servers: &Servers, shards: &[Shard]) -> Result<Sizes> {
        let mut sizes = Sizes {
            keys: zeros(),
            bytes: zeros(),
            room_bytes: Vec::new(),
            has_flex: Vec::new(),
            spare_disk_bytes: Vec::new(),
            disk_shares: Vec::new(),
            estimated: Vec::new(),
        };
        for shard in shards {
            let info = servers.fields(&shard.address, &["INFO"])?;
            sizes.room_bytes.push(room_bytes(&info));
            sizes.has_flex.push(Flex::of(&info).live_bytes_max > 0);
            let safety = servers.fields(&shard.address, &["INFO", "safety"])?;
            sizes.spare_disk_bytes.push(safety.number("shard_spare_disk_bytes").unwrap_or(u64::MAX));
            sizes.disk_shares.push(disk_share(&info));
            if databases(&info).next().is_some() {
                sizes.add(servers, shard, &info)?;
            }
        }
        Ok(sizes)
    }

    fn add(&mut self, servers: &Servers, shard: &Shard, info: &Fields) -> Result<()> {
        let stats = match servers.reply(&shard.address, &["CLUSTER", "SLOT-STATS", "SIZES", "0", "16383"])? {
            Value::Error(_) => servers.ask_if_known(&shard.address, &STATS)?.unwrap_or(Value::Null),
            stats => stats,
        };
        let keys = figures(&stats, "key-count").map_or_else(|| count_keys(servers, shard), Ok)?;
        let bytes = figures(&stats, "memory-bytes").unwrap_or_else(|| {
            self.estimated.push(shard.address.clone());
            estimate(&keys, info)
        });
        enter(&mut self.keys, shard, keys);
        enter(&mut self.bytes, shard, bytes);
        Ok(())
    }
}

pub fn zeros() -> Vec<u64> {
    vec![0; SLOT_COUNT.into()]
}

fn enter(all: &mut [u64], shard: &Shard, figures: Figures) {
    let own = figures.into_iter().filter(|(slot, _)| shard.slots.contains(*slot));
    own.for_each(|(slot, figure)| all[usize::from(slot)] = figure.min(FIGURE_MAX));
}

fn room_bytes(info: &Fields) -> u64 {
    let number = |name| info.number::<u64>(name).unwrap_or(0);
    let used = number("used_memory").saturating_sub(number("mem_not_counted_for_evict"));
    if number("maxmemory") == 0 {
        u64::MAX
    } else {
        number("maxmemory").saturating_sub(used).saturating_add(Flex::of(info).room_bytes())
    }
}

fn disk_share(info: &Fields) -> f64 {
    let number = |name| info.number::<u64>(name).unwrap_or(0);
    let data_bytes = number("used_memory_dataset").saturating_add(Flex::of(info).live_bytes);
    let plain_bytes = data_bytes.saturating_add(number("compression_saved_bytes"));
    number("aof_current_size").min(plain_bytes) as f64 / data_bytes.max(1) as f64
}

fn estimate(keys: &Figures, info: &Fields) -> Figures {
    let number = |name| info.number::<u64>(name).unwrap_or(0);
    let count = keys.iter().map(|it| it.1).fold(0, u64::saturating_add);
    let key_bytes = number("used_memory_dataset").saturating_add(Flex::of(info).live_bytes) / count.max(1);
    keys.iter().map(|(slot, keys)| (*slot, keys.saturating_mul(key_bytes))).collect()
}

/// One metric of a reply to SLOT-STATS, if the server keeps it.
fn figures(stats: &Value, metric: &str) -> Option<Figures> {
    let figure = |entry: &Value| {
        let [slot, metrics] = entry.as_values()? else { return None };
        let pair = metrics
            .as_values()?
            .as_chunks::<2>()
            .0
            .iter()
            .find(|it| it[0].as_bytes() == Some(metric.as_bytes()))?;
        Some((slot.as_integer()?.try_into().ok()?, pair[1].as_integer()?.try_into().ok()?))
    };
    stats.as_values()?.iter().map(figure).collect()
}

pub fn count_keys(servers: &Servers, shard: &Shard) -> Result<Figures> {
    let (words, mut requests) = (["CLUSTER", "COUNTKEYSINSLOT"], Vec::new());
    shard.slots.iter().for_each(|slot| encode(&mut requests, &[words[0], words[1], &slot.to_string()]));
    let count =
        |reply| checked(&shard.address, &words, reply).map(|it| it.as_integer().unwrap_or(0).unsigned_abs());
    let replies = servers.exchange(&shard.address, &requests, shard.slots.len())?;
    shard.slots.iter().zip(replies).map(|(slot, reply)| Ok((slot, count(reply)?))).collect()
}

/// The CPU time of each slot during a sample. The counters themselves begin at each restart, failover or move.
pub fn cpu_micros(servers: &Servers, shards: &[Shard], sample: Duration) -> Result<Vec<u64>> {
    let before = cpu_counters(servers, shards)?;
    note(&format!("Measuring for {} s.", sample.as_secs()));
    std::thread::sleep(sample);
    let spent = Vec::from_iter(
        cpu_counters(servers, shards)?.iter().zip(before).map(|(now, it)| now.saturating_sub(it)),
    );
    let idle = || Final("No slot has had a request meanwhile, so there is no CPU time to even out.".into());
    Some(spent).filter(|all| all.iter().any(|it| *it > 0)).ok_or_else(idle)
}

fn cpu_counters(servers: &Servers, shards: &[Shard]) -> Result<Vec<u64>> {
    let mut all = zeros();
    for shard in shards.iter().filter(|it| !it.slots.is_empty()) {
        let found = servers.ask_if_known(&shard.address, &STATS)?.and_then(|it| figures(&it, "cpu-usec"));
        let off = || {
            Final(format!("--by cpu needs cluster-slot-stats-enabled yes, which {} lacks.", shard.address))
        };
        enter(&mut all, shard, found.ok_or_else(off)?);
    }
    Ok(all)
}
