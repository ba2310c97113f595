//! Begins each step at its time or position, and remembers where in the traffic that was.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_scenario::{Fault, Harm};
use tokio::sync::Notify;

use super::faults::{self, Faults};
use super::position::Position;
use super::served::Served;
use super::step::{Action, RequestFault, Start, Step, TIME_MAX};
use crate::deployment::Number;
use crate::request;
use crate::runtime::SimRuntime;
use crate::session::Words;
use crate::verdict::Struck;

/// A fault has taken effect after this time.
const BEGINNING: Duration = Duration::from_millis(2);

/// The writes before a position reach the replicas in this time. Otherwise the program's timing would decide which are lost.
const SETTLING: Duration = Duration::from_millis(5);

/// A step that has been given. Cheap to clone.
pub(super) type Entry = Rc<Given>;

pub(super) struct Given {
    pub step: Step,
    /// The number of commands that have matched its position.
    matches: Cell<u64>,
    /// The count at which it was due, if its position is one command. That is later if the program had not begun.
    due_at: Cell<Option<u64>>,
    /// What repeats it with the real program, or why it has not begun.
    outcome: RefCell<Result<Step, String>>,
}

/// The steps of a run.
pub(super) struct Schedule {
    pub served: Rc<Served>,
    pub faults: Faults,
    /// All steps, in the order in which they were given.
    pub entries: RefCell<Vec<Entry>>,
    /// Those that may still begin.
    armed: RefCell<Vec<Entry>>,
    /// Those that have begun, with the servers that they have struck. One that strikes many requests stands here once.
    pub begun: RefCell<Vec<Struck>>,
    /// The number of writes that the program has sent, and when it sent the last.
    writes: Cell<(u64, Duration)>,
    /// While a fault begins before a command, later commands of other connections wait. They would overtake that one.
    pub held_until: Cell<Duration>,
    /// Until this time connections to servers are closed. Those that are open hear of it.
    pub closes_until: Cell<Duration>,
    pub closing: Notify,
    /// Until this time a reply is held back.
    delays_until: Cell<Duration>,
}

impl Given {
    /// Counts a command. A step at one command waits for a later one until the program `has_begun` its work.
    fn is_due(&self, words: &Words, has_begun: impl FnOnce() -> bool) -> bool {
        let position = self.step.position().filter(|it| self.due_at.get().is_none() && it.matches(words));
        let Some(counts) = position.map(|it| &it.counts) else { return false };
        let count = self.matches.get() + 1;
        self.matches.set(count);
        if counts.start() != counts.end() {
            return counts.contains(&count);
        }
        self.due_at.set(Some(count).filter(|count| count >= counts.start() && has_begun()));
        self.due_at.get().is_some()
    }

    pub fn outcome(&self) -> Result<Step, String> {
        self.outcome.borrow().clone().map_err(|why| match self.step.position() {
            Some(position) if self.matches.get() < *position.counts.start() => {
                format!("the program has sent {} such commands", self.matches.get())
            }
            _ => why,
        })
    }
}

impl Schedule {
    pub fn new(served: &Rc<Served>) -> Rc<Schedule> {
        let (entries, armed, begun, writes, held_until, closes_until, closing, delays_until) =
            Default::default();
        Rc::new(Schedule {
            served: served.clone(),
            faults: Faults::new(served),
            entries,
            armed,
            begun,
            writes,
            held_until,
            closes_until,
            closing,
            delays_until,
        })
    }

    /// Its time and its count begin now.
    pub fn add(self: &Rc<Self>, step: Step) -> Result<(), String> {
        let entry = self.arm(step)?;
        if let Start::At(time) = entry.step.start {
            self.begin_later(entry, time);
        }
        Ok(())
    }

    pub fn arm(&self, step: Step) -> Result<Entry, String> {
        faults::check_action(&step.action, &self.served.scenario)?;
        let mut entries = self.entries.borrow_mut();
        if self.served.options.judges {
            check_moves(entries.iter().map(|it| &it.step).chain([&step]))?;
        }
        let outcome = RefCell::new(Err(
            "the program has ended before. Give a position, an earlier time, or a shorter --every".into(),
        ));
        let entry = Rc::new(Given { step, matches: Cell::new(0), due_at: Cell::new(None), outcome });
        entries.push(entry.clone());
        self.armed.borrow_mut().push(entry.clone());
        Ok(entry)
    }

    /// Gives up the steps that have not begun.
    pub fn disarm(&self) {
        self.armed.take();
        self.closes_until.take();
    }

    /// Whether a fault between the program and the servers keeps it from being served.
    pub fn is_holding_up(&self) -> bool {
        self.served.now() < self.closes_until.get().max(self.delays_until.get())
    }

    /// If a step may still begin, the time of its start, or zero if it waits for its position. `--nemesis` never ends.
    pub fn next_fault(&self) -> Option<Duration> {
        let entries = self.entries.borrow();
        let waiting =
            entries.iter().take(self.served.options.steps.len()).filter(|it| it.outcome.borrow().is_err());
        let start = |entry: &Entry| match entry.step.start {
            Start::At(time) | Start::Behind(_, time) => time,
            Start::Before(_) | Start::After(_) => Duration::ZERO,
        };
        waiting.map(start).max()
    }

