//! The options of a scenario: how servers are deployed, what clients do, which faults occur. The simulator
//! and the harness for real servers take the same ones.

use std::sync::Arc;
use std::time::Duration;

use clap::{Args, ValueEnum};
use seawall_checker::loss::{Durability, Kept};

use crate::copies::Copies;
use crate::fault::{Fault, Harm, Strike, Victim};
use crate::operator::Rule;
use crate::plan::Plan;
use crate::procedure::Procedure;
use crate::schedule;
use crate::work::WorkOptions;

/// How nodes are deployed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Arrangement {
    /// One node.
    Single,
    /// A primary and replicas. An operator promotes.
    Replicated,
    /// A primary and replicas, with a sentinel on each node.
    Sentinel,
    /// A cluster: each primary has replicas and a part of the hash slots.
    Cluster,
    /// A group in strong mode. Only Seawall has it.
    Group,
    /// A cluster whose shards are groups. Only Seawall has it.
    #[doc(hidden)]
    StrongCluster,
}

#[doc(hidden)]
impl Arrangement {
    /// Whether its servers are members of groups.
    pub fn is_strong(self) -> bool {
        matches!(self, Arrangement::Group | Arrangement::StrongCluster)
    }

    /// Whether its keys are divided by hash slots.
    pub fn has_slots(self) -> bool {
        matches!(self, Arrangement::Cluster | Arrangement::StrongCluster)
    }
}

/// What servers persist.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Persistence {
    /// What the given configuration says. Without one, the server's defaults.
    Default,
    /// No files.
    None,
    /// appendonly, appendfsync everysec.
    Everysec,
    /// appendonly, appendfsync always.
    Always,
}

/// What clients do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Task {
    /// Add distinct numbers to sets.
    Set,
    /// Append to lists and read them, in transactions.
    Append,
    /// Read, write, and compare-and-set strings.
    Register,
    /// Increment counters, and read them.
    Counter,
    /// Push distinct elements to queues, and pop them.
    Queue,
    /// Set keys with a TTL, and read them before and after they expire.
    Expiry,
    /// Add entries to streams, and acknowledge them as consumers of a group.
    Stream,
    /// Send the requests of `--request`.
    Requests,
    /// Take locks with SET NX PX and fencing tokens, work, and release them.
    Lock,
    /// Take locks by Redlock. With `--topology single` there are `--nodes` independent servers.
    Redlock,
    /// Queue jobs, take them with BLMOVE, acknowledge them, and queue overdue ones again.
    Jobs,
}

/// Where clients run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Seats {
    /// On the nodes, in turn. A client is cut off together with its node.
    Nodes,
    /// On a machine that no partition affects.
    Outside,
}

/// Which node the operator of a replicated deployment takes for the primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Preference {
    /// The node that it promoted last.
    Last,
    /// The node with the highest replication offset.
    Furthest,
}

/// Kinds of faults, as given on the command line.
pub type Kinds = Arc<Vec<Fault>>;

fn schedule_kinds(text: &str) -> Result<Kinds, String> {
    schedule::kinds(text).map(Arc::new)
}

