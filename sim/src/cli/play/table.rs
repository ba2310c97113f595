//! The table of losses: a row for each fault, and for each configuration the median and the worst of each figure.

use seawall_sim::scenario::Judgement;
use seawall_sim::scenario::written::{Figure, Impact, Played};

use super::excess;
use super::grid::{Cell, Grid};
use crate::cli::limits::Limits;
use crate::cli::reporter::OVER_LIMIT;

/// The space between two groups of columns.
const GAP: &str = "   ";
/// The mark of a figure that the length of the run has limited.
const MORE: &str = "+";

/// What had no effect, then the table, then what went wrong, and the commands that repeat the worst runs.
pub fn text(grid: &Grid, limits: Limits) -> String {
    let warnings: String = grid.cells().filter_map(|cell| without_effect(grid, cell)).collect();
    let verdicts: String = grid
        .cells()
        .flat_map(|cell| [verdict(grid, cell), over_limit(grid, cell, limits)])
        .flatten()
        .collect();
    let replays: String = grid.cells().map(replay).collect();
    let parts = [
        new_warnings(grid) + &warnings,
        table(grid),
        notes(grid),
        verdicts,
        format!("The worst runs:\n{replays}"),
    ];
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("\n")
}

/// The warnings that only a changed configuration gets.
fn new_warnings(grid: &Grid) -> String {
    let all = grid.columns.iter().flat_map(|column| column.warnings.iter().map(move |text| (column, text)));
    let new = all.filter(|(_, text)| !grid.columns[0].warnings.contains(text));
    new.map(|(column, text)| format!("{:<14}{}: {text}\n", "warning", column.title)).collect()
}

fn name(grid: &Grid, cell: Cell) -> String {
    if grid.columns.len() > 1 {
        format!("{}, {}", cell.row.name(), cell.column.title)
    } else {
        cell.row.name().into()
    }
}

fn count_without_effect(cell: Cell) -> usize {
    [Impact::NoFault, Impact::NoVictim, Impact::TooLate].map(|impact| count(cell, impact)).iter().sum()
}

fn count(cell: Cell, impact: Impact) -> usize {
    cell.runs.iter().filter(|played| played.impact == impact).count()
}

fn without_effect(grid: &Grid, cell: Cell) -> Option<String> {
    let (name, runs) = (name(grid, cell), cell.runs.len());
    let needs_failover = cell.row.case().is_none_or(|case| case.needs_failover);
    match (count_without_effect(cell), count(cell, Impact::NoFailover)) {
        (missed @ 1.., _) => {
            Some(format!("NO EFFECT     {name}: no node was struck in {missed} of {runs} runs\n"))
        }
        (_, missed @ 1..) if needs_failover => {
            Some(format!("NO FAILOVER   {name}: no primary was replaced in {missed} of {runs} runs\n"))
        }
        _ => None,
    }
}

fn table(grid: &Grid) -> String {
    let names = figure_names(grid);
    let labels = ["", "", "fault"].into_iter().chain(grid.rows.iter().map(|row| row.name()));
    let mut blocks = vec![labels.map(str::to_owned).collect::<Vec<_>>()];
    blocks.extend(grid.columns.iter().enumerate().map(|(place, column)| {
        let cells: Vec<Cell> = grid.cells().skip(place).step_by(grid.columns.len()).collect();
        [vec![column.title.clone()], block(&cells, &names)].concat()
    }));
    let lines = side_by_side(&blocks).into_iter().skip(usize::from(grid.columns.len() == 1));
    lines.map(|line| format!("{}\n", line.trim_end())).collect()
}

/// A run that has ended early may lack figures.
fn figure_names(grid: &Grid) -> Vec<&'static str> {
    let figures = grid.all().map(|played| &played.figures).max_by_key(|figures| figures.len());
    figures.into_iter().flatten().map(|figure| figure.name).collect()
}

