//! Checks that sources from the nodes of a cluster are all of its shards.
//!
//! A node's directory has its nodes.conf, and `redis-cli --cluster backup` writes a nodes.json beside its files.

use std::path::{Path, PathBuf};

use seawall_base::protocol::client::Value;
use serde::Deserialize;

use super::source::read_text;
use crate::backup::terminal::shown;
use crate::deployment::{Slots, missing_slots, parse_cluster_nodes, slots_text};

const LIST: &str = "nodes.json";

/// The slots of one source, and those of each shard of its cluster.
struct Share {
    own: Slots,
    all: Vec<Slots>,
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
    fn file(&self) -> String {
        format!("redis-node-{}-{}-{}.rdb", self.host, self.port, self.name)
    }

    fn slots(&self) -> Slots {
        self.slots.iter().map(|[first, last]| *first..=*last.min(&16383)).collect()
    }
}

/// The nodes with slots, if redis-cli has written this directory.
fn listed_in(directory: &Path) -> Result<Vec<Listed>, String> {
    let path = directory.join(LIST);
    if !path.is_file() {
        return Ok(Vec::new());
    }
    let all = serde_json::from_slice::<Vec<Listed>>(&read_text(&path)?)
        .map_err(|e| format!("{}: {e}.", shown(&path)))?;
    Ok(all.into_iter().filter(|node| !node.slots.is_empty()).collect())
}

/// The paths, with the files of each directory that redis-cli has written in its place.
pub fn expanded(paths: &[PathBuf]) -> Result<Vec<PathBuf>, String> {
    let expand = |path: &PathBuf| {
        let files: Vec<PathBuf> = listed_in(path)?.iter().map(|node| path.join(node.file())).collect();
        Ok(if files.is_empty() { vec![path.clone()] } else { files })
    };
    paths.iter().map(expand).collect::<Result<Vec<_>, String>>().map(|all| all.concat())
}

fn share_of(path: &Path) -> Option<Share> {
    let path = path.canonicalize().ok()?;
    let directory = if path.is_dir() { &path } else { path.parent()? };
    let home = if directory.ends_with("appendonlydir") { directory.parent()? } else { directory };
    share_by_list(&path, directory).or_else(|| share_by_nodes_conf(home))
}

fn share_by_list(file: &Path, directory: &Path) -> Option<Share> {
    let all = listed_in(directory).ok()?;
    let own = all.iter().find(|node| file.ends_with(node.file()))?.slots();
    Some(Share { own, all: all.iter().map(Listed::slots).collect() })
}

fn share_by_nodes_conf(home: &Path) -> Option<Share> {
    let lines = parse_cluster_nodes(&Value::Bulk(read_text(&home.join("nodes.conf")).ok()?), "");
    let myself = lines.iter().find(|line| line.has("myself"))?;
    let head = lines.iter().find(|line| Some(&line.id) == myself.primary.as_ref()).unwrap_or(myself);
    Some(Share { own: head.slots.clone(), all: lines.iter().map(|line| line.slots.clone()).collect() })
}

/// A source that does not tell its slots may have any.
pub fn check(paths: &[PathBuf]) -> Result<(), String> {
    let Some(shares) = paths.iter().map(|path| share_of(path)).collect::<Option<Vec<Share>>>() else {
        return Ok(());
    };
    let unowned = missing_slots(shares.iter().flat_map(|share| &share.all));
    match &missing_slots(shares.iter().map(|share| &share.own).chain([&unowned]))[..] {
        [] => Ok(()),
        missing => Err(format!(
            "The sources are a part of a cluster, and lack the slots {}. Name one for each shard, or add --allow-partial.",
            slots_text(missing)
        )),
    }
}
