//! What can happen to a member.

use crate::configuration::{Budget, Change, Configuration, Detail, Name};
use crate::member::Member;
use crate::tables::{MemberId, MessageId};

/// One atomic step of one member.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Event {
    Receive(MessageId),
    /// It hears nobody any more, and stands for election.
    Campaign,
    Lost(Name),
    Disconnected(Name),
    Receiving,
    Heartbeat,
    Flush,
    /// The number makes its bytes distinct.
    Write(u8),
    /// It is stale if the member lacks an entry that is committed by now.
    Read {
        is_stale: bool,
    },
    Change(Change),
    HandOver(Option<Name>),
    /// The saved commit offset is the highest possible one, or the lowest.
    Restart {
        keeps_commit: bool,
    },
    Compact,
    BallotSaved,
    /// One entry is synced, or a truncation or installation ends.
    LogSaved,
    /// The oldest read of a file ends with at most this number of entries. With none it has failed.
    FileRead(u8),
    /// A snapshot arrives that covers this number of the source's entries.
    Fetched(MemberId, u8),
}

impl Event {
    /// What is left after this event. `None` if the budget does not allow it.
    pub fn spend(self, mut budget: Budget) -> Option<Budget> {
        let count = match self {
            Event::Campaign => &mut budget.elections,
            Event::Write(_) => &mut budget.writes,
            Event::Read { .. } => &mut budget.reads,
            Event::Restart { .. } => &mut budget.restarts,
            Event::Change(_) => &mut budget.changes,
            Event::Compact => &mut budget.compactions,
            Event::HandOver(_) => &mut budget.handovers,
            Event::Lost(_) | Event::Disconnected(_) | Event::Receiving => &mut budget.timeouts,
            _ => return Some(budget),
        };
        *count = count.checked_sub(1)?;
        Some(budget)
    }
}

/// The events that depend on nothing but the member. The core decides which of them it ignores.
pub fn local_events(member: &Member, configuration: &Configuration) -> Vec<Event> {
    let mut events = vec![Event::Campaign];
    events.extend(file_events(member));
    if member.raft.log().exists() {
        events.extend([true, false].map(|keeps_commit| Event::Restart { keeps_commit }));
    }
    match member.raft.primary().map(Name::of) {
        Some(primary) if primary == member.name => events.extend(primary_events(member, configuration)),
        Some(primary) => events.extend([Event::Lost(primary), Event::Receiving]),
        None => {}
    }
    events
}

fn file_events(member: &Member) -> impl Iterator<Item = Event> {
    let is_reading = !member.file_reads.is_empty();
    let events = [
        (Event::BallotSaved, !member.disk.saves.is_empty()),
        (Event::LogSaved, member.disk.has_log_work()),
        (Event::Compact, member.disk.change.is_none() && member.compactable() > member.disk.compacted),
        (Event::FileRead(0), is_reading),
        (Event::FileRead(1), is_reading),
        (Event::FileRead(u8::MAX), is_reading),
    ];
    events.into_iter().filter_map(|(event, is_possible)| is_possible.then_some(event))
}

fn primary_events(member: &Member, configuration: &Configuration) -> Vec<Event> {
    let mut events = vec![Event::Heartbeat, Event::HandOver(None)];
    events.extend(configuration.has(Detail::Batches).then_some(Event::Flush));
    events.extend(configuration.changes.iter().copied().map(Event::Change));
    for name in member.raft.followers().iter().map(|follower| Name::of(follower.disk)) {
        events.extend([Event::Lost(name), Event::Disconnected(name), Event::HandOver(Some(name))]);
    }
    events
}
