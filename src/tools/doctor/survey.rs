//! All that the checks look at.

use std::collections::BTreeSet;
use std::ops::Deref;

use crate::deployment::{Denied, Deployment, Failure, Kind, Node, Role, Shard};
use crate::flex::Flex;
use crate::indexes::{Catalog, Name};
use crate::replies::Fields;
use crate::rights::{Rights, Users};
use crate::settings::Settings;
use crate::triggers::Trigger;

/// Replicas acknowledge once a second. One that has not for this long has stopped.
const SILENCE_SECONDS: u64 = 5;
/// A longer handoff of slots is stuck, unless the server tells a `group-timeout`.
const HANDOFF_MS: f64 = 2000.0;

/// How a primary has answered a write that was queued, and never run.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Probe {
    #[default]
    Untried,
    Accepted,
    /// The error.
    Refused(String),
    TimedOut,
}

/// The search indexes of a server. Without an index, its dictionaries are not asked for.
#[derive(Clone, Default)]
pub struct Indexes {
    pub catalog: Catalog,
    pub failures: Vec<IndexingFailures>,
}

#[derive(Clone)]
pub struct IndexingFailures {
    pub index: Name,
    pub count: u64,
    /// The key and the error.
    pub last: Option<(String, String)>,
}

/// What a node has told beyond what the search has asked.
#[derive(Clone, Default)]
pub struct Details {
    /// The parameters that it has told.
    pub config: Fields,
    pub users: Option<Users>,
    /// The names of the users that are shared. `None` without `acl-shared yes`.
    pub shared_users: Option<BTreeSet<String>>,
    pub triggers: Option<Vec<Trigger>>,
    /// At a member of a group: the settings of FalkorDB that must be 0 there.
    pub falkordb: Fields,
    /// INFO TLS.
    pub tls: Fields,
    /// CLUSTER INFO.
    pub cluster_info: Fields,
    /// At a primary with replicas: how fast its replication stream grows.
    pub written_bytes_per_second: Option<u64>,
    /// INFO SAFETY, which only Seawall has.
    pub safety: Fields,
    /// INFO COMPRESSION, which only Seawall has.
    pub compression: Fields,
    pub probe: Probe,
    /// At a replica with a link: how much of what was written before the search it has still not applied.
    pub behind_bytes: Option<u64>,
    /// At a replica: what shows that its data are not those of its primary.
    pub other_data: Option<String>,
    /// The users with which sentinels are logged in, if their connections have names.
    pub sentinel_users: BTreeSet<String>,
    /// Of the commands that sentinels send, those that are renamed or removed.
    pub missing_commands: Vec<&'static str>,
    pub indexes: Option<Indexes>,
    pub denied: Vec<Denied>,
}

pub struct Survey {
    pub deployment: Deployment,
    /// In the order of the nodes.
    pub details: Vec<Details>,
    /// The Unix time here.
    pub now_seconds: i64,
    pub backup_age_max_seconds: i64,
}

/// A node with its details.
#[derive(Clone, Copy)]
pub struct Examined<'a> {
    pub node: &'a Node,
    pub details: &'a Details,
}

impl Deref for Examined<'_> {
    type Target = Node;

    fn deref(&self) -> &Node {
        self.node
    }
}