/// The options of a scenario, as parsed from the command line.
#[derive(Args, Clone, Debug)]
pub struct Scenario {
    /// How nodes are deployed.
    #[arg(long, value_enum, default_value = "sentinel")]
    pub topology: Arrangement,
    /// Number of nodes, if replicated, sentinel or group.
    #[arg(long, default_value_t = 5)]
    pub nodes: usize,
    /// With Sentinel: the machine of the last node has a second sentinel.
    #[arg(long)]
    pub second_sentinel: bool,
    /// Number of sentinels. Default: one for each node. Further ones share the partitions of the last node.
    #[arg(long)]
    pub sentinel_count: Option<usize>,
    /// Number of primaries of a cluster.
    #[arg(long, default_value_t = 3)]
    pub primaries: usize,
    /// Number of replicas of each primary of a cluster. In a strong cluster the default is 2.
    #[arg(long, default_value_t = 1, default_value_if("topology", "strong-cluster", "2"))]
    pub replicas: usize,
    /// A line of redis.conf for all servers, such as 'min-replicas-to-write 2', or one of sentinel.conf that
    /// begins with 'sentinel'. Can be repeated.
    #[arg(long = "set")]
    pub lines: Vec<String>,
    /// What servers persist.
    #[arg(long, value_enum, default_value = "default")]
    pub persistence: Persistence,
    /// How long a primary must not answer before sentinels or the operator take it for down.
    #[arg(long, default_value_t = 5000)]
    pub down_after_ms: u64,
    /// Sentinel's quorum: how many must agree that the primary is down.
    #[arg(long, default_value_t = 3)]
    pub quorum: usize,
    /// The cluster-node-timeout of a cluster.
    #[arg(long, default_value_t = 2000)]
    pub node_timeout_ms: u64,
    /// Which node the operator takes for the primary. The operator runs on the last node.
    #[arg(long, value_enum, default_value = "last")]
    pub operator: Preference,
    /// If replicated or group: each client talks to one node, whatever its role, instead of asking for the
    /// primary.
    #[arg(long)]
    pub own_node: bool,
    /// What clients do.
    #[arg(long, value_enum, default_value = "set")]
    pub workload: Task,
    /// Number of clients.
    #[arg(long, default_value_t = 5)]
    pub clients: usize,
    /// Where clients run.
    #[arg(long, value_enum, default_value = "nodes")]
    pub clients_sit: Seats,
    /// Number of operations, for all clients together.
    #[arg(long, default_value_t = 2000)]
    pub operations: u64,
    /// Operations per second, for all clients together.
    #[arg(long, default_value_t = 50.0)]
    pub rate: f64,
    /// Number of keys in use at a time; for `append`, of groups of keys. Default: 8 for workloads in which
    /// clients observe each other, else 1.
    #[arg(long)]
    pub keys: Option<u64>,
    /// After each write, WAIT for this many replicas and at most this many milliseconds: 2,1000. A write with
    /// fewer acknowledgements counts as unconfirmed.
    #[arg(long, value_parser = Copies::received, overrides_with = "waitaof")]
    pub wait: Option<Copies>,
    /// After each write, WAITAOF until it is synced here (0 or 1) and on this many replicas, for at most this
    /// many milliseconds: 1,1,1000.
    #[arg(long, value_parser = Copies::synced, overrides_with = "wait")]
    pub waitaof: Option<Copies>,
    /// A fault, such as 'partition 1,2 at 5 for 30' or 'kill primary at 10 for 2' (seconds). Can be repeated.
    #[arg(long = "fault")]
    pub faults: Vec<Strike>,
    /// Kinds of faults, whose times the seed chooses: partition,kill,pause primary,...
    #[arg(long, value_parser = schedule_kinds)]
    pub nemesis: Option<Kinds>,
    /// Average length of these faults, and of the pauses between them, in seconds.
    #[arg(long, default_value_t = 5.0)]
    pub every: f64,
    /// Requests and faults, one by one.
    #[command(flatten)]
    pub plan: Plan,
    /// Locks, jobs, and a user's own client.
    #[command(flatten)]
    pub work: WorkOptions,
}

impl Scenario {
    /// Refuses what neither the simulator nor the harness can run.
    pub fn check(&self, seed: u64) -> Result<(), String> {
        if self.clients == 0 || self.keys == Some(0) || self.rate <= 0.0 || self.node_count() == 0 {
            return Err("nodes, clients, --keys and --rate must be more than 0".into());
        }
        let (copies, replicas) =
            (self.copies().map_or(0, |copies| copies.enough.replicas() as usize), self.replica_count());
        if self.has_regions() {
            self.check_regions(seed)?;
        } else if copies > replicas {
            return Err(format!(
                "--wait or --waitaof needs {copies} replicas, but each primary has {replicas}"
            ));
        }
        if self.has_pods() {
            self.strikes(seed).iter().try_for_each(|strike| self.check_for_pods(&strike.fault))?;
        }
        if self.second_sentinel && self.topology != Arrangement::Sentinel {
            return Err("--second-sentinel needs --topology sentinel".into());
        }
        let moves_slots =
            self.strikes(seed).iter().any(|strike| strike.fault.harm() == Some(Harm::MoveSlots));
        if moves_slots && (!self.topology.has_slots() || self.primaries < 2) {
            return Err("move-slots needs a cluster of two shards or more".into());
        }
        self.check_plan()?;
        self.check_work()?;
        schedule::check(&self.strikes(seed), self.machine_count(seed))
    }

    fn check_for_pods(&self, fault: &Fault) -> Result<(), String> {
        let has_aof = matches!(self.persistence, Persistence::Everysec | Persistence::Always);
        let [is_sentinel, is_cluster] =
            [Arrangement::Sentinel, Arrangement::Cluster].map(|it| self.topology == it);
        let why = match (fault, fault.procedure()) {
            (_, Some(_)) if self.topology.is_strong() => {
                "is a fault of operators, which a group does not have: use leave, wipe, restart or failover"
            }
            (_, Some(procedure)) if !procedure.is_for_sentinel() && !is_cluster => "needs --topology cluster",
            (_, Some(procedure)) if !(is_sentinel || is_cluster && procedure.is_for_cluster()) => {
                "needs --topology sentinel"
            }
            (_, Some(_))
                if is_sentinel && self.sentinels() != self.nodes + usize::from(self.second_sentinel) =>
            {
                "needs one sentinel for each node"
            }
            (_, Some(Procedure::Restore)) if has_aof || self.workload != Task::Set => {
                "needs --workload set, and servers without an AOF"
            }
            (Fault::To(Victim::All, _), Some(procedure)) if procedure.needs_machine() => {
                "takes one node, not all"
            }
            (Fault::To(_, Harm::Leave), _) => "does not go with the faults of operators: use replace",
            _ => return Ok(()),
        };
        Err(format!("{} {why}", fault.kind()))
    }

