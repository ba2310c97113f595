//! The command line of the harness, and what it means for a run.

use std::path::PathBuf;
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use clap::{Parser, ValueEnum};
use seawall_disk::Settings;
use seawall_scenario::conf::{self, CommandLine, Files, Paths, Program};
use seawall_scenario::work;
use seawall_scenario::{
    Arrangement, Fault, Harm, Operator, Persistence, Rule, Scenario, Seats, Strike, Task, Victim, recipes,
};

use crate::client::Passwords;
use crate::deployment::{
    Clock, Cluster, Front, Group, PROXY_TIMEOUT, Plan, Pods, Proxied, Replicated, Sentinel, Single,
    StrongCluster, Topology,
};
use crate::namespaces::program;
use crate::run::Load;
use crate::tools::ToolOptions;
use crate::verdict::{Bound, Promise, promises};
use crate::workload::{
    Append, Expiry, Graph, Jobs, Lock, Queue, Requests, Set, Stream, Strings, Use, Workload,
};

/// The server that is tested.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Target {
    /// redis-server.
    Redis,
    /// valkey-server.
    Valkey,
    /// Seawall, built from this repository.
    Seawall,
}

/// What a sync makes durable on the simulated disks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Disks {
    /// Any sync also makes all file names durable, as on ext4 and XFS.
    Ext4,
    /// File names are durable only once their directory is synced, which is all that POSIX promises.
    Posix,
    /// Syncs report success and make nothing durable.
    Lying,
}

/// Runs real servers on this machine under faults, and reports what became of the writes that they
/// acknowledged.
///
/// Needs root. The exit status is 0 if the servers kept their promise, 1 if not, 2 if a requirement is
/// missing, 3 if a run was inconclusive. With --compare as the first argument it compares two servers: see
/// --compare --help. With --group it runs a series of tests of strong mode: see --group --help. With
/// --tools it runs one of backups, restores and copies: see --tools --help.
#[derive(Clone, Debug, Parser)]
#[command(name = "jepsen", args_override_self = true, after_help = recipes::list())]
pub struct Options {
    /// The options that the simulator takes too.
    #[command(flatten)]
    pub scenario: Scenario,
    /// The server to test. In strong mode the default is seawall.
    #[arg(long, value_enum, default_value = "redis", default_value_if("topology", "group", "seawall"))]
    #[arg(default_value_if("topology", "strong-cluster", "seawall"))]
    pub target: Target,
    /// The server program. Default: the one on the PATH, or the Seawall beside this program.
    #[arg(long)]
    pub server: Option<String>,
    /// Different servers, one for each node in turn: seawall,redis8. Each is the name of a server, or the path of
    /// its program. Default: the tested server.
    #[arg(long, value_delimiter = ',')]
    pub servers: Vec<String>,
    /// The sentinels, one for each node in turn: seawall,redis,valkey9. Each is the name of a server, or the
    /// path of its program. Default: the tested server.
    #[arg(long, value_delimiter = ',')]
    pub sentinels: Vec<String>,
    /// The user's files. They count once [`Options::with_files`] has read them.
    #[command(flatten)]
    pub paths: Paths,
    /// A backup, a restore or a copy during the faults.
    #[command(flatten)]
    pub tools: ToolOptions,
    /// What a sync makes durable on the simulated disks, which are in memory. Nodes get them only if a fault
    /// such as power-loss needs them.
    #[arg(long, value_enum, default_value = "ext4")]
    pub disks: Disks,
    /// Sentinel's failover-timeout, in milliseconds. Redis's default is 180000, and healing may take as long.
    #[arg(long, default_value_t = 20_000)]
    pub failover_timeout_ms: u64,
    /// Most operations that one client has under way at a time.
    #[arg(long, default_value_t = 8)]
    pub in_flight: usize,
    /// Timeout in milliseconds for connecting and for a reply. The timeout of WAIT or WAITAOF is added to it.
    #[arg(long, default_value_t = 1000)]
    pub patience_ms: u64,
    /// Longest time for a deployment to heal, in seconds.
    #[arg(long, default_value_t = 180)]
    pub heal_max: u64,
    /// Fail if any acknowledged write is lost, whatever the servers promise.
    #[arg(long)]
    pub lose_nothing: bool,
    /// Fail unless at least this percentage of the acknowledged writes is lost. This checks the harness with
    /// a known loss.
    #[arg(long)]
    pub see_loss: Option<u32>,
    /// The seed of all random choices. The timing of real servers still differs between runs.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Number of runs, each with the next seed.
    #[arg(long, default_value_t = 1)]
    pub runs: u64,
    /// The directory for results.json, logs and data. Earlier results in it are removed.
    #[arg(long, default_value = "target/jepsen")]
    pub out: PathBuf,
    /// Load this build of FalkorDB into each server. Clients then add their numbers to graphs, which all servers
    /// must have alike at the end.
    #[arg(long, value_name = "FILE", value_parser = |path: &str| std::fs::canonicalize(path))]
    falkordb: Option<PathBuf>,
    /// In strong mode: clients sit outside, and use a sidecar. A closed connection or an unknown outcome fails the run.
    #[arg(long, value_enum, num_args = 0..=1, default_missing_value = "sidecar")]
    proxy: Option<Front>,
    /// The name under which sentinels monitor the primary.
    #[arg(skip = "mymaster")]
    group: String,
    /// The lines of the user's sentinel.conf that do not begin with `sentinel`.
    #[arg(skip)]
    sentinel_process: Vec<String>,
}

