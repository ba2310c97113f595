//! The loss meter's figures: writes by durability, and losses by cause and fault.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use super::ledger::{Durability, Ledger};
use super::trial::Broken;

/// Why an acknowledged write was lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Cause {
    /// The compared node with the highest offset was promoted, but none of the compared ones had to have the
    /// write.
    PromotedFurthest,
    /// A node was promoted although another one had a higher offset, or offsets were not compared.
    PromotedBehind,
    /// The primary restarted and had lost data.
    Restarted,
    /// The write was acknowledged by a node that was no longer the primary.
    Deposed,
    /// No event explains it, so the write had to survive.
    Unexplained,
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Cause::PromotedFurthest => "furthest promoted",
            Cause::PromotedBehind => "another promoted",
            Cause::Restarted => "restart of the primary",
            Cause::Deposed => "answered by a deposed primary",
            Cause::Unexplained => "UNEXPLAINED",
        })
    }
}

/// How a write was lost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    /// The cause.
    pub cause: Cause,
    /// The event that caused it, by its position in the ledger.
    pub event: Option<usize>,
    /// The latest fault that was in effect between the acknowledgement and the event, or else the last one before.
    pub window: Option<String>,
    /// How long before the event the write was acknowledged.
    pub before: Duration,
    /// How long after the event the write was acknowledged, by a deposed primary.
    pub after: Duration,
}

/// The fate of an acknowledged write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fate {
    /// It is present.
    Survived,
    /// It is present, but was missing in an earlier reading.
    Recovered,
    /// Unknown.
    Open,
    /// It is lost.
    Lost(Loss),
}

/// Numbers of acknowledged writes by their fate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// All acknowledged writes.
    pub acknowledged: usize,
    /// Writes that are present at the end.
    pub survived: usize,
    /// Writes that are present at the end, but were missing before.
    pub recovered: usize,
    /// Writes whose fate is unknown.
    pub open: usize,
    /// Lost writes.
    pub lost: usize,
}

impl Tally {
    /// The percentage of acknowledged writes that were lost.
    pub fn lost_percent(&self) -> f64 {
        if self.acknowledged == 0 { 0.0 } else { 100.0 * self.lost as f64 / self.acknowledged as f64 }
    }

    /// Adds other counts to these.
    pub fn add(&mut self, other: Tally) {
        self.acknowledged += other.acknowledged;
        self.survived += other.survived;
        self.recovered += other.recovered;
        self.open += other.open;
        self.lost += other.lost;
    }

    fn count(&mut self, fate: &Fate) {
        self.acknowledged += 1;
        match fate {
            Fate::Survived => self.survived += 1,
            Fate::Recovered => self.recovered += 1,
            Fate::Open => self.open += 1,
            Fate::Lost(_) => self.lost += 1,
        }
    }
}

/// Lost writes with the same durability, cause and fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// The confirmed durability.
    pub durability: Durability,
    /// The cause.
    pub cause: Cause,
    /// The fault in effect, if there was one.
    pub window: Option<String>,
    /// Number of lost writes.
    pub lost: usize,
    /// The longest time between the acknowledgement of a lost write and the failover or restart after it.
    pub oldest: Duration,
    /// The longest time between a failover and the acknowledgement of a lost write by a deposed primary after
    /// it.
    pub newest_after: Duration,
}

/// The result of [`super::measure`]. `Display` prints a table.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// Counts by durability.
    pub tallies: BTreeMap<Durability, Tally>,
    /// Losses by durability, cause and fault.
    pub rows: Vec<Row>,
    /// Broken promises.
    pub broken: Vec<Broken>,
    /// The fate of each write in the ledger; `None` if it was not acknowledged.
    pub fates: Vec<Option<Fate>>,
}

impl Report {
    /// The sum over all durabilities.
    pub fn total(&self) -> Tally {
        let mut total = Tally::default();
        self.tallies.values().for_each(|tally| total.add(*tally));
        total
    }

    /// The longest time between the acknowledgement of a lost write and the failover or restart after it.
    pub fn oldest(&self) -> Duration {
        self.rows.iter().map(|row| row.oldest).max().unwrap_or_default()
    }

    /// Adds the figures of another run, without the fates of single writes.
    pub fn add(&mut self, other: &Report) {
        for (durability, tally) in &other.tallies {
            self.tallies.entry(*durability).or_default().add(*tally);
        }
        for row in &other.rows {
            add_row(&mut self.rows, row.clone());
        }
        self.broken.extend(other.broken.iter().cloned());
    }
}

fn add_row(rows: &mut Vec<Row>, row: Row) {
    let name = |row: &Row| (row.durability, row.cause, row.window.clone());
    match rows.iter_mut().find(|other| name(other) == name(&row)) {
        Some(other) => {
            other.lost += row.lost;
            other.oldest = other.oldest.max(row.oldest);
            other.newest_after = other.newest_after.max(row.newest_after);
        }
        None => rows.push(row),
    }
    rows.sort_by_key(name);
}

pub(super) fn compile(ledger: &Ledger, fates: &[Option<Fate>], broken: Vec<Broken>) -> Report {
    let mut report = Report { broken, fates: fates.to_vec(), ..Report::default() };
    for (write, fate) in ledger.writes.iter().zip(fates) {
        let Some(fate) = fate else { continue };
        report.tallies.entry(write.durability).or_default().count(fate);
        if let Fate::Lost(loss) = fate {
            let row = Row {
                durability: write.durability,
                cause: loss.cause,
                window: loss.window.clone(),
                lost: 1,
                oldest: loss.before,
                newest_after: loss.after,
            };
            add_row(&mut report.rows, row);
        }
    }
    report
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "{:<14} {:>12} {:>9} {:>10} {:>6} {:>6} {:>8}",
            "durability", "acknowledged", "survived", "recovered", "open", "lost", "percent"
        )?;
        for (durability, tally) in &self.tallies {
            let Tally { acknowledged, survived, recovered, open, lost } = tally;
            let percent = tally.lost_percent();
            writeln!(
                f,
                "{durability:<14} {acknowledged:>12} {survived:>9} {recovered:>10} {open:>6} {lost:>6} {percent:>7.2}%"
            )?;
        }
        let window = |row: &Row| row.window.clone().unwrap_or_else(|| "no fault".into());
        let width = self.rows.iter().map(|row| window(row).chars().count()).fold(22, usize::max);
        if !self.rows.is_empty() {
            writeln!(f, "lost           {:<30} {:<width$} {:>6}  acknowledged", "cause", "during", "count")?;
        }
        for row in &self.rows {
            let window = window(row);
            let when = match row.cause {
                Cause::Deposed => {
                    format!("up to {:.3} s after the other was chosen", row.newest_after.as_secs_f64())
                }
                Cause::Unexplained => "and nothing came after it that may take it".into(),
                _ => format!("up to {:.3} s before", row.oldest.as_secs_f64()),
            };
            writeln!(f, "{:<14} {:<30} {window:<width$} {:>6}  {when}", row.durability, row.cause, row.lost)?;
        }
        self.broken.iter().try_for_each(|broken| writeln!(f, "broken: {broken}"))
    }
}
