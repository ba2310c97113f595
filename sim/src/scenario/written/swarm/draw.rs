//! Draws what a run of `swarm` does: a scenario file, changes by CONFIG SET, and what the wild client leaves out.
//!
//! Each kind of fault, each feature and each parameter is left out of half of the runs. A bug may need that
//! something else does *not* happen, and what is left happens more often.

use std::time::Duration;

use seawall_config::row::Mutability;
use seawall_config::rows;
use seawall_scenario::Shape;

use super::promise::Promise;
use crate::deployment::Number;
use crate::features;
use crate::parameters::{DURABILITY, PARAMETERS, Use};
use crate::random::Random;
use crate::variation::Feature;
use crate::workload::wild;

/// How long the clients work, and from when on faults begin.
const WORK_MS: u64 = 7000;
const CALM_MS: u64 = 1500;
const RATE: u64 = 20;
const FAULTS_MAX: u64 = 6;
const CHANGES_MAX: u64 = 12;
const TOPOLOGIES: [&str; 6] = ["single", "replicated", "replicated", "sentinel", "cluster", "cluster"];
const HARMS: [&str; 14] = [
    "partition",
    "partition",
    "slow",
    "lossy",
    "thin",
    "pause",
    "kill",
    "restart",
    "wipe",
    "power-loss",
    "clock",
    "slow-disk",
    "full-disk",
    "failover",
];
/// A link must not time out between two pings, and a stop must end within the run.
const BASE: [&str; 3] = ["repl-ping-replica-period 1", "repl-timeout 5", "shutdown-timeout 1"];
const USERS: [&str; 4] = [
    "user replica on >secret +psync +replconf +ping +cluster|syncslots",
    "user default on nopass ~set:* ~unnoted:* &* +@all",
    "masteruser replica",
    "masterauth secret",
];
/// Members log in at each other as that user, too.
const MEMBER: [&str; 4] =
    ["user replica on >secret +group|link +group|base +shard", USERS[1], USERS[2], USERS[3]];
/// The bus and the replication of a cluster use TLS. Its clients do not.
const TLS: [&str; 7] = [
    "tls-port 6380",
    "cluster-port 16379",
    "tls-cluster yes",
    "tls-replication yes",
    "tls-cert-file node.pem",
    "tls-key-file node.pem",
    "tls-ca-cert-file authority.pem",
];
const TLS_CLIENT: [&str; 2] = ["tls-client-cert-file node.pem", "tls-client-key-file node.pem"];

/// A CONFIG SET at one node.
#[derive(Clone, Debug)]
pub(super) struct Change {
    pub at: Duration,
    pub node: Number,
    pub name: &'static str,
    pub value: &'static str,
}

/// All that a seed has drawn.
#[derive(Debug, Default)]
pub(super) struct Drawn {
    /// The lines of a scenario file, without those of redis.conf.
    pub options: Vec<String>,
    /// The lines of redis.conf.
    pub lines: Vec<String>,
    pub changes: Vec<Change>,
    /// The types and features that the wild client does not use.
    pub left_out: Vec<&'static str>,
    pub has_tls: bool,
    pub promise: Promise,
    nodes: u64,
    /// The number of replicas of each primary.
    replicas: u64,
}

impl Drawn {
    pub fn new(random: &mut Random) -> Drawn {
        let topology = random.pick(&TOPOLOGIES);
        Drawn::of(topology, random)
    }

    /// Draws all but the topology.
    pub fn of(topology: &str, random: &mut Random) -> Drawn {
        let mut drawn = Drawn { lines: BASE.map(String::from).into(), ..Drawn::default() };
        drawn.draw_nodes(topology, random);
        drawn.draw_features(topology, random);
        drawn.draw_parameters(random);
        drawn.lines.extend(is_strong(topology).then(|| "appendonly yes".into()));
        drawn.promise = Promise::of(&drawn.lines, topology, drawn.replicas);
        drawn.draw_clients(random);
        drawn.draw_faults(random);
        drawn.draw_changes(random);
        drawn
    }

    /// Lets slots move atomically all the time, if this is a cluster with the bus and several shards.
    pub fn with_moves(mut self) -> Drawn {
        if self.options[0] == "topology cluster" && self.nodes > 1 + self.replicas {
            self.add("fault", format!("move-slots any at 0 for {}", WORK_MS / 1000));
        }
        self
    }

