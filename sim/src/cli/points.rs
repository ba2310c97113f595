//! `sweep --every-point`: which of the server's named points no run has reached.

use std::collections::BTreeMap;

use seawall_sim::probe;

/// A point that fewer runs reach may be missed after any change of the code, since that changes all runs.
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

    /// Prints the points that were reached seldom or never. Returns whether all were reached.
    pub fn print(&self) -> bool {
        let met = self.0.values().filter(|runs| **runs > 0).count();
        print_line!("{met} of the server's {} points were met", self.0.len());
        for (name, runs) in self.0.iter().filter(|(_, runs)| (1..RUNS_FEW).contains(*runs)) {
            print_line!("  met in only {runs} of the runs: {name}");
        }
        for (name, _) in self.0.iter().filter(|(_, runs)| **runs == 0) {
            print_line!("  NEVER MET: {name}");
        }
        met == self.0.len()
    }
}