    /// Counts a command. Returns the steps whose position it is, apart from those that begin by themselves later.
    pub fn on_command(self: &Rc<Self>, words: &Words, is_to_sentinel: bool) -> Vec<Entry> {
        // What libraries send to sentinels is counted only by the name SENTINEL.
        if is_to_sentinel && !words[0].eq_ignore_ascii_case(b"sentinel") {
            return Vec::new();
        }
        if request::may_write(words) {
            self.writes.set((self.writes.get().0 + 1, self.served.now()));
        }
        let has_begun =
            || self.served.on_log(|log, _| log.works.begun().includes(&self.served.options.awaited));
        let mut due = Vec::new();
        for entry in
            self.armed.borrow().iter().filter(|entry| entry.is_due(words, || has_begun() != Some(false)))
        {
            match entry.step.start {
                Start::Behind(_, time) => self.begin_later(entry.clone(), time),
                Start::Before(_) if matches!(entry.step.action, Action::Deployment(_)) => {
                    self.held_until.set(self.served.now() + SETTLING + 2 * BEGINNING);
                    due.push(entry.clone());
                }
                _ => due.push(entry.clone()),
            }
        }
        due
    }

    fn begin_later(self: &Rc<Self>, entry: Entry, time: Duration) {
        let (schedule, at) = (self.clone(), self.served.now() + time);
        self.faults.spawn(async move {
            // The fault before it may end at the same time.
            SimRuntime::sleep(at.saturating_sub(schedule.served.now()) + Duration::from_micros(10)).await;
            _ = schedule.begin_at(&entry, None, at).await;
        });
    }

    /// Returns when the step is in force, with the servers that it has struck. If `server` is a primary, that is the one
    /// which the step means by `primary`. The relay carries out the faults of requests, which are only noted here.
    pub async fn begin(&self, entry: &Entry, server: Option<Number>) -> Result<Action, String> {
        if server.is_some() && matches!(entry.step.action, Action::Deployment(_)) {
            SimRuntime::sleep(SETTLING).await;
        }
        self.begin_at(entry, server, self.served.now()).await
    }

    async fn begin_at(&self, entry: &Entry, server: Option<Number>, at: Duration) -> Result<Action, String> {
        self.armed.borrow().iter().find(|it| Rc::ptr_eq(it, entry)).ok_or("it was given up")?;
        let lasting =
            entry.step.lasting.map_or(TIME_MAX, |time| (at + time).saturating_sub(self.served.now()));
        let struck = match &entry.step.action {
            Action::Deployment(fault) => self.faults.begin(fault, lasting, server).map(Action::Deployment),
            action @ Action::Sentinel(harm, number) => {
                self.faults.strike_sentinel(*harm, *number, lasting).map(|()| action.clone())
            }
            other => Ok(other.clone()),
        };
        self.hold_up(&entry.step.action, lasting);
        self.note(entry, &struck);
        match struck {
            Ok(Action::Jump(time)) => self.served.jump(time).await,
            Ok(Action::Deployment(_) | Action::Sentinel(..)) => SimRuntime::sleep(BEGINNING).await,
            _ => {}
        }
        struck
    }

    fn hold_up(&self, action: &Action, lasting: Duration) {
        let until = self.served.now() + lasting;
        match action {
            Action::CloseConnections => {
                self.closes_until.update(|known| known.max(until));
                self.closing.notify_waiters();
            }
            Action::Request(RequestFault::Delay) => self.delays_until.update(|known| known.max(until)),
            _ => {}
        }
    }

    fn note(&self, entry: &Entry, struck: &Result<Action, String>) {
        let step = entry.due_at.get().map_or_else(|| entry.step.clone(), |count| entry.step.at_count(count));
        let before = entry.outcome.replace(struck.clone().map(|_| self.by_position(&step)));
        match struck {
            Err(why) => self.served.print(&format!("{} is left out: {why}", step.action)),
            Ok(_) if before.is_ok() => {}
            Ok(action) => {
                self.served.print(&format!("{action} begins"));
                self.begun.borrow_mut().push(struck_by(step, action, self.served.wall_time()));
            }
        }
    }

    /// A step that begins now by its time, as one that begins behind the last write.
    fn by_position(&self, step: &Step) -> Step {
        match (self.writes.get(), &step.start) {
            ((count @ 1.., sent), Start::At(_)) => Step {
                start: Start::Behind(Position::of_write(count), self.served.now() - sent),
                ..step.clone()
            },
            _ => step.clone(),
        }
    }
}

/// A step as a verdict knows it. `action` names the servers that it has struck.
fn struck_by(step: Step, action: &Action, from: Duration) -> Struck {
    let harm = if let Action::Deployment(fault) = action { fault.harm() } else { None };
    let start = if step.position().is_some() { step.start } else { Start::At(Duration::ZERO) };
    // Sentinels choose the new primary themselves, whichever replica was named.
    let action = if harm == Some(Harm::Failover) { step.action } else { action.clone() };
    let is_instant = matches!(action, Action::Request(_) | Action::Jump(_)) || harm == Some(Harm::Failover);
    Struck {
        from,
        until: step.lasting.or(is_instant.then_some(Duration::ZERO)).map(|lasting| from + lasting),
        disturbs: !matches!(action, Action::Jump(_)),
        wipes: harm == Some(Harm::Wipe),
        text: Step { action, start, lasting: step.lasting }.to_string(),
    }
}

/// A write's serial stays in the shard that has run it, so its loss in another shard would go unnoticed.
fn check_moves<'a>(steps: impl Iterator<Item = &'a Step>) -> Result<(), String> {
    let faults = steps.filter(|step| matches!(step.action, Action::Deployment(_)));
    let (moves, others): (Vec<_>, Vec<_>) =
        faults.partition(|step| matches!(step.action, Action::Deployment(Fault::To(_, Harm::MoveSlots))));
    match moves.is_empty() || others.is_empty() {
        true => Ok(()),
        false => Err("move-slots goes only with faults of requests: a verdict cannot follow a write into another shard".into()),
    }
}
