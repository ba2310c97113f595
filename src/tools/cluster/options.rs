//! The command lines.

use clap::value_parser;

use crate::connection::Login;

/// Create a cluster, add or remove shards, or repair it
///
/// It works on a strong cluster, and on a Cluster of Seawall, Redis or Valkey. Each command prints its
/// plan first, asks no questions, and keeps no state: after any failure, run it again.
///
/// The exit status is 0 when it is done, 1 if it has not got through, and 2 if it refuses and has changed nothing.
#[derive(clap::Args)]
#[command(disable_help_subcommand = true)]
pub struct Arguments {
    #[command(subcommand)]
    pub(super) task: Task,
}

#[derive(clap::Subcommand)]
pub enum Task {
    Create(Create),
    Add(Add),
    Remove(Remove),
    Repair(Repair),
}

/// Form a cluster of these groups or nodes, and spread the slots over them
///
/// Groups make a strong cluster, and other servers a Cluster. All need cluster-enabled yes. Only the first group
/// may have data. If the first is in a cluster already, the others are added to that.
#[derive(clap::Args)]
pub struct Create {
    /// One member of each group, or each node
    #[arg(value_name = "HOST:PORT", required = true)]
    pub addresses: Vec<String>,
    /// In Cluster: the replicas of each primary. The first addresses become the primaries
    #[arg(long, value_name = "COUNT", default_value_t = 0)]
    pub replicas: u8,
    /// Drain and remove the shards of the cluster that are not named
    #[arg(long)]
    pub remove_others: bool,
    #[command(flatten)]
    pub balance: Balance,
    #[command(flatten)]
    pub common: Common,
}

/// Add empty groups or nodes to a cluster
///
/// They get the cluster's functions, and no slots. 'seawall rebalance' gives them some.
#[derive(clap::Args)]
pub struct Add {
    /// Any node of the cluster
    #[arg(value_name = "HOST:PORT")]
    pub address: String,
    /// One member of each new group, or each new node
    #[arg(value_name = "NEW", required = true)]
    pub new: Vec<String>,
    /// In Cluster: add them as replicas of this shard
    #[arg(long, value_name = "SHARD")]
    pub replica_of: Option<String>,
    #[command(flatten)]
    pub common: Common,
}

/// Remove shards without slots from a cluster
///
/// 'seawall rebalance --drain' takes their slots first. Their servers keep running.
#[derive(clap::Args)]
pub struct Remove {
    /// Any node of the cluster
    #[arg(value_name = "HOST:PORT")]
    pub address: String,
    /// The ID of a shard, or the ID or address of a member. In Cluster, a replica is removed alone
    #[arg(value_name = "SHARD", required = true)]
    pub shards: Vec<String>,
    #[command(flatten)]
    pub common: Common,
}

/// Give each slot one owner again, after GROUP FORCE, the loss of a shard, or an interrupted MIGRATE
///
/// All shards must answer, except those that --lost names.
#[derive(clap::Args)]
pub struct Repair {
    /// Any node of a shard that is not lost
    #[arg(value_name = "HOST:PORT")]
    pub address: String,
    /// Give up this shard, which must never run again: its ID, or the address of a member. It can be given several times
    #[arg(long, value_name = "SHARD", value_delimiter = ',')]
    pub lost: Vec<String>,
    /// Give slots whose keys are lost to other shards, where they are empty
    #[arg(long)]
    pub accept_loss: bool,
    #[command(flatten)]
    pub common: Common,
}

/// Move slots until the shards of a cluster are even, or drain shards
///
/// It works on a strong cluster, and on a Cluster of Seawall, Redis or Valkey, while clients go on. It
/// prints its plan first, asks no questions, and keeps no state: after any failure, run it again.
///
/// The exit status is 0 when it is done, 1 if it has not got through, and 2 if it refuses and has changed nothing.
#[derive(clap::Args)]
pub struct Rebalance {
    /// Any node of the cluster
    #[arg(value_name = "HOST:PORT")]
    pub address: String,
    /// Take all slots from this shard: its ID, or the ID or address of a member (in Cluster, of its primary). It can
    /// be given several times
    #[arg(long, value_name = "SHARD", value_delimiter = ',')]
    pub drain: Vec<String>,
    #[command(flatten)]
    pub balance: Balance,
    #[command(flatten)]
    pub common: Common,
}

#[derive(Clone, Copy, PartialEq, Default, clap::ValueEnum)]
pub enum Measure {
    #[default]
    Slots,
    Keys,
    Memory,
    Cpu,
}

#[derive(clap::Args, Default)]
pub struct Balance {
    /// What the shards are to have equally much of
    #[arg(long, value_name = "MEASURE", default_value = "slots")]
    pub by: Measure,
    /// How long --by cpu measures
    #[arg(long, value_name = "SECONDS", default_value_t = 10, value_parser = value_parser!(u64).range(1..=3600))]
    pub sample: u64,
    /// In Cluster: use MIGRATE, also between nodes that can move slots atomically
    #[arg(long)]
    pub key_by_key: bool,
    /// Move slots to servers with other users or parameters, too
    ///
    /// Without it, the users, modules, acl-shared, maxmemory-policy, notify-keyspace-events and proto-max-bulk-len
    /// must be those of the source.
    #[arg(long)]
    pub accept_differences: bool,
}

#[derive(clap::Args, Default)]
pub struct Common {
    /// Print the plan, and change nothing
    #[arg(long)]
    pub dry_run: bool,
    /// How long a step may go without progress, as during a failover
    #[arg(long, value_name = "SECONDS", default_value_t = 60, value_parser = value_parser!(u32).range(1..))]
    pub wait: u32,
    #[command(flatten)]
    pub login: Login,
}
