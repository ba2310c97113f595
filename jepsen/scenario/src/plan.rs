//! The part of a scenario that spells out a run: each request, and faults on single links and machines.
//! `seawall-sim shrink` writes such files.

use clap::Args;

use crate::request::Request;
use crate::scenario::{Arrangement, Scenario, Task};
use crate::sim_fault::{Host, SimFault};

/// The most requests and faults of a plan.
const LINES_MAX: usize = 50_000;

/// Requests and faults, one by one.
#[derive(Args, Clone, Debug, Default)]
pub struct Plan {
    /// What a client sends, and when (seconds): '1 at 0.5: SET a 1'. Can be repeated. Replaces the workload.
    #[arg(long = "request")]
    pub requests: Vec<Request>,
    /// A fault that only the simulator has, such as 'cut 1 to s2 at 5 for 2'. Can be repeated.
    #[arg(long = "sim-fault")]
    pub sim_faults: Vec<SimFault>,
    /// In the simulator, code takes time, and some seeds make the servers' limits small. Real servers ignore it.
    #[arg(long)]
    pub stress: bool,
}

impl Plan {
    /// The number of clients: the highest one that sends a request.
    pub fn client_count(&self) -> usize {
        self.requests.iter().map(|request| request.client + 1).max().unwrap_or_default()
    }
}

impl Scenario {
    /// Whether clients send the requests of the plan, and nothing else.
    pub fn has_requests(&self) -> bool {
        self.workload == Task::Requests || !self.plan.requests.is_empty()
    }

    /// Refuses a plan that does not fit the rest of the scenario.
    pub(crate) fn check_plan(&self) -> Result<(), String> {
        let Plan { requests, sim_faults, .. } = &self.plan;
        if requests.len() + sim_faults.len() > LINES_MAX {
            return Err(format!("a scenario has {LINES_MAX} requests and faults at most"));
        }
        if !requests.is_empty() && !matches!(self.workload, Task::Set | Task::Requests) {
            return Err("--request goes with --workload requests only".into());
        }
        if self.has_requests() && self.copies().is_some() {
            return Err("--wait and --waitaof do not go with requests: write WAIT as a request".into());
        }
        if !sim_faults.is_empty() && (!self.has_requests() || self.has_pods()) {
            return Err(
                "--sim-fault needs --workload requests, and does not go with the faults of operators".into(),
            );
        }
        requests
            .iter()
            .try_for_each(|it| self.check_request(it).map_err(|why| format!("request {it}: {why}")))?;
        sim_faults.iter().try_for_each(|fault| {
            let missing = fault.hosts.iter().chain(&fault.peers).find(|host| !self.has_host(**host));
            missing.map_or(Ok(()), |host| Err(format!("sim-fault {fault}: there is no machine {host}")))
        })
    }

    fn check_request(&self, request: &Request) -> Result<(), String> {
        match request.node {
            Some(node) if node >= self.node_count() => Err(format!("there is no node {}", node + 1)),
            _ if request.db != 0 && self.topology.has_slots() => Err("a cluster has only database 0".into()),
            _ => Ok(()),
        }
    }

    /// Whether a run has this machine.
    pub fn has_host(&self, host: Host) -> bool {
        match host {
            Host::Node(node) => node < self.node_count(),
            Host::Sentinel(number) => self.topology == Arrangement::Sentinel && number < self.sentinels(),
            Host::Client(client) => client < self.plan.client_count(),
            Host::Operator => self.topology == Arrangement::Replicated && self.nodes > 1,
        }
    }
}