impl Options {
    /// Folds the user's files into the options. Also returns the text that says how they were understood.
    pub fn with_files(mut self, command: &CommandLine) -> Result<(Options, String), String> {
        let setup = Files::read(&self.paths)?.apply(&self.scenario, command, &[], Program::Harness)?;
        let text = setup.to_string();
        (self.scenario, self.group, self.sentinel_process) =
            (setup.scenario, setup.group, setup.sentinel_process);
        if self.paths.sentinel_conf.is_some() && !command.has("heal-max") {
            // A replica that was cut off during a failover may be told only after this time.
            self.heal_max += conf::Settings::of(&self.scenario)?.group.failover_timeout.as_secs();
        }
        Ok((self, text))
    }

    fn sentinel_lines(&self) -> Vec<String> {
        [self.scenario.sentinel_lines(&self.group), self.sentinel_process.clone()].concat()
    }

    /// The path or name of the server program.
    pub fn program(&self) -> String {
        let usual = match self.target {
            Target::Redis => "redis",
            Target::Valkey => "valkey",
            Target::Seawall => "seawall",
        };
        self.server.clone().unwrap_or_else(|| program(usual))
    }

    /// The programs of the sentinels, one for each node in turn.
    pub fn sentinels(&self) -> Vec<String> {
        self.programs_named(&self.sentinels)
    }

    fn programs_named(&self, names: &[String]) -> Vec<String> {
        let named: Vec<String> = names.iter().map(|name| program(name)).collect();
        if named.is_empty() { vec![self.program()] } else { named }
    }

    /// The topology's name, with the servers and sentinels if they were chosen.
    pub fn deployment(&self) -> String {
        let topology = format!("{:?}", self.scenario.topology);
        let chosen = [&self.servers, &self.sentinels].into_iter().filter(|names| !names.is_empty());
        chosen.fold(topology, |text, names| format!("{text} ({})", names.join(", ")))
    }

    /// All programs that a run needs.
    pub fn programs(&self) -> Vec<String> {
        let has_sentinels = self.scenario.topology == Arrangement::Sentinel;
        let sentinels = if has_sentinels { self.sentinels() } else { Vec::new() };
        ["ip".to_owned(), self.program()]
            .into_iter()
            .chain(self.servers.iter().map(|name| program(name)))
            .chain(sentinels)
            .chain(self.tools.program())
            .collect()
    }

    /// Refuses options that no machine could run.
    pub fn check(&self) -> Result<(), String> {
        if !self.sentinels.is_empty() && self.scenario.topology != Arrangement::Sentinel {
            return Err("--sentinels needs --topology sentinel".into());
        }
        if let Some(fault) = self.scenario.plan.sim_faults.first() {
            return Err(format!("sim-fault {fault}: only the simulator can inject it (seawall-sim play)"));
        }
        if self.scenario.work.client.is_some() || self.scenario.workload == Task::Redlock {
            return Err("only the simulator runs --client and --workload redlock (seawall-sim play)".into());
        }
        if self.is_strong() {
            self.check_group()?;
        }
        self.check_graphs()?;
        self.check_proxy()?;
        self.tools.check(&self.scenario, &self.passwords())?;
        self.scenario.check_real_procedures(self.seed)?;
        if self.scenario.sentinels() != self.scenario.nodes + usize::from(self.scenario.second_sentinel) {
            return Err(
                "--sentinel-count needs the simulator: the harness runs a sentinel on each node".into()
            );
        }
        if self.in_flight == 0 {
            return Err("--in-flight must be more than 0".into());
        }
        if self.machine_count() > 200 {
            return Err("200 nodes at most".into());
        }
        self.passwords()
            .check(self.scenario.replica_count() > 0, self.scenario.topology == Arrangement::Sentinel)?;
        self.scenario.check(self.seed)
    }

