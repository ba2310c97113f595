//! `seawall-sim play`: runs a written scenario.

use std::process::ExitCode;
use std::sync::Arc;

use clap::Args;
use seawall_checker::loss;
use seawall_sim::scenario::{Judgement, written};

#[derive(Debug, Args)]
pub struct Play {
    #[command(flatten)]
    scenario: seawall_scenario::Scenario,
    /// The seed, which decides everything that is random
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Number of runs, each with the next seed
    #[arg(long, default_value_t = 1)]
    runs: u64,
}

pub fn play(arguments: &Play) -> Result<ExitCode, String> {
    written::check(&arguments.scenario)?;
    let scenario = Arc::new(arguments.scenario.clone());
    let (mut worst, mut total) = (0, loss::Report::default());
    for seed in arguments.seed..arguments.seed + arguments.runs {
        let played = written::play(&scenario, seed);
        played.mistake.clone().map_or(Ok(()), Err)?;
        print_line!("{played}\n");
        total.add(&played.loss);
        worst = worst.max(match played.judgement {
            Judgement::Passed => 0,
            Judgement::Inconclusive(_) => 1,
            Judgement::Failed(_) => 2,
        });
    }
    if arguments.runs > 1 {
        print_line!("all {} runs\n{total}", arguments.runs);
    }
    Ok(ExitCode::from([0, 3, 1][worst]))
}
