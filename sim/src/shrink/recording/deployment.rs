//! The deployment of a recorded run, as the options of a file.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::Duration;

use seawall_config::Config;
use seawall_scenario::{Arrangement, Form, Host, Request};

use super::requests::Order;
use crate::deployment::{Number, number_of};
use crate::environment::NodeId;
use crate::events::Record;
use crate::events::traffic::changed_lines;
use crate::sentinels;
use crate::session::words;
use crate::shrink::draft::name_of;

/// Directives that follow from the other options of a file.
const IMPLIED: [&str; 7] =
    ["group", "replicaof", "protected-mode", "cluster-enabled", "cluster-node-timeout", "dir", "#"];
/// The operator's patience in a run with a promotion, and in one without.
const DOWN_AFTER_MS: [u64; 2] = [1000, 60_000];

/// The servers and sentinels of a run.
pub(super) struct Machines<'a> {
    record: &'a Record,
    pub topology: Arrangement,
    /// Of each server, the lines of its configuration that differ from the defaults.
    servers: Vec<Vec<String>>,
    sentinels: Vec<(NodeId, &'a Config)>,
}

impl<'a> Machines<'a> {
    pub fn of(record: &'a Record) -> Machines<'a> {
        let config_at = |ip: IpAddr| {
            record.traffic.configs.iter().find(|(id, _)| record.machines[id.0 as usize].ip == ip)
        };
        let servers = (0..250).map_while(|node| config_at(crate::deployment::address(node).ip()));
        let mut servers: Vec<_> = servers.map(|(_, config)| changed_lines(config)).collect();
        // The group of a file has no ordinary replicas.
        let members = servers.iter().take_while(|lines| value(lines, "group").is_some()).count();
        servers.truncate(if members > 0 { members } else { usize::MAX });
        let sentinels = (0..250).map_while(|number| config_at(sentinels::address(number).ip()));
        let sentinels: Vec<_> = sentinels.map(|(id, config)| (*id, config)).collect();
        let topology = match &servers[..] {
            [first, ..] if value(first, "cluster-enabled").is_some() && members > 0 => {
                Arrangement::StrongCluster
            }
            [first, ..] if value(first, "cluster-enabled").is_some() => Arrangement::Cluster,
            _ if members > 0 => Arrangement::Group,
            _ if !sentinels.is_empty() => Arrangement::Sentinel,
            [_] => Arrangement::Single,
            _ => Arrangement::Replicated,
        };
        Machines { record, topology, servers, sentinels }
    }

    /// The server with this address.
    pub fn node_at(&self, ip: IpAddr) -> Option<Number> {
        number_of(&ip.to_string()).filter(|node| *node < self.servers.len())
    }

    /// The name of a machine in a file, unless it is that of a client.
    pub fn host(&self, id: NodeId) -> Option<Host> {
        let machine = &self.record.machines[id.0 as usize];
        let sentinel = || self.sentinels.iter().position(|(other, _)| *other == id).map(Host::Sentinel);
        self.node_at(machine.ip)
            .map(Host::Node)
            .or_else(sentinel)
            .or((machine.name == "operator").then_some(Host::Operator))
    }

    pub fn options(&self, orders: &[Order]) -> Vec<String> {
        let clients = ["workload requests".to_owned(), "clients-sit outside".to_owned()];
        [self.shape(orders), self.configuration(orders), clients.into()].concat()
    }

    fn shape(&self, orders: &[Order]) -> Vec<String> {
        let nodes = format!("nodes {}", self.servers.len());
        match self.topology {
            Arrangement::Single => vec!["topology single".into()],
            Arrangement::Sentinel => {
                [vec!["topology sentinel".into(), nodes], self.sentinel_options()].concat()
            }
            Arrangement::StrongCluster => self.strong_cluster_options(),
            Arrangement::Cluster => self.cluster_options(orders),
            Arrangement::Group => vec!["topology group".into(), nodes],
            Arrangement::Replicated => {
                let down_after_ms =
                    DOWN_AFTER_MS[usize::from(!orders.iter().any(|order| order.is("REPLICAOF NO ONE")))];
                vec!["topology replicated".into(), nodes, format!("down-after-ms {down_after_ms}")]
            }
        }
    }

    /// All shards of a file have the same number of replicas, so it may have more nodes than the run.
    fn cluster_options(&self, orders: &[Order]) -> Vec<String> {
        let owners: BTreeSet<Number> =
            orders.iter().filter(|it| it.is("CLUSTER ADDSLOTSRANGE")).map(|it| it.node).collect();
        let primaries = owners.len().max(1);
        vec![
            "topology cluster".into(),
            format!("primaries {primaries}"),
            format!("replicas {}", self.servers.len().div_ceil(primaries) - 1),
            format!("node-timeout-ms {}", value(&self.servers[0], "cluster-node-timeout").unwrap_or("15000")),
        ]
    }

    fn strong_cluster_options(&self) -> Vec<String> {
        let shards = self.servers.iter().map(|lines| value(lines, "group")).collect::<BTreeSet<_>>().len();
        vec![
            "topology strong-cluster".into(),
            format!("primaries {shards}"),
            format!("replicas {}", self.servers.len() / shards - 1),
        ]
    }

    fn sentinel_options(&self) -> Vec<String> {
        let option = |words: Vec<String>| match &words.iter().map(String::as_str).collect::<Vec<_>>()[..] {
            ["monitor", .., quorum] => Some(format!("quorum {quorum}")),
            ["down-after-milliseconds", _, millis] => Some(format!("down-after-ms {millis}")),
            [_, sentinels::GROUP, _] => Some(format!("set sentinel {}", words.join(" "))),
            _ => None,
        };
        let text = |word: &Vec<u8>| String::from_utf8_lossy(word).into_owned();
        let directives = self.sentinels[0].1.sentinel.iter().flatten();
        let options = directives.filter_map(|directive| option(directive.words.iter().map(text).collect()));
        options.chain([format!("sentinel-count {}", self.sentinels.len())]).collect()
    }

    /// The lines of the first server. `persistence` also tells the loss meter what a restart has to keep.
    fn configuration(&self, orders: &[Order]) -> Vec<String> {
        let lines = self.servers.first().cloned().unwrap_or_default();
        let is_weakened = value(&lines, "no-appendfsync-on-rewrite").is_some()
            || orders.iter().any(|it| it.is("CONFIG SET APPEND"));
        let (persistence, covered): (_, &[&str]) =
            match (value(&lines, "appendonly"), value(&lines, "appendfsync")) {
                _ if self.topology.is_strong() => (None, &["appendonly"]),
                _ if is_weakened => (None, &[]),
                (Some(_), Some("always")) => (Some("always"), &["appendonly", "appendfsync"]),
                (Some(_), None) => (Some("everysec"), &["appendonly"]),
                (None, _) if value(&lines, "save") == Some("\"\"") => (Some("none"), &["save"]),
                _ => (None, &[]),
            };
        let others = lines
            .iter()
            .filter(|line| !IMPLIED.contains(&name_of(line)) && !covered.contains(&name_of(line)));
        persistence
            .map(|it| format!("persistence {it}"))
            .into_iter()
            .chain(others.map(|line| format!("set {line}")))
            .collect()
    }

    /// A file has one configuration for all servers. This client sets what some have had besides.
    pub fn differences(&self, client: usize) -> Vec<Request> {
        let of_node = |(node, lines): (Number, &Vec<String>)| {
            let own = lines
                .iter()
                .filter(|line| !self.servers[0].contains(line) && !IMPLIED.contains(&name_of(line)));
            let pairs: Vec<&str> =
                own.filter_map(|line| line.split_once(' ')).flat_map(<[&str; 2]>::from).collect();
            let commands = vec![words(&[&["CONFIG", "SET"], &pairs[..]].concat())];
            (!pairs.is_empty()).then_some(Request {
                client,
                at: Duration::ZERO,
                node: Some(node),
                db: 0,
                form: Form::Plain,
                commands,
            })
        };
        self.servers.iter().enumerate().filter_map(of_node).collect()
    }
}

fn value<'a>(lines: &'a [String], name: &str) -> Option<&'a str> {
    lines.iter().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '))
}
