//! New nodes meet the first one, and half of them become replicas. They are overloaded: each message takes a tick.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use seawall_base::time::{Now, UnixTime};
use seawall_config::Config;

use crate::cluster::{Address, BUS_PORT_OFFSET, Cluster, Effect, LinkId, Local, SlotSet, TICK};

const NODES: usize = 100;
const SHARDS: usize = NODES / 2;
const HOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

/// A node, and one of its links.
type End = (usize, LinkId);

/// The port of a node is one more than its number.
#[derive(Default)]
struct Network {
    nodes: Vec<Cluster>,
    other_ends: BTreeMap<End, End>,
    in_flight: Vec<(End, Vec<u8>)>,
    config: Config,
    now: Now,
    saves: usize,
}

impl Network {
    fn add_node(&mut self) {
        let node = self.nodes.len();
        self.nodes.push(Cluster::new(node as u64, self.now));
        self.input(node, |cluster| {
            cluster.start(&SlotSet::default());
            cluster.note_epoch(node as u64 + 1);
            cluster.set_config_epoch(cluster.id, node as u64 + 1);
            cluster.add_slots((node < SHARDS).then_some(node as u16).into_iter()).unwrap();
            cluster.ticks += node as u64;
        });
    }

    fn input<T>(&mut self, node: usize, input: impl FnOnce(&mut Cluster) -> T) -> T {
        let cluster = &mut self.nodes[node];
        self.config.port = node as u16 + 1;
        cluster.observe(
            &self.config,
            Local { offset: Some(0), free_clients: 10_000, ..Local::default() },
            self.now,
        );
        let result = input(cluster);
        cluster.conclude();
        result
    }

    fn carry_out(&mut self, node: usize, effect: Effect) {
        match effect {
            Effect::Open(link, _, port) => {
                self.connect((node, link), usize::from(port - BUS_PORT_OFFSET - 1))
            }
            Effect::Attend(link) => while self.send((node, link)).is_some() {},
            Effect::Save(_) => {
                self.saves += 1;
                self.input(node, |cluster| cluster.saved(Ok(())));
            }
        }
    }

    fn connect(&mut self, from: End, node: usize) {
        let to = (node, self.input(node, |cluster| cluster.accepted(HOST, HOST)));
        self.other_ends.extend([(from, to), (to, from)]);
        self.input(from.0, |cluster| cluster.opened(from.1, HOST, HOST));
    }

    fn send(&mut self, from: End) -> Option<()> {
        let link = self.nodes[from.0].links.get_mut(&from.1)?;
        let bytes = link.unsent()?.to_vec();
        link.note_sent(bytes.len());
        self.in_flight.push((self.other_ends[&from], bytes));
        Some(())
    }

    fn tick(&mut self) {
        self.now =
            Now { mono: self.now.mono + TICK, wall: UnixTime(self.now.wall.0 + TICK.as_micros() as i64) };
        for ((node, link), bytes) in std::mem::take(&mut self.in_flight) {
            self.input(node, |cluster| _ = cluster.received(link, &bytes));
        }
        for node in 0..self.nodes.len() {
            self.input(node, Cluster::tick);
            self.nodes[node].take_effects().into_iter().for_each(|effect| self.carry_out(node, effect));
        }
    }

    fn run_until(&mut self, what: &str, holds: impl Fn(&Cluster) -> bool) {
        let deadline = self.now.mono + 40 * TICK;
        while !self.nodes.iter().all(&holds) {
            assert!(self.now.mono < deadline, "{what}");
            self.tick();
        }
    }

    fn messages(&self) -> usize {
        self.nodes.iter().flat_map(|node| node.report.sent).sum::<u64>() as usize
    }
}

#[test]
#[ignore = "slow: ci/test tests"]
fn forming_takes_a_few_messages_for_each_link_and_a_few_saves_for_each_node() {
    let mut network = Network::default();
    (0..NODES).for_each(|_| network.add_node());
    let first = Address { host: HOST.to_string(), ..network.nodes[0].myself().address };
    (1..NODES).for_each(|node| network.input(node, |cluster| cluster.meet(first.clone())));
    network.run_until("all know all", |it| it.members.len() == NODES && it.members.census().voters == SHARDS);
    for node in 0..SHARDS {
        let primary = network.nodes[node].id;
        network.input(SHARDS + node, |cluster| cluster.follow(primary, false));
    }
    network.run_until("all know the replicas", |it| {
        it.members().filter_map(|it| it.primary()).count() == SHARDS
    });
    let (messages, saves) = (network.messages(), network.saves);
    assert!(messages < 4 * NODES * NODES && saves < 10 * NODES, "{messages} messages, {saves} saves");
    network.add_node();
    network.input(NODES, |cluster| cluster.meet(first));
    network.run_until("all know one more", |it| it.members.len() == NODES + 1);
}
