//! Plays each fault with each configuration and several seeds.

use std::ops::Range;
use std::sync::Arc;

use seawall_scenario::{Arrangement, Scenario};
use seawall_sim::scenario::written::{Case, Played};

use super::replay::Replay;
use crate::cli::parallel::run_all;

/// The work for the runs of one configuration, in simulated seconds of one process. It decides the number of seeds.
const WORK: f64 = 19_000.0;
/// The simulated seconds that a run needs for its start and its recovery.
const AROUND_SECONDS: f64 = 20.0;
/// This number of operations costs as much as a simulated second of one process.
const OPERATIONS_A_SECOND: f64 = 10.0;
const RUNS: Range<u64> = 3..20;

/// The faults of a row.
#[derive(Clone, Copy, Debug)]
pub enum Row {
    /// One of the standard faults.
    Case(&'static Case),
    /// The faults that the options name.
    Given,
}

impl Row {
    pub fn name(self) -> &'static str {
        self.case().map_or("the given faults", |case| case.name)
    }

    /// The beginning of the names of its files in the column with this number.
    pub fn file_name(self, column: usize) -> String {
        let name = self.case().map_or("play", |case| case.name);
        if column == 0 { name.into() } else { format!("{name}-versus{column}") }
    }

    pub fn case(self) -> Option<&'static Case> {
        match self {
            Row::Case(case) => Some(case),
            Row::Given => None,
        }
    }

    pub fn scenario(self, deployment: &Scenario, seed: u64) -> Result<Scenario, String> {
        self.case().map_or_else(|| Ok(deployment.clone()), |case| case.scenario(deployment, seed))
    }
}

/// One configuration of the deployment.
pub struct Column {
    pub title: String,
    pub scenario: Scenario,
    pub warnings: Vec<String>,
    pub replay: Replay,
}

/// The runs of one row with one configuration. There is at least one.
#[derive(Clone, Copy)]
pub struct Cell<'a> {
    pub row: Row,
    pub column: &'a Column,
    pub runs: &'a [Played],
}

/// All runs of a table.
pub struct Grid {
    pub rows: Vec<Row>,
    pub columns: Vec<Column>,
    pub seeds: Range<u64>,
    /// By row, then by column, then by seed.
    played: Vec<Played>,
}

impl Grid {
    pub fn new(rows: Vec<Row>, columns: Vec<Column>, seed: u64, runs: Option<u64>) -> Grid {
        let cost: f64 =
            rows.iter().flat_map(|row| row.scenario(&columns[0].scenario, seed)).map(|it| cost(&it)).sum();
        let runs = runs.unwrap_or(((WORK / cost) as u64).clamp(RUNS.start, RUNS.end));
        Grid { rows, columns, seeds: seed..seed + runs, played: Vec::new() }
    }

    pub fn runs(&self) -> usize {
        self.seeds.clone().count()
    }

    fn places(&self) -> impl Iterator<Item = (Row, &Column)> {
        self.rows.iter().flat_map(|row| self.columns.iter().map(|column| (*row, column)))
    }

    /// The scenario of each cell, for the first seed.
    pub fn scenarios(&self) -> impl Iterator<Item = Result<Scenario, String>> {
        self.places().map(|(row, column)| row.scenario(&column.scenario, self.seeds.start))
    }

    /// `play_one` gets a scenario, its seed, and a name for the files of its cell.
    pub fn play(
        &mut self,
        jobs: Option<u64>,
        play_one: impl Fn(&Arc<Scenario>, u64, &str) -> Result<Played, String> + Sync,
    ) -> Result<(), String> {
        let (places, runs, mut all) = (self.places().collect::<Vec<_>>(), self.runs() as u64, Vec::new());
        let play = |number: u64| {
            let ((row, column), seed) = (places[(number / runs) as usize], self.seeds.start + number % runs);
            let name = row.file_name((number / runs) as usize % self.columns.len());
            play_one(&Arc::new(row.scenario(&column.scenario, seed)?), seed, &name)
        };
        run_all(&(0..places.len() as u64 * runs), jobs, play, |_, played: Result<Played, String>| {
            all.push(played?);
            Ok(true)
        })?;
        self.played = all;
        Ok(())
    }

    pub fn all(&self) -> impl Iterator<Item = &Played> {
        self.played.iter()
    }

    /// By row, then by column.
    pub fn cells(&self) -> impl Iterator<Item = Cell<'_>> {
        self.places().zip(self.played.chunks(self.runs())).map(|((row, column), runs)| Cell {
            row,
            column,
            runs,
        })
    }
}

fn cost(scenario: &Scenario) -> f64 {
    let sentinels = if scenario.topology == Arrangement::Sentinel { scenario.sentinels() } else { 0 };
    let seconds = scenario.operations as f64 / scenario.rate + AROUND_SECONDS;
    seconds * (scenario.node_count() + sentinels) as f64 + scenario.operations as f64 / OPERATIONS_A_SECOND
}
