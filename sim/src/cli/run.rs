//! `seawall-sim run`: repeats one run from its seed.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;
use seawall_checker::notation;
use seawall_sim::scenario::Settings;
use seawall_sim::world::World;
use tracing_subscriber::filter::filter_fn;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::prelude::*;

use super::{compare, exit_code, find_bug, find_scenario, save, timed};

#[derive(Debug, Args)]
pub struct Run {
    /// Name of the scenario (see `list`)
    #[arg(long)]
    scenario: String,
    /// The seed, which decides everything that is random
    #[arg(long)]
    seed: u64,
    /// Inject this bug into the node (see `list`)
    #[arg(long, alias = "plant")]
    bug: Option<String>,
    /// Run twice and compare the traces
    #[arg(long)]
    check_determinism: bool,
    /// Print the log of the nodes and the counted events during the run
    #[arg(long)]
    log: bool,
    /// Write the operations of all clients into this file
    #[arg(long)]
    history: Option<PathBuf>,
}

pub fn run(arguments: &Run) -> Result<ExitCode, String> {
    let scenario = find_scenario(&arguments.scenario)?;
    let settings = Settings { seed: arguments.seed, plant: find_bug(&arguments.bug)? };
    if arguments.log {
        let stamp: fn(&mut Writer<'_>) -> std::fmt::Result =
            |out| out.write_str(&World::stamp().unwrap_or_default());
        let lines = tracing_subscriber::fmt().with_timer(stamp).with_target(false).with_ansi(false).finish();
        // The executor's spans would stand before every line.
        lines.with(filter_fn(|about| about.is_event())).init();
    }
    let (report, cpu) = timed(|| (scenario.run)(settings));
    print_line!("{report}");
    print_line!(
        "  speed     {:.0} simulated seconds a second",
        report.virtual_time.as_secs_f64() / cpu.as_secs_f64()
    );
    if let Some(path) = &arguments.history {
        save(path, &notation::write(&report.history))?;
    }
    if arguments.check_determinism {
        compare(&report, &(scenario.run)(settings))?;
        print_line!("  repeated  the same trace");
    }
    Ok(exit_code(&report.judgement))
}
