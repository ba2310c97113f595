//! Gives each distinct member, message and history a number, and remembers the result of each step.
//!
//! Millions of states of the group are combinations of some thousand states of members. The core is deterministic,
//! so it has to run only once for each of those and each event.

use std::collections::HashMap;
use std::hash::Hash;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use foldhash::fast::FixedState;
use seawall_ha::group::{Epoch, GroupFaults};

use crate::configuration::{Configuration, Name};
use crate::events::{Event, local_events};
use crate::history::History;
use crate::member::{Envelope, Member, Observed, Step};
use crate::properties::{Goal, Goals, Violation};

pub type MemberId = u32;
pub type MessageId = u32;
pub type HistoryId = u32;

type Map<K, V> = HashMap<K, V, FixedState>;

/// Distinct values, numbered in the order of their arrival.
pub struct Numbered<T> {
    values: Vec<Arc<T>>,
    numbers: Map<Arc<T>, u32>,
}

impl<T: Eq + Hash> Numbered<T> {
    fn new() -> Numbered<T> {
        Numbered { values: Vec::new(), numbers: Map::default() }
    }

    pub fn number(&mut self, value: T) -> u32 {
        *self.numbers.entry(Arc::new(value)).or_insert_with_key(|value| {
            self.values.push(value.clone());
            self.values.len() as u32 - 1
        })
    }

    pub fn get(&self, number: u32) -> &T {
        &self.values[number as usize]
    }
}

/// The result of an event at one member.
pub struct Outcome {
    pub member: MemberId,
    pub sent: Vec<MessageId>,
    pub elected: Option<Epoch>,
    pub reached: Goals,
    pub violation: Option<Violation>,
}

/// The result of looking at the whole group after a step.
#[derive(Clone, Copy)]
pub struct Checked {
    pub history: HistoryId,
    pub reached: Goals,
    pub violation: Option<Violation>,
}

pub struct Tables {
    pub configuration: Configuration,
    pub faults: GroupFaults,
    pub members: Numbered<Member>,
    pub messages: Numbered<Envelope>,
    pub histories: Numbered<History>,
    events: Map<MemberId, Arc<[Event]>>,
    outcomes: Map<(MemberId, Event), Arc<Outcome>>,
    checks: Map<([MemberId; 4], HistoryId), Checked>,
}

impl Tables {
    pub fn new(configuration: Configuration, faults: GroupFaults) -> Tables {
        let (members, messages, histories) = (Numbered::new(), Numbered::new(), Numbered::new());
        let (events, outcomes, checks) = Default::default();
        Tables { configuration, faults, members, messages, histories, events, outcomes, checks }
    }

    pub fn local_events(&mut self, member: MemberId) -> Arc<[Event]> {
        let find = || local_events(self.members.get(member), &self.configuration).into();
        self.events.entry(member).or_insert_with(find).clone()
    }

    pub fn outcome(&mut self, member: MemberId, event: Event) -> Arc<Outcome> {
        if let Some(known) = self.outcomes.get(&(member, event)) {
            return known.clone();
        }
        let outcome = Arc::new(self.find_outcome(member, event));
        self.outcomes.insert((member, event), outcome.clone());
        outcome
    }

    fn find_outcome(&mut self, before: MemberId, event: Event) -> Outcome {
        let (member, Observed { sent, elected, reached, violation }) =
            match catch_unwind(AssertUnwindSafe(|| self.run(before, event))) {
                Ok((member, observed)) => (self.members.number(member), observed),
                Err(_) => (before, Observed { violation: Some(Violation::Panic), ..Observed::default() }),
            };
        let sent = sent.into_iter().map(|envelope| self.messages.number(envelope)).collect();
        Outcome { member, sent, elected, reached, violation }
    }

    fn run(&self, member: MemberId, event: Event) -> (Member, Observed) {
        let (member, observed) = (self.members.get(member).clone(), Observed::default());
        let mut step = Step { member, observed, configuration: &self.configuration, faults: self.faults };
        match event {
            Event::Receive(message) => step.on_message(self.messages.get(message)),
            Event::Fetched(source, count) => step.on_fetched(&self.members.get(source).log()[..count.into()]),
            event => step.on_local(event),
        }
        step.complete();
        (step.member, step.observed)
    }

    /// The properties held before the step of `changed`, so the result does not depend on which member that is.
    pub fn check(&mut self, members: [MemberId; 4], history: HistoryId, changed: Name) -> Checked {
        if let Some(known) = self.checks.get(&(members, history)) {
            return *known;
        }
        let checked = self.find_checked(members, history, changed);
        self.checks.insert((members, history), checked);
        checked
    }

    fn find_checked(&mut self, members: [MemberId; 4], before: HistoryId, changed: Name) -> Checked {
        let members = members.map(|member| self.members.get(member));
        let changed = members[changed as usize];
        let extended = self.histories.get(before).extended_by(changed);
        let history = extended.map_or(before, |history| self.histories.number(history));
        let mut reached = Goals::default();
        reached.add(Goal::DeposedPrimary, members.iter().filter(|it| it.raft.is_primary()).count() > 1);
        Checked { history, reached, violation: self.histories.get(history).check(members, changed) }
    }
}