    /// Whether the deployment consists of pods that an operator looks after.
    pub fn has_pods(&self) -> bool {
        let given = self.faults.iter().map(|strike| &strike.fault);
        let mut faults = given.chain(self.nemesis.iter().flat_map(|kinds| kinds.iter()));
        self.second_sentinel || faults.any(|fault| fault.procedure().is_some())
    }

    /// Refuses the procedures that the harness for real servers lacks.
    pub fn check_real_procedures(&self, seed: u64) -> Result<(), String> {
        if self.has_regions() {
            return Err("--regions: only the simulator has that option (seawall-sim play)".into());
        }
        let is_lacking = |it: Procedure| it.is_only_simulated() || self.topology == Arrangement::Cluster;
        match self.strikes(seed).iter().find(|strike| strike.fault.procedure().is_some_and(is_lacking)) {
            Some(strike) => Err(format!("{strike}: only the simulator does that here (seawall-sim play)")),
            None => Ok(()),
        }
    }

    /// Number of addresses that servers and sentinels use in a run: those of the nodes, of a second sentinel,
    /// and of the nodes that faults add.
    pub fn machine_count(&self, seed: u64) -> usize {
        let procedures = self.strikes(seed).into_iter().filter_map(|strike| strike.fault.procedure());
        let added = procedures.filter(|procedure| procedure.needs_machine()).count();
        self.node_count() + usize::from(self.second_sentinel) + added
    }

    /// Number of nodes, whatever the deployment.
    pub fn node_count(&self) -> usize {
        let of_region = match self.topology {
            Arrangement::Single if self.workload == Task::Redlock => self.nodes,
            Arrangement::Single => 1,
            Arrangement::Replicated | Arrangement::Sentinel | Arrangement::Group => self.nodes,
            Arrangement::Cluster | Arrangement::StrongCluster => self.primaries * (1 + self.replicas),
        };
        of_region * self.region_count()
    }

    /// Number of sentinels, if the deployment has any. Each region has that many.
    pub fn sentinels(&self) -> usize {
        self.sentinel_count.unwrap_or(self.nodes + usize::from(self.second_sentinel))
    }

    /// Number of replicas of each primary.
    pub fn replica_count(&self) -> usize {
        match self.topology {
            Arrangement::Single => 0,
            Arrangement::Replicated | Arrangement::Sentinel | Arrangement::Group => self.nodes - 1,
            Arrangement::Cluster | Arrangement::StrongCluster => self.replicas,
        }
    }

    /// The operator's rule that corresponds to `operator`.
    pub fn rule(&self) -> Rule {
        if self.operator == Preference::Last { Rule::Last } else { Rule::Furthest }
    }

    /// The acknowledgements that clients wait for after each write.
    pub fn copies(&self) -> Option<Copies> {
        self.waitaof.or(self.wait)
    }

    /// How long clients work if every operation is answered at once.
    pub fn lasting(&self) -> Duration {
        Duration::from_secs_f64(self.operations as f64 / self.rate)
    }

    /// All faults: those given, and those that the seed chooses.
    pub fn strikes(&self, seed: u64) -> Vec<Strike> {
        let mut strikes = self.faults.clone();
        if let Some(kinds) = &self.nemesis {
            let every = Duration::from_secs_f64(self.every);
            strikes.extend(schedule::choose(kinds, every, self.lasting(), seed));
        }
        strikes
    }

    /// Lines of redis.conf for all servers.
    pub fn server_lines(&self) -> Vec<String> {
        let persistence: &[&str] = match self.persistence {
            Persistence::Default => &[],
            Persistence::None => &["save \"\"", "appendonly no"],
            Persistence::Everysec => &["appendonly yes", "appendfsync everysec"],
            Persistence::Always => &["appendonly yes", "appendfsync always"],
        };
        let lines = self.lines.iter().filter(|line| !line.starts_with("sentinel ")).cloned();
        persistence.iter().map(|line| (*line).to_owned()).chain(lines).collect()
    }

    /// What a process still has after it was killed. Nothing is assumed about the server's defaults or a
    /// given configuration, unless the server confirms by WAITAOF that it has synced.
    pub fn kept(&self) -> Kept {
        let enough = self.copies().map(|copies| copies.enough);
        match self.persistence {
            _ if self.topology.is_strong() => Kept::All,
            Persistence::Always => Kept::All,
            Persistence::Everysec => Kept::Synced,
            _ if matches!(enough, Some(Durability::WaitAof { local: 1, .. })) => Kept::Synced,
            Persistence::Default | Persistence::None => Kept::Nothing,
        }
    }
}
