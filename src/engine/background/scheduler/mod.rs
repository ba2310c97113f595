//! Shares the main thread between clients and the kinds of background work.
//!
//! Each kind has a least share of the time. The share grows while its backlog is old and still grows, and falls back
//! when the backlog is young again. A share counts against the time of the clients, and not against other background
//! work, or two kinds would lengthen each other's slices.
//!
//! Ticks pass the node's clock. All other times are readings of its stopwatch.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;

use super::kind::Kind;
use super::slices::{History, Slice};

/// A share grows only while the backlog is older than this.
const AGE_TOLERATED: Duration = Duration::from_millis(250);
/// The percentage points by which a share grows and falls in a second.
const GROWTH_PER_SECOND: f64 = 100.0;
const DECLINE_PER_SECOND: f64 = 10.0;
/// Timers count milliseconds. So work owes a shorter rest until later, and may make up for a rest that was too long.
const REST_MIN: Duration = Duration::from_millis(1);
const TIMER_DELAY_MAX: Duration = Duration::from_millis(2);

/// How much of the main thread a kind of work gets.
#[derive(Clone, Copy, Debug)]
pub struct Terms {
    least_percent: u32,
    most_percent: u32,
    /// The work keeps to its share even if no client wants the rest of the time.
    rests: bool,
    slice_min: Duration,
}

impl Terms {
    /// For work that also takes all the time that clients leave.
    pub const fn with_idle_time(least_percent: u32, most_percent: u32) -> Terms {
        Terms { least_percent, most_percent, rests: false, slice_min: Duration::from_micros(15) }
    }

    /// For work that rests between its slices. A shorter slice would take less time than its wake-up.
    pub const fn resting(least_percent: u32, most_percent: u32) -> Terms {
        Terms { least_percent, most_percent, rests: true, slice_min: Duration::from_micros(100) }
    }

    /// The same terms, with slices of at least this length.
    pub fn at_least(self, slice_min: Duration) -> Terms {
        Terms { slice_min: slice_min.max(self.slice_min), ..self }
    }
}

/// The work that waits.
#[derive(Clone, Copy, Debug, Default)]
pub struct Backlog {
    /// In any unit. It only matters whether it grows from tick to tick.
    pub size: usize,
    /// How long its oldest part has waited. `None` stands for the time since the work last had nothing to do.
    pub age: Option<Duration>,
}

impl Backlog {
    /// A backlog that does not know its age.
    pub fn of_size(size: usize) -> Backlog {
        Backlog { size, age: None }
    }
}

/// The beginning of a turn of the clients.
#[derive(Clone, Copy, Debug)]
pub struct Turn(Duration);

/// The state of the scheduler.
#[derive(Debug, Default)]
pub struct Scheduler {
    accounts: [Account; Kind::ALL.len()],
    /// The time of all slices so far.
    spent: Duration,
}

/// What the scheduler knows of one kind.
#[derive(Debug, Default)]
struct Account {
    /// The percentage points by which its share exceeds the least.
    extra_percent: f64,
    ticked_at: Monotonic,
    size: usize,
    age: Duration,
    /// Its last slice has left work.
    is_busy: bool,
    busy_since: Option<Monotonic>,
    history: History,
    /// When its last slice ended, and what all slices had taken by then.
    ended: (Monotonic, Duration),
    rests_until: Monotonic,
    spent: Duration,
}

impl Scheduler {
    /// Adapts the share of a kind to its backlog.
    pub fn on_tick(&mut self, kind: Kind, terms: Terms, backlog: Option<Backlog>, now: Monotonic) {
        let account = &mut self.accounts[kind as usize];
        let (size_before, seconds) = (account.size, (now - account.ticked_at).as_secs_f64().min(1.0));
        account.note_backlog(backlog, now);
        if account.age <= AGE_TOLERATED {
            account.extra_percent -= DECLINE_PER_SECOND * seconds;
        } else if account.size > size_before {
            sometimes!("background: share grows");
            account.extra_percent += GROWTH_PER_SECOND * seconds;
        }
        let extra_max = terms.most_percent.saturating_sub(terms.least_percent);
        account.extra_percent = account.extra_percent.clamp(0.0, extra_max.into());
    }

    /// Begins a slice. [`Scheduler::end`] must follow.
    pub fn begin(&mut self, kind: Kind, terms: Terms, now: Monotonic) -> Slice {
        let (percent, waited) = (self.share_percent(kind, terms), self.time_of_others(kind, now));
        let history = &mut self.accounts[kind as usize].history;
        history.last_length = history.next_length(percent, waited).max(terms.slice_min);
        Slice { began: now, length: history.last_length }
    }

    /// Ends a slice, and returns how long it has taken.
    pub fn end(
        &mut self,
        kind: Kind,
        terms: Terms,
        (slice, has_more): (Slice, bool),
        now: Monotonic,
    ) -> Duration {
        let (lasted, percent) = (now - slice.began, self.share_percent(kind, terms));
        self.spent += lasted;
        let account = &mut self.accounts[kind as usize];
        (account.spent, account.ended, account.is_busy) =
            (account.spent + lasted, (now, self.spent), has_more);
        account.busy_since = account.busy_since.filter(|_| has_more);
        if terms.rests {
            let unused = (slice.began - account.rests_until).saturating_sub(TIMER_DELAY_MAX);
            account.rests_until = account.rests_until + unused + lasted.max(terms.slice_min) * 100 / percent;
        }
        lasted
    }

    /// Call it when the clients have had the turn that follows a slice. Returns how long the work has to rest.
    pub fn after_turn(&mut self, kind: Kind, began: Turn, now: Monotonic) -> Option<Duration> {
        let turn = self.time_of_others(kind, now).saturating_sub(began.0);
        let account = &mut self.accounts[kind as usize];
        account.history.turns = [account.history.turns[1], turn];
        Some(account.rests_until - now).filter(|rest| *rest >= REST_MIN)
    }

    /// Call it when the work could go on, but lets other tasks run first.
    pub fn before_turn(&self, kind: Kind, now: Monotonic) -> Turn {
        Turn(self.time_of_others(kind, now))
    }

    /// The share of the main thread that a kind gets now, if it has work.
    pub fn share_percent(&self, kind: Kind, terms: Terms) -> u32 {
        (terms.least_percent + self.accounts[kind as usize].extra_percent as u32).clamp(1, 99)
    }

    /// The age of its backlog at the last tick.
    pub fn backlog_age(&self, kind: Kind) -> Duration {
        self.accounts[kind as usize].age
    }

    /// The time of all its slices.
    pub fn time_spent(&self, kind: Kind) -> Duration {
        self.accounts[kind as usize].spent
    }

    /// The time since the last slice of a kind in which no background work has run.
    fn time_of_others(&self, kind: Kind, now: Monotonic) -> Duration {
        let (ended_at, spent_then) = self.accounts[kind as usize].ended;
        (now - ended_at).saturating_sub(self.spent - spent_then)
    }
}

impl Account {
    fn note_backlog(&mut self, backlog: Option<Backlog>, now: Monotonic) {
        self.is_busy &= backlog.is_some();
        self.busy_since = self.is_busy.then(|| self.busy_since.unwrap_or(now));
        let Backlog { size, age } = backlog.unwrap_or_default();
        self.age = age.or(self.busy_since.map(|since| now - since)).unwrap_or_default();
        (self.size, self.ticked_at) = (size, now);
    }
}

#[cfg(test)]
mod tests;
