//! The processes of the nodes, and the faults that can be applied to them.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::sync::Arc;

use nix::sys::signal::Signal;

use super::child::{Child, LOG, Launcher};
use super::config::Settings;
use super::network::Network;
use super::outgoing;
use super::plan::NodeId;
use super::relay::Relay;
use super::sidecar::Sidecar;
use super::view::{Shared, State, View};
use super::watcher::watch;

const CONFIG_FILE: &str = "node.conf";

struct Process {
    child: Child,
    relays: Vec<Arc<Relay>>,
}

impl Drop for Process {
    /// The relays close before the child is killed, so a peer that reconnects at once is refused.
    fn drop(&mut self) {
        self.relays.iter().for_each(|relay| relay.close());
    }
}

pub struct Nodes {
    /// Before the launcher, so they are killed before their directory is removed.
    processes: BTreeMap<NodeId, Process>,
    sidecar: Option<Sidecar>,
    pub launcher: Launcher,
    pub settings: Settings,
    pub view: Shared<View>,
    program: PathBuf,
    network: Arc<Network>,
    /// The ports of the relays for outgoing connections, if the nodes share one IP address.
    relay_ports: BTreeMap<NodeId, u16>,
}

impl Nodes {
    pub fn new(launcher: Launcher, settings: Settings, server: Option<PathBuf>) -> Nodes {
        let program = server.unwrap_or_else(|| launcher.own_program.clone());
        let view = Shared::new(View::new(settings.topology));
        Nodes {
            processes: BTreeMap::new(),
            sidecar: None,
            launcher,
            settings,
            view,
            program,
            network: Arc::default(),
            relay_ports: BTreeMap::new(),
        }
    }

    pub fn directory(&self, id: NodeId) -> PathBuf {
        self.launcher.directory.join(id.to_string())
    }

    /// Makes a new node, and starts it. The arguments are those of [`Settings::file`].
    pub fn create(&mut self, id: NodeId, primary: Option<NodeId>, nodes: &[NodeId]) -> Result<(), String> {
        let directory = self.directory(id);
        fs::create_dir_all(&directory)
            .and_then(|()| fs::write(directory.join(CONFIG_FILE), self.settings.file(id, primary, nodes)))
            .and_then(|()| watch(id, self.settings.addresses, self.view.clone()))
            .and_then(|()| self.open_outgoing_relay(id))
            .map_err(|e| format!("Cannot create {id}: {e}"))?;
        self.put_on_side(&[id], 0);
        self.start(id)
    }

    fn open_outgoing_relay(&mut self, id: NodeId) -> io::Result<()> {
        let addresses = self.settings.addresses;
        if addresses.share_one_ip() && self.settings.can_cut() {
            self.relay_ports.insert(id, outgoing::open(id, addresses, self.network.clone())?);
        }
        Ok(())
    }

    fn command(&self, id: NodeId, program: &Path) -> Command {
        let mut command = self.launcher.command(program);
        command.envs(self.relay_ports.get(&id).map(|port| (outgoing::PORT_VARIABLE, port.to_string())));
        command
    }

    pub fn start(&mut self, id: NodeId) -> Result<(), String> {
        let mut relays = Vec::new();
        let child =
            self.spawn(id, &mut relays).inspect_err(|_| relays.iter().for_each(|relay| relay.close()));
        let child = child.map_err(|e| format!("Cannot start {id}: {e}"))?;
        self.processes.insert(id, Process { child, relays });
        self.set_state(id, State::Running);
        Ok(())
    }

    fn spawn(&self, id: NodeId, relays: &mut Vec<Arc<Relay>>) -> io::Result<Child> {
        for port in self.settings.relayed_ports(id) {
            relays.push(Relay::open(id, port, self.settings.addresses, self.network.clone())?);
        }
        let (mut command, relays) = (self.command(id, &self.program), relays.clone());
        command.arg(CONFIG_FILE).args(id.is_sentinel().then_some("--sentinel"));
        self.launcher
            .spawn(command, &self.directory(id), move || relays.iter().for_each(|relay| relay.close()))
    }

