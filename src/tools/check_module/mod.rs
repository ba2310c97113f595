//! `seawall check-module`: tells whether a loadable module replicates some requests exactly.
//!
//! The requests run twice, on temporary servers. After each, all keys of the primary are compared with those of another
//! server at the same replication offset.
//!
//! | file | job |
//! |---|---|
//! | `replica` | the first run: a replica that applies each write later, and a replay of the AOF |
//! | `group` | the second run: a group that trusts the module, in which a follower restarts from a snapshot |
//! | `report` | findings, and the verdict |
//! | `comparing` | the differences between two states, and what cannot be compared |
//! | `requests` | reads and sends the user's requests |
//! | `state` | the keys of a server at one offset |
//! | `relay`, `batches` | holds a replication stream back; what a part of it says |
//! | `servers` | the configuration of the servers, and waits for them |

mod batches;
mod comparing;
mod group;
mod relay;
mod replica;
mod report;
mod requests;
mod servers;
mod state;

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};

use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::iterator::Signals;

use crate::replies::counted;
use crate::storage::terminal::{note, print};
use crate::test_server::plan::Topology;
use crate::test_server::server::end_all;
use comparing::Comparer;
use report::{Result, Stop};
use requests::Request;
use servers::{Module, Setup};

const IS_INEXACT: u8 = 1;
const CANNOT_CHECK: u8 = 2;

/// Tell whether a loadable module replicates exactly, before a group trusts it
///
/// It starts temporary servers with the module on 127.0.0.1, and sends them your requests. After each it compares the
/// primary with a replica that applies the writes a second later. It also replays the AOF, and repeats the requests in a
/// group. The status is 0 if no difference was found, 1 if there is one, and 2 if the check could not be made.
#[derive(clap::Args)]
pub struct Arguments {
    /// The module's library
    #[arg(value_hint = clap::ValueHint::FilePath)]
    module: PathBuf,
    /// Its arguments, as in loadmodule. Paths among them must be absolute. Put -- before one that begins with a dash
    #[arg(allow_negative_numbers = true)]
    arguments: Vec<OsString>,
    /// The requests, one in each line as for `seawall cli`. Lines that begin with # are skipped [default: the standard input]
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    requests: Option<PathBuf>,
    /// Add this line to the configuration of each server, such as a parameter of the module
    #[arg(long, value_name = "LINE")]
    set: Vec<String>,
}

pub fn run(arguments: Arguments) -> ExitCode {
    let signal = Arc::new(AtomicI32::new(0));
    let checked = prepare(&arguments, &signal)
        .map_err(Stop::Failed)
        .and_then(|(setup, requests)| check(&setup, &requests));
    // After a signal, the errors are only those of servers that were ended.
    if let number @ 1.. = signal.load(Ordering::SeqCst) {
        note("Interrupted.");
        return ExitCode::from(128 + number as u8);
    }
    checked.map_or_else(exit_with, |()| ExitCode::SUCCESS)
}

fn exit_with(stop: Stop) -> ExitCode {
    match stop {
        Stop::Found(finding) => {
            print(&finding.text());
            ExitCode::from(IS_INEXACT)
        }
        Stop::Failed(why) => {
            note(&format!("{why}\nThe module was not checked."));
            ExitCode::from(CANNOT_CHECK)
        }
    }
}

/// Signals are caught last, so that one still ends a wait for the standard input.
fn prepare(
    arguments: &Arguments,
    signal: &Arc<AtomicI32>,
) -> std::result::Result<(Setup, Vec<Request>), String> {
    let setup = Setup::new(&arguments.module, &arguments.arguments, &arguments.set)?;
    let requests = requests::read(arguments.requests.as_deref())?;
    end_servers_at_signal(signal.clone()).map_err(|e| format!("Cannot wait for signals: {e}"))?;
    Ok((setup, requests))
}

/// The check then fails at its next step, and removes its directories as after any error.
fn end_servers_at_signal(received: Arc<AtomicI32>) -> std::io::Result<()> {
    let mut signals = Signals::new([SIGINT, SIGTERM, SIGHUP])?;
    let wait = move || {
        for number in signals.forever() {
            received.store(number, Ordering::SeqCst);
            end_all();
        }
    };
    std::thread::Builder::new().spawn(wait).map(drop)
}

fn check(setup: &Setup, requests: &[Request]) -> Result<()> {
    let mut scratch = setup.start(Topology::Single, "")?;
    let module = Module::of(&mut scratch.servers()[0])?;
    print(&format!("Checking the module {} with {}.", module.name, counted(requests.len(), "request")));
    let mut comparer = Comparer::new(scratch);
    let mut refusals = replica::check(setup, requests, &mut comparer)?;
    // A request that only the group refuses is noted too.
    refusals.extend(group::check(setup, &module, requests, &mut comparer)?);
    print(&report::verdict(&module, requests, &refusals, &comparer));
    Ok(())
}
