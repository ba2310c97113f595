//! Bare state machines of Cluster, without engine, sockets or files, on a bus that delivers in fixed steps.
//!
//! The first half of the nodes begin as primaries. Node `n + shards` is the replica of node `n`.

use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use seawall_config::Config;
use seawall_ha::cluster::{Cluster, Effect, LinkId, Local, SlotSet, TICK};
use seawall_runtime::{Monotonic, Now, UnixTime};

use crate::random::Random;

/// What is sent in one step arrives in the next.
pub(super) const STEP: Duration = Duration::from_millis(2);
/// A save takes up to this number of steps.
const SAVE_STEPS_MAX: u64 = 4;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
const SLOTS: usize = 16_384;
const FIRST_IP: u32 = Ipv4Addr::new(10, 0, 0, 1).to_bits();
const START: UnixTime = UnixTime(1_800_000_000_000_000);

/// One end of a connection.
#[derive(Clone, Copy)]
struct End {
    node: usize,
    link: LinkId,
}

enum Input {
    Dialled(End),
    Opened(LinkId, End),
    Message(LinkId, Vec<u8>),
    Closed(LinkId),
    Saved,
    Tick,
}

/// What a node has done.
#[derive(Clone, Copy, Default)]
pub(super) struct Work {
    /// Those that it has received, and those that it has sent because of them.
    pub messages: u64,
    /// The members that it has visited for these messages, beyond those that it has put into their gossip.
    pub visits: u64,
    pub sent_bytes: u64,
    pub dials: u64,
    pub saves: u64,
}

pub(super) struct Node {
    /// `None` once it has been killed.
    pub cluster: Option<Cluster>,
    pub is_cut_off: bool,
    /// Set while it has to keep its lease.
    pub must_keep_lease: bool,
    pub work: Work,
    /// The other ends of its open links.
    ends: BTreeMap<LinkId, End>,
    inputs: Vec<Input>,
    /// Attempts to connect across the cut, with the times at which they fail.
    timeouts: VecDeque<(Monotonic, LinkId)>,
    next_tick: Monotonic,
    saved_at: Option<Monotonic>,
}

pub(super) struct Bus {
    pub nodes: Vec<Node>,
    pub now: Monotonic,
    /// When nodes were last killed or cut off.
    fault_at: Monotonic,
    config: Config,
    random: Random,
}

/// What the scenario does.
impl Bus {
    /// Starts all nodes from files that describe the whole cluster.
    pub fn new(shards: usize, mut random: Random) -> Result<Bus, String> {
        let mut config = Config::default();
        config.cluster.require_full_coverage = false;
        let file = nodes_conf(shards, &mut random);
        let mut bus = Bus { nodes: Vec::new(), now: Monotonic(0), fault_at: Monotonic(0), config, random };
        (0..2 * shards).try_for_each(|node| bus.start(node, &file))?;
        Ok(bus)
    }

    fn start(&mut self, node: usize, file: &str) -> Result<(), String> {
        let place = format!(" {}:6379@16379 ", ip(node));
        let file = file.replacen(&place, &format!("{place}myself,"), 1);
        let mut cluster = Cluster::load(file.as_bytes(), self.random.bits(), self.clocks())?;
        cluster.observe(&self.config, Local { offset: Some(1), ..Local::default() }, self.clocks());
        cluster.start(&SlotSet::default());
        self.nodes.push(Node {
            cluster: Some(cluster),
            is_cut_off: false,
            must_keep_lease: false,
            work: Work::default(),
            ends: BTreeMap::new(),
            inputs: Vec::new(),
            timeouts: VecDeque::new(),
            next_tick: self.now + self.random.duration(&(Duration::ZERO..TICK * 10)),
            saved_at: None,
        });
        Ok(())
    }

    pub fn shards(&self) -> usize {
        self.nodes.len() / 2
    }

    /// The other node of a node's shard.
    pub fn mate_of(&self, node: usize) -> usize {
        (node + self.shards()) % self.nodes.len()
    }

    /// The first slot of a node's shard.
    pub fn slot_of(&self, node: usize) -> u16 {
        (node % self.shards() * SLOTS / self.shards()) as u16
    }

