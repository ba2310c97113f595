//! What is done for a tool before, during and after the faults of a run.

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use seawall_random::Seeds;

use super::data::{self, Data};
use super::hazards::{Hazard, Setup};
use super::judgement::{Evidence, ToolReport};
use super::workstation::{Invocation, Workstation};
use super::{TOOL_HOME, TOOL_START, Tool};
use crate::client::Way;
use crate::deployment::{Deployment, PORT, Plan, Process};
use crate::network::{MachineId, at};
use crate::record::Record;
use crate::run::{Hooks, Outcomes};
use crate::workload::Set;

/// The directory that `seawall backup` writes.
const BACKUP: &str = "backup";
/// Longest time until all replicas have the first keys.
const CATCH_UP_MAX: Duration = Duration::from_secs(60);

pub struct Steps<'a> {
    tool: Tool,
    hazard: Hazard,
    setup: Setup,
    program: &'a str,
    plan: &'a Plan,
    workload: Set,
    home: PathBuf,
    /// The node at which the tool asks for the primary.
    entry: MachineId,
    shares_faults: bool,
    /// The other side of a copy.
    server: Option<Process>,
    invocation: Invocation,
    pub report: Option<ToolReport>,
}

impl<'a> Steps<'a> {
    pub fn new(tool: Tool, hazard: Hazard, program: &'a str, plan: &'a Plan, workload: Set) -> Steps<'a> {
        let mut random = Seeds(plan.seed).stream("tool", 0);
        let (entry, shares_faults) = (random.below(plan.nodes as u64) as usize, random.chance(0.5));
        let (home, invocation) = (plan.home.join(TOOL_HOME), Invocation::default());
        Steps {
            tool,
            hazard,
            setup: Setup::default(),
            program,
            plan,
            workload,
            home,
            entry,
            shares_faults,
            server: None,
            invocation,
            report: None,
        }
    }

    fn workstation<'b>(&'b self, deployment: &'b Deployment) -> Workstation<'b> {
        let neighbour = self.shares_faults.then_some(self.entry);
        Workstation {
            deployment,
            plan: self.plan,
            program: self.program,
            home: &self.home,
            neighbour,
            isolated: self.setup.isolated.as_ref(),
        }
    }

    /// Returns the workstation's server, unless the tool needs none.
    fn fill_source(&self, deployment: &Deployment) -> io::Result<Option<Process>> {
        std::fs::create_dir_all(&self.home)?;
        let (station, seed) = (self.workstation(deployment), self.plan.seed);
        let server = (self.tool != Tool::Backup).then(|| station.start_server()).transpose()?;
        if self.tool.writes_deployment() {
            station
                .machine()
                .inside(|| data::write_first_keys(Way::Fixed(station.server_address()), seed))??;
            station.machine().inside(|| data::ask(station.server_address(), &["SAVE"]))??;
        } else {
            let way = deployment.topology.way(0);
            deployment.nodes.network.machines[0].inside(|| data::write_first_keys(way, seed))??;
        }
        Ok(server)
    }

    fn usual_address(&self, deployment: &Deployment) -> io::Result<SocketAddr> {
        address(deployment.topology.way(self.entry)).ok_or(io::Error::other("no sentinel runs"))
    }

    fn invoke(&self, deployment: &Deployment, began: Instant) -> io::Result<Invocation> {
        let station = self.workstation(deployment);
        let theirs = &self.setup.theirs.map_or_else(|| self.usual_address(deployment), Ok)?.to_string();
        let own = &self.setup.own.unwrap_or(station.server_address()).to_string();
        match self.tool {
            Tool::Backup => station.invoke(&["backup", theirs, BACKUP], began),
            Tool::Restore => station.invoke(&["restore", "server.rdb", "--into", theirs], began),
            Tool::CopyFrom => station.invoke(&["copy", theirs, own], began),
            Tool::CopyInto => station.invoke(&["copy", own, theirs], began),
        }
    }

    /// If the replica that has overwritten a value was promoted, the deployment itself has lost that value.
    fn acknowledged(&self, record: &Record, healed: &Data) -> Data {
        let done = record.operations.iter().filter(|it| it.answer.outcome.is_done());
        let numbers = done.filter(|it| it.until < self.invocation.from).map(|it| it.number);
        let added = numbers.map(|number| (self.workload.key(number), number.to_string()));
        let lost = self.setup.overwritten.as_ref().filter(|it| !healed.contains(it));
        added.chain(data::first_keys(self.plan.seed)).filter(|it| Some(it) != lost).collect()
    }

    fn gather<'b>(&'b self, deployment: &Deployment, outcomes: &'b Outcomes) -> io::Result<Evidence<'b>> {
        let (station, record) = (self.workstation(deployment), &outcomes.record);
        let healed = read_primaries(deployment, &outcomes.primaries)?;
        let (result, backup) = match self.tool {
            Tool::Backup => self.examine_backup(&station).map(|(data, passes)| (data, Some(passes)))?,
            Tool::CopyFrom => (read_server(&station)?, None),
            Tool::Restore | Tool::CopyInto => (healed.clone(), None),
        };
        let (tool, invocation, acknowledged) =
            (self.tool, &self.invocation, self.acknowledged(record, &healed));
        let is_unrelated_written = self.setup.is_unrelated_written(&station)?;
        Ok(Evidence {
            tool,
            invocation,
            record,
            acknowledged,
            healed,
            result,
            passes_for_backup: backup,
            is_unrelated_written,
        })
    }

    /// The data of the backup, and whether it passes for one. That of a failed tool must have neither sign of it.
    fn examine_backup(&self, station: &Workstation) -> io::Result<(Data, bool)> {
        let is_accepted = station.invoke(&["restore", BACKUP], Instant::now())?.status == Some(0);
        let has_manifest = self.home.join(BACKUP).join("backup.json").exists();
        Ok(match self.invocation.status {
            Some(0) if is_accepted && has_manifest => (read_backup(station, &self.home.join(BACKUP))?, true),
            Some(0) => (Data::new(), false),
            _ => (Data::new(), is_accepted || has_manifest),
        })
    }
}

