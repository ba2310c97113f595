//! Starts the nodes of a plan, adds more later, and introduces them to each other.

use std::io;
use std::thread;
use std::time::{Duration, Instant};

use super::addresses::Port;
use super::child::log_tail;
use super::links::{Links, reason};
use super::nodes::Nodes;
use super::observation::Role;
use super::plan::{NODES_MAX, NodeId, Plan, Topology};
use super::view::{State, View};
use crate::prompt::Interrupt;

/// For all steps together. It is enough for a busy machine.
const FORMING_MAX: Duration = Duration::from_secs(90);
const RETRY: Duration = Duration::from_millis(20);
const LOG_LINES: usize = 8;

pub struct Forming<'a> {
    nodes: &'a mut Nodes,
    links: Links,
    interrupt: &'a Interrupt,
    began: Instant,
}

impl<'a> Forming<'a> {
    pub fn new(nodes: &'a mut Nodes, interrupt: &'a Interrupt) -> Forming<'a> {
        Forming { links: Links::new(nodes.settings.addresses), nodes, interrupt, began: Instant::now() }
    }

    pub fn start(&mut self, plan: &Plan) -> Result<(), String> {
        let servers: Vec<NodeId> = plan.servers().collect();
        for id in plan.servers() {
            let known = Vec::from_iter(plan.servers().filter(|it| plan.group_of(*it) == plan.group_of(id)));
            self.nodes.create(id, plan.first_primary_of(id), &known)?;
            self.nodes.view.lock().node(id).group = plan.group_of(id);
        }
        match plan.topology {
            Topology::Sentinel => self.start_sentinels(plan, &servers),
            Topology::Cluster => self.form_cluster(plan, &servers),
            Topology::Group if self.nodes.settings.has_sidecar() => self.nodes.start_sidecar(&servers),
            Topology::StrongCluster => self.form_strong_cluster(&servers[..plan.shards.into()]),
            _ => Ok(()),
        }
    }

    /// They start last, so that their first look at the replicas finds them in sync.
    fn start_sentinels(&mut self, plan: &Plan, servers: &[NodeId]) -> Result<(), String> {
        self.repeat("the replicas", |forming| {
            let view = forming.nodes.view.lock();
            let late =
                view.select(|_, it| it.observation.role == Role::Unknown || it.observation.trouble.is_some());
            late.first().map_or(Ok(()), |id| Err(format!("{id} is not ready")))
        })?;
        let all: Vec<NodeId> = servers.iter().copied().chain(plan.sentinels()).collect();
        plan.sentinels().try_for_each(|id| self.nodes.create(id, Some(NodeId::FIRST), &all))
    }

    fn form_cluster(&mut self, plan: &Plan, servers: &[NodeId]) -> Result<(), String> {
        for (id, slots) in servers.iter().zip(plan.slots()) {
            self.tell(*id, &["CLUSTER", "SET-CONFIG-EPOCH", &id.0.to_string()])?;
            self.tell(
                *id,
                &["CLUSTER", "ADDSLOTSRANGE", &slots.start().to_string(), &slots.end().to_string()],
            )?;
        }
        servers.iter().enumerate().try_for_each(|(at, id)| self.meet(*id, &servers[..at]))?;
        let mut replicas = servers.iter().filter_map(|id| Some((*id, plan.first_primary_of(*id)?)));
        replicas.try_for_each(|(id, primary)| self.replicate(id, primary))
    }

    fn form_strong_cluster(&mut self, members: &[NodeId]) -> Result<(), String> {
        let addresses = Vec::from_iter(
            members.iter().map(|id| self.links.addresses.public(*id, Port::Client).to_string()),
        );
        self.repeat("the shards", |_| Ok(crate::cluster::form(&addresses)?))
    }

    /// Gossip would need only one MEET, and some seconds.
    fn meet(&mut self, id: NodeId, others: &[NodeId]) -> Result<(), String> {
        others.iter().try_for_each(|other| {
            let address = self.links.addresses.public(*other, Port::Client);
            self.tell(id, &["CLUSTER", "MEET", &address.ip().to_string(), &address.port().to_string()])
        })
    }

    fn replicate(&mut self, id: NodeId, primary: NodeId) -> Result<(), String> {
        let name = self
            .repeat(&primary.to_string(), |it| failure(it.links.ask_text(primary, &["CLUSTER", "MYID"])))?;
        self.tell(id, &["CLUSTER", "REPLICATE", &name])
    }

    /// Adds a sentinel, or a replica of the primary that has the fewest.
    pub fn add(&mut self, is_sentinel: bool) -> Result<NodeId, String> {
        let view = self.nodes.view.lock().clone();
        let (id, primary) = (next_id(&view, is_sentinel)?, primary_for_new_node(&view)?);
        let group = view.nodes[&primary].group;
        let others = view.select(|_, it| it.group == group);
        self.nodes.create(id, Some(primary), &[&others[..], &[id]].concat())?;
        self.nodes.view.lock().node(id).group = group;
        match view.topology {
            Topology::Cluster => self.meet(id, &others).and_then(|()| self.replicate(id, primary))?,
            Topology::Group | Topology::StrongCluster => self.tell(id, &["GROUP", "JOIN"])?,
            _ => {}
        }
        Ok(id)
    }

    /// Repeats a command until the node accepts it. It may be starting, or not know another node yet.
    fn tell(&mut self, id: NodeId, words: &[&str]) -> Result<(), String> {
        self.repeat(&format!("{id} to accept {}", words.join(" ")), |forming| {
            let patience = &mut |waited| waited < FORMING_MAX && !forming.interrupt.is_raised();
            let reply = failure(forming.links.ask_at((id, Port::Client), words, patience))?;
            reply.as_error().map_or(Ok(()), |text| Err(String::from_utf8_lossy(text).into_owned()))
        })
    }

    /// Repeats an attempt until it succeeds. It gives up if a node ends.
    pub fn repeat<T>(
        &mut self,
        what: &str,
        mut attempt: impl FnMut(&mut Self) -> Result<T, String>,
    ) -> Result<T, String> {
        loop {
            match attempt(self) {
                Ok(done) => return Ok(done),
                Err(_) if self.interrupt.is_raised() => return Err("Interrupted.".into()),
                Err(why) if self.began.elapsed() > FORMING_MAX => {
                    return Err(format!("Gave up waiting for {what}: {why}"));
                }
                Err(_) => thread::sleep(RETRY),
            }
            self.require_all_running()?;
        }
    }

    fn require_all_running(&mut self) -> Result<(), String> {
        let node = self.nodes.take_ended().into_iter().next();
        let ended = node.or_else(|| Some((NodeId::SIDECAR, self.nodes.take_ended_sidecar()?)));
        let Some((id, status)) = ended else { return Ok(()) };
        // The thread that copies the log may not have its last lines yet.
        thread::sleep(RETRY * 10);
        let log = log_tail(&self.nodes.directory(id), LOG_LINES).unwrap_or_default();
        Err(format!("{id} has ended ({status}). The end of its log:\n{}", log.join("\n")))
    }
}

fn failure<T>(result: io::Result<T>) -> Result<T, String> {
    result.map_err(|e| reason(&e))
}

fn next_id(view: &View, is_sentinel: bool) -> Result<NodeId, String> {
    let number = view.select(|id, _| id.is_sentinel() == is_sentinel).len() as u8 + 1;
    match is_sentinel {
        _ if view.topology == Topology::Regions => {
            Err("In the playground, a region is one server. --regions N starts more regions.".into())
        }
        _ if number > NODES_MAX => Err(format!("A playground has at most {NODES_MAX} of them.")),
        true if view.topology != Topology::Sentinel => {
            Err("Only `seawall playground sentinel` has sentinels.".into())
        }
        true => Ok(NodeId::sentinel(number)),
        false => Ok(NodeId(number)),
    }
}

fn primary_for_new_node(view: &View) -> Result<NodeId, String> {
    let usable = view.select(|_, node| node.state == State::Running && node.side == 0);
    let primaries = view.primaries().into_iter().filter(|primary| usable.contains(primary));
    let replicas = |primary: &NodeId| usable.iter().filter(|id| view.follows(**id, *primary)).count();
    primaries.min_by_key(replicas).ok_or("A new node needs a primary that runs, and is not cut off.".into())
}