    fn check_proxy(&self) -> Result<(), String> {
        let names_nodes = self.scenario.own_node || self.scenario.has_requests() || self.falkordb.is_some();
        match self.proxy.is_none() || self.is_strong() && !names_nodes && self.passwords().server.is_none() {
            true => Ok(()),
            false => {
                Err("--proxy needs strong mode without a password, and clients that name no node".into())
            }
        }
    }

    fn check_graphs(&self) -> Result<(), String> {
        let it = &self.scenario;
        let is_set = it.workload == Task::Set && !it.has_requests() && self.tools.program().is_none();
        match self.falkordb.is_none() || is_set && !it.topology.has_slots() && !it.has_pods() {
            true => Ok(()),
            false => Err(
                "--falkordb needs --workload set, and goes with no cluster, --tool or operator's procedure"
                    .into(),
            ),
        }
    }

    fn server_lines(&self) -> Vec<String> {
        let module = self.falkordb.iter().flat_map(|path| Graph::server_lines(path, self.is_strong()));
        module.chain(self.scenario.server_lines()).collect()
    }

    fn is_strong(&self) -> bool {
        self.scenario.topology.is_strong()
    }

    fn check_group(&self) -> Result<(), String> {
        let takes_all = |it: &Strike| matches!(it.fault, Fault::To(Victim::All, harm) if harm.takes_data());
        let is_cluster = self.scenario.topology.has_slots();
        let why = match &self.scenario {
            _ if self.target != Target::Seawall => "needs --target seawall: no other server has strong mode",
            Scenario { replicas, .. } if is_cluster && ![2, 4].contains(replicas) => {
                "needs --replicas 2 or --replicas 4"
            }
            Scenario { nodes, .. } if !is_cluster && ![3, 5].contains(nodes) => {
                "needs --nodes 3 or --nodes 5"
            }
            Scenario { persistence: Persistence::None, .. } => "needs an AOF: leave out --persistence none",
            it if it.copies().is_some() => "needs no --wait or --waitaof: each reply waits for a majority",
            it if it.strikes(self.seed).iter().any(takes_all) => {
                "promises nothing if all disks are lost: wipe, rot and leave take one node, not all"
            }
            it => return it.check(self.seed),
        };
        Err(format!("--topology {} {why}", if is_cluster { "strong-cluster" } else { "group" }))
    }

    /// Number of nodes, with the spare ones that the faults of any of the runs need.
    fn machine_count(&self) -> usize {
        let seeds = self.seed..self.seed + self.runs.max(1);
        seeds.map(|seed| self.scenario.machine_count(seed)).max().unwrap_or_default()
    }

    /// The passwords in the user's configuration files.
    pub fn passwords(&self) -> Passwords {
        Passwords::of(&self.scenario.server_lines().join("\n"), &self.sentinel_lines().join("\n"))
    }

    /// Devices that a run needs, each with the kernel module that provides it.
    pub fn devices(&self) -> Vec<(&'static str, &'static str)> {
        let loses_power = self.disk(&self.scenario.strikes(self.seed)).is_some();
        [("/dev/net/tun", "tun")].into_iter().chain(loses_power.then_some(("/dev/fuse", "fuse"))).collect()
    }

    /// How to start the servers. Paths are made absolute, because servers change their directory.
    pub fn plan(&self, seed: u64) -> Result<Plan, String> {
        let home = std::path::absolute(&self.out).map_err(|e| e.to_string())?.join("nodes");
        let strikes = self.scenario.strikes(seed);
        let has_clocks = strikes.iter().any(|strike| strike.fault.harm() == Some(Harm::Clock));
        Ok(Plan {
            server: self.program(),
            servers: self.programs_named(&self.servers),
            sentinels: self.sentinels(),
            lines: self.server_lines(),
            nodes: self.machine_count(),
            outside: 1,
            home,
            disk: self.disk(&strikes),
            clock: has_clocks.then(Clock::library).transpose()?,
            seed,
        })
    }

