//! The inputs and effects of the core, and the messages between members.

use bytes::Bytes;

use crate::group::entry::{Base, Entry, Epoch, Position};
use crate::group::membership::{DiskId, Membership};

/// The state that must be on disk before another member learns of it (§3.8).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Ballot {
    /// The latest epoch that this member knows.
    pub epoch: Epoch,
    /// The candidate that has got its vote in this epoch.
    pub vote: Option<DiskId>,
}

/// What happens to a member. The core has no clock, so timeouts are inputs.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Input {
    /// A message from this member. Messages may be lost, repeated, and overtake each other.
    Message(DiskId, Message),
    /// This member has been silent for too long, or its process has ended.
    Lost(DiskId),
    /// Messages to this member may have been lost, since its connection has ended.
    Disconnected(DiskId),
    /// It is time to stand for election, if no primary is heard.
    Campaign,
    /// It is time for a primary to show that it lives.
    Heartbeat,
    /// A long message from the primary is arriving.
    Receiving,
    /// Commands have had these effects at the primary.
    Propose(Bytes),
    /// Output waits for the next round.
    Confirm,
    /// The primary sends what has collected.
    Flush,
    /// The primary is to change the membership.
    Change(Membership),
    /// The primary is to hand its role to this member. `None` gives that up.
    HandOver(Option<DiskId>),
    /// The result of [`Effect::Save`].
    Saved(Ballot),
    /// The log is on disk up to this offset.
    Synced(u64),
    /// The result of [`Effect::Read`]: entries that the log has at the time of this input. Without any, the read
    /// has failed.
    Read(DiskId, u64, Vec<Entry>),
    /// [`Effect::Truncate`] is done, and all before its offset is on disk.
    Truncated,
    /// The result of [`Effect::Fetch`].
    Fetched(Base),
    /// [`Effect::Install`] is done.
    Installed(Base),
    /// A snapshot of this member has replaced its files up to this committed offset.
    Compacted(u64),
}

/// What the core asks for. Changes of files must be made in the order of their effects.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Effect {
    /// Send a message to this member.
    Send(DiskId, Message),
    /// Save the ballot.
    Save(Ballot),
    /// Append to the log, and sync it.
    Write(Bytes),
    /// Read some entries from this offset, for this member.
    Read(DiskId, u64),
    /// Drop all after this offset from the log, durably.
    Truncate(u64),
    /// Copy the snapshot of this member.
    Fetch(DiskId),
    /// Replace the log with the snapshot that was fetched, durably.
    Install(Base),
    /// A disk has lost what it had made durable. This member must not take part any more.
    Stop(Loss),
}

/// Which disk has lost entries.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Loss {
    /// This member lacks entries that it has acknowledged.
    Own,
    /// The primary lacks entries that are committed here.
    AtPrimary,
}

/// What one member tells another.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Message {
    /// The sender's epoch.
    pub epoch: Epoch,
    /// What it says.
    pub body: Body,
}

/// The kinds of messages.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Body {
    /// Would you vote for a log that ends here? It changes nothing (§9.6).
    AskPreVote(Position),
    /// Yes. A refusal is not sent.
    PreVote,
    /// Vote for a log that ends here.
    AskVote(Position),
    /// Yes. A refusal is not sent.
    Vote,
    /// Entries from the primary. Without any it is a heartbeat.
    Append(Append),
    /// How far a follower is.
    Appended(Appended),
    /// The follower's log has diverged.
    Truncate {
        /// The end that the follower has reported.
        reported: Position,
        /// The end of the primary's last epoch that is not later than that of `reported`.
        epoch_end: Position,
    },
    /// The primary no longer has the entries that the follower lacks.
    Fetch,
    /// The follower has the whole log, and is to stand for election at once (§3.10).
    TakeOver,
    /// The answer to a request from an earlier epoch.
    Outdated,
}

impl Body {
    /// Whether it goes back on the connection that has brought a request.
    pub fn is_answer(&self) -> bool {
        matches!(self, Body::PreVote | Body::Vote | Body::Appended(_) | Body::Outdated)
    }
}

/// A part of the primary's log.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Append {
    /// Where the entries begin.
    pub start: Position,
    /// Perhaps none.
    pub entries: Vec<Entry>,
    /// The primary's commit offset.
    pub commit: u64,
    /// What this follower has acknowledged in this epoch.
    pub acknowledged: u64,
    /// The primary's latest round.
    pub round: u64,
}

/// A follower's answer.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Appended {
    /// Where its log ends.
    pub end: Position,
    /// The offset up to which that log is on disk.
    pub synced: u64,
    /// The latest round of this epoch that it has heard of.
    pub round: u64,
    /// The entries did not continue its log.
    pub is_refused: bool,
}
