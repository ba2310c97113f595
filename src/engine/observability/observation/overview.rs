//! The deployment as this node sees it, and its long work, for the status page.

use seawall_base::hash_slot::SLOT_COUNT;
use seawall_base::time::{Monotonic, Now};
use seawall_ha::cluster::{NodeId, OpenSlot, SlotSet};
use seawall_ha::overview::{Shard, ShardMember, host_and_port};
use seawall_ha::replication::{Link, Replica, Upstream};

use super::LinkEnd;
use crate::Engine;
use crate::roles::regions;
use crate::roles::routes::{NodeHealth, NodeView, ShardView};
use crate::roles::slot_jobs::{Direction, JobState};

impl Engine {
    /// Its host and port. The host is empty if the node listens on all addresses, and no other node has told it one.
    pub fn own_address(&self) -> String {
        let told = self.group.as_ref().map(|state| state.group.shard().members);
        let told = told.into_iter().flatten().find(|member| member.is_self).map(|member| member.address);
        told.unwrap_or_else(|| host_and_port(self.own_host(), self.config.main_port()))
    }

    /// What tells this node apart in traces: its address, or else its run ID and its port.
    pub fn instance_name(&self) -> String {
        let address = self.own_address();
        if address.starts_with(':') { format!("{:.8}{address}", self.identity.run_id) } else { address }
    }

    fn own_host(&self) -> &str {
        let in_cluster = self.cluster.as_ref().map_or("", |cluster| &cluster.myself().address.host);
        let of_sentinel = self.sentinel.as_ref().map_or("", |sentinel| &sentinel.settings().announce_ip);
        let is_specific = |host: &&String| !host.contains('*') && !["0.0.0.0", "::"].contains(&host.as_str());
        let bound =
            self.config.bind.first().filter(is_specific).map_or("", |host| host.trim_start_matches('-'));
        let hosts = [in_cluster, of_sentinel, &self.config.replica_announce_ip, bound];
        hosts.into_iter().find(|host| !host.is_empty()).unwrap_or_default()
    }

    /// The primaries that it knows, each with its replicas.
    pub fn shards(&self, now: Monotonic) -> Vec<Shard> {
        match (&self.sentinel, &self.cluster, &self.group) {
            (Some(sentinel), ..) => sentinel.shards(&self.own_address()),
            (_, Some(cluster), _) => cluster.shards().into_iter().map(|it| self.with_lags(it, now)).collect(),
            (.., Some(state)) if !self.follows_outsider() => {
                let mut shard = state.group.shard();
                shard.members.extend(self.served_replicas(now));
                if self.strong.is_enabled { self.with_other_shards(shard) } else { vec![shard] }
            }
            _ => vec![Shard { members: self.replication_members(now), ..Shard::default() }],
        }
    }