    pub fn start_sidecar(&mut self, members: &[NodeId]) -> Result<(), String> {
        let sidecar = self.open_outgoing_relay(NodeId::SIDECAR).and_then(|()| {
            let command = self.command(NodeId::SIDECAR, &self.launcher.own_program);
            Sidecar::start(&self.launcher, command, &self.settings.sidecar_file(members))
        });
        self.sidecar = Some(sidecar.map_err(|e| format!("Cannot start the sidecar: {e}"))?);
        Ok(())
    }

    /// Returns the status once, if the sidecar has ended.
    pub fn take_ended_sidecar(&mut self) -> Option<ExitStatus> {
        let status = self.sidecar.as_mut()?.ended()?;
        self.sidecar = None;
        Some(status)
    }

    fn set_state(&self, id: NodeId, state: State) {
        self.view.lock().node(id).state = state;
    }

    pub fn signal(&mut self, id: NodeId, signal: Signal) {
        let Some(process) = self.processes.get_mut(&id) else { return };
        process.child.signal(signal);
        self.set_state(id, if signal == Signal::SIGSTOP { State::Stopped } else { State::Running });
    }

    /// All get the signal before the first is waited for, so none of them outlives another by much.
    pub fn kill(&mut self, ids: &[NodeId]) {
        let mut killed: Vec<Process> = ids.iter().filter_map(|id| self.processes.remove(id)).collect();
        killed.iter().flat_map(|process| &process.relays).for_each(|relay| relay.close());
        killed.iter_mut().for_each(|process| process.child.signal(Signal::SIGKILL));
        ids.iter().for_each(|id| self.set_state(*id, State::Down));
    }

    pub fn has_ended(&mut self, id: NodeId) -> bool {
        self.processes.get_mut(&id).is_none_or(|process| process.child.ended().is_some())
    }

    /// Notes the nodes that have ended without [`Nodes::kill`], and returns them.
    pub fn take_ended(&mut self) -> Vec<(NodeId, ExitStatus)> {
        let all = self.processes.iter_mut();
        let ended: Vec<_> = all.filter_map(|(id, process)| Some((*id, process.child.ended()?))).collect();
        ended.iter().for_each(|(id, _)| self.kill(&[*id]));
        ended
    }

    /// Deletes all files of a node that is down, except its log and its configuration, which includes nodes.conf.
    pub fn delete_data(&self, id: NodeId) -> io::Result<()> {
        for entry in fs::read_dir(self.directory(id))? {
            match entry?.path() {
                path if path.ends_with(LOG) || path.extension().is_some_and(|it| it == "conf") => {}
                path if path.is_dir() => fs::remove_dir_all(path)?,
                path => fs::remove_file(path)?,
            }
        }
        Ok(())
    }

    /// Afterwards these nodes reach only each other.
    pub fn cut(&self, ids: &[NodeId], has_client: bool) {
        let last = self.view.lock().nodes.values().map(|node| node.side).max().unwrap_or(0);
        if has_client {
            self.view.lock().client_side = Some(last + 1);
        }
        self.put_on_side(ids, last + 1);
    }

    pub fn heal(&self) {
        self.view.lock().client_side = None;
        let all = self.view.lock().select(|_, _| true);
        self.put_on_side(&all, 0);
    }

    /// The sidecar stays with the client that writes.
    fn put_on_side(&self, ids: &[NodeId], side: u32) {
        let mut view = self.view.lock();
        ids.iter().for_each(|id| view.node(*id).side = side);
        let nodes = view.nodes.iter().map(|(id, node)| (*id, node.side));
        let all = nodes.chain(view.client_side.map(|side| (NodeId::SIDECAR, side)));
        self.network.set(all.collect());
    }
}