impl Hooks for Steps<'_> {
    fn prepare(&mut self, deployment: &Deployment) -> Result<(), String> {
        self.server = self.fill_source(deployment).map_err(|e| format!("writing the first keys: {e}"))?;
        let shards = deployment.wait_until_healthy(CATCH_UP_MAX)?.len();
        self.workstation(deployment).slow_down_links(self.tool.bytes_per_second() / shards.max(1) as u64);
        let set_up = |usual| Setup::of(self.hazard, self.tool, &self.workstation(deployment), usual);
        self.setup =
            self.usual_address(deployment).and_then(set_up).map_err(|e| format!("the hazard: {e}"))?;
        Ok(())
    }

    fn work(&mut self, deployment: &Deployment, began: Instant) -> Result<(), String> {
        std::thread::sleep(TOOL_START.saturating_sub(began.elapsed()));
        if let Some(node) = self.setup.away {
            // A fault of its disk may keep it from starting. Then the tool must fail clearly.
            let _ = deployment.nodes.start(node, &deployment.nodes.all[node].server);
        }
        self.invocation = self.invoke(deployment, began).map_err(|e| format!("{}: {e}", self.program))?;
        Ok(())
    }

    fn conclude(&mut self, deployment: &Deployment, outcomes: &Outcomes) -> Result<(), String> {
        let evidence =
            self.gather(deployment, outcomes).map_err(|e| format!("reading the tool's result: {e}"))?;
        self.report = Some(evidence.report());
        Ok(())
    }
}

/// The address at which a client would begin now.
fn address(way: Way) -> Option<SocketAddr> {
    match way {
        Way::Fixed(address) | Way::Sentinel(address, _) => Some(address),
        Way::Sentinels(all, _) | Way::Cluster(all) => all.first().copied(),
        Way::Service { sentinels, seat, .. } => sentinels.pick(seat),
        Way::Told(all, primary) => all.get(primary.load(Ordering::Relaxed)).copied(),
    }
}

fn read_primaries(deployment: &Deployment, primaries: &[MachineId]) -> io::Result<Data> {
    let mut all = Data::new();
    for primary in primaries {
        all.extend(deployment.nodes.network.machines[*primary].inside(|| data::read(at(*primary, PORT)))??);
    }
    Ok(all)
}

fn read_server(station: &Workstation) -> io::Result<Data> {
    station.machine().inside(|| data::read(station.server_address()))?
}

/// Lets a server load each RDB file in turn.
fn read_backup(station: &Workstation, directory: &Path) -> io::Result<Data> {
    let mut all = Data::new();
    let files = std::fs::read_dir(directory)?.flatten().map(|entry| entry.path());
    for file in files.filter(|file| file.extension().is_some_and(|end| end == "rdb")) {
        std::fs::copy(file, station.home.join("server.rdb"))?;
        let _server = station.start_server()?;
        all.extend(read_server(station)?);
    }
    Ok(all)
}