/// The columns of one configuration, with two lines of headings.
fn block(cells: &[Cell], names: &[&'static str]) -> Vec<String> {
    let column = |headings: [String; 2], text: &dyn Fn(Cell) -> String| {
        headings.into_iter().chain(cells.iter().map(|cell| text(*cell))).collect::<Vec<_>>()
    };
    let mut columns = vec![
        column([String::new(), "failover".into()], &impact),
        column([String::new(), "lasts".into()], &lasting),
    ];
    let headings = |name: &str| [name.to_owned(), spread(["median ", "worst ", "seed"].map(str::to_owned))];
    columns.extend(names.iter().map(|name| column(headings(name), &|cell| spread(figures(cell, name)))));
    side_by_side(&columns)
}

fn side_by_side(columns: &[Vec<String>]) -> Vec<String> {
    let width =
        |column: &Vec<String>| column.iter().map(|text| text.chars().count()).max().unwrap_or_default();
    let line = |number: usize| {
        columns
            .iter()
            .map(|column| format!("{:<1$}", column[number], width(column)))
            .collect::<Vec<_>>()
            .join(GAP)
    };
    (0..columns[0].len()).map(line).collect()
}

fn spread([median, worst, seed]: [String; 3]) -> String {
    format!("{median:>7}{worst:>7}{seed:>5}")
}

fn impact(cell: Cell) -> String {
    match (count(cell, Impact::Failover), cell.runs.len()) {
        (0, runs) if count_without_effect(cell) == runs => "NO EFFECT".into(),
        (0, _) if count(cell, Impact::Struck) > 0 => "-".into(),
        (0, _) if cell.row.case().is_none_or(|case| case.needs_failover) => "NONE".into(),
        (0, _) => "no".into(),
        (failovers, runs) if failovers == runs => "yes".into(),
        (failovers, runs) => format!("{failovers} of {runs}"),
    }
}

fn lasting(cell: Cell) -> String {
    let seconds = cell.row.case().map(|case| case.lasting(&cell.column.scenario).as_secs_f64());
    seconds.map_or("-".into(), |seconds| format!("{:>3} s", (seconds * 10.0).round() / 10.0))
}

/// The median, the worst, and its seed. Of two medians the worse one is shown.
fn figures(cell: Cell, name: &str) -> [String; 3] {
    let of = |played| Some((played, figure(played, name)?));
    let mut all: Vec<(&Played, &Figure)> = cell.runs.iter().rev().filter_map(of).collect();
    all.sort_by(|(_, one), (_, other)| one.value.total_cmp(&other.value));
    let show = |(played, figure): (&Played, &Figure)| {
        format!("{figure}{}", if played.cut_short.contains(&figure.name) { MORE } else { " " })
    };
    match all.last() {
        Some(worst) => [show(all[all.len() / 2]), show(*worst), worst.0.seed.to_string()],
        None => ["- ", "- ", "-"].map(str::to_owned),
    }
}

fn figure<'a>(played: &'a Played, name: &str) -> Option<&'a Figure> {
    played.figures.iter().find(|figure| figure.name == name)
}

fn notes(grid: &Grid) -> String {
    let (scenario, seeds) = (&grid.columns[0].scenario, &grid.seeds);
    let (clients, rate, last) = (scenario.clients, scenario.rate, seeds.end - 1);
    let mut text =
        format!("Seeds {} to {last}. {clients} clients do {rate} operations a second in all.\n", seeds.start);
    if grid.all().any(|played| !played.cut_short.is_empty()) {
        text += &format!(
            "{MORE} A longer run would give more: even its first write was lost, or writes had not resumed at its end.\n"
        );
    }
    text
}

/// The first run of a cell that has broken a promise, or else the first that proves nothing.
fn verdict(grid: &Grid, cell: Cell) -> Option<String> {
    let find = |is_broken: bool| {
        cell.runs.iter().find_map(|played| match &played.judgement {
            Judgement::Failed(why) if is_broken && played.has_failed_own_check() => {
                Some(("YOUR CHECK", why, played.seed))
            }
            Judgement::Failed(why) if is_broken => Some(("BROKEN", why, played.seed)),
            Judgement::Inconclusive(why) if !is_broken => Some(("INCONCLUSIVE", why, played.seed)),
            _ => None,
        })
    };
    let (word, why, seed) = find(true).or_else(|| find(false))?;
    let (why, command) = (why.lines().next().unwrap_or_default(), cell.column.replay.command(cell.row, seed));
    Some(format!("{word:<14}{}: {why}\n{:<14}{command}\n", name(grid, cell), ""))
}

/// The first run of a cell that is over a limit.
fn over_limit(grid: &Grid, cell: Cell, limits: Limits) -> Option<String> {
    let (failure, seed) = cell.runs.iter().find_map(|it| Some((excess::failure(limits, it)?, it.seed)))?;
    let command = cell.column.replay.command(cell.row, seed);
    Some(format!("{OVER_LIMIT:<14}{}: {}\n{:<14}{command}\n", name(grid, cell), failure.story.witness, ""))
}

/// The command for the run whose first figure is worst, or else its second.
fn replay(cell: Cell) -> String {
    let values = |played: &Played| played.figures.iter().map(|figure| figure.value).collect::<Vec<_>>();
    let order = |one: &&Played, other: &&Played| {
        values(one).partial_cmp(&values(other)).unwrap_or(std::cmp::Ordering::Equal)
    };
    let seed = cell.runs.iter().rev().max_by(order).map_or(0, |played| played.seed);
    format!("  {}\n", cell.column.replay.command(cell.row, seed))
}
