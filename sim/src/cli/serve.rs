//! `seawall-sim serve`: a simulated deployment on local ports.

use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::{Args, Command, value_parser};
use seawall_scenario::conf::{CommandLine, Files, Paths, Program};
use seawall_sim::serve::{self, Options};

use super::save;

#[derive(Debug, Args)]
pub struct Serve {
    /// The control port. Servers and sentinels get the ports after it. Default: free ports
    #[arg(long, value_name = "BASE", value_parser = value_parser!(u16).range(1..))]
    port: Option<u16>,
    /// The server whose side of a partition your program is on. Default: the last one
    #[arg(long, value_name = "NODE", value_parser = value_parser!(u16).range(1..))]
    seat: Option<u16>,
    /// End after this time, instead of at SIGINT, SIGTERM or SHUTDOWN at the control port
    #[arg(long = "for", value_name = "SECONDS", value_parser = seconds)]
    lasting: Option<Duration>,
    /// At the end, write the requests and faults to a scenario file, for `play`
    #[arg(long, value_name = "FILE")]
    record: Option<PathBuf>,
    /// The seed of the simulated world, and of the times of --nemesis
    #[arg(long, default_value_t = 1)]
    seed: u64,
    #[command(flatten)]
    scenario: seawall_scenario::Scenario,
    #[command(flatten)]
    paths: Paths,
}

fn seconds(text: &str) -> Result<Duration, String> {
    let time = text.parse().ok().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    time.ok_or_else(|| "it takes a number of seconds".into())
}

/// A script may read the ports and then close the pipe. The servers go on.
fn print(line: &str) {
    _ = writeln!(std::io::stdout(), "{line}");
}

pub fn serve(arguments: &Serve) -> Result<ExitCode, String> {
    arguments.record.as_ref().map_or(Ok(()), check_writable)?;
    let command =
        CommandLine::read(std::env::args().skip(2).collect(), &Serve::augment_args(Command::new("serve")))?;
    let setup =
        Files::read(&arguments.paths)?.apply(&arguments.scenario, &command, &[], Program::Simulator)?;
    // Programs read the ports from the first lines of stdout.
    eprint!("{setup}");
    let ended =
        serve::serve(&setup.scenario, &arguments.options(), &print).map_err(|why| command.locate(why))?;
    if let (Some(path), Some((text, summary))) = (&arguments.record, &ended.record) {
        save(path, text)?;
        print(&format!("recorded {}: {summary}", path.display()));
    }
    let Some(why) = ended.broken else { return Ok(ExitCode::SUCCESS) };
    print(
        "An invariant of the servers did not hold. Commands such as REPLICAOF or DEBUG can cause that, too.",
    );
    print(why.trim_end());
    Ok(ExitCode::from(1))
}

/// A wrong path should show before the run, and an older record should stay until there is a new one.
fn check_writable(path: &PathBuf) -> Result<(), String> {
    let opened = std::fs::OpenOptions::new().append(true).create(true).open(path);
    opened.map(drop).map_err(|error| format!("{}: {error}", path.display()))
}

impl Serve {
    fn options(&self) -> Options {
        let mut options = Options::default();
        (options.seed, options.port, options.lasting) = (self.seed, self.port, self.lasting);
        (options.seat, options.records) =
            (self.seat.map(|seat| usize::from(seat) - 1), self.record.is_some());
        options
    }
}
