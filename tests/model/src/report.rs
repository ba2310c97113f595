//! Runs a search, and describes its result.

use std::fmt;

use seawall_ha::group::raft::Body;
use seawall_ha::group::{Entry, GroupFaults, Position};
use stateright::{Checker, Expectation, HasDiscoveries, Model};

use crate::configuration::{Configuration, Name};
use crate::events::Event;
use crate::member::{Envelope, Member};
use crate::model::{Action, GroupModel, SAFETY};
use crate::state::State;
use crate::tables::Tables;

/// The result of a search.
pub struct Report {
    /// Distinct states of the group.
    pub states: usize,
    /// What was found.
    pub verdict: Verdict,
}

/// What a search has found.
#[derive(PartialEq, Debug)]
pub enum Verdict {
    /// All states are explored, every property holds, and every goal is reached.
    Safe,
    /// Every property holds, but these goals are not reached.
    Unreached(Vec<&'static str>),
    /// A property does not hold.
    Violation {
        /// What has happened.
        text: &'static str,
        /// The start state, and then a line for each step of a short path.
        path: Vec<String>,
    },
}

/// Explores a configuration breadth first, until a violation or the end. One thread keeps the result repeatable.
pub fn check(configuration: &Configuration, faults: GroupFaults) -> Report {
    let model = GroupModel::new(*configuration, faults);
    let checker = model.checker().threads(1).finish_when(HasDiscoveries::AnyFailures).spawn_bfs().join();
    let mut found = checker.discoveries();
    let goals =
        checker.model().properties().into_iter().filter(|it| it.expectation == Expectation::Sometimes);
    let unreached: Vec<_> = goals.map(|goal| goal.name).filter(|name| !found.contains_key(name)).collect();
    let verdict = match found.remove(SAFETY) {
        Some(path) => counterexample(&path.into_vec(), &checker.model().tables()),
        None if unreached.is_empty() => Verdict::Safe,
        None => Verdict::Unreached(unreached),
    };
    Report { states: checker.unique_state_count(), verdict }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "  states:  {}\n  verdict: ", self.states)?;
        match &self.verdict {
            Verdict::Safe => write!(f, "no violation"),
            Verdict::Unreached(goals) => write!(f, "no violation, but not reached: {}", goals.join(", ")),
            Verdict::Violation { text, path } => write!(f, "VIOLATION: {text}\n    {}", path.join("\n    ")),
        }
    }
}

fn counterexample(steps: &[(State, Option<Action>)], tables: &Tables) -> Verdict {
    let members = Name::ALL.map(|name| steps[0].0.member(name, tables));
    let start = members.into_iter().filter(|member| member.raft.log().exists());
    let start = start.map(|member| format!("{:?} at the start: {}", member.name, describe_member(member)));
    let actions = steps.iter().filter_map(|(_, action)| action.as_ref());
    let path = start.chain(actions.map(|action| describe_action(action, tables))).collect();
    let violation =
        steps.iter().find_map(|(state, _)| state.violation).expect("the path ends in a violation");
    Verdict::Violation { text: violation.text(), path }
}

fn describe_action(Action { name, event, next }: &Action, tables: &Tables) -> String {
    let event = match event {
        Event::Receive(message) => describe_message(tables.messages.get(*message)),
        Event::Fetched(_, count) => format!("has fetched a snapshot of {count} entries"),
        event => format!("{event:?}"),
    };
    format!("{name:?} {event}\n        now {}", describe_member(next.member(*name, tables)))
}

fn describe_message(Envelope { from, message, .. }: &Envelope) -> String {
    let at = |position: &Position| format!("{}:{}", position.epoch, position.offset);
    let body = match &message.body {
        Body::AskPreVote(end) => format!("AskPreVote for {}", at(end)),
        Body::AskVote(end) => format!("AskVote for {}", at(end)),
        Body::Append(it) => format!("Append [{}] at {}", describe_entries(it.entries.iter()), at(&it.start)),
        Body::Appended(it) => format!("Appended to {}, synced to {}", at(&it.end), it.synced),
        Body::Truncate { reported, epoch_end } => format!("Truncate {} to {}", at(reported), at(epoch_end)),
        body => format!("{body:?}"),
    };
    format!("gets from {from:?} in epoch {}: {body}", message.epoch)
}

fn describe_member(member: &Member) -> String {
    let (raft, ballot) = (&member.raft, member.raft.ballot());
    let role =
        raft.candidacy().map_or(if raft.is_primary() { "primary" } else { "follower" }, |_| "candidate");
    let vote = ballot.vote.map_or(String::new(), |vote| format!(", vote for {:?}", Name::of(vote)));
    let unsaved = if member.disk.saves.is_empty() { "" } else { " (not saved)" };
    let log = describe_entries(member.log().iter().map(|stored| &stored.entry));
    let (synced, committed) = (member.durable().len(), member.committed().len());
    format!(
        "{role} in epoch {}{vote}{unsaved}, log [{log}], {synced} synced, {committed} committed",
        ballot.epoch
    )
}

/// A write is `w` and its number. A note is its epoch and its voters.
fn describe_entries<'a>(entries: impl Iterator<Item = &'a Entry>) -> String {
    let describe = |entry: &Entry| match &entry.note {
        Some(note) => {
            let voters = note.membership.voters().map(|voter| format!("{:?}", Name::of(voter)));
            format!("{}{}", note.epoch, voters.collect::<String>())
        }
        None => format!("w{}", char::from(entry.bytes[0])),
    };
    entries.map(describe).collect::<Vec<_>>().join(" ")
}
