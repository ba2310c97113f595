//! The sums of a series, as text. Controls do not count.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::Played;
use super::cases::{ORDERED, OTHERS};

/// In the scenario `strong-cluster`.
const SHARDS: usize = 3;
const HEADINGS: [&str; 7] = ["runs", "kept", "broken", "faults", "elections", "acknowledged", "lost"];

/// A row for each workload and one for all, followed by the faults that took effect.
pub fn text(all: &[Played]) -> String {
    let runs: Vec<&Played> = all.iter().filter(|run| !run.case.is_control()).collect();
    let of = |workload| runs.iter().copied().filter(|run| run.case.workload == workload).collect::<Vec<_>>();
    let rows: String = ORDERED.into_iter().chain(OTHERS).map(|name| row(name, &of(name))).collect();
    [
        line("workload", HEADINGS.map(str::to_owned)),
        rows,
        row("all", &runs),
        faults_by_kind(&runs),
        moves(&runs),
    ]
    .concat()
}

fn row(name: &str, runs: &[&Played]) -> String {
    let sum = |figure: &dyn Fn(&Value) -> usize| runs.iter().map(|run| figure(&run.result)).sum::<usize>();
    let field = |name: &str| sum(&|result| result[name].as_u64().unwrap_or_default() as usize);
    let with = |verdict| runs.iter().filter(|run| run.verdict() == verdict).count();
    let (faults, elections) = (sum(&|result| effective(result).count()), sum(&elections));
    let figures =
        [runs.len(), with("kept"), with("broken"), faults, elections, field("acknowledged"), field("lost")];
    if runs.is_empty() { String::new() } else { line(name, figures.map(|figure| figure.to_string())) }
}

fn line(name: &str, cells: [String; 7]) -> String {
    format!("{name:<10}{}\n", cells.map(|cell| format!("{cell:>13}")).concat())
}

fn faults_by_kind(runs: &[&Played]) -> String {
    let mut counts = BTreeMap::<&str, usize>::new();
    runs.iter().flat_map(|run| effective(&run.result)).for_each(|kind| *counts.entry(kind).or_default() += 1);
    let counts: Vec<String> = counts.iter().map(|(kind, count)| format!("{count} {kind}")).collect();
    format!("\nfaults that took effect: {}", counts.join(", "))
}

fn moves(runs: &[&Played]) -> String {
    let counts = runs.iter().filter_map(|run| run.result["moves"].as_u64());
    let sum = counts.reduce(|sum, count| sum + count);
    sum.map(|sum| format!("\nmoves of slots that were completed: {sum}")).unwrap_or_default()
}

fn entries<'a>(result: &'a Value, name: &str) -> impl Iterator<Item = &'a Value> + use<'a> {
    result[name].as_array().into_iter().flatten()
}

/// The kinds of a run's faults that took effect.
fn effective(result: &Value) -> impl Iterator<Item = &str> {
    let faults = entries(result, "faults").filter(|fault| fault["took_effect"] == true);
    faults.filter_map(|fault| fault["kind"].as_str())
}

/// Number of epochs after each group's first in which a member named a primary.
fn elections(result: &Value) -> usize {
    let groups = if result["moves"].is_null() { 1 } else { SHARDS };
    let named = entries(result, "beliefs").filter(|belief| !belief["primary"].is_null());
    let epoch = |belief: &Value| Some((belief["node"].as_u64()? % groups as u64, belief["epoch"].as_u64()?));
    named.filter_map(epoch).collect::<BTreeSet<_>>().len().saturating_sub(groups)
}
