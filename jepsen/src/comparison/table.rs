//! The figures of repeated runs of two servers, side by side, and whether ours is worse. Pure.

use serde_json::Value;

/// Seconds without writes that differ by no more than this count as equal. Sentinels and replicas act on
/// timers of a second, and a few runs do not show all of that spread.
const SECONDS_SLACK: f64 = 1.0;

/// What one run has shown.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Figures {
    lost: f64,
    without_writes_s: f64,
    is_broken: bool,
}

impl Figures {
    /// Reads a run of results.json. `None` if it proves nothing, as when one of its faults had no effect.
    pub fn of(run: &Value) -> Option<Figures> {
        let is_broken = run["verdict"] == "broken";
        let is_whole = run["verdict"] == "kept" && run["faults_without_effect"] == 0;
        let (lost, without_writes_s) = (run["lost"].as_f64()?, run["without_writes_s"].as_f64()?);
        (is_broken || is_whole).then_some(Figures { lost, without_writes_s, is_broken })
    }
}

/// The runs of one scenario that prove something.
#[derive(Clone, Debug)]
pub struct Row {
    /// The scenario.
    pub name: String,
    /// The runs of the server that is compared with.
    pub theirs: Vec<Figures>,
    /// The runs of Seawall.
    pub ours: Vec<Figures>,
}

/// The least and the greatest value of a figure.
fn spread(runs: &[Figures], figure: fn(&Figures) -> f64) -> Option<(f64, f64)> {
    runs.iter().map(figure).map(|value| (value, value)).reduce(|a, b| (a.0.min(b.0), a.1.max(b.1)))
}

fn broken(runs: &[Figures]) -> usize {
    runs.iter().filter(|run| run.is_broken).count()
}

impl Row {
    /// Whether both servers have runs to compare.
    pub fn is_conclusive(&self) -> bool {
        !self.theirs.is_empty() && !self.ours.is_empty()
    }

    /// The figures in which our best run is worse than their worst. A broken run counts if they have none.
    pub fn worse(&self) -> Vec<&'static str> {
        let exceeds = |figure, slack: f64| {
            let both = spread(&self.ours, figure).zip(spread(&self.theirs, figure));
            both.is_some_and(|((our_best, _), (_, their_worst))| our_best > their_worst + slack)
        };
        let all = [
            ("lost writes", exceeds(|run| run.lost, 0.0)),
            ("seconds", exceeds(|run| run.without_writes_s, SECONDS_SLACK)),
            ("broken runs", broken(&self.ours) > 0 && broken(&self.theirs) == 0),
        ];
        all.into_iter().filter_map(|(name, is_worse)| is_worse.then_some(name)).collect()
    }

    fn line(&self) -> String {
        let both = |cell: &dyn Fn(&[Figures]) -> String| [cell(&self.theirs), cell(&self.ours)];
        let cells = [
            both(&|runs| range(spread(runs, |run| run.lost), 0)),
            both(&|runs| range(spread(runs, |run| run.without_writes_s), 1)),
            both(&|runs| format!("{} of {}", broken(runs), runs.len())),
        ];
        let remark = match self.worse() {
            _ if !self.is_conclusive() => "INCONCLUSIVE".into(),
            worse if worse.is_empty() => String::new(),
            worse => format!("WORSE: {}", worse.join(", ")),
        };
        line(&self.name, cells.as_flattened(), &remark)
    }
}

fn range(spread: Option<(f64, f64)>, digits: usize) -> String {
    let Some((least, most)) = spread else { return "-".into() };
    let (least, most) = (format!("{least:.digits$}"), format!("{most:.digits$}"));
    if least == most { least } else { format!("{least} to {most}") }
}

fn line(name: &str, cells: &[String], remark: &str) -> String {
    let cells: String = cells.iter().map(|cell| format!("{cell:>14}")).collect();
    format!("{}\n", format!("{name:<16}{cells}  {remark}").trim_end())
}

/// The table of all rows. `theirs` names the server that is compared with.
pub fn text(theirs: &str, rows: &[Row]) -> String {
    let figures =
        format!("{:<16}{:>28}{:>28}{:>28}\n", "", "lost writes", "seconds without writes", "broken runs");
    let servers = [theirs, "seawall"].repeat(3).into_iter().map(str::to_owned).collect::<Vec<_>>();
    [figures, line("scenario", &servers, "")].into_iter().chain(rows.iter().map(Row::line)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn worse(theirs: &[(f64, f64, bool)], ours: &[(f64, f64, bool)]) -> Vec<&'static str> {
        let figures =
            |&(lost, without_writes_s, is_broken): &_| Figures { lost, without_writes_s, is_broken };
        let (theirs, ours) = (theirs.iter().map(figures).collect(), ours.iter().map(figures).collect());
        Row { name: String::new(), theirs, ours }.worse()
    }

    #[test]
    fn only_what_lies_beyond_the_spread_is_worse() {
        let theirs = [(0.0, 2.0, false), (5.0, 4.0, false)];
        assert!(worse(&theirs, &[(5.0, 4.5, false), (9.0, 9.0, false)]).is_empty());
        assert_eq!(worse(&theirs, &[(6.0, 0.0, false), (9.0, 0.0, false)]), ["lost writes"]);
        assert_eq!(worse(&theirs, &[(0.0, 5.5, false), (0.0, 9.0, false)]), ["seconds"]);
        assert_eq!(worse(&theirs, &[(0.0, 0.0, false), (0.0, 0.0, true)]), ["broken runs"]);
        assert!(worse(&[(0.0, 0.0, true)], &[(0.0, 0.0, true)]).is_empty());
    }
}