    /// The settings of the simulated disks; `None` if no fault needs them.
    fn disk(&self, strikes: &[Strike]) -> Option<Settings> {
        let needs_disk = strikes.iter().filter_map(|strike| strike.fault.harm()).any(Harm::needs_disk);
        needs_disk.then(|| Settings {
            sync_latency: Duration::from_micros(100)..Duration::from_millis(5),
            journal: self.disks != Disks::Posix,
            lies: self.disks == Disks::Lying,
            ..Settings::default()
        })
    }

    /// How the nodes belong together.
    pub fn topology(&self) -> Result<Box<dyn Topology>, String> {
        let of_servers = self.topology_of_servers()?;
        Ok(match self.proxy {
            Some(front) => Box::new(Proxied::new(of_servers, front, self.program())),
            None => of_servers,
        })
    }

    fn topology_of_servers(&self) -> Result<Box<dyn Topology>, String> {
        let (nodes, down_after_ms) = (self.scenario.nodes, self.scenario.down_after_ms);
        Ok(match self.scenario.topology {
            Arrangement::Single => Box::new(Single),
            Arrangement::Replicated => Box::new(Replicated {
                nodes,
                operator: Arc::new(Mutex::new(Operator::new(
                    self.scenario.rule(),
                    Duration::from_millis(down_after_ms),
                ))),
                seat: nodes - 1,
                own_node: self.scenario.own_node,
                word: Arc::new(AtomicUsize::new(0)),
                choices: Arc::default(),
            }),
            Arrangement::Sentinel => {
                let failover_timeout_ms = self.failover_timeout_ms;
                let sentinel = Sentinel {
                    nodes,
                    quorum: self.scenario.quorum,
                    down_after_ms,
                    failover_timeout_ms,
                    group: self.group.clone(),
                    lines: self.sentinel_lines(),
                };
                if self.scenario.has_pods() {
                    Box::new(Pods::new(sentinel, self.scenario.second_sentinel, self.machine_count()))
                } else {
                    Box::new(sentinel)
                }
            }
            Arrangement::Group => Box::new(Group::new(nodes, self.group.clone(), self.scenario.own_node)),
            Arrangement::StrongCluster => {
                Box::new(StrongCluster::new(self.scenario.primaries, 1 + self.scenario.replicas))
            }
            Arrangement::Cluster => Box::new(Cluster {
                primaries: self.scenario.primaries,
                replicas: self.scenario.replicas,
                node_timeout_ms: self.scenario.node_timeout_ms,
            }),
        })
    }

    /// What clients do.
    pub fn workload(&self) -> Box<dyn Workload> {
        let keys = self.scenario.keys.unwrap_or(if self.scenario.workload == Task::Set { 1 } else { 8 });
        match self.scenario.workload {
            Task::Set if self.falkordb.is_some() => Box::new(Graph { keys, nodes: self.machine_count() }),
            Task::Set if !self.scenario.has_requests() => Box::new(Set { keys }),
            Task::Set | Task::Requests => {
                Box::new(Requests::of(&self.scenario, &self.scenario.server_lines()))
            }
            Task::Append => Box::new(Append { groups: keys }),
            Task::Register => Box::new(Strings { usage: Use::Register, keys }),
            Task::Counter => Box::new(Strings { usage: Use::Counter, keys }),
            // Enough keys for each to be read over several seconds.
            Task::Expiry => Box::new(Expiry { keys: self.scenario.keys.unwrap_or(100) }),
            Task::Queue => Box::new(Queue { keys }),
            Task::Lock | Task::Redlock => {
                Box::new(Lock::new(work::Settings::of(&self.scenario), self.is_strong()))
            }
            Task::Jobs => Box::new(Jobs::new(work::Settings::of(&self.scenario), self.is_strong())),
            Task::Stream => Box::new(Stream { keys }),
        }
    }

