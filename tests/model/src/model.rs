//! The group as a model for stateright: which steps follow a state, and what the network does with messages.
//!
//! A message that is never delivered is as good as lost. So messages are removed only when too many are in flight,
//! and when their receiver would ignore them.

use std::sync::{Mutex, MutexGuard};

use seawall_ha::group::GroupFaults;
use stateright::{Model, Property};

use crate::configuration::{Configuration, Detail, Name};
use crate::events::Event;
use crate::properties::{Goal, Goals};
use crate::state::{Network, State};
use crate::tables::{MessageId, Tables};

/// The name of the property that every violation breaks.
pub const SAFETY: &str = "safety";

/// The `sometimes` properties. Stateright wants a static name and a plain function for each.
macro_rules! goal_property {
    ($goal:expr, $($name:ident)*) => {
        match $goal {
            $(Goal::$name => Property::sometimes(stringify!($name), |_, it: &State| it.reached.has(Goal::$name)),)*
        }
    };
}

/// An event and its result. Finding the choices of lost messages has computed that result already.
#[derive(Clone, PartialEq, Debug)]
pub struct Action {
    pub name: Name,
    pub event: Event,
    pub next: State,
}

pub struct GroupModel(Mutex<Tables>);

impl GroupModel {
    pub fn new(configuration: Configuration, faults: GroupFaults) -> GroupModel {
        GroupModel(Mutex::new(Tables::new(configuration, faults)))
    }

    pub fn tables(&self) -> MutexGuard<'_, Tables> {
        self.0.lock().expect("panics of the core are caught")
    }
}

impl Model for GroupModel {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::start(&mut self.tables())]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        if state.violation.is_none() && !state.is_witness() {
            Successors { state, tables: &mut self.tables(), actions, messages: Vec::new() }.add_all();
        }
    }

    fn next_state(&self, _: &State, action: Action) -> Option<State> {
        Some(action.next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let safety = Property::always(SAFETY, |_, state: &State| state.violation.is_none());
        let goals = self.tables().configuration.goals.iter().map(|goal| {
            goal_property!(goal,
                NewPrimaryCommits DeposedPrimary ChangeCommitted ElectionDuringChange Reply StaleReadWaits
                Truncation Installation EntriesFromFile Takeover Outdated
                RestartLosesBallot RestartLosesEntry RestartInFileChange RestartRaisesBallot)
        });
        goals.chain([safety]).collect()
    }
}

/// Collects the steps that can follow one state.
struct Successors<'a> {
    state: &'a State,
    tables: &'a mut Tables,
    actions: &'a mut Vec<Action>,
    /// The messages in flight after the present event, before any are lost.
    messages: Vec<MessageId>,
}

impl Successors<'_> {
    fn add_all(&mut self) {
        for message in self.state.network.iter() {
            self.add(self.tables.messages.get(message).to, Event::Receive(message));
        }
        for name in Name::ALL {
            let events = self.tables.local_events(self.state.members[name as usize]);
            events.iter().for_each(|event| self.add(name, *event));
            self.add_requests(name);
            self.add_snapshots(name);
        }
    }

    fn add_requests(&mut self, name: Name) {
        let (member, budget) = (self.state.member(name, self.tables), self.state.budget);
        if member.raft.is_established() {
            let committed = &self.tables.histories.get(self.state.history).committed;
            let is_stale = budget.reads > 0 && !member.log().starts_with(committed);
            self.add(name, Event::Read { is_stale });
            self.add(name, Event::Write(budget.writes));
        }
    }

    /// A copy takes time, so it may be of an earlier snapshot than the source has now.
    fn add_snapshots(&mut self, name: Name) {
        let Some(source) = self.state.member(name, self.tables).fetches_from else { return };
        for count in 0..=self.state.member(source, self.tables).disk.compacted {
            self.add(name, Event::Fetched(self.state.members[source as usize], count as u8));
        }
    }

    fn add(&mut self, name: Name, event: Event) {
        let Some(budget) = event.spend(self.state.budget) else { return };
        let before = self.state.members[name as usize];
        let outcome = self.tables.outcome(before, event);
        // A step without an effect only uses up the budget or a message, so it leads to nothing new.
        if outcome.member == before && outcome.sent.is_empty() && outcome.violation.is_none() {
            return;
        }
        let next = State { budget, ..self.state.after(name, &outcome, self.tables) };
        self.collect_messages(&next, event, &outcome.sent);
        self.add_each_loss(Action { name, event, next: State { reached: Goals::default(), ..next } });
        self.add_witness(Action { name, event, next });
    }

    fn add_witness(&mut self, mut action: Action) {
        action.next.reached = action.next.reached.among(self.tables.configuration.goals);
        if action.next.is_witness() && action.next.violation.is_none() {
            self.actions.push(action);
        }
    }

    fn collect_messages(&mut self, next: &State, event: Event, sent: &[MessageId]) {
        let (tables, configuration) = (&*self.tables, &self.tables.configuration);
        let stays =
            |message: &MessageId| event != Event::Receive(*message) || configuration.has(Detail::Repeats);
        let matters = |message: &MessageId| {
            let envelope = tables.messages.get(*message);
            !next.member(envelope.to, tables).ignores(&envelope.message, configuration)
        };
        self.messages.clear();
        self.messages.extend(next.network.iter().filter(stays).chain(sent.iter().copied()).filter(matters));
        self.messages.sort_unstable();
        self.messages.dedup();
    }

    fn add_each_loss(&mut self, action: Action) {
        let kept = self.messages.len().min(self.tables.configuration.in_flight) as u32;
        for choice in (0..1_u32 << self.messages.len()).filter(|choice| choice.count_ones() == kept) {
            let chosen = self.messages.iter().enumerate().filter(|(index, _)| choice & 1 << index != 0);
            let next = State { network: Network::of(chosen.map(|(_, message)| *message)), ..action.next };
            self.actions.push(Action { next, ..action });
        }
    }
}
