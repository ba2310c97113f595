//! `sweep --every-point`: which of the server's named points no run has reached.

use std::collections::BTreeMap;

use seawall_sim::probe;
use seawall_sim::scenario::{self, Judgement, Scenario, Settings};

use super::parallel::run_all;

/// Any change of the code changes all runs, so a rare point may be missed by the first seeds. It has to be met before
/// this one, as an injected bug has to be found.
const SEEDS_END: u64 = 200;
/// Further seeds are tried this many at a time.
const SEEDS_STEP: u64 = 4;
/// A point that fewer runs reach is listed as rare.
const RUNS_FEW: u64 = 3;

/// For each point of the server, the number of runs that have reached it.
#[derive(Debug)]
pub struct Points(BTreeMap<&'static str, u64>);

impl Default for Points {
    fn default() -> Points {
        Points(probe::names().map(|name| (name, 0)).collect())
    }
}

impl Points {
    pub fn add(&mut self, other: &Points) {
        self.0.values_mut().zip(other.0.values()).for_each(|(runs, more)| *runs += more);
    }

    /// Adds the coverage of one run.
    pub fn add_run(&mut self, coverage: &BTreeMap<String, u64>) {
        for name in coverage.keys().filter_map(|name| name.strip_prefix(probe::PREFIX)) {
            self.0.get_mut(name).into_iter().for_each(|runs| *runs += 1);
        }
    }

    /// Tries seeds from `first` on while a point is missing, in the scenarios that reach its area. A run that does not
    /// pass is an error.
    pub fn search(&mut self, first: u64, jobs: Option<u64>) -> Result<(), String> {
        self.missing().for_each(|name| print_line!("not met before seed {first}, so more are tried: {name}"));
        let mut scenarios: Vec<(&Scenario, Option<Points>)> =
            scenario::all().iter().map(|it| (it, None)).collect();
        for from in (first..SEEDS_END).step_by(SEEDS_STEP as usize) {
            for (scenario, own) in &mut scenarios {
                if self.missing().any(|name| own.as_ref().is_none_or(|own| own.has_area_of(name))) {
                    let met = Points::of_seeds(scenario, from, jobs)?;
                    self.add(&met);
                    own.get_or_insert_default().add(&met);
                }
            }
        }
        Ok(())
    }

    fn of_seeds(scenario: &Scenario, from: u64, jobs: Option<u64>) -> Result<Points, String> {
        let (mut met, play) = (Points::default(), |seed| (scenario.run)(Settings { seed, plant: None }));
        run_all(&(from..from + SEEDS_STEP), jobs, play, |_, report| {
            met.add_run(&report.coverage);
            if report.judgement == Judgement::Passed { Ok(true) } else { Err(report.to_string()) }
        })?;
        Ok(met)
    }

    fn missing(&self) -> impl Iterator<Item = &'static str> {
        self.0.iter().filter(|(_, runs)| **runs == 0).map(|(name, _)| *name)
    }

    fn has_area_of(&self, name: &str) -> bool {
        self.0.iter().any(|(other, runs)| *runs > 0 && other.split(':').next() == name.split(':').next())
    }

    /// Prints the points that were reached seldom or never. Returns whether all were reached.
    pub fn print(&self) -> bool {
        let met = self.0.values().filter(|runs| **runs > 0).count();
        print_line!("{met} of the server's {} points were met", self.0.len());
        for (name, runs) in self.0.iter().filter(|(_, runs)| (1..RUNS_FEW).contains(*runs)) {
            print_line!("  met in only {runs} of the runs: {name}");
        }
        for name in self.missing() {
            print_line!("  NEVER MET: {name}");
        }
        met == self.0.len()
    }
}
