//! Plays a transcript with a `topology` line. Its clients run on the scenario's machine, which no fault strikes.

use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_transcript::{SIMULATOR, Servers, Socket, Variables};

use super::commands::Commands;
use super::layout::{Kind, Layout, Member};
use super::socket::{ARRIVAL_MAX, Stream};
use super::{Transcript, check_replies};
use crate::NodeId;
use crate::bugs::Bug;
use crate::cluster::{self, Nodes};
use crate::deployment::{self, Deployment};
use crate::environment::Life;
use crate::faults::Persistence;
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::sentinels::{self, CONFIG_FILE, Sentinels};
use crate::simulation::Simulation;
use crate::topology::{Cluster, Group, Independent, Regions, Replicated, Sentinel, Topology};
use crate::world::World;

pub(super) async fn play(
    sim: Simulation,
    bug: Option<Bug>,
    transcript: &Transcript,
    layout: &Arc<Layout>,
) -> Result<(), String> {
    let commands = start(&sim, bug, layout).await?;
    let replies = check_replies(transcript, &Deployed(commands.clone())).await;
    judge(&commands, replies.and_then(|()| commands.check_aimed_faults()))
}

/// Starts a deployment, and waits until it is in order with `n0` as a primary, or the first server of each region.
pub(super) async fn start(
    sim: &Simulation,
    bug: Option<Bug>,
    layout: &Arc<Layout>,
) -> Result<Rc<Commands>, String> {
    let deployment = start_servers(sim, bug, layout);
    let sentinels = start_sentinels(sim, bug, layout);
    deployment.ids().into_iter().chain(sentinels.ids()).for_each(|machine| sim.spare_hiccups(machine));
    let run = Run::new(topology_of(&deployment, &sentinels, layout), Persistence::None);
    let commands = Rc::new(Commands::new(&run, sentinels, layout.clone()));
    run.shared.onlooker.exempt(&layout.exempt);
    run.topology.form().await?;
    commands.await_order().await?;
    if layout.kind == Kind::Group {
        for first in (0..layout.members).step_by(layout.region_size()) {
            commands.lead(&format!("n{first}")).await?;
        }
    }
    commands.await_loaded().await.map(|()| commands)
}

/// A broken invariant comes before the outcome. A failure gets the state of all servers.
pub(super) fn judge(commands: &Commands, outcome: Result<(), String>) -> Result<(), String> {
    let Commands { run, layout, .. } = commands;
    let outcome = run.shared.onlooker.broken().filter(|_| layout.has_invariants).map_or(outcome, Err);
    outcome.map_err(|why| {
        format!("{}\n{}{}", why.trim_end(), run.deployment.describe_all(), run.topology.describe())
    })
}

fn start_servers(sim: &Simulation, bug: Option<Bug>, layout: &Layout) -> Deployment {
    let has_replicas = matches!(layout.kind, Kind::Replicated | Kind::Sentinel { .. });
    let first = |node: usize| node - node % layout.region_size();
    let follows = |node| (has_replicas && node < layout.members && node != first(node)).then(|| first(node));
    let nodes: Vec<_> =
        (0..).zip(&layout.servers).map(|(node, text)| (text.clone(), follows(node))).collect();
    let deployment = Deployment::start_with_files(sim, bug, &nodes);
    (layout.members..nodes.len()).for_each(|spare| deployment.set_member(spare, false));
    deployment
}

fn start_sentinels(sim: &Simulation, bug: Option<Bug>, layout: &Layout) -> Sentinels {
    let first = layout.sentinels.first().map_or("", String::as_str);
    let sentinels = Sentinels::start_with_file(sim, bug, 0..layout.sentinels.len(), first);
    for (machine, text) in sentinels.ids().into_iter().zip(&layout.sentinels) {
        sim.write_file(machine, CONFIG_FILE.as_ref(), text.as_bytes()).expect("the disk is sound");
    }
    sentinels
}