    /// The number of clients, where they run, and how fast they work.
    pub fn load(&self) -> Load {
        let wait_ms = self.scenario.copies().map_or(0, |copies| u64::from(copies.timeout_ms));
        let seats = match self.scenario.clients_sit {
            // Pods come and go, and their clients stay.
            Seats::Nodes if !self.scenario.has_pods() && self.proxy.is_none() => {
                (0..self.scenario.node_count()).collect()
            }
            Seats::Nodes | Seats::Outside => vec![self.machine_count()],
        };
        let is_spelt_out = self.scenario.has_requests();
        let ends = self.scenario.faults.iter().map(|strike| strike.at + strike.lasting);
        Load {
            lasting_min: ends.max().filter(|_| is_spelt_out).unwrap_or_default(),
            clients: if is_spelt_out { self.scenario.plan.client_count() } else { self.scenario.clients },
            seats,
            in_flight: if is_spelt_out { 1 } else { self.in_flight },
            operations: self.scenario.operations,
            rate: self.scenario.rate,
            patience: Duration::from_millis(self.patience_ms + wait_ms)
                + if self.proxy == Some(Front::Sidecar) { PROXY_TIMEOUT } else { Duration::ZERO },
            copies: self.scenario.copies(),
        }
    }

    /// What the servers promise under these faults.
    pub fn promise(&self, strikes: &[Strike]) -> Promise {
        let has = |harm| strikes.iter().any(|strike| strike.fault.harm() == Some(harm));
        let is_only_stopped = strikes.iter().all(|strike| strike.fault.harm() == Some(Harm::Restart));
        let promise = match (self.scenario.topology, self.scenario.persistence) {
            _ if self.is_strong() && self.scenario.workload == Task::Lock && has(Harm::Clock) => {
                promises::GROUP_LOCKS
            }
            _ if self.proxy.is_some() => promises::ONE_ADDRESS,
            _ if self.is_strong() => promises::GROUP,
            (Arrangement::Single, Persistence::Everysec) if is_only_stopped => promises::STOPPED,
            (Arrangement::Single, _) if has(Harm::Wipe) => promises::NO_DISK,
            (Arrangement::Single, _) if has(Harm::Rot) => promises::SOUND,
            (Arrangement::Single, Persistence::Always)
                if matches!(self.scenario.workload, Task::Set | Task::Requests) =>
            {
                promises::ALWAYS
            }
            (Arrangement::Single, Persistence::Always) => promises::ONE_COPY,
            (Arrangement::Single, _) if self.scenario.waitaof.is_some() => promises::SYNCED,
            (Arrangement::Single, Persistence::Everysec) => promises::EVERYSEC,
            (Arrangement::Single, _) => promises::SNAPSHOTS,
            _ if self.scenario.waitaof.is_some() && self.has_to_keep_copies() => promises::SYNCED_MAJORITY,
            _ if self.scenario.waitaof.is_some() => promises::WAITAOF,
            _ if self.scenario.wait.is_some() && self.has_to_keep_copies() => promises::MAJORITY,
            _ if self.scenario.wait.is_some() => promises::WAIT,
            (Arrangement::Cluster, _) => promises::CLUSTER,
            _ => promises::REPLICATION,
        };
        let bound = match (self.see_loss, self.lose_nothing) {
            (Some(percent), _) => Bound::AtLeast(percent),
            (_, true) => Bound::Nothing,
            _ => promise.bound,
        };
        Promise { bound, ..promise }
    }

    /// Whether writes confirmed on a majority have to survive, and the loss meter can check it. It does not
    /// cover queues and keys that expire.
    fn has_to_keep_copies(&self) -> bool {
        self.scenario.topology == Arrangement::Replicated
            && self.scenario.rule() == Rule::Last
            && !matches!(self.scenario.workload, Task::Queue | Task::Expiry | Task::Lock | Task::Jobs)
    }
}

#[cfg(test)]
mod tests {
    use seawall_checker::loss::Durability;
    use seawall_scenario::recipes::{RECIPES, expand};

    use super::*;

    fn options(words: &str) -> Options {
        let words = words.split_whitespace().map(|word| word.replace('_', " "));
        let words = expand(words.collect(), |_| None);
        Options::parse_from(["jepsen".to_owned()].into_iter().chain(words))
    }

    #[test]
    fn every_recipe_can_be_run() {
        for recipe in RECIPES {
            let options = options(recipe.name);
            assert_eq!(options.check(), Ok(()), "{}", recipe.name);
            assert!(!options.scenario.strikes(1).is_empty(), "{}", recipe.name);
        }
    }

