//! `seawall playground`: a deployment of child processes, a client that writes to it, and faults by command.
//!
//! | files | job |
//! |---|---|
//! | `session`, `input`, `terminal`, `line` | the prompt and scripts |
//! | `report`, `timeline`, `status`, `screen` | what is printed |
//! | `requests`, `writer`, `watcher`, `links` | clients: the user's commands, the steady writes, a poll of each node |
//! | `regions` | the links between active-active regions |
//! | `view`, `observation`, `settling` | what is known of the nodes, and whether a fault is over. They are pure |
//! | `changes`, `forming`, `nodes`, `config`, `plan`, `observe` | the servers, their faults, and the programs that monitor them |
//! | `sidecar` | the proxy through which the client writes to a group |
//! | `samples`, `tools` | the sample data; the commands `doctor` and `console` |
//! | `child` | processes that end with the playground |
//! | `addresses`, `network`, `relay`, `outgoing` | links that can be cut |
//!
//! The servers are not told of faults, and have no code for them. So Redis and Valkey can take their place. Only on macOS,
//! a cut needs servers that open their connections through a relay.

mod addresses;
mod changes;
mod child;
mod config;
mod forming;
mod input;
mod line;
mod links;
mod network;
mod nodes;
mod observation;
mod observe;
mod outgoing;
mod plan;
mod regions;
mod relay;
mod report;
mod requests;
mod samples;
mod screen;
mod session;
mod settling;
mod sidecar;
mod status;
mod terminal;
mod timeline;
mod tools;
mod view;
mod watcher;
mod writer;

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::ExitCode;

use input::Input;
use plan::{Plan, Topology};
use session::Session;

/// Start a deployment on this machine, break it, and see what is lost
///
/// The nodes run in a temporary directory, with timeouts of 2 s, and end with the playground. A client writes all
/// the time. The prompt takes faults and Redis commands; `help` lists them.
#[derive(clap::Args)]
pub struct Arguments {
    /// What to start
    #[arg(value_enum, default_value = "sentinel")]
    topology: Topology,
    /// The number of shards of a cluster [default: 3]
    #[arg(long, value_name = "N")]
    shards: Option<u8>,
    /// The number of replicas of each primary [default: 2, for `cluster` 1]
    #[arg(long, value_name = "N")]
    replicas: Option<u8>,
    /// The number of active-active regions, from 2 to 5 [default: 2]
    #[arg(long, value_name = "N")]
    regions: Option<u8>,
    /// Start without the sample data
    #[arg(long)]
    empty: bool,
    /// Take the commands from this file, and end after the last
    #[arg(long, value_name = "FILE")]
    script: Option<PathBuf>,
    /// Start Prometheus, Grafana and Jaeger if they are on the PATH, and write a Compose file for them
    #[arg(long, conflicts_with = "server")]
    observe: bool,
    /// Run this server instead of Seawall, such as redis-server or valkey-server
    #[arg(long, value_name = "PROGRAM")]
    server: Option<PathBuf>,
    /// Internal: the process ID of a playground, and a command that is to end with it
    #[arg(long, hide = true, num_args = 2.., allow_hyphen_values = true, exclusive = true)]
    child_of: Vec<OsString>,
    /// Internal: make a temporary directory, and remove it at the end of the standard input
    #[arg(long, hide = true, exclusive = true)]
    hold_directory: bool,
}

/// Errors can quote a script or a server's log.
pub fn run(arguments: Arguments) -> Result<ExitCode, String> {
    play(arguments).map(|()| ExitCode::SUCCESS).map_err(|text| screen::escaped(&text))
}

fn play(arguments: Arguments) -> Result<(), String> {
    if let [parent, program, words @ ..] = &arguments.child_of[..] {
        return Err(child::exec(parent, program, words));
    }
    if arguments.hold_directory {
        return child::hold_directory();
    }
    let plan = Plan::new(arguments.topology, arguments.shards, arguments.replicas, arguments.regions)?;
    if plan.topology == Topology::Regions && arguments.server.is_some() {
        return Err("Redis and Valkey have no active-active regions, so leave out --server.".into());
    }
    let server = arguments.server.as_deref().map(child::require_program).transpose()?;
    let input = Input::open(arguments.script.as_deref())?;
    Session::new(plan, server, arguments.observe, input)?.run(!arguments.empty)
}
