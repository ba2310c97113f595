//! One node under test. The test plays the others: nodes 1 to 3 are primaries, and node 4 follows node 1.

use std::net::{IpAddr, Ipv4Addr};

use seawall_base::time::Now;
use seawall_config::Config;

use crate::cluster::message::{Body, Gossip, Header, Message};
use crate::cluster::{Cluster, Effect, LinkId, Local, NodeId, SlotSet, TICK};

pub const NODES: &str = include_str!("../../../../tests/fuzz/seeds/nodes_conf/four-nodes");
const HOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

pub fn id(node: u8) -> NodeId {
    NodeId::parse(&[b'0' + node; 40]).unwrap()
}

pub fn load(node: u8) -> Cluster {
    let place = format!("@1730{node} ");
    Cluster::load(
        NODES.replace("myself,", "").replace(&place, &format!("{place}myself,")).as_bytes(),
        1,
        Now::default(),
    )
    .unwrap()
}

/// A message of a node that knows only what the file says.
pub fn from(node: u8, body: Body<'static>) -> Message<'static> {
    load(node).message(body)
}

pub fn ping(node: u8) -> Message<'static> {
    from(node, Body::Ping(Gossip::default()))
}

pub struct Trial {
    pub cluster: Cluster,
    pub now: Now,
    /// Nodes that answer no PING.
    pub silent: Vec<u8>,
    pub is_disk_full: bool,
    /// All that the node has sent.
    sent: Vec<Vec<u8>>,
    config: Config,
    offset: u64,
    /// Changes what the others say in their PONG.
    edit_pong: fn(&mut Header),
}

impl Trial {
    /// The node has run for three seconds. Its node timeout is two.
    pub fn new(node: u8) -> Trial {
        Trial::started(node, 100, |_| {})
    }

    /// Like [`Trial::new`], for a node that has started without data.
    pub fn empty(node: u8, edit_pong: fn(&mut Header)) -> Trial {
        Trial::started(node, 0, edit_pong)
    }

    fn started(node: u8, offset: u64, edit_pong: fn(&mut Header)) -> Trial {
        let mut config = Config::default();
        config.cluster.node_timeout_ms = 2000;
        let mut trial = Trial {
            cluster: load(node),
            now: Now::default(),
            silent: Vec::new(),
            is_disk_full: false,
            sent: Vec::new(),
            config,
            offset,
            edit_pong,
        };
        trial.input(|cluster| cluster.start(&SlotSet::default()));
        trial.tick(30);
        trial
    }

    pub fn tick(&mut self, ticks: usize) {
        for _ in 0..ticks {
            self.now.mono = self.now.mono + TICK;
            self.input(Cluster::tick);
        }
    }

    pub fn receive(&mut self, message: &Message<'_>) {
        self.input(|cluster| {
            let link = cluster.accepted(HOST, HOST);
            cluster.received(link, &message.to_bytes());
        });
    }

    pub fn sent(&self) -> impl DoubleEndedIterator<Item = Message<'_>> {
        self.sent.iter().map(|bytes| Message::parse(bytes).unwrap())
    }

    pub fn input(&mut self, input: impl FnOnce(&mut Cluster)) {
        let linked_at = self.cluster.my_primary().map(|_| self.now.mono);
        self.cluster.observe(
            &self.config,
            Local { offset: Some(self.offset), linked_at, ..Local::default() },
            self.now,
        );
        input(&mut self.cluster);
        self.cluster.conclude();
        self.cluster.take_effects().into_iter().for_each(|effect| self.carry_out(effect));
    }

    fn carry_out(&mut self, effect: Effect) {
        match effect {
            Effect::Open(link, ..) => self.input(|cluster| cluster.opened(link, HOST, HOST)),
            Effect::Save(_) if self.is_disk_full => self.input(|cluster| cluster.saved(Err("full".into()))),
            Effect::Save(_) => self.input(|cluster| cluster.saved(Ok(()))),
            Effect::Attend(link) => while self.deliver(link).is_some() {},
        }
    }

    fn deliver(&mut self, number: LinkId) -> Option<()> {
        let link = self.cluster.links.get_mut(&number)?;
        let (bytes, node) = (link.unsent()?.to_vec(), link.member?.as_bytes()[0] - b'0');
        link.note_sent(bytes.len());
        if matches!(Message::parse(&bytes)?.body, Body::Ping(_))
            && (1..=4).contains(&node)
            && !self.silent.contains(&node)
        {
            let mut pong = from(node, Body::Pong(Gossip::default()));
            (self.edit_pong)(&mut pong.header);
            self.input(|cluster| _ = cluster.received(number, &pong.to_bytes()));
        }
        self.sent.push(bytes);
        Some(())
    }
}