impl Examined<'_> {
    pub fn is_silent(&self) -> bool {
        matches!(self.failure, Some(Failure::Silent(_)))
    }

    pub fn has_data(&self) -> bool {
        matches!(self.role(), Role::Primary | Role::Replica)
    }

    pub fn settings(&self) -> Settings<'_> {
        Settings {
            node: self.node,
            config: &self.details.config,
            users: self.details.users.as_ref(),
            shared: self.details.shared_users.as_ref(),
        }
    }

    /// Whether it is a primary whose handoff of slots lasts too long. A failover resets the time, but not the failed slots.
    pub fn has_late_handoff(&self) -> bool {
        let Details { safety, config, cluster_info, .. } = self.details;
        let has_failed_slots = cluster_info.number("cluster_slots_fail") > Some(0);
        let limit_ms =
            if has_failed_slots { 0.0 } else { config.number("group-timeout").unwrap_or(HANDOFF_MS) };
        self.role() == Role::Primary && safety.number("slot_handoff_seconds") > Some(limit_ms / 1000.0)
    }

    pub fn is_seawall(&self) -> bool {
        self.info.get("seawall_version").is_some()
    }

    /// The replicas that it streams to, whether or not they answer here.
    pub fn online_replicas(&self) -> impl Iterator<Item = Fields> {
        self.info.numbered("slave").filter(|it| it.is("state", "online") && !it.is("port", "0"))
    }

    /// The sum over all databases of `keys` or `expires`.
    pub fn count_of(&self, what: &str) -> u64 {
        let databases = self.info.0.iter().filter(|(name, _)| name.starts_with("db"));
        let pairs = databases.flat_map(|(_, list)| list.split(',')).filter_map(|pair| pair.split_once('='));
        pairs.filter(|it| it.0 == what).filter_map(|it| it.1.parse().ok()).fold(0, u64::saturating_add)
    }

    /// The memory that is compared with `maxmemory`.
    pub fn counted_bytes(&self) -> Option<u64> {
        let buffers = self.info.number("mem_not_counted_for_evict").unwrap_or(0);
        Some(self.info.number::<u64>("used_memory")?.saturating_sub(buffers))
    }

    /// By how much its data would grow if no value were compressed.
    pub fn compression_saved_bytes(&self) -> u64 {
        self.details.compression.number("compression_saved_bytes").unwrap_or(0)
    }

    pub fn compresses(&self) -> bool {
        self.details.compression.is("compression_enabled", "1")
    }

    pub fn flex(&self) -> Flex {
        Flex::of(&self.info)
    }

    /// The counted memory that cannot be freed by making values cold.
    pub fn needed_bytes(&self) -> Option<u64> {
        if self.flex().takes_values { Some(self.flex().unspillable_bytes) } else { self.counted_bytes() }
    }

    /// The most data that it can hold, hot and cold.
    pub fn capacity_bytes(&self) -> Option<u64> {
        Some(self.maxmemory_bytes()?.saturating_add(self.flex().live_bytes_max))
    }

    pub fn maxmemory_bytes(&self) -> Option<u64> {
        self.info.number("maxmemory").filter(|limit| *limit > 0)
    }

    /// Whether its `maxmemory-policy` finds no key to evict.
    pub fn evicts_nothing(&self) -> bool {
        let policy = self.info.get("maxmemory_policy").unwrap_or_default();
        policy == "noeviction" || policy.starts_with("volatile") && self.count_of("expires") == 0
    }

    /// `min-replicas-to-write` and `min-replicas-max-lag`, if they are in force.
    pub fn min_replicas(&self) -> Option<(usize, u64)> {
        let config = &self.details.config;
        let both = (config.number("min-replicas-to-write")?, config.number("min-replicas-max-lag")?);
        (both.0 > 0 && both.1 > 0).then_some(both)
    }

    /// Whether a field that INFO SAFETY lacks shows that a feature is off.
    pub fn has_told_safety(&self) -> bool {
        self.failure.is_none()
            && self.details.denied.iter().all(|it| it.command != "INFO" && it.command != "INFO safety")
    }

    /// Whether it is a primary, or a replica that keeps up with one.
    pub fn is_current(&self) -> bool {
        self.role() == Role::Primary || self.is_following() && self.details.behind_bytes.is_none()
    }

    /// `None` without `acl-shared yes`, and at a member that keeps only the log.
    pub fn users_digest(&self) -> Option<&str> {
        self.details.safety.get("shared_users_digest").filter(|_| self.has_data())
    }

    /// `None` without an audit log.
    pub fn audit_status(&self) -> Option<&str> {
        self.details.safety.get("audit_status")
    }

    /// Whether it has a proxy port.
    pub fn runs_proxy(&self) -> bool {
        self.details.safety.get("proxy_clients").is_some()
    }

    /// The number of proxies that its group knows, with sidecars. `None` unless it is a member that supports them.
    pub fn registered_proxies(&self) -> Option<u64> {
        self.details.safety.number("proxy_registered")
    }

    /// The user with which it logs in at other servers. Without a password it sends no name.
    pub fn link_user(&self) -> Option<&str> {
        let config = &self.details.config;
        let has_password = !config.get("masterauth")?.is_empty();
        Some(config.get("masteruser").filter(|user| has_password && !user.is_empty()).unwrap_or("default"))
    }

    /// Says which of these commands its links may not run at `other`. The user of a certificate is not known.
    pub fn lacking_link_rights(&self, other: Examined, commands: &[&str]) -> Option<String> {
        let has_certificate = other.details.config.get("tls-auth-clients-user").is_some_and(|it| it != "off");
        let user =
            self.link_user().filter(|_| !has_certificate || !self.details.config.is("masterauth", ""))?;
        let rules = other.rights_of(user)?.lacking(commands)?;
        Some(format!("At {}, its masteruser '{user}' lacks {rules}.", other.address))
    }

    pub fn rights_of(&self, user: &str) -> Option<Rights> {
        Rights::of(self.details.users.as_ref()?.get(user)?)
    }
}

