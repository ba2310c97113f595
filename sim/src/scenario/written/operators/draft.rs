//! A scenario file that is being drawn: the deployment, and the faults so far.

use std::fmt::Write;
use std::time::Duration;

use clap::ValueEnum;
use seawall_scenario::{Persistence, Strike, schedule};

use crate::random::Random;

/// The clients write this many times a second in all.
const RATE: u64 = 8;
/// The first action begins when the clients have written for this many seconds.
const FIRST_AT: f64 = 3.0;
/// Clients work for at least this many seconds, so that there are writes to lose.
const WORK_MIN: f64 = 16.0;
/// Faults that end no process.
const DELAYS: &[&str] =
    &["partition one", "partition primary", "partition halves", "pause any", "slow any", "lossy any"];
/// Faults that end a process.
pub(super) const ENDS: &[&str] =
    &["kill any", "kill primary", "restart any", "power-loss any", "power-loss primary"];

pub(super) const ANY_FILES: &[Persistence] =
    &[Persistence::None, Persistence::Default, Persistence::Everysec, Persistence::Always];
pub(super) const NO_AOF: &[Persistence] = &[Persistence::None, Persistence::Default];
pub(super) const AOF: &[Persistence] = &[Persistence::Everysec, Persistence::Always];

/// Something that an operator does, with the faults that belong to it. `S` is what a topology keeps track of.
pub(super) struct Action<S> {
    /// The kinds of persistence with which it can be done.
    pub files: &'static [Persistence],
    /// Adds its faults to the draft. It adds none if the deployment cannot take it now.
    pub add: fn(&mut Draft, &mut S),
}

/// A scenario file that is being drawn. Times are in seconds.
pub(super) struct Draft {
    pub random: Random,
    pub persistence: Persistence,
    /// In every third round of seeds the main action comes first, and no ordinary fault disturbs it.
    pub is_plain: bool,
    /// When the next action begins.
    pub now: f64,
    /// Ordinary faults begin after this time.
    pub undisturbed_until: f64,
    /// When the clients end, if that is before the last fault. No further action is added then.
    pub clients_end: Option<f64>,
    lines: Vec<String>,
    strikes: Vec<Strike>,
}

impl Draft {
    pub fn new<S>(mut random: Random, main: &Action<S>, round: u64) -> Draft {
        let persistence = random.pick(main.files);
        let (lines, strikes) = Default::default();
        Draft {
            random,
            persistence,
            is_plain: round.is_multiple_of(3),
            now: FIRST_AT,
            undisturbed_until: 1.0,
            clients_end: None,
            lines,
            strikes,
        }
    }

    pub fn is_first(&self) -> bool {
        self.strikes.is_empty()
    }

    pub fn line(&mut self, line: impl Into<String>) {
        self.lines.push(line.into());
    }

    /// A time in this range, in tenths of a second.
    pub fn between(&mut self, low: f64, high: f64) -> f64 {
        low + self.random.below(((high - low) * 10.0) as u64 + 1) as f64 / 10.0
    }

    /// Adds a fault that begins now, unless one of its kind is in effect then. The next one begins `gap` later.
    pub fn strike(&mut self, fault: &str, lasting: f64, gap: f64) {
        self.strike_at(fault, self.now, lasting);
        self.now += gap;
    }

    fn strike_at(&mut self, fault: &str, at: f64, lasting: f64) {
        let [at, lasting] = [at, lasting].map(|time| Duration::from_millis((time * 1000.0).round() as u64));
        self.strikes.push(Strike {
            fault: fault.parse().expect("actions name faults that exist"),
            at,
            lasting,
        });
        if schedule::check(&self.strikes, usize::MAX).is_err() {
            self.strikes.pop();
        }
    }

    /// Adds `main`, and up to two other actions that go with the persistence, in any order.
    pub fn add_actions<S>(&mut self, main: &Action<S>, all: &[Action<S>], state: &mut S) {
        let fitting: Vec<&Action<S>> =
            all.iter().filter(|action| action.files.contains(&self.persistence)).collect();
        let mut chosen: Vec<&Action<S>> =
            (0..1 + self.random.below(2)).map(|_| self.random.pick(&fitting)).collect();
        let place = if self.is_plain { 0 } else { self.random.below(chosen.len() as u64 + 1) };
        chosen.insert(place as usize, main);
        for (number, action) in chosen.into_iter().enumerate() {
            if number == 1 && self.is_plain {
                self.undisturbed_until = self.now;
            }
            if self.clients_end.is_none() {
                (action.add)(self, state);
            }
        }
    }

    /// Adds up to two ordinary faults at any time, in half of the runs.
    pub fn add_ordinary_faults(&mut self, lasting_max: f64) {
        for _ in 0..self.random.pick(&[0, 0, 1, 2]) {
            let kinds = if self.random.percent(50) { ENDS } else { DELAYS };
            let (fault, lasting) = (self.random.pick(kinds), self.between(0.1, lasting_max));
            let at = self.between(self.undisturbed_until, self.now.max(self.undisturbed_until));
            self.strike_at(fault, at, lasting);
        }
    }

    /// The text of the file.
    pub fn text(mut self) -> String {
        let operations = self.clients_end.unwrap_or(self.now.max(WORK_MIN)) as u64 * RATE;
        let persistence = self.persistence.to_possible_value().expect("each kind has a name");
        let mut text = self.lines.join("\n");
        _ = writeln!(
            text,
            "\npersistence {}\nclients 2\nrate {RATE}\noperations {operations}",
            persistence.get_name()
        );
        self.strikes.sort_by_key(|strike| strike.at);
        self.strikes.iter().for_each(|strike| _ = writeln!(text, "fault {strike}"));
        text
    }

    /// The clients end now, or as soon as they have written enough.
    pub fn end_clients(&mut self) {
        self.now = self.now.max(WORK_MIN);
        self.clients_end = Some(self.now);
    }
}
