//! What a node says of itself and of the others, read from its replies.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use seawall_ha::shard::parse_slots;

use super::addresses::Addresses;
use super::plan::{NodeId, SLOTS};
use crate::regions::{self, Peer};
use crate::replies::Fields;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum Role {
    #[default]
    Unknown,
    Primary,
    /// With its primary, if that is known.
    Replica(Option<NodeId>),
    Sentinel,
    /// A member of a group that neither leads nor follows, with its `group_state`.
    Other(String),
}

/// A statement that a node is the primary. The one with the highest epoch holds.
#[derive(Clone, Debug)]
pub struct Claim {
    pub primary: NodeId,
    pub epoch: u64,
    pub slots: Vec<RangeInclusive<u16>>,
}

impl Claim {
    pub fn of_all_slots(primary: NodeId, epoch: u64) -> Claim {
        Claim { primary, epoch, slots: Vec::from_iter(Some(0..=SLOTS - 1)) }
    }
}

#[derive(Clone, Default, Debug)]
pub struct Observation {
    pub role: Role,
    /// Why it is not ready, in a few words.
    pub trouble: Option<&'static str>,
    /// A sentence about something that only an operator can change.
    pub obstacle: Option<String>,
    pub claim: Option<Claim>,
    /// The other nodes that it considers well. Only sentinels and nodes of a cluster have them.
    pub sees: BTreeMap<NodeId, Role>,
    /// The voters of its group.
    pub voters: Vec<NodeId>,
    /// The other active-active regions.
    pub peers: Vec<Peer>,
    /// Sentences that are true now. Those that have just become true are the events of a report.
    pub facts: Vec<String>,
}

/// Reads the replies of one node.
#[derive(Clone, Copy)]
pub struct Reader {
    pub node: NodeId,
    pub addresses: Addresses,
}

impl Reader {
    /// The node whose host and port stand in the fields with these names.
    fn node_in(self, fields: &Fields, host: &str, port: &str) -> Option<NodeId> {
        self.addresses.node_at(&format!("{}:{}", fields.get(host)?, fields.get(port)?))
    }

    /// Reads `INFO replication persistence`.
    pub fn server(self, info: &Fields) -> Observation {
        let node = self.node;
        let primary = self.node_in(info, "master_host", "master_port");
        let role = if info.is("role", "master") { Role::Primary } else { Role::Replica(primary) };
        let link = info.is("master_link_status", "down").then_some("no link to its primary");
        let trouble = info.is("loading", "1").then_some("loading").or(link);
        let obstacle = info
            .get("master_sync_refused")
            .map(|_| format!("{node} keeps its data, which its primary has lost"));
        let fact = match (&role, trouble) {
            (Role::Primary, _) => Some(format!("{node} is a primary")),
            (Role::Replica(Some(primary)), None) => Some(format!("{node} follows {primary}")),
            _ => obstacle.clone(),
        };
        Observation { role, trouble, obstacle, facts: Vec::from_iter(fact), ..Observation::default() }
    }

    /// Reads `INFO replication persistence regions`.
    pub fn region(self, info: &Fields) -> Observation {
        let (node, peers) = (self.node, regions::peers(info));
        let fact = |Peer { name, state, .. }: &Peer| match &**state {
            "streaming" => format!("{node} gets the writes of {name}"),
            "merging" => format!("{node} merges the data of {name}"),
            "paused" => format!("{node} pauses its link to {name}"),
            "removed" => format!("{node} no longer counts {name} as a member"),
            _ => format!("{node} has no link to {name}"),
        };
        let (server, is_catching_up) = (self.server(info), regions::is_catching_up(info));
        let waiting = is_catching_up.then(|| format!("{node} answers LOADING until it has caught up"));
        let facts = waiting.into_iter().chain(peers.iter().map(fact)).collect();
        let trouble = is_catching_up.then_some("catching up").or(server.trouble);
        Observation { facts, trouble, peers, ..server }
    }