    /// The shards of a strong cluster, in the order of their slots. A member knows more of its group than the hints do.
    fn with_other_shards(&self, own: Shard) -> Vec<Shard> {
        let mut views = self.shard_views();
        views.sort_by_key(|view| view.ranges.first().map_or(u16::MAX, |range| *range.start()));
        let shard = |view: &ShardView<'_>| Shard {
            name: short(view.id),
            slots: Some(view.slot_words().join(" ")),
            ..if view.id == self.shard_id() { own.clone() } else { other_shard(view) }
        };
        views.iter().map(shard).collect()
    }

    /// In a strong cluster: the slots for which no shard is known to run requests.
    pub(crate) fn unserved_slots(&self) -> Option<usize> {
        self.strong.hints().filter(|hints| !hints.map().removed.contains(&hints.shard))?;
        Some(usize::from(SLOT_COUNT) - self.cluster_summary()?.served_slots())
    }

    /// The bus tells no offsets that could be compared, but the links to this node's own replicas do.
    fn with_lags(&self, mut shard: Shard, now: Monotonic) -> Shard {
        for served in self.served_replicas(now) {
            if let Some(member) = shard.members.iter_mut().find(|member| member.address == served.address) {
                (member.lag_bytes, member.lag) = (served.lag_bytes, served.lag);
                member.state = if member.state == "up" { served.state } else { member.state };
            }
        }
        shard
    }

    fn replication_members(&self, now: Monotonic) -> Vec<ShardMember> {
        let upstream = self.replication.upstream.as_ref();
        let own = ShardMember {
            address: self.own_address(),
            role: if upstream.is_some() { "replica" } else { "primary" },
            state: if upstream.is_none_or(Upstream::is_connected) { "up" } else { "syncing" },
            is_self: true,
            ..ShardMember::default()
        };
        let primary = upstream.map(|upstream| self.primary_member(upstream));
        primary.into_iter().chain([own]).chain(self.served_replicas(now)).collect()
    }

    fn primary_member(&self, upstream: &Upstream) -> ShardMember {
        let state = match upstream.link {
            Link::Connected | Link::Transfer { .. } => "up",
            _ if self.observation.link_end == LinkEnd::Unreachable => "down",
            _ => "suspected",
        };
        let address = host_and_port(&upstream.host, upstream.port);
        ShardMember { address, role: "primary", state, ..ShardMember::default() }
    }

    fn served_replicas(&self, now: Monotonic) -> impl Iterator<Item = ShardMember> {
        let written = self.replication_offset();
        let replicas = self.replication.served().filter(|(_, replica)| !replica.only_snapshot);
        replicas.map(move |(_, replica)| served_member(replica, written, now))
    }

    /// The slots that its shard is moving: each with `migrating` or `importing`, and the node at the other end.
    pub fn open_slots(&self) -> Vec<(u16, &'static str, String)> {
        let open = self.cluster.iter().flat_map(|cluster| &cluster.open);
        open.map(|(slot, open)| (*slot, direction(*open), self.partner_address(*open))).collect()
    }

    /// The atomic slot migrations that have begun and not ended: each with its slots, `migrating` or `importing`, the node
    /// at the other end, and its state.
    #[doc(hidden)]
    pub fn slot_moves(&self) -> Vec<(&SlotSet, &'static str, String, &'static str)> {
        let begun = self.slot_jobs.active().filter(|job| job.state != JobState::Queued);
        begun
            .map(|job| {
                let open = match job.direction {
                    Direction::Export => OpenSlot::Migrating(job.target),
                    Direction::Import => OpenSlot::Importing(job.source),
                };
                (&job.slots, direction(open), self.partner_address(open), job.state.name())
            })
            .collect()
    }

    pub(super) fn partner_address(&self, open: OpenSlot) -> String {
        let known = self.cluster.as_ref().and_then(|it| Some(it.address_of(it.member(open.partner())?)));
        let hinted = || {
            let map = self.strong.hints()?.map();
            Some(map.primary_of(map.shard_named(open.partner())?)?.address.to_string())
        };
        known.or_else(hinted).unwrap_or_else(|| open.partner().to_string())
    }

    /// The long work that is under way, with the part that is done if that is known.
    pub fn long_work(&self) -> Vec<(&'static str, Option<f64>)> {
        let part = |done: u64, all: u64| (all > 0).then(|| (done as f64 / all as f64).min(1.0));
        let transfer = self.replication.upstream.as_ref().and_then(|upstream| match upstream.link {
            Link::Transfer { total, received, .. } => {
                Some(("full resync", part(received, total.unwrap_or(0))))
            }
            _ => None,
        });
        let load = self.persistence.loading().map(|it| ("loading", part(it.loaded_bytes, it.total_bytes)));
        let save = self.persistence.saving_for().zip(self.save_figures().under_way);
        let save = save.map(|(purpose, (_, saved, keys))| (purpose.name(), part(saved, keys)));
        [transfer, load, save].into_iter().flatten().collect()
    }

    /// What needs an operator, a sentence each.
    pub fn problems(&self, now: Now) -> Vec<String> {
        let cluster = self.cluster.as_ref();
        let upstream = self.replication.upstream.as_ref().filter(|upstream| !upstream.is_connected());
        let link_failure = upstream.and_then(|it| it.refused.as_ref().or(it.failure.as_ref()));
        let obstacle = cluster.map(|it| &it.report.obstacle).filter(|text| !text.is_empty());
        let refusal =
            crate::request::gates::writes_refused(self, now.mono).filter(|it| it.code() != "READONLY");
        let problems = [
            refusal.map(|failure| failure.to_string()),
            self.cluster_outage(now.mono).map(|why| format!("The cluster is down: {why}.")),
            self.unserved_slots()
                .filter(|count| *count > 0)
                .map(|count| format!("{count} of the slots have no shard that is known to serve them.")),
            obstacle.map(|why| format!("This replica cannot fail over: {why}.")),
            self.group.as_ref().and_then(|state| state.group.problem()),
            link_failure.map(|why| format!("The link to the primary is down. {why}")),
            self.unsaved_state().flatten().map(|why| format!("This node cannot save its state: {why}.")),
            self.is_memory_full().then(|| "The memory in use exceeds maxmemory.".to_owned()),
        ];
        problems
            .into_iter()
            .flatten()
            .chain(self.sentinel_problems())
            .chain(peer_problems(self, now))
            .collect()
    }

    fn sentinel_problems(&self) -> impl Iterator<Item = String> {
        let groups = self.sentinel.iter().flat_map(|sentinel| sentinel.groups());
        let lacking = groups.filter(|group| !group.has_quorum());
        lacking.map(|group| format!("Too few sentinels of {} answer for a failover.", group.name()))
    }

    /// Why sentinel.conf, nodes.conf or group.state cannot be saved. `None` if this node has no such file.
    pub fn unsaved_state(&self) -> Option<Option<&str>> {
        let of_sentinel = self.sentinel.as_ref().map(|sentinel| sentinel.saves());
        let of_cluster = self.cluster.as_ref().map(|cluster| &cluster.saves);
        let of_group = self.group.as_ref().map(|state| &state.group.saves);
        of_sentinel.or(of_cluster).or(of_group).map(|saves| saves.failure.as_deref())
    }
}

