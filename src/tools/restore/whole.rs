//! Checks that sources from the nodes of a cluster are all of its shards.
//!
//! A node's directory has its nodes.conf, and `redis-cli --cluster backup` writes a nodes.json beside its files.

use std::path::{Path, PathBuf};

use seawall_base::hash_slot::SLOT_COUNT;
use seawall_base::protocol::client::Value;
use seawall_ha::cluster::{NodeId, SlotSet};
use serde::Deserialize;

use super::input::read_text;
use super::ownership::Ownership;
use crate::backup::description::{self, Description, ShardFile};
use crate::deployment::{Slots, missing_slots, parse_cluster_nodes, set_text, slots_text};
use crate::storage::terminal::shown;

const LIST: &str = "nodes.json";

/// A gap between the keys' slots that is less likely than this is a missing shard. It is this low since
/// the CRCs of numbered keys are not independent.
const CHANCE_MIN: f64 = 1e-40;

/// What a source tells of its cluster.
#[derive(Clone, Default)]
pub struct Share {
    slots: Slots,
    /// The IDs of the cluster's nodes, or that of a strong cluster. May be empty.
    nodes: Vec<String>,
}

impl Share {
    pub fn of_shard(slots: &SlotSet, cluster: NodeId) -> Share {
        Share { slots: slots.ranges().collect(), nodes: vec![cluster.to_string()] }
    }

    pub fn of_backup(shard: &ShardFile) -> Option<Share> {
        Some(Share { slots: ranges(shard.slots.as_ref()?), nodes: Vec::new() })
    }
}

fn ranges(pairs: &[[u16; 2]]) -> Slots {
    pairs.iter().map(|[first, last]| *first..=*last.min(&(SLOT_COUNT - 1))).collect()
}

/// A node in nodes.json.
#[derive(Deserialize)]
struct Listed {
    name: String,
    host: String,
    port: u16,
    slots: Vec<[u16; 2]>,
}

impl Listed {
    fn file(&self, directory: &Path) -> PathBuf {
        let by =
            |program| directory.join(format!("{program}-node-{}-{}-{}.rdb", self.host, self.port, self.name));
        Some(by("valkey")).filter(|it| it.exists()).unwrap_or_else(|| by("redis"))
    }
}

/// The nodes with slots, if redis-cli has written this directory.
fn listed_in(directory: &Path) -> Result<Vec<Listed>, String> {
    let path = directory.join(LIST);
    if !path.is_file() {
        return Ok(Vec::new());
    }
    let text = read_text(&path)?;
    let all =
        serde_json::from_slice::<Vec<Listed>>(text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&text))
            .map_err(|e| format!("{}: {e}.", shown(&path)))?;
    Ok(all.into_iter().filter(|node| !node.slots.is_empty()).collect())
}

/// The files of a directory that redis-cli has written, or else the path itself.
pub fn expanded(path: &Path) -> Result<Vec<PathBuf>, String> {
    let directory = path.parent().filter(|_| path.ends_with(LIST)).unwrap_or(path);
    let files: Vec<PathBuf> = listed_in(directory)?.iter().map(|node| node.file(directory)).collect();
    Ok(if files.is_empty() { vec![path.to_owned()] } else { files })
}

/// By the files beside an RDB file or an AOF.
pub fn share_of(file: &Path) -> Option<Share> {
    let file = file.canonicalize().ok()?;
    let directory = file.parent()?;
    let home =
        if file.extension().is_some_and(|it| it == "manifest") { directory.parent()? } else { directory };
    share_by_list(&file, directory).or_else(|| share_by_description(&file)).or_else(|| share_in_home(home))
}

fn share_by_list(file: &Path, directory: &Path) -> Option<Share> {
    let all = listed_in(directory).ok()?;
    let slots = ranges(&all.iter().find(|node| file == node.file(directory))?.slots);
    Some(Share { slots, nodes: all.into_iter().map(|node| node.name).collect() })
}

fn share_by_description(file: &Path) -> Option<Share> {
    share_in_description(&read_text(&file.with_file_name(description::NAME)).ok()?, file)
}

