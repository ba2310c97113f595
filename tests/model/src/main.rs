//! Runs one configuration of the model, and prints its bounds, its number of states and the verdict.

use std::process::ExitCode;

use seawall_ha::group::GroupFaults;
use seawall_model::{BUGS, LARGE, Report, SMALL, Verdict, check, moves};

const USAGE: &str = "usage: seawall-model NAME [--bug NAME] | --list";

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let result = match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["--list"] => Ok(list()),
        [name] if !name.starts_with('-') => run(name, None),
        [name, "--bug", bug] => run(name, Some(bug)),
        _ => Err(USAGE.to_owned()),
    };
    result.unwrap_or_else(|error| {
        eprintln!("{error}");
        ExitCode::from(2)
    })
}

fn list() -> ExitCode {
    SMALL.iter().chain(LARGE).for_each(|configuration| println!("{configuration}"));
    moves::all().for_each(|configuration| println!("{configuration}"));
    println!("\ninjected bugs:");
    BUGS.iter().for_each(|bug| println!("  {}, found by {}", bug.name, bug.found_by.name));
    moves::all().for_each(|it| it.bugs.iter().for_each(|bug| println!("  {bug}, found by {}", it.name)));
    ExitCode::SUCCESS
}

fn run(name: &str, bug: Option<&str>) -> Result<ExitCode, String> {
    let report = match moves::all().find(|configuration| configuration.name == name) {
        Some(configuration) => check_moves(configuration, bug)?,
        None => check_group(name, bug)?,
    };
    println!("{report}");
    Ok(if report.verdict == Verdict::Safe { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn check_group(name: &str, bug: Option<&str>) -> Result<Report, String> {
    let find = |name| BUGS.iter().find(|bug| bug.name == name).map(|bug| bug.faults()).ok_or(unknown(name));
    let faults = bug.map_or(Ok(GroupFaults::default()), find)?;
    let configuration = SMALL.iter().chain(LARGE).find(|configuration| configuration.name == name);
    let configuration = configuration.ok_or(format!("There is no configuration '{name}'. See --list."))?;
    println!("{configuration}");
    Ok(check(configuration, faults))
}

fn check_moves(configuration: &'static moves::Configuration, bug: Option<&str>) -> Result<Report, String> {
    let find =
        |name| moves::all().flat_map(|it| it.bugs).copied().find(|bug| *bug == name).ok_or(unknown(name));
    let bug = bug.map(find).transpose()?;
    println!("{configuration}");
    Ok(configuration.check(bug))
}

fn unknown(bug: &str) -> String {
    format!("There is no injected bug '{bug}'. See --list.")
}
