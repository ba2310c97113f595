//! What can mislead a tool about whose data it takes. A run has one hazard beside its fault.

use std::io;
use std::net::SocketAddr;

use clap::ValueEnum;
use seawall_random::Seeds;

use super::Tool;
use super::balancer::Balancer;
use super::data::{self, Data, Entry};
use super::workstation::Workstation;
use crate::deployment::{PORT, Process};
use crate::network::{Machine, MachineId, address, at};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Hazard {
    /// The tool is given the address at which a client begins.
    #[default]
    Plain,
    /// It is given a balancer over all nodes.
    Balancer,
    /// It is given a balancer over all servers, and can reach nothing else.
    Hidden,
    /// On its machine, an unrelated server has the address of a node.
    Unrelated,
    /// It is given a replica that has another value at an equal offset.
    Diverged,
    /// It is given a replica that was stopped until just before.
    Away,
}

impl Hazard {
    pub fn name(self) -> String {
        self.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
    }
}

/// A hazard that is in place.
#[derive(Default)]
pub struct Setup {
    /// The addresses that the tool gets in place of the usual ones: of the deployment, and of the workstation's server.
    pub theirs: Option<SocketAddr>,
    pub own: Option<SocketAddr>,
    /// A machine without a network, on which the tool runs.
    pub isolated: Option<Machine>,
    /// The node to start just before the tool.
    pub away: Option<MachineId>,
    /// The entry that a replica has overwritten.
    pub overwritten: Option<Entry>,
    balancers: Vec<Balancer>,
    unrelated: Option<(Process, SocketAddr, Data)>,
}

impl Setup {
    /// `usual` is the address at which a client would begin.
    pub fn of(hazard: Hazard, tool: Tool, station: &Workstation, usual: SocketAddr) -> io::Result<Setup> {
        let mut setup = Setup::default();
        match hazard {
            Hazard::Plain => {}
            Hazard::Balancer => {
                setup.theirs = Some(setup.balance(station, all_nodes(station, usual.port()))?)
            }
            Hazard::Hidden => setup.isolate(station)?,
            Hazard::Unrelated => setup.start_unrelated(station, tool, usual.port())?,
            Hazard::Diverged => setup.overwrite(station).map_err(io::Error::other)?,
            Hazard::Away => setup.stop_replica(station).map_err(io::Error::other)?,
        }
        Ok(setup)
    }

    pub fn is_unrelated_written(&self, station: &Workstation) -> io::Result<bool> {
        let Some((_, server, before)) = &self.unrelated else { return Ok(false) };
        Ok(station.machine().inside(|| data::read(*server))?? != *before)
    }

    fn balance(&mut self, station: &Workstation, servers: Vec<SocketAddr>) -> io::Result<SocketAddr> {
        let near = self.isolated.as_ref().unwrap_or(station.machine());
        let balancer = Balancer::start(near, station.machine(), servers, station.plan.seed)?;
        let address = balancer.address;
        self.balancers.push(balancer);
        Ok(address)
    }

    fn isolate(&mut self, station: &Workstation) -> io::Result<()> {
        self.isolated = Some(Machine::make(station.machine().id)?.0);
        self.theirs = Some(self.balance(station, all_nodes(station, PORT))?);
        self.own = Some(self.balance(station, vec![station.server_address()])?);
        Ok(())
    }

    /// As a target the server is empty, since a tool would otherwise refuse it for its keys.
    fn start_unrelated(&mut self, station: &Workstation, tool: Tool, port: u16) -> io::Result<()> {
        let named = self.name_replica(station, port).map_err(io::Error::other)?;
        let others = Vec::from_iter(running(station).filter(|node| *node != named));
        let hidden = Seeds(station.plan.seed).stream("unrelated", 0).pick(&others);
        station.machine().claim(address(hidden))?;
        let (process, server) = (station.start_at("unrelated", at(hidden, PORT))?, at(hidden, PORT));
        if !tool.writes_deployment() {
            station.machine().inside(|| data::ask(server, &["SET", "unrelated", "1"]))??;
        }
        self.unrelated = Some((process, server, station.machine().inside(|| data::read(server))??));
        Ok(())
    }

    fn overwrite(&mut self, station: &Workstation) -> Result<(), String> {
        let (replica, nodes) = (self.name_replica(station, PORT)?, &station.deployment.nodes);
        let (key, _) =
            self.overwritten.insert(data::first_keys(station.plan.seed).pop_first().ok_or("no keys")?);
        nodes.order(replica, &["CONFIG", "SET", "replica-read-only", "no"])?;
        nodes.order(replica, &["SET", key, "other"])?;
        nodes.order(replica, &["CONFIG", "SET", "replica-read-only", "yes"])
    }

    fn stop_replica(&mut self, station: &Workstation) -> Result<(), String> {
        let replica = self.name_replica(station, PORT)?;
        station.deployment.nodes.end(*self.away.insert(replica), Process::end)
    }

    fn name_replica(&mut self, station: &Workstation, port: u16) -> Result<MachineId, String> {
        let primaries = station.deployment.primaries();
        let replica =
            running(station).find(|node| !primaries.contains(node)).ok_or("the hazard needs a replica")?;
        self.theirs = Some(at(replica, port));
        Ok(replica)
    }
}

fn running(station: &Workstation) -> impl Iterator<Item = MachineId> {
    (0..station.plan.nodes).filter(|node| station.deployment.topology.runs_server(*node))
}

fn all_nodes(station: &Workstation, port: u16) -> Vec<SocketAddr> {
    (0..station.plan.nodes).map(|node| at(node, port)).collect()
}
