//! The servers of a topology together: their start, their clocks, and the reset between two tests.

use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::time::Duration;

use super::directory::Directory;
use super::forming::Forming;
use super::leftovers::{self, Leftovers, releases};
use super::plan::{PRIMARY_NAME, Plan, Topology};
use super::server::Server;

/// Another process can take a free port before the server does. Then the start is tried again with other ports.
const STARTS_MAX: usize = 5;
/// If clients still wait after they were released this often, a reset starts new processes.
const RELEASES_MAX: usize = 100;
const WHAT_THE_TOOL_NEEDS: &str =
    "--set must not rename administrative commands, and can give a password only with requirepass.";
const REPLICAS_TIMEOUT_MS: &str = "5000";
/// Each reset ends with these, and so does each start. The last also shows whether a test has reset the statistics.
const LAST_REQUESTS: [&[&str]; 7] = [
    &["SLOWLOG", "RESET"],
    &["COMMANDLOG", "RESET", "large-request"],
    &["COMMANDLOG", "RESET", "large-reply"],
    &["LATENCY", "RESET"],
    &["ACL", "LOG", "RESET"],
    &["CONFIG", "RESETSTAT"],
    &["DEBUG", "CLOCK", "RESET"],
];

pub struct Deployment {
    plan: Plan,
    /// The port that the user has chosen for the first server.
    fixed_port: Option<u16>,
    ports: Vec<u16>,
    /// In the order of [`Topology::servers`]. They end before the directory is removed, since this field comes first.
    servers: Vec<Server>,
    sentinels: Vec<Sentinel>,
    directory: Directory,
    /// How often the tool has sent DEBUG to each server since it reset their statistics.
    debug_calls: u64,
}

struct Sentinel {
    server: Server,
    /// Its file when it was ready. It writes each change of its settings there, and each failover.
    first_config: String,
}

impl Deployment {
    pub fn start(plan: Plan, fixed_port: Option<u16>) -> Result<Deployment, String> {
        let (ports, servers, sentinels) = Default::default();
        let directory = Directory::new()?;
        let mut deployment =
            Deployment { plan, fixed_port, ports, servers, sentinels, directory, debug_calls: 0 };
        deployment.restart().map(|()| deployment)
    }

    pub fn url(&self) -> String {
        self.plan.url(&self.ports)
    }

    pub fn variables(&self) -> Vec<(&'static str, String)> {
        self.plan.variables(&self.ports)
    }

    /// The servers with data. The primaries come first.
    pub fn servers(&mut self) -> &mut [Server] {
        &mut self.servers
    }

    /// Kills one server, and starts it again from its files, with more lines in its configuration.
    pub fn restart_from_files(&mut self, index: usize, lines: &str) -> Result<(), String> {
        self.servers[index].end();
        let (folder, config) = (self.directory.folder(index), self.plan.file(index, &self.ports) + lines);
        let server = Server::spawn(folder, &config, self.ports[index], false);
        self.servers[index] = server.map_err(|e| format!("Cannot start a server: {e}"))?;
        self.servers[index].set_password(self.plan.password.clone());
        self.servers[index].wait_until_listening()
    }

    pub fn has_ended(&mut self) -> bool {
        self.servers.iter_mut().all(Server::has_ended)
    }

    /// Replaces all processes. Each keeps its port, unless another process has taken that.
    pub fn restart(&mut self) -> Result<(), String> {
        let mut starts = 1;
        loop {
            self.stop();
            self.ports = free_ports(self.fixed_port, &self.ports, self.plan.topology.ports())?;
            match self.start_all() {
                Err(why) if why.contains("already in use") && starts < STARTS_MAX => starts += 1,
                started => return started.inspect_err(|_| self.stop()),
            }
        }
    }

    fn stop(&mut self) {
        self.sentinels.clear();
        self.servers.clear();
    }

    /// The sentinels start last, so that their first look at the replicas finds them in sync.
    fn start_all(&mut self) -> Result<(), String> {
        let topology = self.plan.topology;
        let forming = Forming::new(topology, &self.ports);
        // A replica that finds its primary's port closed waits before it tries again.
        let mut servers = self.spawn(0..1)?;
        servers.extend(self.spawn(1..topology.servers())?);
        forming.form(&mut servers)?;
        for mut server in self.spawn(topology.servers()..topology.processes())? {
            forming.wait_for_sentinel(&mut server)?;
            let first_config = server.config().map_err(|e| format!("Cannot read a sentinel's file: {e}"))?;
            self.sentinels.push(Sentinel { server, first_config });
        }
        self.servers = servers;
        self.finish_reset().map_err(|e| format!("The server refuses this tool: {e}\n{WHAT_THE_TOOL_NEEDS}"))
    }

    fn spawn(&self, indexes: std::ops::Range<usize>) -> Result<Vec<Server>, String> {
        let spawn = |index| {
            let is_sentinel = index >= self.plan.topology.servers();
            let (folder, config) = (self.directory.new_folder(index)?, self.plan.file(index, &self.ports));
            let mut server = Server::spawn(folder, &config, self.ports[index], is_sentinel)?;
            server.set_password(self.plan.password.clone().filter(|_| !is_sentinel));
            Ok(server)
        };
        let servers: io::Result<Vec<Server>> = indexes.map(spawn).collect();
        let mut servers = servers.map_err(|e| format!("Cannot start a server: {e}"))?;
        servers.iter_mut().try_for_each(Server::wait_until_listening).map(|()| servers)
    }