    /// Lets clients load triggers, and shards exchange users, if the run has these.
    pub fn with_rights_for_features(mut self) -> Drawn {
        let all = [
            (Feature::Triggers, "user default ", " allkeys"),
            (Feature::Users, "user replica ", " +acl|sync"),
        ];
        for (_, user, rule) in all.into_iter().filter(|(feature, ..)| features::is_on(*feature)) {
            self.lines.iter_mut().filter(|line| line.starts_with(user)).for_each(|line| *line += rule);
        }
        self
    }

    /// The text of the scenario file.
    pub fn file(&self) -> String {
        let lines = self.lines.iter().map(|line| format!("set {line}"));
        let persistence = format!("persistence {}", self.promise.persistence);
        self.options.iter().cloned().chain([persistence]).chain(lines).map(|line| line + "\n").collect()
    }

    fn add(&mut self, name: &str, value: impl ToString) {
        self.options.push(format!("{name} {}", value.to_string()));
    }

    fn draw_nodes(&mut self, topology: &str, random: &mut Random) {
        self.add("topology", topology);
        match topology {
            "single" => self.nodes = 1,
            "cluster" => self.draw_cluster(random),
            "group" => self.draw_group(random),
            "strong-cluster" => self.draw_strong_cluster(random),
            _ => self.draw_star(topology == "sentinel", random),
        }
    }

    fn draw_group(&mut self, random: &mut Random) {
        self.nodes = random.pick(&[1, 3, 3, 3, 4, 5]);
        self.replicas = self.nodes - 1;
        self.add("nodes", self.nodes);
        self.draw_member_lines(random);
    }

    fn draw_strong_cluster(&mut self, random: &mut Random) {
        let (shards, members) = random.pick(&[(1, 3), (2, 1), (4, 1), (2, 3), (2, 3), (3, 3), (2, 4)]);
        (self.nodes, self.replicas) = (shards * members, members - 1);
        self.add("primaries", shards);
        self.add("replicas", self.replicas);
        if shards > 1 {
            self.add("fault", format!("move-slots any at 0 for {}", WORK_MS / 1000));
        }
        self.draw_member_lines(random);
    }

    fn draw_member_lines(&mut self, random: &mut Random) {
        self.lines.push(format!("group-timeout {}", 500 + random.below(1500)));
        self.lines.push(format!("group-replica-reads {}", random.pick(&["no", "yes"])));
        // Ordinary replicas could differ from their primary with it. Members must ignore it.
        self.lines.push("replica-ignore-maxmemory no".into());
    }

    fn draw_cluster(&mut self, random: &mut Random) {
        let primaries = 1 + random.below(5);
        self.replicas = random.below(if primaries > 3 { 2 } else { 3 });
        self.nodes = primaries * (1 + self.replicas);
        self.add("primaries", primaries);
        self.add("replicas", self.replicas);
        self.add("node-timeout-ms", 1000 + random.below(2000));
    }

    fn draw_star(&mut self, has_sentinels: bool, random: &mut Random) {
        self.replicas = 1 + random.below(4);
        self.nodes = 1 + self.replicas;
        self.add("nodes", self.nodes);
        self.add("down-after-ms", 1000 + random.below(1500));
        if has_sentinels {
            let sentinels = 1 + random.below(5);
            self.add("sentinel-count", sentinels);
            self.add("quorum", 1 + random.below(sentinels));
        } else {
            self.add("operator", random.pick(&["last", "furthest"]));
        }
    }

    fn draw_features(&mut self, topology: &str, random: &mut Random) {
        self.has_tls = topology == "cluster" && random.percent(50);
        let threads = format!("io-threads {}", if random.percent(50) { 1 } else { 2 + random.below(3) });
        let min_replicas = format!("min-replicas-to-write {}", random.below(self.replicas + 1));
        let features: [(&[&str], bool); 5] = [
            (&[&threads], true),
            (&[&min_replicas], random.percent(50)),
            (if is_strong(topology) { &MEMBER } else { &USERS }, random.percent(50)),
            (&TLS, self.has_tls),
            (&TLS_CLIENT, self.has_tls && random.percent(50)),
        ];
        let lines = features.into_iter().filter(|(_, is_on)| *is_on).flat_map(|(lines, _)| lines);
        self.lines.extend(lines.map(|line| (*line).to_owned()));
    }