    /// Reads `GROUP INFO`.
    pub fn member(self, info: &Fields) -> Observation {
        let primary = info.get("group_primary").and_then(|address| self.addresses.node_at(address));
        let epoch = info.number("group_epoch").unwrap_or(0);
        let role = match (info.get("group_state").unwrap_or_default(), primary) {
            ("primary", _) => Role::Primary,
            ("follower", _) => Role::Replica(primary),
            (state, _) => Role::Other(state.to_owned()),
        };
        let problem = info.get("group_problem").map(|text| self.addresses.with_names(text));
        let needs_command = |text: &String| text.contains("GROUP FORCE") || text.contains("GROUP JOIN");
        let voters = info.numbered("member").filter(|member| member.is("voter", "yes"));
        Observation {
            facts: Vec::from_iter(self.member_fact(&role, epoch, problem.as_deref())),
            obstacle: problem.filter(needs_command).map(|text| format!("{} says: {text}", self.node)),
            claim: primary.map(|primary| Claim::of_all_slots(primary, epoch)),
            voters: voters.filter_map(|voter| self.addresses.node_at(voter.get("address")?)).collect(),
            role,
            ..Observation::default()
        }
    }

    /// Adds `SHARD INFO` to what `GROUP INFO` has said.
    pub fn shard(self, mut member: Observation, info: &Fields) -> Observation {
        let slots = info.get("shard_slots").and_then(parse_slots).unwrap_or_default();
        member.claim.iter_mut().for_each(|claim| claim.slots = slots.ranges().collect());
        let trouble = match info.get("shard_state").filter(|_| member.role == Role::Primary) {
            Some("needs-repair") => Some("may have lost records"),
            Some("none") => Some("is no shard of the cluster"),
            _ => None,
        };
        let advice = trouble
            .map(|it| format!("The group of {} {it}. See `seawall cluster repair --help`.", self.node));
        Observation { obstacle: member.obstacle.or(advice), ..member }
    }

    fn member_fact(self, role: &Role, epoch: u64, problem: Option<&str>) -> Option<String> {
        let (node, has_no_majority) = (self.node, problem.is_some_and(|it| it.starts_with("No majority")));
        match role {
            Role::Primary => Some(format!("{node} is elected as the primary of epoch {epoch}")),
            Role::Replica(primary) => Some(format!("{node} follows {} in epoch {epoch}", (*primary)?)),
            Role::Other(_) if has_no_majority => {
                Some(format!("{node} reaches no majority, and takes no writes"))
            }
            Role::Other(state) if state == "learner" => Some(format!("{node} catches up, without a vote")),
            Role::Other(state) if state == "joining" => Some(format!("{node} copies the data")),
            _ => None,
        }
    }

    /// Reads `SENTINEL MASTER`, and the entries of `SENTINEL REPLICAS` and `SENTINEL SENTINELS`.
    pub fn sentinel(self, primary: &Fields, others: &[Fields]) -> Observation {
        let node_of = |entry: &Fields| self.node_in(entry, "ip", "port");
        let epoch = primary.number("config-epoch").unwrap_or(0);
        let claim = node_of(primary).map(|primary| Claim::of_all_slots(primary, epoch));
        let is_down = primary.get("flags").is_some_and(|flags| flags.contains("o_down"));
        let is_new = epoch > 0 && primary.is("flags", "master");
        let fact = claim.as_ref().and_then(|Claim { primary, .. }| match is_down {
            true => Some(format!("enough sentinels consider {primary} down")),
            false => is_new.then(|| format!("sentinels name {primary} as the primary of epoch {epoch}")),
        });
        let sees =
            others.iter().chain([primary]).filter_map(|entry| Some((node_of(entry)?, role_if_well(entry)?)));
        let (sees, facts) = (sees.collect(), Vec::from_iter(fact));
        Observation { role: Role::Sentinel, claim, sees, facts, ..Observation::default() }
    }

