//! `seawall test-server`: empty servers for a test suite, which end with the process that has started them.
//!
//! | file | job |
//! |---|---|
//! | `serving` | what the tool does until it ends: the commands on its input, or the program that it runs |
//! | `deployment` | the servers together: their start, their clocks, and the reset between two tests |
//! | `forming` | introduces the servers to each other, and waits until they serve |
//! | `leftovers` | decides what a reset has to undo. It is pure |
//! | `plan` | which servers there are, and their configuration files. It is pure |
//! | `server`, `directory` | one process with a connection to it, and the temporary directory |
//!
//! The fixtures in `packaging/` only start this tool and send it lines, so all languages get the same behaviour.

pub mod deployment;
mod directory;
mod forming;
mod leftovers;
pub mod plan;
pub mod server;
mod serving;

use std::ffi::OsString;
use std::process::ExitCode;

use deployment::Deployment;
use plan::{Plan, Topology};
use serving::Events;

/// Start an empty server for tests on a free port, and print its URL
///
/// It listens on 127.0.0.1, keeps its files in a temporary directory, and ends with the process that has started it.
/// Its clock can be moved: `DEBUG CLOCK ADVANCE 60000` lets a minute pass at once.
#[derive(clap::Args)]
pub struct Arguments {
    /// What to start
    #[arg(value_enum, default_value = "single")]
    topology: Topology,
    /// Add this line to the configuration of each server with data, such as 'maxmemory 10mb'
    #[arg(long, value_name = "LINE")]
    set: Vec<String>,
    /// The port of the URL [default: a free one]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..))]
    port: Option<u16>,
    /// Answer the lines `reset`, `restart`, `advance SECONDS` and `env` on the standard input, and end with it
    #[arg(long, conflicts_with = "command")]
    control: bool,
    /// Run this command with the URL in REDIS_URL, and end with its status
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

pub fn run(arguments: Arguments) -> Result<ExitCode, String> {
    let plan = Plan::new(arguments.topology, &arguments.set)?;
    // From here on a signal does not end the process before its directory is removed.
    let events = Events::begin().map_err(|e| format!("Cannot wait for signals: {e}"))?;
    let mut deployment = Deployment::start(plan, arguments.port)?;
    match arguments.command.split_first() {
        Some((program, words)) => events.run_command(&deployment, program, words),
        None => events.serve(&mut deployment, arguments.control).map(|()| ExitCode::SUCCESS),
    }
}