    #[test]
    #[allow(clippy::disallowed_methods, reason = "the harness reads files")]
    fn sentinels_get_the_quorum_and_the_password_of_a_given_file() {
        let path = std::env::temp_dir().join(format!("seawall-sentinel-{}.conf", std::process::id()));
        let text = "port 5000\nsentinel auth-pass shop secret\nsentinel monitor shop db.example 7000 2\nrequirepass own";
        std::fs::write(&path, text).expect("a temporary file");
        let (folded, said) = options(&format!("--sentinel-conf {}", path.display()))
            .with_files(&CommandLine::default())
            .expect("a good file");
        std::fs::remove_file(&path).expect("it was written");
        let conf = folded.topology().expect("a topology").sentinel_conf().expect("it has sentinels");
        assert!(
            conf.contains("sentinel monitor shop 10.77.0.1 6379 2\n") && !conf.contains("5000\n"),
            "{conf}"
        );
        assert!(conf.ends_with("sentinel auth-pass shop secret\nrequirepass own\n"), "{conf}");
        assert!(said.contains(".conf:1: port: ") && !said.contains("secret"), "{said}");
    }

    #[test]
    fn what_is_given_beside_a_recipe_wins() {
        assert_eq!(options("cluster --operations 5 --target valkey").scenario.operations, 5);
        assert_eq!(options("cluster").scenario.operations, 300_000);
        assert_eq!(options("sentinel-2013 --fault kill_1_at_1_for_1").scenario.faults.len(), 1);
        assert_eq!(options("min-replicas-1").scenario.lines.len(), 2);
    }

    #[test]
    fn copies_can_be_waited_for_where_there_can_be_so_many() {
        let copies = |words: &str| options(words).scenario.copies().map(|copies| copies.enough);
        assert_eq!(copies("sentinel-wait"), Some(Durability::Wait(2)));
        let synced = Some(Durability::WaitAof { local: 1, replicas: 1 });
        assert_eq!(copies("sentinel-wait --waitaof 1,1,500"), synced);
        assert!(options("single --wait 1,500").check().is_err());
        assert!(options("single --waitaof 1,0,500").check().is_ok());
        assert!(options("cluster --replicas 1 --wait 2,500").check().is_err());
    }

    #[test]
    fn seawall_is_refused_what_it_does_not_have() {
        assert!(options("--target seawall --topology cluster").check().is_ok());
        assert!(options("--target seawall --topology sentinel").check().is_ok());
    }

    #[test]
    fn a_group_is_of_seawall_and_may_lose_nothing() {
        let group = options("--topology group --workload register");
        assert!(group.program().ends_with("/seawall"));
        assert_eq!(group.promise(&[]), promises::GROUP);
        assert_eq!(options("strong-cluster").promise(&[]), promises::GROUP);
        let locks = options("group --workload lock --nemesis clock");
        assert_eq!(locks.promise(&locks.scenario.strikes(1)), promises::GROUP_LOCKS);
    }

    #[test]
    fn what_makes_no_sense_for_a_group_is_refused_with_the_reason() {
        for (words, reason) in [
            ("--target redis", "--target seawall"),
            ("--nodes 4", "--nodes 3"),
            ("--persistence none", "an AOF"),
            ("--wait 1,500", "no --wait"),
            ("--nemesis wipe_all", "not all"),
            ("--nemesis swap-roles", "a fault of operators"),
            ("--nemesis flush", "a fault of operators"),
        ] {
            let refused = options(&format!("group {words}")).check().expect_err(words);
            assert!(refused.contains(reason), "{refused}");
        }
    }

    #[test]
    fn sentinels_can_be_other_programs_than_the_servers() {
        let sentinels = |words: &str| options(words).sentinels();
        assert_eq!(sentinels("sentinel-2013"), ["redis-server"]);
        assert_eq!(sentinels("sentinel-2013 --server /a/b"), ["/a/b"]);
        let mixed = sentinels("sentinel-2013 --server /a/b --sentinels seawall,redis,valkey9,/c/d");
        assert!(mixed[0].ends_with("/seawall"), "{mixed:?}");
        assert_eq!(mixed[1..], ["redis-server", "valkey9-server", "/c/d"]);
        assert!(options("single --sentinels redis").check().is_err());
    }
}
