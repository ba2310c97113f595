//! Servers of several groups, many on one machine. They keep nothing on disk.

use std::net::SocketAddr;
use std::rc::{Rc, Weak};

use seawall_config::Config;
use seawall_engine::Engine;
use seawall_runtime::Runtime;

use crate::bugs::Bug;
use crate::deployment::{address as machine_address, config_of};
use crate::environment::{NodeId, Status};
use crate::runtime::SimRuntime;
use crate::server::Process;
use crate::simulation::Simulation;

/// The number of a server in its fleet.
#[doc(hidden)]
pub type Place = usize;

/// A server, by its place: a machine and a port on it.
#[doc(hidden)]
pub struct Server {
    pub machine: usize,
    pub port: u16,
    /// The group to which it belongs.
    pub group: usize,
    /// The server that it follows when it starts.
    pub follows: Option<Place>,
    process: Process,
}

/// A handle on all servers. Cheap to clone.
#[derive(Clone)]
#[doc(hidden)]
pub struct Fleet {
    sim: Simulation,
    machines: Vec<NodeId>,
    pub servers: Rc<Vec<Server>>,
}

/// What is seen of a server.
#[derive(Clone, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub struct Role {
    /// The address of the primary that it follows, as it names it. `None` if it is a primary.
    pub follows: Option<(String, u16)>,
    /// Whether its link to that primary is up.
    pub is_linked: bool,
    /// A fingerprint of its data; 0 without data.
    pub data: u64,
}

impl Server {
    /// A server at a port of a machine.
    pub fn new(machine: usize, port: u16, group: usize, follows: Option<Place>) -> Server {
        Server { machine, port, group, follows, process: Process::default() }
    }

    /// Its address.
    pub fn address(&self) -> SocketAddr {
        SocketAddr::new(machine_address(self.machine).ip(), self.port)
    }
}

impl Fleet {
    /// Starts these servers, each on its machine.
    pub fn start(sim: &Simulation, bug: Option<Bug>, servers: Vec<Server>) -> Fleet {
        let count = servers.iter().map(|server| server.machine + 1).max().unwrap_or(0);
        crate::flex::choose_port(&Vec::from_iter(servers.iter().map(|server| server.port)));
        let servers = Rc::new(servers);
        let add = |machine: usize| {
            let all = Rc::downgrade(&servers);
            let ip = machine_address(machine).ip();
            sim.add_node(&format!("machine-{machine}"), ip, move || serve(all.clone(), machine, bug))
        };
        Fleet { sim: sim.clone(), machines: (0..count).map(add).collect(), servers: servers.clone() }
    }

    /// The machine of a server.
    pub fn machine(&self, place: Place) -> NodeId {
        self.machines[self.servers[place].machine]
    }

    /// The places of a group's servers.
    pub fn of_group(&self, group: usize) -> Vec<Place> {
        (0..self.servers.len()).filter(|place| self.servers[*place].group == group).collect()
    }

    /// The server at this address.
    pub fn at(&self, host: &str, port: u16) -> Option<Place> {
        self.servers.iter().position(|server| {
            let address = server.address();
            address.port() == port && address.ip().to_string() == host
        })
    }

    /// The present state of a server. `None` if it does not run.
    pub fn look(&self, place: Place) -> Option<Role> {
        let is_up = self.sim.status(self.machine(place)) == Status::Running;
        is_up.then(|| self.servers[place].process.inspect(look)).flatten()
    }
}

fn look(engine: &Engine) -> Role {
    let upstream = engine.replication.upstream.as_ref();
    Role {
        follows: upstream.map(|upstream| (upstream.host.clone(), upstream.port)),
        is_linked: upstream.is_some_and(|upstream| upstream.link == seawall_ha::replication::Link::Connected),
        data: if engine.keyspace.is_empty() { 0 } else { engine.keyspace.fingerprint() },
    }
}

/// Runs the servers of a machine until that ends.
async fn serve(all: Weak<Vec<Server>>, machine: usize, bug: Option<Bug>) {
    let servers = all.upgrade().expect("the fleet lives as long as the world");
    for server in servers.iter().filter(|server| server.machine == machine) {
        let port = server.port;
        let mut text = format!("port {port}\ndbfilename {port}.rdb\nsave \"\"\nrepl-diskless-sync-delay 0\n");
        if let Some(primary) = server.follows.map(|primary| servers[primary].address()) {
            text += &format!("replicaof {} {}\n", primary.ip(), primary.port());
        }
        let (process, config) = (server.process.clone(), config_of(Config::default(), text.as_bytes()));
        SimRuntime::spawn(async move {
            process.run(bug, config, |_| ()).await;
        });
    }
    drop(servers);
    std::future::pending().await
}
