//! What one node says of itself and of others.

use std::fmt;

use super::cluster_nodes::ClusterNode;
use crate::connection::Peer;
use crate::replies::Fields;

#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    Primary,
    /// A replica, or a member of a group that is not its primary.
    Replica,
    /// A member of a group that keeps the log, and has no data.
    Log,
    Sentinel,
    /// It has not answered INFO.
    Unknown,
}

/// Why nothing is known of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// Nothing answers at its address, or a server of another deployment does.
    Silent(String),
    /// It runs, but has refused the handshake of TLS, the login or INFO.
    Refused(String),
}

impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Failure::Silent(why) | Failure::Refused(why)) = self;
        formatter.write_str(why)
    }
}

/// What a sentinel knows of one primary: the replies of SENTINEL MASTERS, REPLICAS and SENTINELS.
#[derive(Clone, Debug, Default)]
pub struct Monitored {
    pub name: String,
    pub primary: Fields,
    pub replicas: Vec<Fields>,
    /// The other sentinels.
    pub sentinels: Vec<Fields>,
}

impl Monitored {
    /// The primary and the replicas.
    pub fn servers(&self) -> impl Iterator<Item = &Fields> {
        [&self.primary].into_iter().chain(&self.replicas)
    }
}

/// A command that a node has answered with an error.
#[derive(Clone, Debug)]
pub struct Denied {
    pub command: String,
    pub error: String,
}

#[derive(Clone, Debug, Default)]
pub struct Node {
    /// `HOST:PORT` or the path of a Unix socket, as the operator or another node has named it. [`Node::open`] connects.
    pub address: String,
    /// Other addresses that lead to the same node.
    pub aliases: Vec<String>,
    /// The addresses at which it has answered. A host name may stand here for the IP address in `address`.
    pub routes: Vec<String>,
    /// The operator's address, if that has led to this node and also to others.
    pub balancer: Option<String>,
    /// The node that has named the address. `None` for the first.
    pub named_by: Option<String>,
    pub failure: Option<Failure>,
    /// Why the server at this address may belong to another deployment. No tool may take its data, or write to it.
    pub doubt: Option<String>,
    pub peer: Peer,
    /// Whether it answers INFO without a login.
    pub is_open: bool,
    pub info: Fields,
    /// CLUSTER NODES.
    pub cluster: Vec<ClusterNode>,
    /// GROUP INFO.
    pub group: Fields,
    /// SHARD INFO, in a strong cluster.
    pub shard: Fields,
    /// In a removed shard: the address of a member of the cluster that it has left.
    pub former_cluster: Option<String>,
    /// At a sentinel: the primaries that it monitors.
    pub monitored: Vec<Monitored>,
    /// At a server: the sentinels that have announced themselves there, each with its name for the primary.
    pub hellos: Vec<(String, String)>,
    /// At a sentinel its own ID, and at a server those of the sentinels in `hellos`.
    pub sentinel_ids: Vec<String>,
    pub denied: Vec<Denied>,
}

impl Node {
    pub fn role(&self) -> Role {
        let mode = self.info.get("redis_mode").or(self.info.get("server_mode"));
        match self.info.get("role") {
            _ if mode == Some("sentinel") => Role::Sentinel,
            _ if self.group.is("group_role", "log") => Role::Log,
            _ if self.is_member() && !self.info.is("group_state", "primary") => Role::Replica,
            Some("master") => Role::Primary,
            Some("slave") => Role::Replica,
            _ => Role::Unknown,
        }
    }

    /// Whether it is a replica with data whose link to the primary is up.
    pub fn is_following(&self) -> bool {
        self.role() == Role::Replica && self.info.is("master_link_status", "up")
    }

    /// Whether it is a member of a group in strong mode.
    pub fn is_member(&self) -> bool {
        self.info.get("group_state").is_some()
    }

