//! Runs `seawall backup`, `restore --into` or `copy` during the faults of a run. The tool must fail clearly, or have
//! every key that was acknowledged before it began.
//!
//! | file | what it does |
//! |---|---|
//! | `steps` | what is done before, during and after the faults |
//! | `judgement` | which keys the result must have, and the verdict. Pure |
//! | `hazards`, `balancer` | what can mislead the tool about whose data it takes |
//! | `workstation` | the tool's machine: its links, its processes, and a server that no fault strikes |
//! | `data` | writes and reads keys, without the tool |
//! | `beside` | runs the user's own program instead of a tool |

mod balancer;
mod beside;
mod data;
mod hazards;
mod judgement;
mod steps;
mod workstation;

use std::time::Duration;

use clap::{Args, ValueEnum};
use seawall_scenario::{Scenario, Task};

pub(crate) use self::hazards::Hazard;
pub use self::judgement::ToolReport;
use self::steps::Steps;
use crate::client::Passwords;
use crate::deployment::{Plan, Topology};
use crate::namespaces::program;
use crate::run::{Load, Outcomes, Run};
use crate::workload::Set;

/// When the tool starts, counted from the start of the clients.
pub(crate) const TOOL_START: Duration = Duration::from_secs(6);
/// The tool's directory, beside those of the nodes. It is made once the deployment has formed.
pub(crate) const TOOL_HOME: &str = "tool";

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Tool {
    /// seawall backup of the deployment.
    Backup,
    /// seawall restore --into the deployment.
    Restore,
    /// seawall copy, with the deployment as its source.
    CopyFrom,
    /// seawall copy, with the deployment as its target.
    CopyInto,
}

impl Tool {
    pub fn name(self) -> String {
        self.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
    }

    /// The bandwidth to all shards together. A copy also compares, so it needs more to take a similar time.
    fn bytes_per_second(self) -> u64 {
        if matches!(self, Tool::CopyFrom | Tool::CopyInto) { 250_000 } else { 50_000 }
    }

    /// About the time that it takes without faults.
    pub fn usual_time(self) -> Duration {
        Duration::from_secs(match self {
            Tool::Backup => 3,
            Tool::Restore => 5,
            Tool::CopyFrom | Tool::CopyInto => 7,
        })
    }

    pub fn writes_deployment(self) -> bool {
        matches!(self, Tool::Restore | Tool::CopyInto)
    }
}

/// The options that add a tool to a run.
#[derive(Args, Clone, Debug)]
pub struct ToolOptions {
    /// Start this tool at second 6. It must fail clearly, or have all keys from before. A deployment into which it
    /// writes has no other clients.
    #[arg(long, value_enum)]
    tool: Option<Tool>,
    /// What can mislead the tool.
    #[arg(long, value_enum, default_value_t)]
    tool_hazard: Hazard,
    /// The path of the tool's program. Default: the Seawall beside this program.
    #[arg(long, default_value = "seawall", hide_default_value = true)]
    tool_program: String,
    /// Run this shell command on a machine that reaches all nodes. Faults begin when it has printed a line. Its input
    /// is closed when the deployment has healed, and it must then exit with status 0.
    #[arg(long, value_name = "COMMAND", conflicts_with = "tool")]
    beside: Option<String>,
}

impl ToolOptions {
    /// The tool's program, if the run has a tool.
    pub(crate) fn program(&self) -> Option<String> {
        self.tool.map(|_| program(&self.tool_program))
    }

    pub(crate) fn check(&self, scenario: &Scenario, passwords: &Passwords) -> Result<(), String> {
        let is_set = scenario.workload == Task::Set && !scenario.has_requests();
        let is_open = passwords.server.is_none() && passwords.sentinel.is_none();
        let fits = self.tool.is_none() || is_set && is_open;
        fits.then_some(()).ok_or_else(|| "--tool needs --workload set, and servers without passwords".into())
    }

    /// Executes a run, with the tool if there is one.
    pub fn execute(
        &self,
        run: &Run,
        scenario: &Scenario,
        topology: Box<dyn Topology>,
    ) -> Result<(Outcomes, Option<ToolReport>), String> {
        if let Some(command) = &self.beside {
            return Ok((beside::execute(command, run, topology)?, None));
        }
        let Some((tool, program)) = self.tool.zip(self.program()) else {
            return Ok((run.execute(topology)?, None));
        };
        let plan = Plan { outside: run.plan.outside + 1, ..run.plan.clone() };
        let operations = if tool.writes_deployment() { 0 } else { run.load.operations };
        let ends = run.strikes.iter().map(|strike| strike.at + strike.lasting);
        let load = Load { operations, lasting_min: ends.max().unwrap_or_default(), ..run.load.clone() };
        let workload = Set { keys: scenario.keys.unwrap_or(operations.max(1)) };
        let mut steps = Steps::new(tool, self.tool_hazard, &program, &plan, workload);
        let run = Run { plan: &plan, load: &load, workload: &workload, ..*run };
        Ok((run.execute_with(topology, &mut steps)?, steps.report))
    }
}