pub fn share_in_description(text: &[u8], file: &Path) -> Option<Share> {
    let found = Description::parse(text).ok()?;
    Share::of_backup(found.shards.iter().find(|shard| file.ends_with(&shard.file))?)
}

/// `cluster-config-file` may have any name. If several nodes share a directory, it is not known which one is meant.
fn share_in_home(home: &Path) -> Option<Share> {
    let paths = home.read_dir().ok()?.flatten().map(|entry| entry.path());
    let is_conf = |path: &PathBuf| path.extension().is_some_and(|it| it == "conf");
    let mut all = paths.filter(is_conf).filter_map(|path| share_by_nodes_conf(&path));
    all.next().filter(|_| all.next().is_none())
}

fn share_by_nodes_conf(path: &Path) -> Option<Share> {
    let lines = parse_cluster_nodes(&Value::Bulk(read_text(path).ok()?), "");
    let myself = lines.iter().find(|line| line.has("myself"))?;
    let head = lines.iter().find(|line| Some(&line.id) == myself.primary.as_ref()).unwrap_or(myself);
    Some(Share { slots: head.slots.clone(), nodes: lines.iter().map(|line| line.id.clone()).collect() })
}

/// Why the sources are not all of one cluster. `holders` has for each slot the source with keys of it. Pure.
pub fn lack(shares: &mut [Option<Share>], then: &[&Ownership], holders: &[Option<usize>]) -> Option<String> {
    let used = (0..SLOT_COUNT).zip(holders).filter_map(|(slot, it)| Some((slot, then[(*it)?])));
    let filled = used.clone().filter(|(slot, it)| !it.foreign.contains(*slot)).map(|it| it.0);
    let mut known = then.iter().fold(SlotSet::from_iter(filled), |all, it| all.or(&it.owned).or(&it.leaving));
    for (share, then) in shares.iter_mut().zip(then).filter_map(|(it, then)| Some((it.as_mut()?, then))) {
        // A node that was drained and removed has forgotten its cluster.
        share.nodes.retain(|_| !share.slots.is_empty() || then.owned.or(&then.leaving).is_empty());
        share.slots.extend(then.owned.ranges());
        known = known.or(&SlotSet::from_iter(share.slots.iter().cloned().flatten()).without(&then.foreign));
    }
    let moved = SlotSet::from_iter(then.iter().flat_map(|it| it.lacking(&known)));
    let why = format!(
        "The slots {} were migrated in later, from a shard that is not among the sources.",
        set_text(&moved)
    );
    lack_of_shares(shares, &Vec::from_iter(used.map(|it| it.0))).or((!moved.is_empty()).then_some(why))
}

fn lack_of_shares(shares: &[Option<Share>], used: &[u16]) -> Option<String> {
    let known: Vec<&Share> = shares.iter().flatten().collect();
    let named: Vec<&Vec<String>> = known.iter().map(|it| &it.nodes).filter(|it| !it.is_empty()).collect();
    let missing = slots_text(&missing_slots(known.iter().map(|it| &it.slots)));
    if named.windows(2).any(|two| !two[0].iter().any(|id| two[1].contains(id))) {
        Some("The sources are from different clusters.".into())
    } else if known.len() == shares.len() {
        (!missing.is_empty())
            .then(|| format!("The sources are a part of a cluster, and lack the slots {missing}."))
    } else {
        unlikely_gap(used)
            .map(|it| format!("The sources seem to be a part of a cluster: no key is in the slots {it}."))
    }
}

/// Hashes spread evenly, also with hash tags if each slot counts once.
fn unlikely_gap(used: &[u16]) -> Option<String> {
    let gap = missing_slots([&used.iter().map(|slot| *slot..=*slot).collect()])
        .into_iter()
        .max_by_key(|it| it.len())?;
    let (count, share) = (used.len() as f64, gap.len() as f64 / f64::from(SLOT_COUNT));
    ((count + 1.0) * (1.0 - share).powf(count) < CHANCE_MIN).then(|| slots_text(&[gap]))
}
