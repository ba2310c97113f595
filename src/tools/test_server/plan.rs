//! Which servers a topology has, and their configuration files.

use clap::ValueEnum;
use percent_encoding::{NON_ALPHANUMERIC, percent_encode};
use seawall_base::text::quote::{split_args, write_quoted};

use crate::replies::printable;

pub const HOST: &str = "127.0.0.1";
/// The name by which clients ask sentinels and groups for the primary.
pub const PRIMARY_NAME: &str = "main";
/// After this time a silent server counts as failed. A shorter one would cause failovers on a busy machine.
const FAILURE_TIMEOUT_MS: u32 = 5000;
const SENTINELS: usize = 3;
/// The tool sets these itself. With another `dir` or `replicaof`, a reset would delete data that are not the test's.
const RESERVED: [&str; 14] = [
    "port",
    "dir",
    "daemonize",
    "include",
    "replicaof",
    "slaveof",
    "cluster-enabled",
    "cluster-port",
    "group",
    "group-sentinel-port",
    "sentinel",
    "proxy-to",
    "region-peer",
    "enable-debug-command",
];

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub enum Topology {
    /// One server
    Single,
    /// A primary with two replicas, and three sentinels
    Sentinel,
    /// Three shards, each a primary with a replica
    Cluster,
    /// A group of three in strong mode
    Group,
}

impl Topology {
    pub fn primaries(self) -> usize {
        if self == Topology::Cluster { 3 } else { 1 }
    }

    /// The number of replicas of each primary.
    pub fn replicas(self) -> usize {
        match self {
            Topology::Single => 0,
            Topology::Cluster => 1,
            Topology::Sentinel | Topology::Group => 2,
        }
    }

    /// The number of servers with data. The primaries come first, and sentinels follow them all.
    pub fn servers(self) -> usize {
        self.primaries() * (1 + self.replicas())
    }

    pub fn processes(self) -> usize {
        self.servers() + if self == Topology::Sentinel { SENTINELS } else { 0 }
    }

    /// Each server has the port at its own index. The others are those of sentinels, or of the cluster bus.
    pub fn ports(self) -> usize {
        if self == Topology::Single { 1 } else { 2 * self.servers() }
    }
}

pub struct Plan {
    pub topology: Topology,
    /// The user's lines, each with its line end.
    lines: String,
    /// The value of their `requirepass`.
    pub password: Option<Vec<u8>>,
    /// No flush empties the change feed, so only a new server has an empty one.
    pub has_change_feed: bool,
}

impl Plan {
    pub fn new(topology: Topology, settings: &[String]) -> Result<Plan, String> {
        let mut plan = Plan { topology, lines: String::new(), password: None, has_change_feed: false };
        settings.iter().flat_map(|it| it.lines()).try_for_each(|line| plan.add(line))?;
        Ok(plan)
    }

    /// The servers find all other mistakes.
    fn add(&mut self, line: &str) -> Result<(), String> {
        let words = split_args(line.as_bytes()).unwrap_or_default();
        let name = printable(&words.first().map_or(Vec::new(), |it| it.to_ascii_lowercase()));
        if RESERVED.contains(&&*name) {
            return Err(format!(
                "--set cannot have '{name}', because the tool chooses the ports, files and roles."
            ));
        }
        if name == "requirepass" {
            self.password = words.get(1).filter(|it| !it.is_empty()).cloned();
        }
        self.has_change_feed |= name == "change-feed";
        self.lines.extend([line, "\n"]);
        Ok(())
    }

    /// The configuration file of the process with this index.
    pub fn file(&self, index: usize, ports: &[u16]) -> String {
        // OpenTelemetry's variables are meant for the program under test.
        let common = format!("bind {HOST}\nport {}\notlp-endpoint \"\"\n", ports[index]);
        if index >= self.topology.servers() {
            return common + &self.sentinel(index, ports);
        }
        let password = self.password_line("masterauth").filter(|_| self.topology != Topology::Single);
        let (role, password) = (self.role(index, ports), password.unwrap_or_default());
        format!("{common}save \"\"\nenable-debug-command local\n{role}{password}{}", self.lines)
    }