    pub fn kill(&mut self, node: usize) {
        self.fault_at = self.now;
        self.nodes[node].cluster = None;
        std::mem::take(&mut self.nodes[node].ends).into_values().for_each(|end| self.close(end));
    }

    /// The connections between these nodes and the others carry nothing from now on, also after [`Bus::heal`].
    pub fn cut_off(&mut self, nodes: &[usize]) {
        self.fault_at = self.now;
        nodes.iter().for_each(|node| self.nodes[*node].is_cut_off = true);
        let sides: Vec<bool> = self.nodes.iter().map(|node| node.is_cut_off).collect();
        for node in &mut self.nodes {
            node.ends.retain(|_, end| sides[end.node] == node.is_cut_off);
        }
    }

    pub fn heal(&mut self) {
        self.nodes.iter_mut().for_each(|node| node.is_cut_off = false);
    }

    /// Fails if a node loses a lease that it has to keep.
    pub fn step(&mut self) -> Result<(), String> {
        self.now = self.now + STEP;
        let due: Vec<Vec<Input>> = self.nodes.iter_mut().map(|node| node.take_due(self.now)).collect();
        due.into_iter().enumerate().try_for_each(|(node, inputs)| self.run(node, inputs))
    }
}

/// What a node's runtime would do.
impl Bus {
    fn run(&mut self, node: usize, inputs: Vec<Input>) -> Result<(), String> {
        if inputs.is_empty() {
            return Ok(());
        }
        let Some(mut cluster) = self.nodes[node].cluster.take() else {
            inputs.into_iter().for_each(|input| self.refuse(input));
            return Ok(());
        };
        if self.nodes[node].must_keep_lease && cluster.lease_remaining(self.now).is_none_or(|it| it.is_zero())
        {
            return Err(format!("node {node} is a healthy primary, and has lost its lease"));
        }
        inputs.into_iter().for_each(|input| self.give(node, &mut cluster, input));
        self.nodes[node].cluster = Some(cluster);
        Ok(())
    }

    fn give(&mut self, node: usize, cluster: &mut Cluster, input: Input) {
        let (is_message, before) = (matches!(input, Input::Message(..)), cluster.visited_members());
        cluster.observe(&self.config, self.local(node, cluster), self.clocks());
        self.apply(node, cluster, input);
        cluster.conclude();
        let visits = cluster.visited_members() - before;
        let (mut sent, mut entries) = (0, 0);
        for effect in cluster.take_effects() {
            self.carry_out(node, cluster, effect, |message| {
                (sent, entries) = (sent + 1, entries + gossip_entries(message));
            });
        }
        if is_message {
            self.nodes[node].work.messages += 1 + sent;
            self.nodes[node].work.visits += visits.saturating_sub(entries);
        }
    }

    fn apply(&mut self, node: usize, cluster: &mut Cluster, input: Input) {
        match input {
            Input::Dialled(end) => {
                let link = cluster.accepted(ip(node), ip(end.node));
                self.nodes[node].ends.insert(link, end);
                self.nodes[end.node].inputs.push(Input::Opened(end.link, End { node, link }));
            }
            Input::Opened(link, end) if cluster.links.contains_key(&link) => {
                self.nodes[node].ends.insert(link, end);
                self.flush(node, cluster, link, |_| ());
                cluster.opened(link, ip(node), ip(end.node));
            }
            Input::Opened(_, end) => self.close(end),
            Input::Message(link, bytes) => _ = cluster.received(link, &bytes),
            Input::Closed(link) => {
                self.nodes[node].ends.remove(&link);
                cluster.close(link);
            }
            Input::Saved => cluster.saved(Ok(())),
            Input::Tick => cluster.tick(),
        }
    }

    fn carry_out(&mut self, node: usize, cluster: &mut Cluster, effect: Effect, on_sent: impl FnMut(&[u8])) {
        match effect {
            Effect::Open(link, host, _) => self.dial(End { node, link }, &host),
            Effect::Attend(link) if cluster.links.contains_key(&link) => {
                self.flush(node, cluster, link, on_sent)
            }
            Effect::Attend(link) => {
                self.nodes[node].ends.remove(&link).into_iter().for_each(|end| self.close(end))
            }
            Effect::Save(_) => {
                self.nodes[node].work.saves += 1;
                self.nodes[node].saved_at =
                    Some(self.now + STEP * (1 + self.random.below(SAVE_STEPS_MAX) as u32));
            }
        }
    }