    pub fn is_in_cluster(&self) -> bool {
        self.info.is("cluster_enabled", "1")
    }

    /// A group with `cluster-enabled yes` is only a group until it creates or joins a cluster.
    pub(super) fn is_in_shard(&self) -> bool {
        self.is_in_cluster()
            && self.role() != Role::Log
            && !matches!(self.shard.get("shard_state"), Some("none" | "removed"))
    }

    pub(super) fn group_id(&self) -> Option<&str> {
        self.group.get("group_id")
    }

    /// The member with the highest rank knows best.
    pub fn rank_in_group(&self) -> (Option<u64>, bool) {
        (self.info.number("group_epoch").or(self.group.number("group_epoch")), self.role() == Role::Primary)
    }

    /// The addresses of the members of its group.
    pub(super) fn members(&self) -> impl Iterator<Item = String> {
        self.group.numbered("member").filter_map(|it| it.get("address").map(String::from))
    }

    pub fn is_at(&self, address: &str) -> bool {
        self.address == address || self.aliases.iter().any(|alias| alias == address)
    }

    /// The address at which a search has entered the deployment, if this is its first node.
    pub fn entry(&self) -> &str {
        self.balancer.as_ref().unwrap_or(&self.address)
    }

    /// Some proxies have none, or fill it with zeros.
    pub fn run_id(&self) -> Option<&str> {
        self.info.get("run_id").filter(|id| id.bytes().any(|digit| digit != b'0'))
    }

    pub(super) fn sentinel_id(&self) -> Option<&str> {
        self.sentinel_ids.first().filter(|_| self.role() == Role::Sentinel).map(String::as_str)
    }

    /// Whether both are one process. A member of a group has one run ID on both of its ports.
    pub fn is_same(&self, other: &Node) -> bool {
        let is_sentinel = |node: &Node| node.role() == Role::Sentinel;
        self.run_id() == other.run_id()
            && is_sentinel(self) == is_sentinel(other)
            && (self.run_id().is_some() || self.is_at(&other.address))
    }

    /// Its own line of CLUSTER NODES.
    pub fn myself(&self) -> Option<&ClusterNode> {
        self.cluster.iter().find(|line| line.has("myself"))
    }

    /// The address of the primary that it follows.
    pub fn primary_address(&self) -> Option<String> {
        self.info.address("master_host", "master_port")
    }

    /// As in `Valkey 9.1.2`.
    pub fn product(&self) -> Option<String> {
        product_of(&self.info)
    }

    /// The addresses of the sentinels that it names.
    pub(super) fn sentinel_addresses(&self) -> impl Iterator<Item = String> {
        let listed =
            self.monitored.iter().flat_map(|it| &it.sentinels).filter_map(|it| it.address("ip", "port"));
        listed.chain(self.hellos.iter().map(|(sentinel, _)| sentinel.clone()))
    }

    /// The addresses of nodes that it names.
    pub fn neighbours(&self) -> Vec<String> {
        if self.is_in_shard() {
            return self
                .cluster
                .iter()
                .filter_map(|line| line.address.clone())
                .chain(self.members())
                .collect();
        }
        let monitored = self.monitored.iter().flat_map(|it| it.servers().chain(&it.sentinels));
        let mut all: Vec<String> = self.primary_address().into_iter().collect();
        all.extend(self.members());
        all.extend(self.info.numbered("slave").filter_map(|it| it.address("ip", "port")));
        all.extend(monitored.filter_map(|it| it.address("ip", "port")));
        all.extend(self.hellos.iter().map(|(sentinel, _)| sentinel.clone()));
        all
    }
}

/// The program and its version, from INFO.
pub(super) fn product_of(info: &Fields) -> Option<String> {
    let known = [("Seawall", "seawall_version"), ("Valkey", "valkey_version"), ("Redis", "redis_version")];
    known.iter().find_map(|(name, field)| Some(format!("{name} {}", info.get(field)?)))
}