    fn role(&self, index: usize, ports: &[u16]) -> String {
        let (servers, others) = ports.split_at(self.topology.servers());
        match self.topology {
            Topology::Single => String::new(),
            Topology::Sentinel if index == 0 => "repl-diskless-sync-delay 0\n".into(),
            Topology::Sentinel => format!("repl-diskless-sync-delay 0\nreplicaof {HOST} {}\n", ports[0]),
            Topology::Cluster => format!(
                "repl-diskless-sync-delay 0\ncluster-enabled yes\ncluster-port {}\n\
                 cluster-node-timeout {FAILURE_TIMEOUT_MS}\n",
                others[index]
            ),
            Topology::Group => format!(
                "appendonly yes\ngroup {PRIMARY_NAME} {}\ngroup-sentinel-port {}\n",
                addresses(servers, " "),
                others[index]
            ),
        }
    }

    /// It is told of the replicas and the other sentinels, which it would find only after some seconds.
    fn sentinel(&self, index: usize, ports: &[u16]) -> String {
        let id = |index: usize| format!("{index:02}").repeat(20);
        let known = |other: usize| match other < self.topology.servers() {
            true => format!("sentinel known-replica {PRIMARY_NAME} {HOST} {}\n", ports[other]),
            false => {
                format!("sentinel known-sentinel {PRIMARY_NAME} {HOST} {} {}\n", ports[other], id(other))
            }
        };
        format!(
            "sentinel myid {}\nsentinel monitor {PRIMARY_NAME} {HOST} {} 2\n\
             sentinel down-after-milliseconds {PRIMARY_NAME} {FAILURE_TIMEOUT_MS}\n\
             sentinel failover-timeout {PRIMARY_NAME} {}\n{}{}",
            id(index),
            ports[0],
            2 * FAILURE_TIMEOUT_MS,
            self.password_line(&format!("sentinel auth-pass {PRIMARY_NAME}")).unwrap_or_default(),
            String::from_iter((1..ports.len()).filter(|other| *other != index).map(known))
        )
    }

    fn password_line(&self, parameter: &str) -> Option<String> {
        let mut quoted = Vec::new();
        write_quoted(&mut quoted, self.password.as_ref()?);
        Some(format!("{parameter} {}\n", String::from_utf8_lossy(&quoted)))
    }

    /// The address of the first primary.
    pub fn url(&self, ports: &[u16]) -> String {
        let login =
            self.password.as_ref().map(|it| format!("default:{}@", percent_encode(it, NON_ALPHANUMERIC)));
        format!("redis://{}{HOST}:{}", login.unwrap_or_default(), ports[0])
    }

    /// They have the names that `seawall-sim test` uses. No value has a blank.
    pub fn variables(&self, ports: &[u16]) -> Vec<(&'static str, String)> {
        let (servers, others) = ports.split_at(self.topology.servers());
        let topology = self.topology.to_possible_value().map(|it| it.get_name().to_owned());
        let mut variables = vec![
            ("REDIS_URL", self.url(ports)),
            ("REDIS_HOST", HOST.into()),
            ("REDIS_PORT", ports[0].to_string()),
            ("REDIS_NODES", addresses(servers, ",")),
            ("SEAWALL_TOPOLOGY", topology.unwrap_or_default()),
        ];
        if matches!(self.topology, Topology::Sentinel | Topology::Group) {
            variables.push(("REDIS_SENTINELS", addresses(others, ",")));
            variables.push(("REDIS_MASTER_NAME", PRIMARY_NAME.into()));
        }
        variables
    }
}

fn addresses(ports: &[u16], separator: &str) -> String {
    Vec::from_iter(ports.iter().map(|port| format!("{HOST}:{port}"))).join(separator)
}