    /// Adds `CLUSTER INFO` and `CLUSTER NODES` to what INFO has said.
    pub fn cluster(self, mut server: Observation, info: &Fields, nodes: &str) -> Observation {
        let lines: Vec<ClusterLine> = nodes.lines().filter_map(|line| self.cluster_line(line)).collect();
        let own = lines.iter().find(|line| line.node == self.node && !line.slots.is_empty());
        server.claim = own.map(|it| Claim { primary: it.node, epoch: it.epoch, slots: it.slots.clone() });
        let well = lines.iter().filter(|line| line.is_connected && !line.flags.contains("fail"));
        server.sees = well.map(|line| (line.node, line.role(&lines))).collect();
        let is_down = !info.is("cluster_state", "ok");
        server.trouble = server.trouble.or(is_down.then_some("CLUSTERDOWN"));
        if server.role == Role::Primary && (own.is_none() || info.get("cluster_last_failover").is_some()) {
            // A new node calls itself a primary, and `cluster_last_failover` says more of a promotion.
            server.facts.clear();
        }
        let facts = self.cluster_facts(info, &lines, own.is_some()).into_iter();
        let named =
            |fact: String| lines.iter().fold(fact, |fact, it| fact.replace(it.id, &it.node.to_string()));
        server.facts.splice(0..0, facts.map(named));
        server
    }

    fn cluster_facts(self, info: &Fields, lines: &[ClusterLine], is_primary: bool) -> Vec<String> {
        let (node, down) = (self.node, info.get("cluster_down_reason"));
        // What a node without a majority thinks of the others is not what the cluster thinks.
        let is_alone = down.is_some_and(|why| why.contains("majority"));
        let failed =
            lines.iter().filter(|line| !is_alone && line.flags.split(',').any(|flag| flag == "fail"));
        let failed = failed.map(|line| format!("the cluster agrees that {} has failed", line.node));
        let refusal = |why: &str| match why.contains("this ") || is_alone {
            true => is_primary.then(|| format!("{node} answers CLUSTERDOWN: {why}")),
            false => why.contains("failed").then(|| format!("the nodes answer CLUSTERDOWN: {why}")),
        };
        let reasons = [
            info.get("cluster_writes_delayed").map(|_| format!("writes wait at {node}")),
            down.and_then(refusal),
            info.get("cluster_failover_obstacle").map(|why| format!("{node} has not taken over: {why}")),
            // Only the new primary knows the cause and the votes.
            info.get("cluster_last_failover").filter(|text| text.contains(" after ")).map(String::from),
        ];
        failed.chain(reasons.into_iter().flatten()).collect()
    }

    fn cluster_line(self, line: &str) -> Option<ClusterLine<'_>> {
        let words: Vec<&str> = line.split(' ').collect();
        let [id, address, flags, primary, _, _, epoch, link, slots @ ..] = &words[..] else { return None };
        let range = |text: &&str| {
            let (first, last) = text.split_once('-').unwrap_or((text, text));
            Some(first.parse().ok()?..=last.parse().ok()?)
        };
        let (node, epoch) = (self.addresses.node_at(address)?, epoch.parse().ok()?);
        let (is_connected, slots) = (*link == "connected", slots.iter().filter_map(range).collect());
        (!flags.contains("handshake")).then_some(ClusterLine {
            id,
            node,
            flags,
            primary,
            epoch,
            is_connected,
            slots,
        })
    }
}

/// A line of `CLUSTER NODES`.
struct ClusterLine<'a> {
    id: &'a str,
    node: NodeId,
    flags: &'a str,
    /// The ID of its primary, or `-`.
    primary: &'a str,
    epoch: u64,
    is_connected: bool,
    slots: Vec<RangeInclusive<u16>>,
}

impl ClusterLine<'_> {
    fn role(&self, all: &[ClusterLine]) -> Role {
        let primary = all.iter().find(|line| line.id == self.primary);
        primary.map_or(Role::Primary, |primary| Role::Replica(Some(primary.node)))
    }
}

/// A sentinel asks replicas for INFO only every ten seconds, so what it says of their primary does not count.
fn role_if_well(entry: &Fields) -> Option<Role> {
    let has_reported = entry.is("role-reported", "slave") && !entry.is("master-host", "?");
    match entry.get("flags")? {
        "master" => Some(Role::Primary),
        "slave" if has_reported => Some(Role::Replica(None)),
        "sentinel" => Some(Role::Sentinel),
        _ => None,
    }
}
