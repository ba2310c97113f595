//! The options of locks, jobs and a user's own client.

use std::io::Read;
use std::sync::Arc;
use std::time::Duration;

use clap::{Args, value_parser};
use seawall_base::text::lines;

use super::Settings;
use crate::{Arrangement, Scenario, Task};

const LEASE_MS: u64 = 3000;
const HOLD_MS: u64 = 100;
/// The longest lease, and the longest work.
const TIME_MS_MAX: u64 = 600_000;
const SCRIPT_BYTES_MAX: u64 = 1 << 20;

/// The options of locks, jobs and a user's own client.
#[derive(Args, Clone, Debug)]
#[non_exhaustive]
pub struct WorkOptions {
    /// The TTL of a lock, and the time after which a job without an acknowledgement is queued again.
    #[arg(long, default_value_t = LEASE_MS, value_parser = value_parser!(u64).range(10..=TIME_MS_MAX))]
    pub lease_ms: u64,
    /// How long a client works with a lock, or on a job.
    #[arg(long, default_value_t = HOLD_MS, value_parser = value_parser!(u64).range(1..=TIME_MS_MAX))]
    pub hold_ms: u64,
    /// A Lua file that each simulated client runs instead of a workload (see docs/your-code.md).
    #[arg(long, value_name = "FILE", value_parser = Script::read)]
    pub client: Option<Script>,
    /// Simulate this many active-active regions, each with the given topology. --wait then sends REGION WAIT.
    // `Scenario` cannot get a field, since programs construct it.
    #[arg(long, value_name = "COUNT", value_parser = value_parser!(u8).range(2..=5))]
    pub(crate) regions: Option<u8>,
}

/// A user's client, in Lua.
#[derive(Clone, Debug)]
pub struct Script {
    /// The file's name, as it was given.
    pub path: String,
    /// Its text.
    pub source: Arc<[u8]>,
}

impl Script {
    #[allow(clippy::disallowed_types, reason = "the command line is read before a run")]
    fn read(path: &str) -> Result<Script, String> {
        let (file, mut bytes) = (std::fs::File::open(path), Vec::new());
        file.and_then(|file| file.take(SCRIPT_BYTES_MAX + 1).read_to_end(&mut bytes))
            .map_err(|e| e.to_string())?;
        if bytes.len() as u64 > SCRIPT_BYTES_MAX {
            return Err("a script may have 1 MiB at most".into());
        }
        let text = lines::decode(&bytes).map_err(|unreadable| unreadable.0)?;
        Ok(Script { path: path.into(), source: lines::lines(&text).collect::<Vec<_>>().join(&b'\n').into() })
    }
}

impl WorkOptions {
    /// The lines of a scenario file for the options that do not have their defaults.
    pub fn lines(&self) -> Vec<String> {
        let lease = (self.lease_ms != LEASE_MS).then(|| format!("lease-ms {}", self.lease_ms));
        let hold = (self.hold_ms != HOLD_MS).then(|| format!("hold-ms {}", self.hold_ms));
        let client = self.client.as_ref().map(|script| format!("client {}", script.path));
        [lease, hold, client].into_iter().flatten().collect()
    }
}

impl Scenario {
    /// Whether the run is judged by the checker of locks, that of jobs, or a user's script, and not by the loss meter.
    pub fn has_own_checker(&self) -> bool {
        self.work.client.is_some() || matches!(self.workload, Task::Lock | Task::Redlock | Task::Jobs)
    }

    /// Refuses options that contradict the workload.
    pub(crate) fn check_work(&self) -> Result<(), String> {
        let (has_script, waits) = (self.work.client.is_some(), self.copies().is_some());
        let why = match self.workload {
            _ if has_script && (self.workload != Task::Set || self.has_requests()) => {
                "--client takes the place of --workload and --request: give only one of them"
            }
            _ if has_script && waits => {
                "--wait and --waitaof do not go with --client: the script can call WAIT"
            }
            Task::Redlock if self.topology != Arrangement::Single || waits => {
                "--workload redlock needs --topology single, and no --wait or --waitaof: its servers are independent"
            }
            Task::Jobs if self.own_node => "--workload jobs does not go with --own-node",
            _ => return Ok(()),
        };
        Err(why.into())
    }
}

impl Settings {
    /// The settings of this scenario.
    pub fn of(scenario: &Scenario) -> Settings {
        let [lease, hold] = [scenario.work.lease_ms, scenario.work.hold_ms].map(Duration::from_millis);
        Settings { keys: scenario.keys.unwrap_or(1), lease, hold, copies: scenario.copies() }
    }
}
