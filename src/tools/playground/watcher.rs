//! Polls a node, and puts its answers into the view. Each node has a thread, so a silent one delays no other.

use std::io;
use std::thread;
use std::time::{Duration, Instant};

use super::addresses::Addresses;
use super::links::Links;
use super::observation::{Observation, Reader};
use super::plan::{GROUP_NAME, NodeId, Topology};
use super::view::{Shared, State, View};
use crate::replies::Fields;

/// Also the precision of the times in a report.
const INTERVAL: Duration = Duration::from_millis(100);

pub fn watch(node: NodeId, addresses: Addresses, view: Shared<View>) -> io::Result<()> {
    let mut links = Links::new(addresses);
    let poll_for_ever = move || {
        loop {
            poll(node, &mut links, &view);
            thread::sleep(INTERVAL);
        }
    };
    thread::Builder::new().spawn(poll_for_ever).map(drop)
}

fn poll(node: NodeId, links: &mut Links, view: &Shared<View>) {
    let (asked_at, topology) = (Instant::now(), view.lock().topology);
    let is_running = view.lock().state(node) == State::Running;
    match is_running.then(|| observe(node, topology, links)) {
        Some(Ok(observation)) => view.lock().record(node, observation, asked_at, chrono::Utc::now()),
        _ => view.lock().node(node).answered_at = None,
    }
}

fn observe(node: NodeId, topology: Topology, links: &mut Links) -> io::Result<Observation> {
    let reader = Reader { node, addresses: links.addresses };
    if node.is_sentinel() {
        return observe_sentinel(reader, links);
    }
    if topology == Topology::Group {
        return Ok(reader.member(&Fields::of_lines(&links.ask(node, &["GROUP", "INFO"])?)));
    }
    if topology == Topology::StrongCluster {
        let member = observe(node, Topology::Group, links)?;
        return Ok(reader.shard(member, &Fields::of_lines(&links.ask(node, &["SHARD", "INFO"])?)));
    }
    if topology == Topology::Regions {
        let info = links.ask(node, &["INFO", "replication", "persistence", "regions"])?;
        return Ok(reader.region(&Fields::of_lines(&info)));
    }
    let server = reader.server(&Fields::of_lines(&links.ask(node, &["INFO", "replication", "persistence"])?));
    if topology != Topology::Cluster {
        return Ok(server);
    }
    // In this order, so that a promotion is never seen without its cause.
    let nodes = links.ask_text(node, &["CLUSTER", "NODES"])?;
    Ok(reader.cluster(server, &Fields::of_lines(&links.ask(node, &["CLUSTER", "INFO"])?), &nodes))
}

fn observe_sentinel(reader: Reader, links: &mut Links) -> io::Result<Observation> {
    let mut ask = |what| links.ask(reader.node, &["SENTINEL", what, GROUP_NAME]);
    let (primary, lists) = (ask("MASTER")?, [ask("REPLICAS")?, ask("SENTINELS")?]);
    let others = lists.iter().flat_map(|list| list.as_values().unwrap_or_default());
    Ok(reader.sentinel(&Fields::of_pairs(&primary), &others.map(Fields::of_pairs).collect::<Vec<_>>()))
}