impl Survey {
    pub fn at(&self, place: usize) -> Examined<'_> {
        Examined { node: &self.deployment.nodes[place], details: &self.details[place] }
    }

    pub fn nodes(&self) -> impl Iterator<Item = Examined<'_>> {
        (0..self.details.len()).map(|place| self.at(place))
    }

    pub fn all_at<'a>(&'a self, places: impl IntoIterator<Item = &'a usize>) -> Vec<Examined<'a>> {
        places.into_iter().map(|place| self.at(*place)).collect()
    }

    /// The shards that can have keys.
    pub fn shards(&self) -> impl Iterator<Item = &Shard> {
        self.deployment.shards.iter().filter(|shard| !self.is(Kind::Cluster) || !shard.slots.is_empty())
    }

    pub fn servers_of(&self, shard: &Shard) -> Vec<Examined<'_>> {
        shard.servers().map(|place| self.at(place)).collect()
    }

    /// The servers that have the same clients: those of each shard, or all of a cluster.
    pub fn server_sets(&self) -> Vec<Vec<Examined<'_>>> {
        let sets = Vec::from_iter(self.deployment.shards.iter().map(|it| self.servers_of(it)));
        if self.is(Kind::Cluster) { vec![sets.concat()] } else { sets }
    }

    /// The nodes that were examined, without the sentinel ports of a group's members.
    pub fn processes(&self) -> impl Iterator<Item = Examined<'_>> {
        self.nodes().filter(|it| it.has_told_safety() && (it.role() != Role::Sentinel || !self.has_groups()))
    }

    /// The shard's primary, if it has answered as one.
    pub fn primary_of(&self, shard: &Shard) -> Option<Examined<'_>> {
        Some(self.at(shard.primary?)).filter(|it| it.role() == Role::Primary)
    }

    /// Whether its own settings keep a replica from being promoted automatically.
    pub fn is_barred(&self, replica: &Examined) -> bool {
        match self.deployment.kind {
            Kind::Sentinel => replica.info.is("slave_priority", "0"),
            Kind::Cluster => replica.myself().is_some_and(|line| line.has("nofailover")),
            _ => false,
        }
    }

    /// The replicas that may become the primary.
    pub fn candidates(&self, shard: &Shard) -> Vec<Examined<'_>> {
        let replicas = shard.replicas.iter().map(|place| self.at(*place));
        replicas
            .filter(|it| !self.is_barred(it) && (!self.has_groups() || it.is_member() && it.has_data()))
            .collect()
    }

    /// The other servers that are up to date with this primary. If a member has not told, one is assumed.
    pub fn copies(&self, primary: Examined) -> usize {
        let replicas = primary.online_replicas().filter(|line| self.is_up_to_date(line)).count();
        let members =
            primary.group.numbered("member").filter(|it| it.is("link", "up") && !it.is("data", "no"));
        match primary.is_member() {
            true if primary.group.0.is_empty() => 1,
            true => members.count().saturating_sub(1) + replicas,
            false => replicas,
        }
    }

    /// `line` is what the primary says of a replica.
    fn is_up_to_date(&self, line: &Fields) -> bool {
        let replica = line.address("ip", "port").and_then(|address| self.deployment.at(&address));
        line.number("lag") < Some(SILENCE_SECONDS)
            && replica
                .map(|at| &self.details[at])
                .is_none_or(|it| it.behind_bytes.is_none() && it.other_data.is_none())
    }

    /// Whether its shard is in the handoff of slots, and the other shard has no primary to end that.
    pub fn awaits_partner(&self, node: Examined) -> bool {
        let mut partners =
            self.deployment.shards.iter().filter(|it| node.shard.is("shard_job_partner", &it.name));
        matches!(node.shard.get("shard_job"), Some("given" | "sealed"))
            && node.role() == Role::Primary
            && !partners.any(|it| self.primary_of(it).is_some())
    }

    pub fn is(&self, kind: Kind) -> bool {
        self.deployment.kind == kind
    }

    /// Whether it is a group, or a cluster of them.
    pub fn has_groups(&self) -> bool {
        self.is(Kind::Group) || self.deployment.is_strong_cluster()
    }

    /// Whether the deployment is meant to survive the loss of a machine by itself.
    pub fn fails_over(&self) -> bool {
        !self.is(Kind::Single) && !self.is(Kind::Replicas)
    }
}
