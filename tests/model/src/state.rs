//! The state of the whole group, and how an event changes it.

use std::collections::VecDeque;
use std::hash::{Hash, Hasher};

use seawall_ha::group::Epoch;
use seawall_ha::group::raft::Body;

use crate::configuration::{Budget, Line, Name};
use crate::events::Event;
use crate::history::History;
use crate::member::Member;
use crate::properties::{Goal, Goals, Violation};
use crate::tables::{HistoryId, MemberId, MessageId, Outcome, Tables};

/// Room for the largest bound of messages in flight.
const IN_FLIGHT_MAX: usize = 4;
const NO_MESSAGE: MessageId = MessageId::MAX;

/// The messages in flight, as a set. Any of them can be delivered next.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Network([MessageId; IN_FLIGHT_MAX]);

impl Network {
    /// The messages must be sorted, so that equal sets are equal states.
    pub fn of(messages: impl IntoIterator<Item = MessageId>) -> Network {
        let mut network = [NO_MESSAGE; IN_FLIGHT_MAX];
        messages.into_iter().enumerate().for_each(|(index, message)| network[index] = message);
        Network(network)
    }

    pub fn iter(self) -> impl Iterator<Item = MessageId> {
        self.0.into_iter().take_while(|message| *message != NO_MESSAGE)
    }
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub struct State {
    pub members: [MemberId; 4],
    pub network: Network,
    pub budget: Budget,
    pub history: HistoryId,
    /// A bit for each epoch that has had a primary.
    pub elected: u16,
    /// The epoch of the last primary that the script has elected.
    pub scripted_epoch: Epoch,
    pub violation: Option<Violation>,
    /// What the last step has reached. In the search it is empty, except in a witness.
    pub reached: Goals,
}

impl Hash for State {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        if self.is_witness() {
            return self.reached.hash(hasher);
        }
        (self.members, self.network, self.budget, self.history, self.elected, self.violation).hash(hasher);
    }
}

/// Steps.
impl State {
    pub fn member<'a>(&self, name: Name, tables: &'a Tables) -> &'a Member {
        tables.members.get(self.members[name as usize])
    }

    /// A witness only shows that goals were reached, and has no successors. So goals do not multiply the states.
    pub fn is_witness(&self) -> bool {
        self.reached != Goals::default()
    }

    /// The state after a step of one member. The network and the budget stay as they are.
    pub fn after(mut self, name: Name, outcome: &Outcome, tables: &mut Tables) -> State {
        (self.reached, self.violation) = (outcome.reached, outcome.violation);
        if self.members[name as usize] != outcome.member {
            self.members[name as usize] = outcome.member;
            outcome.elected.into_iter().for_each(|epoch| self.note_election(name, epoch, tables));
            self.check(name, tables);
        }
        self
    }

    fn note_election(&mut self, name: Name, epoch: Epoch, tables: &Tables) {
        if self.elected & 1 << epoch != 0 {
            self.violation = Some(Violation::TwoPrimaries);
        }
        self.elected |= 1 << epoch;
        let logs = Name::ALL.map(|name| self.member(name, tables).raft.log());
        let own = logs[name as usize].membership();
        let differs = logs.iter().any(|log| log.exists() && !log.membership().voters().eq(own.voters()));
        self.reached.add(Goal::ElectionDuringChange, differs);
    }

    fn check(&mut self, name: Name, tables: &mut Tables) {
        let checked = tables.check(self.members, self.history, name);
        if checked.history != self.history {
            self.history = checked.history;
            self.note_commit(tables);
        }
        self.reached = self.reached.union(checked.reached);
        self.violation = self.violation.or(checked.violation);
    }

    fn note_commit(&mut self, tables: &Tables) {
        let Some(last) = tables.histories.get(self.history).committed.last() else { return };
        let is_change = last.entry.note.as_ref().map(|note| &note.membership);
        let is_change = is_change.is_some_and(|new| *new != tables.configuration.founding().membership);
        self.reached.add(Goal::NewPrimaryCommits, last.end.epoch > self.scripted_epoch);
        self.reached.add(Goal::ChangeCommitted, is_change);
    }
}

/// The start.
impl State {
    /// Founds the group and runs the configuration's script.
    pub fn start(tables: &mut Tables) -> State {
        let (mut state, mut sent) = (State::founded(tables), VecDeque::new());
        for line in tables.configuration.script.concat() {
            match line {
                Line::Do(name, event) => sent.extend(state.run(name, event, tables)),
                Line::Exchange(names) => state.exchange(names, |_| true, &mut sent, tables),
                Line::ExchangeVotes => state.exchange(&Name::ALL, is_of_election, &mut sent, tables),
            }
        }
        let scripted_epoch = state.elected.checked_ilog2().unwrap_or(0).into();
        State { scripted_epoch, reached: Goals::default(), ..state }
    }

    fn founded(tables: &mut Tables) -> State {
        let Tables { configuration, faults, members, histories, .. } = tables;
        State {
            members: Name::ALL.map(|name| members.number(Member::new(name, configuration, *faults))),
            network: Network::of([]),
            budget: configuration.budget,
            history: histories.number(History::default()),
            elected: 0,
            scripted_epoch: 0,
            violation: None,
            reached: Goals::default(),
        }
    }

    /// Returns the messages that the event sends. A violation in the script is kept for the search to report.
    fn run(&mut self, name: Name, event: Event, tables: &mut Tables) -> Vec<MessageId> {
        let outcome = tables.outcome(self.members[name as usize], event);
        let next = self.after(name, &outcome, tables);
        *self = State { violation: self.violation.or(next.violation), ..next };
        outcome.sent.clone()
    }

    fn exchange(
        &mut self,
        names: &[Name],
        passes: fn(&Body) -> bool,
        sent: &mut VecDeque<MessageId>,
        tables: &mut Tables,
    ) {
        loop {
            while let Some((name, event)) = self.unfinished_work(names, tables) {
                sent.extend(self.run(name, event, tables));
            }
            let Some(message) = sent.pop_front() else { return };
            let envelope = tables.messages.get(message);
            if names.contains(&envelope.from)
                && names.contains(&envelope.to)
                && passes(&envelope.message.body)
            {
                sent.extend(self.run(envelope.to, Event::Receive(message), tables));
            }
        }
    }

    fn unfinished_work(&self, names: &[Name], tables: &mut Tables) -> Option<(Name, Event)> {
        names.iter().filter(|_| self.violation.is_none()).find_map(|name| {
            let member = self.members[*name as usize];
            let is_work =
                |event: &&Event| matches!(event, Event::BallotSaved | Event::LogSaved | Event::Flush);
            let events = tables.local_events(member);
            let event =
                events.iter().filter(is_work).find(|it| tables.outcome(member, **it).member != member);
            event.map(|event| (*name, *event))
        })
    }
}

fn is_of_election(body: &Body) -> bool {
    matches!(body, Body::AskPreVote(_) | Body::PreVote | Body::AskVote(_) | Body::Vote)
}
