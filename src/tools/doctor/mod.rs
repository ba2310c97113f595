//! `seawall doctor`: tells what a running deployment can lose, and how to prevent that. It changes nothing.
//!
//! `collect.rs`, `probe.rs` and `proxy_port.rs` fill the survey. `writes.rs`, `losses/`, `features.rs` and `checks/` are pure functions of that, and
//! `report.rs` writes the result.

mod checks;
mod collect;
mod features;
mod finding;
mod gaps;
mod indexes;
mod losses;
mod probe;
mod proxy_port;
mod report;
mod survey;
#[cfg(test)]
mod tests;
mod writes;

use std::io::Write;
use std::process::ExitCode;
use std::time::Duration;

use clap::builder::PossibleValuesParser;
use clap::value_parser;

use crate::deployment::{self, Deployment, Search};
use collect::Collector;
use report::Report;
pub use report::title;
use survey::Survey;

/// The exit status if there is no verdict.
pub const CANNOT_EXAMINE: u8 = 3;
const BACKUP_AGE_HOURS: u32 = 48;
const SAMPLE_SECONDS: u64 = 1;

/// Tell what a running deployment can lose, and how to prevent that
///
/// It finds the other nodes from any server or sentinel of Seawall, Redis or Valkey, and only reads. It prints
/// their addresses before it sends them a password.
///
/// The exit status is 0 without findings, 1 with warnings, 2 with dangers, and 3 if it cannot examine the node.
#[derive(clap::Args)]
pub struct Arguments {
    /// Any server or sentinel of the deployment
    #[arg(value_name = "HOST:PORT")]
    address: String,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
    /// Leave a check out. Separate several with commas
    #[arg(long, value_name = "CHECK", value_delimiter = ',', hide_possible_values = true)]
    #[arg(value_parser = PossibleValuesParser::new(checks::all().map(|check| check.name)))]
    ignore: Vec<String>,
    /// The age from which the last backup is too old
    #[arg(long, value_name = "HOURS", default_value_t = BACKUP_AGE_HOURS, value_parser = value_parser!(u32).range(1..))]
    backup_age: u32,
    /// How long the rate of writes is measured. With 0 it is not
    #[arg(long, value_name = "SECONDS", default_value_t = SAMPLE_SECONDS, value_parser = value_parser!(u64).range(..=600))]
    sample: u64,
    /// The longest wait for a node
    #[arg(long, value_name = "SECONDS", default_value_t = 5, value_parser = value_parser!(u64).range(1..=600))]
    timeout: u64,
    #[command(flatten)]
    search: Search,
}

pub fn run(arguments: Arguments) -> Result<ExitCode, String> {
    let (text, status) = match examine(&arguments) {
        Ok(survey) => {
            let report = Report::of(&survey, &arguments.ignore);
            (if arguments.json { report.json() } else { report.text() }, report.status())
        }
        Err(why) => {
            let _ = writeln!(std::io::stderr(), "{why}");
            (if arguments.json { report::json_error(&why) } else { String::new() }, CANNOT_EXAMINE)
        }
    };
    // A reader that has gone away needs no text.
    let _ = std::io::stdout().write_all(text.as_bytes());
    Ok(status.into())
}

fn examine(arguments: &Arguments) -> Result<Survey, String> {
    let (timeout, sample) = (Duration::from_secs(arguments.timeout), Duration::from_secs(arguments.sample));
    let deployment = deployment::find(&arguments.address, &arguments.search, timeout)?;
    survey(deployment, &arguments.search, timeout, sample, arguments.backup_age)
}

/// What `--json` prints without further options, for a deployment that has been found already.
pub fn report_on(
    deployment: Deployment,
    search: &Search,
    timeout: Duration,
) -> Result<impl serde::Serialize, String> {
    let survey = survey(deployment, search, timeout, Duration::from_secs(SAMPLE_SECONDS), BACKUP_AGE_HOURS)?;
    Ok(Report::of(&survey, &[]))
}

fn survey(
    deployment: Deployment,
    search: &Search,
    timeout: Duration,
    sample: Duration,
    backup_age_hours: u32,
) -> Result<Survey, String> {
    let backup_age_max_seconds = i64::from(backup_age_hours) * 3600;
    let collect = |deployment: Deployment| {
        let details = Collector { deployment: &deployment, search, timeout, sample }.collect();
        Survey { deployment, details, now_seconds: chrono::Utc::now().timestamp(), backup_age_max_seconds }
    };
    let named = collect(deployment);
    let behind = proxy_port::deployment_behind(&named, search, timeout)?;
    Ok(behind.map_or(named, collect))
}
