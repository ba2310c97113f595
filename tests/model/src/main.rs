//! Runs one configuration of the model, and prints its bounds, its number of states and the verdict.

use std::process::ExitCode;

use seawall_ha::group::GroupFaults;
use seawall_model::{BUGS, LARGE, SMALL, Verdict, check};

const USAGE: &str = "usage: seawall-model NAME [--bug NAME] | --list";

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let result = match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["--list"] => Ok(list()),
        [name] if !name.starts_with('-') => run(name, GroupFaults::default()),
        [name, "--bug", bug] => faults_of(bug).and_then(|faults| run(name, faults)),
        _ => Err(USAGE.to_owned()),
    };
    result.unwrap_or_else(|error| {
        eprintln!("{error}");
        ExitCode::from(2)
    })
}

fn list() -> ExitCode {
    SMALL.iter().chain(LARGE).for_each(|configuration| println!("{configuration}"));
    println!("\ninjected bugs:");
    BUGS.iter().for_each(|bug| println!("  {}, found by {}", bug.name, bug.found_by.name));
    ExitCode::SUCCESS
}

fn faults_of(name: &str) -> Result<GroupFaults, String> {
    let bug = BUGS.iter().find(|bug| bug.name == name);
    bug.map(|bug| bug.faults()).ok_or(format!("There is no injected bug '{name}'. See --list."))
}

fn run(name: &str, faults: GroupFaults) -> Result<ExitCode, String> {
    let configuration = SMALL.iter().chain(LARGE).find(|configuration| configuration.name == name);
    let configuration = configuration.ok_or(format!("There is no configuration '{name}'. See --list."))?;
    println!("{configuration}");
    let report = check(configuration, faults);
    println!("{report}");
    Ok(if report.verdict == Verdict::Safe { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
