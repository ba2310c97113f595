//! `seawall-sim serve`: a simulated deployment on local ports.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::{Args, value_parser};
use seawall_scenario::conf::CommandLine;
use seawall_sim::serve::{self, Ended, Options, Side, Step};
use seawall_sim::verdict::Habits;

use super::served::{Served, seconds};
use super::test::{Judged, Judging, Reports};
use super::{print, save, timed};

#[derive(Debug, Args)]
pub struct Serve {
    /// The server whose side of a partition your program is on. Default: the last one
    #[arg(long, value_name = "NODE", value_parser = value_parser!(u16).range(1..), conflicts_with = "sides")]
    seat: Option<u16>,
    /// End after this time, instead of at SIGINT, SIGTERM or SHUTDOWN at the control port
    #[arg(long = "for", value_name = "SECONDS", value_parser = seconds)]
    lasting: Option<Duration>,
    /// Also end when stdin is closed
    #[arg(long)]
    until_eof: bool,
    /// At the end, write the requests and faults to a scenario file, for `play`
    #[arg(long, value_name = "FILE")]
    record: Option<PathBuf>,
    /// At the end, judge the traffic as `test` does. The defaults of the deployment are those of `test` too
    #[arg(long)]
    verdict: bool,
    #[command(flatten)]
    served: Served,
    #[command(flatten, next_help_heading = "With --verdict")]
    judging: Judging,
}

pub fn serve(arguments: &Serve, command: &CommandLine) -> Result<ExitCode, String> {
    arguments.record.as_ref().map_or(Ok(()), check_writable)?;
    let (mut setup, mut options) = arguments.served.prepare(command, arguments.verdict)?;
    arguments.complete(&mut options, command)?;
    if !arguments.verdict {
        setup.scenario.faults.extend(options.steps.iter().filter_map(Step::strike));
        options.steps.retain(|step| step.strike().is_none());
    }
    // Programs read the ports from the first lines of stdout.
    eprint!("{setup}");
    let (ended, took) = timed(|| serve::serve(&setup.scenario, &options, &print));
    let ended = ended.map_err(|why| command.locate(why))?;
    if let (Some(path), Some((text, summary))) = (&arguments.record, &ended.record) {
        save(path, text)?;
        print(&format!("recorded {}: {summary}", path.display()));
    }
    match arguments.verdict {
        true => arguments.judge(ended, &options, took),
        false => Ok(report_invariants(ended)),
    }
}

fn report_invariants(ended: Ended) -> ExitCode {
    let Some(why) = ended.broken else { return ExitCode::SUCCESS };
    print(
        "An invariant of the servers did not hold. Commands such as REPLICAOF or DEBUG can cause that, too.",
    );
    print(why.trim_end());
    ExitCode::from(1)
}

/// A wrong path should show before the run, and an older record should stay until there is a new one.
fn check_writable(path: &PathBuf) -> Result<(), String> {
    let opened = std::fs::OpenOptions::new().append(true).create(true).open(path);
    opened.map(drop).map_err(|error| format!("{}: {error}", path.display()))
}

impl Serve {
    fn complete(&self, options: &mut Options, command: &CommandLine) -> Result<(), String> {
        if !self.verdict && self.judging.is_given() {
            return Err("limits, reports and --history need --verdict".into());
        }
        (options.lasting, options.ends_at_eof, options.records) =
            (self.lasting, self.until_eof, self.record.is_some());
        options.seat = self.seat.map(|seat| usize::from(seat) - 1);
        if self.verdict && !["seat", "side", "clients-sit"].iter().any(|option| command.has(option)) {
            options.sides = vec![Side::Outside];
        }
        self.judging.prepare(options)
    }

    fn judge(&self, ended: Ended, options: &Options, took: Duration) -> Result<ExitCode, String> {
        let verdict = ended.judge(&Habits::default(), &self.judging.needs(), options.steps.len());
        let mut judged = Judged::new("serve", verdict, &ended, options);
        judged.took = took;
        self.judging.attach(&mut judged, &ended)?;
        let mut reports = Reports::new(&self.judging, "seawall-sim serve --verdict".into());
        reports.add(judged)?;
        Ok(reports.finish())
    }
}