    /// A server that a test has shut down is left out.
    pub fn advance(&mut self, time: Duration) -> Result<(), String> {
        if self.has_ended() {
            return Err("No server runs. `reset` starts new ones.".into());
        }
        let time_ms = time.as_nanos().div_ceil(1_000_000).min(i64::MAX as u128).to_string();
        self.debug_calls += 1;
        for server in &mut self.servers {
            match server.ask(&["DEBUG", "CLOCK", "ADVANCE", &time_ms]) {
                Err(e) if !server.has_ended() => {
                    return Err(format!("Cannot move the clock on port {}: {e}", server.port));
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Makes the deployment as good as new. Idle connections stay open, unless that takes a restart.
    pub fn reset(&mut self) -> Result<(), String> {
        match self.reset_in_place() {
            Ok(true) => Ok(()),
            // An error means that a test has left a server stopped, busy or closed to this tool.
            Ok(false) | Err(_) => self.restart(),
        }
    }

    fn reset_in_place(&mut self) -> io::Result<bool> {
        if self.plan.has_change_feed {
            return Ok(false);
        }
        let Some(leftovers) = self.release_and_examine()? else { return Ok(false) };
        let topology = self.plan.topology;
        for (primary, left) in self.servers.iter_mut().zip(&leftovers).take(topology.primaries()) {
            if !flush(primary, left, topology)? {
                return Ok(false);
            }
        }
        self.finish_reset().map(|()| true)
    }

    /// [`Deployment::examine`] when no client waits any more. A released client runs the rest of its pipeline, which may
    /// wait again or leave something else.
    fn release_and_examine(&mut self) -> io::Result<Option<Vec<Leftovers>>> {
        for _ in 0..RELEASES_MAX {
            let Some(leftovers) = self.examine()? else { break };
            let mut has_released = false;
            for (server, left) in self.servers.iter_mut().zip(&leftovers) {
                has_released |= left.may_have_waiting_clients() && release_waiting_clients(server)?;
            }
            if !has_released {
                return Ok(Some(leftovers));
            }
        }
        Ok(None)
    }

    /// Returns what is left in each server, or `None` if only a restart undoes it.
    fn examine(&mut self) -> io::Result<Option<Vec<Leftovers>>> {
        for Sentinel { server, first_config } in &mut self.sentinels {
            server.ask(&["SENTINEL", "CKQUORUM", PRIMARY_NAME])?;
            if server.config()? != *first_config {
                return Ok(None);
            }
        }
        let infos = self.servers.iter_mut().map(|server| server.ask_fields(leftovers::INFO).map(Leftovers));
        let all = infos.collect::<io::Result<Vec<_>>>()?;
        let primaries = self.plan.topology.primaries();
        let can_be_reset =
            |(index, it): (usize, &Leftovers)| it.can_be_reset(index < primaries, self.debug_calls);
        Ok((!all.is_empty() && all.iter().enumerate().all(can_be_reset)).then_some(all))
    }

    fn finish_reset(&mut self) -> io::Result<()> {
        self.debug_calls = 1;
        self.servers.iter_mut().try_for_each(|server| server.ask_all(&LAST_REQUESTS).map(drop))
    }
}

/// False if no client was waiting.
fn release_waiting_clients(server: &mut Server) -> io::Result<bool> {
    let requests = releases(&server.ask(&["CLIENT", "LIST"])?);
    requests.iter().try_for_each(|line| server.ask(&Vec::from_iter(line.split(' '))).map(drop))?;
    Ok(!requests.is_empty())
}

/// The script cache stays, because clients remember for each open connection which scripts they have sent. Returns whether
/// all replicas are empty too.
fn flush(primary: &mut Server, left: &Leftovers, topology: Topology) -> io::Result<bool> {
    if left.has_functions() {
        primary.ask(&["FUNCTION", "FLUSH"])?;
    }
    primary.ask(&["FLUSHALL"])?;
    if topology.replicas() == 0 {
        return Ok(true);
    }
    let emptied = primary.ask(&["WAIT", &topology.replicas().to_string(), REPLICAS_TIMEOUT_MS])?;
    Ok(emptied.as_integer() >= Some(topology.replicas() as i64))
}

/// Prefers the `earlier` ports, since clients may know them. The system chooses the others.
fn free_ports(fixed: Option<u16>, earlier: &[u16], count: usize) -> Result<Vec<u16>, String> {
    let listen = |port| TcpListener::bind((Ipv4Addr::LOCALHOST, port));
    let reserve = |index: usize| match fixed.filter(|_| index == 0) {
        Some(port) => listen(port).map_err(|e| format!("Cannot listen on port {port}: {e}")),
        None => listen(earlier.get(index).copied().unwrap_or(0))
            .or_else(|_| listen(0))
            .map_err(|e| format!("Cannot find a free port: {e}")),
    };
    // All stay open until the last is chosen, so that none is chosen twice.
    let listeners = (0..count).map(reserve).collect::<Result<Vec<_>, _>>()?;
    listeners.iter().map(|it| it.local_addr().map(|it| it.port()).map_err(|e| e.to_string())).collect()
}