fn topology_of(deployment: &Deployment, sentinels: &Sentinels, layout: &Layout) -> Rc<dyn Topology> {
    if let Some(regions) = &layout.regions {
        return Rc::new(Regions::new(deployment, sentinels.clone(), regions, layout.timeout));
    }
    match layout.kind {
        Kind::Servers => Rc::new(Independent::new(deployment)),
        Kind::Group => Rc::new(Group::new(deployment, Vec::new())),
        Kind::Replicated => Rc::new(Replicated::new(deployment)),
        Kind::Sentinel { .. } => Rc::new(Sentinel::new(deployment, sentinels.clone(), layout.timeout)),
        Kind::Cluster { shards } => {
            let layout = cluster::Layout { shards, nodes: deployment.len(), timeout: layout.timeout };
            Rc::new(Cluster::new(Nodes { deployment: deployment.clone(), layout }))
        }
    }
}

pub(super) struct Deployed(pub Rc<Commands>);

impl Deployed {
    /// In a group, `s1` is the port on which `n1` answers as a sentinel, and `primary` the member that has served last.
    fn address_of(&self, client: &str) -> Result<(SocketAddr, NodeId), String> {
        let (run, is_group) = (&self.0.run, self.0.layout.kind == Kind::Group);
        if is_group && client.starts_with("primary") {
            return Ok((
                deployment::address(run.shared.primary.get()),
                run.machine(run.shared.primary.get()),
            ));
        }
        if let Some(rest) = client.strip_prefix('s').filter(|_| is_group) {
            let (address, machine) = self.address_of(&format!("n{rest}"))?;
            return Ok((SocketAddr::new(address.ip(), sentinels::address(0).port()), machine));
        }
        Ok(match self.0.find(client)? {
            (Member::Server(number), machine) => (deployment::address(number), machine),
            (Member::Sentinel(number), machine) => (sentinels::address(number), machine),
        })
    }
}

impl Servers for Deployed {
    type Socket = ClientSocket;

    const PATIENCE: Duration = super::commands::PATIENCE;

    fn variables(&self) -> Variables {
        self.0.layout.variables()
    }

    async fn connect(&self, client: &str) -> io::Result<ClientSocket> {
        if client == SIMULATOR {
            return Ok(ClientSocket::Simulator { commands: self.0.clone(), replies: Vec::new() });
        }
        let (address, machine) = self.address_of(client).map_err(io::Error::other)?;
        Ok(ClientSocket::Server(Link::open(machine, address).await?))
    }

    async fn sleep(&self, lasting: Duration) {
        SimRuntime::sleep(lasting).await;
    }

    async fn let_request_arrive(&self) {
        SimRuntime::sleep(ARRIVAL_MAX).await;
    }

    fn now(&self) -> Duration {
        self.0.run.now()
    }
}

pub(super) enum ClientSocket {
    Simulator { commands: Rc<Commands>, replies: Vec<u8> },
    Server(Link),
}

/// A connection to one process of a machine.
pub(super) struct Link {
    stream: Stream,
    address: SocketAddr,
    machine: NodeId,
    process: Life,
}

impl Link {
    async fn open(machine: NodeId, address: SocketAddr) -> io::Result<Link> {
        let stream = Stream::open(address).await?;
        Ok(Link { stream, address, machine, process: World::current().life_of(machine) })
    }

    /// A client that sends to a server which has restarted connects again, as libraries do.
    async fn send(&mut self, bytes: &[u8]) {
        let has_restarted = World::current().life_of(self.machine) != self.process;
        if has_restarted && let Ok(link) = Link::open(self.machine, self.address).await {
            *self = link;
        }
        self.stream.send(bytes).await;
    }
}

impl Socket for ClientSocket {
    async fn send(&mut self, bytes: &[u8]) {
        match self {
            _ if bytes.is_empty() => {}
            ClientSocket::Simulator { commands, replies } => replies.extend(commands.answer(bytes).await),
            ClientSocket::Server(link) => link.send(bytes).await,
        }
    }

    async fn read(&mut self, buffer: &mut [u8], patience: Duration) -> io::Result<usize> {
        match self {
            ClientSocket::Simulator { replies, .. } if replies.is_empty() => {
                Err(io::ErrorKind::TimedOut.into())
            }
            ClientSocket::Simulator { replies, .. } => {
                let length = replies.len().min(buffer.len());
                buffer[..length].copy_from_slice(replies.drain(..length).as_slice());
                Ok(length)
            }
            ClientSocket::Server(link) => link.stream.read(buffer, patience).await,
        }
    }
}