pub(super) fn direction(open: OpenSlot) -> &'static str {
    if matches!(open, OpenSlot::Migrating(_)) { "migrating" } else { "importing" }
}

fn served_member(replica: &Replica, written: u64, now: Monotonic) -> ShardMember {
    let lag_bytes = replica.is_streaming().then(|| written.saturating_sub(replica.acked()));
    ShardMember {
        address: host_and_port(&replica.address(), replica.port),
        role: "replica",
        state: if replica.is_streaming() { "up" } else { "syncing" },
        lag_bytes,
        lag: if lag_bytes == Some(0) { Some(Default::default()) } else { replica.behind_for(now) },
        ..ShardMember::default()
    }
}

fn other_shard(view: &ShardView<'_>) -> Shard {
    let member = |node: &NodeView<'_>| ShardMember {
        address: host_and_port(node.host, node.port_for(false)),
        name: Some(short(node.id)),
        role: if node.id == view.primary.id { "primary" } else { "replica" },
        state: match node.health {
            NodeHealth::Online => "up",
            NodeHealth::Loading => "syncing",
            NodeHealth::Suspected => "suspected",
            NodeHealth::Failed => "down",
        },
        ..ShardMember::default()
    };
    Shard {
        epoch: Some(view.epoch).filter(|epoch| *epoch > 0),
        members: view.nodes().map(member).collect(),
        ..Shard::default()
    }
}

fn short(id: NodeId) -> String {
    format!("{:.8}", id.to_string())
}

fn peer_problems(engine: &Engine, now: Now) -> impl Iterator<Item = String> {
    let down = regions::Figures::of(engine)
        .peers(now)
        .into_iter()
        .filter(|it| matches!(it.state, "connecting" | "refused"));
    down.map(|it| {
        format!("The link to the region {} is down. {}", it.name, it.last_error).trim_end().to_owned()
    })
}