    fn dial(&mut self, from: End, host: &str) {
        let to = (host.parse::<Ipv4Addr>().expect("all hosts are addresses").to_bits() - FIRST_IP) as usize;
        self.nodes[from.node].work.dials += 1;
        if self.is_parted(from.node, to) {
            self.nodes[from.node].timeouts.push_back((self.now + CONNECT_TIMEOUT, from.link));
        } else {
            self.nodes[to].inputs.push(Input::Dialled(from));
        }
    }

    fn flush(&mut self, node: usize, cluster: &mut Cluster, id: LinkId, mut on_sent: impl FnMut(&[u8])) {
        let Some((link, end)) = cluster.links.get_mut(&id).zip(self.nodes[node].ends.get(&id).copied())
        else {
            return;
        };
        while let Some(message) = link.unsent().map(<[u8]>::to_vec) {
            link.note_sent(message.len());
            on_sent(&message);
            self.nodes[node].work.sent_bytes += message.len() as u64;
            if !self.is_parted(node, end.node) {
                self.nodes[end.node].inputs.push(Input::Message(end.link, message));
            }
        }
    }

    /// The machine of a killed node resets connections.
    fn refuse(&mut self, input: Input) {
        if let Input::Dialled(end) | Input::Opened(_, end) = input {
            self.close(end);
        }
    }

    fn close(&mut self, end: End) {
        self.nodes[end.node].inputs.push(Input::Closed(end.link));
    }

    fn is_parted(&self, node: usize, other: usize) -> bool {
        self.nodes[node].is_cut_off != self.nodes[other].is_cut_off
    }

    /// Primaries are written to all the time, and replicas have all writes while they reach their primaries.
    fn local(&self, node: usize, cluster: &Cluster) -> Local {
        let mate = self.mate_of(node);
        let is_linked = self.nodes[mate].cluster.is_some() && !self.is_parted(node, mate);
        let lags = !is_linked && cluster.electable_replicas() > 0;
        Local {
            offset: Some(1),
            linked_at: (is_linked && !cluster.myself().is_primary()).then_some(self.now),
            worst_replica_lag: if lags { self.now - self.fault_at } else { Duration::ZERO },
            free_clients: self.config.maxclients as usize,
            ..Local::default()
        }
    }

    fn clocks(&self) -> Now {
        Now { mono: self.now, wall: UnixTime(START.0 + (self.now.0 / 1000) as i64) }
    }
}

impl Node {
    fn take_due(&mut self, now: Monotonic) -> Vec<Input> {
        let mut due = std::mem::take(&mut self.inputs);
        due.extend(self.saved_at.take_if(|at| *at <= now).map(|_| Input::Saved));
        let failed = self.timeouts.partition_point(|(at, _)| *at <= now);
        due.extend(self.timeouts.drain(..failed).map(|(_, link)| Input::Closed(link)));
        if self.next_tick <= now {
            self.next_tick = now + TICK;
            due.push(Input::Tick);
        }
        due
    }
}

fn ip(node: usize) -> IpAddr {
    Ipv4Addr::from_bits(FIRST_IP + node as u32).into()
}

fn gossip_entries(message: &[u8]) -> u64 {
    u16::from_be_bytes([message[14], message[15]]).into()
}

/// It lacks the flag `myself`.
fn nodes_conf(shards: usize, random: &mut Random) -> String {
    let ids: Vec<String> = (0..2 * shards).map(|node| format!("{:016x}{node:024x}", random.bits())).collect();
    let line = |node: usize| {
        let shard = node % shards;
        let (place, epoch) = (format!("{} {}:6379@16379", ids[node], ip(node)), shard + 1);
        let (first, last) = (shard * SLOTS / shards, (shard + 1) * SLOTS / shards - 1);
        match node < shards {
            true => format!("{place} master - 0 0 {epoch} connected {first}-{last}\n"),
            false => format!("{place} slave {} 0 0 {epoch} connected\n", ids[shard]),
        }
    };
    (0..2 * shards).map(line).collect()
}
