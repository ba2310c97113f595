//! The state machine of Cluster with links that open at once, and a disk that never fails.

use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use seawall::cluster::{Cluster, Effect, Local, SlotSet};
use seawall::config::Config;
use seawall::runtime::Now;

const HOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

thread_local!(static CONFIG: Config = Config::default());

pub struct Node {
    cluster: Cluster,
    now: Now,
}

impl Node {
    pub fn load(text: &[u8]) -> Option<Node> {
        let mut node = Node { cluster: Cluster::load(text, 1, Now::default()).ok()?, now: Now::default() };
        node.input(|cluster| cluster.start(&SlotSet::default()));
        node.input(Cluster::tick);
        Some(node)
    }

    /// A PONG arrives on the link to its sender, if there is one. Other messages arrive on a new link.
    #[allow(dead_code, reason = "one of two targets uses it")]
    pub fn receive(&mut self, bytes: &[u8]) {
        let is_answer_of = |id: &[u8]| bytes[13] == 1 && id == &bytes[40..80];
        let mut opened = self.cluster.links.iter().filter(|(_, link)| link.dialled.is_some());
        let link = opened
            .find(|(_, link)| link.member.is_some_and(|id| is_answer_of(id.as_bytes())))
            .map(|(id, _)| *id);
        self.input(|cluster| {
            let link = link.unwrap_or_else(|| cluster.accepted(HOST, HOST));
            cluster.received(link, bytes);
            cluster.tick();
        });
    }

    pub fn finish(mut self) {
        self.now.mono = self.now.mono + Duration::from_secs(20);
        self.input(Cluster::tick);
        let owned = self.cluster.members().fold(SlotSet::default(), |all, member| all.or(&member.slots));
        assert_eq!(owned.len(), self.cluster.members().map(|member| member.slots.len()).sum::<usize>());
        Cluster::load(self.cluster.nodes_conf().as_bytes(), 1, self.now)
            .expect("a node can read its own file");
    }

    fn input(&mut self, input: impl FnOnce(&mut Cluster)) {
        self.now.mono = self.now.mono + Duration::from_secs(1);
        let local = Local { offset: Some(1), linked_at: Some(self.now.mono), ..Local::default() };
        CONFIG.with(|config| self.cluster.observe(config, local, self.now));
        input(&mut self.cluster);
        self.cluster.conclude();
        for effect in self.cluster.take_effects() {
            match effect {
                Effect::Open(link, ..) => self.cluster.opened(link, HOST, HOST),
                Effect::Save(_) => self.cluster.saved(Ok(())),
                Effect::Attend(_) => {}
            }
        }
    }
}