    fn draw_parameters(&mut self, random: &mut Random) {
        for (name, usage) in PARAMETERS {
            let values = match usage {
                Use::Any(values) | Use::Free(values) | Use::Fixed(values) => values,
                Use::Tls(values) if self.has_tls => values,
                _ => continue,
            };
            // Half of the runs have an AOF, and some of these promise all that it can.
            if random.percent(if DURABILITY[..2].contains(name) { 75 } else { 50 }) {
                let value = random.pick(values);
                self.lines.push(format!("{name} {}", if value.is_empty() { "''" } else { value }));
            }
        }
    }

    fn draw_clients(&mut self, random: &mut Random) {
        self.add("clients", 1 + random.below(3));
        self.add("clients-sit", random.pick(&["nodes", "outside"]));
        self.add("keys", 1 + random.below(6));
        self.add("rate", RATE);
        self.add("operations", RATE * WORK_MS / 1000);
        let replicas = random.below(self.replicas + 1);
        // With `appendfsync no` WAITAOF times out, so no write would count as acknowledged.
        let is_synced = self.promise.has_aof && !self.lines.iter().any(|line| line == "appendfsync no");
        match random.below(3) {
            0 if is_synced => self.add("waitaof", format!("1,{replicas},2000")),
            1 if replicas > 0 => self.add("wait", format!("{replicas},500")),
            _ => {}
        }
        let mut kinds = wild::kinds();
        kinds.swap_remove(random.below(kinds.len() as u64) as usize);
        self.left_out = kinds.into_iter().chain(wild::FEATURES).filter(|_| random.percent(50)).collect();
    }

    fn draw_faults(&mut self, random: &mut Random) {
        // A node that has lost its disk would lack its certificate.
        let is_possible =
            |harm: &&str| !(*harm == "wipe" && self.has_tls || *harm == "failover" && self.replicas == 0);
        let harms: Vec<&str> = HARMS.into_iter().filter(is_possible).filter(|_| random.percent(50)).collect();
        let mut busy: Vec<(&str, std::ops::Range<u64>)> = Vec::new();
        for _ in 0..1 + random.below(FAULTS_MAX) {
            let harm = random.pick(if harms.is_empty() { &["kill"] } else { &harms });
            let (at_ms, lasting_ms) = (CALM_MS + random.below(WORK_MS - CALM_MS), 1 + random.below(5000));
            let time = at_ms..at_ms + lasting_ms + 1;
            if !busy
                .iter()
                .any(|(other, then)| *other == harm && then.start < time.end && time.start < then.end)
            {
                let (at, lasting, victim) =
                    (at_ms as f64 / 1e3, lasting_ms as f64 / 1e3, victim(harm, random));
                self.add("fault", format!("{harm} {victim} at {at} for {lasting}"));
                busy.push((harm, time));
            }
        }
    }

    fn draw_changes(&mut self, random: &mut Random) {
        let changeable: Vec<_> = PARAMETERS.iter().filter_map(|row| self.changeable(row)).collect();
        for _ in 0..random.below(2) * (1 + random.below(CHANGES_MAX)) {
            let (name, values) = random.pick(&changeable);
            // Turning the AOF on or off does more than other changes.
            let is_aof = !self.promise.has_aof && random.percent(15);
            let (name, value) = if is_aof {
                ("appendonly", random.pick(&["yes", "no"]))
            } else {
                (name, random.pick(values))
            };
            let (at, node) =
                (Duration::from_millis(random.below(WORK_MS)), random.below(self.nodes) as Number);
            self.changes.push(Change { at, node, name, value });
        }
    }

    fn changeable(
        &self,
        (name, usage): &(&'static str, Use),
    ) -> Option<(&'static str, &'static [&'static str])> {
        let (Use::Any(values) | Use::Free(values) | Use::Later(values)) = usage else { return None };
        let is_mutable = rows::find(name.as_bytes())?.0.mutability == Mutability::Mutable;
        (is_mutable && !(self.promise.has_aof && DURABILITY.contains(name))).then_some((name, values))
    }
}

fn is_strong(topology: &str) -> bool {
    matches!(topology, "group" | "strong-cluster")
}

fn victim(harm: &str, random: &mut Random) -> String {
    match harm {
        "partition" => {
            let shapes = Shape::all();
            shapes[random.below(shapes.len() as u64) as usize].to_string()
        }
        "failover" => "replica".into(),
        "kill" | "power-loss" | "restart" if random.percent(15) => "all".into(),
        _ => random.pick(&["primary", "primary", "any"]).into(),
    }
}
