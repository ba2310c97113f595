//! `seawall-sim list`

use std::process::ExitCode;

use seawall_sim::bugs::AnyBug;
use seawall_sim::scenario;

/// Prints one line for each scenario and bug. Scripts read the headings, and the first word of each line.
pub fn list() -> Result<ExitCode, String> {
    print_line!("Scenarios:");
    scenario::all().iter().for_each(|scenario| print_line!("  {:29} {}", scenario.name, scenario.about));
    print_line!("Injected bugs:");
    AnyBug::all()
        .for_each(|bug| print_line!("  {:29} {} Found by {}.", bug.name(), bug.about(), bug.scenario()));
    print_line!("Scenarios that run only if named:");
    scenario::on_demand()
        .iter()
        .for_each(|scenario| print_line!("  {:29} {}", scenario.name, scenario.about));
    Ok(ExitCode::SUCCESS)
}
