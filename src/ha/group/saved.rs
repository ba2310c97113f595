//! The files group.state, with a member's identity and its vote, and group.synced.

use super::entry::Position;
use super::fields::{Fields, optional};
use super::membership::DiskId;
use super::raft::Ballot;
use crate::replication::ReplicationId;

/// The name of the file, in `dir`.
pub const STATE_FILE: &str = "group.state";

/// The file in `dir` that says how far the log is on disk. It tells a log that has lost acknowledged entries from one
/// that a crash has left incomplete. It is written after each sync of the log, and is not synced itself. So it may
/// say less than is true, but never more.
pub const SYNCED_FILE: &str = "group.synced";

const STATE: &str = "seawall-state";

/// What a member remembers beside its log.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SavedState {
    /// Its identity.
    pub disk: DiskId,
    /// The group that it belongs to. It never takes part in another one under this disk ID.
    pub group: Option<ReplicationId>,
    /// Its AOF is that group's log, so it may have acknowledged entries.
    pub has_log: bool,
    /// GROUP FORCE has continued that group without this member.
    pub is_replaced: bool,
    /// Its epoch and vote.
    pub ballot: Ballot,
    /// An offset that is committed, and was on this disk. A log that ends before it has lost something.
    pub commit: u64,
    /// The offset at which GROUP FORCE has made its group here.
    #[doc(hidden)]
    pub forced_at: Option<u64>,
    /// A group that GROUP FORCE has made of this one, and beside which this one goes on.
    #[doc(hidden)]
    pub outlived: Option<ReplicationId>,
    /// When the file was created, in microseconds, if its file system tells.
    pub created: Option<i64>,
    /// The member has started from a copy of the file, and its log may still lack entries that it had acknowledged.
    pub is_copy: bool,
}

impl SavedState {
    /// `None` if the text is damaged.
    pub fn parse(text: &[u8]) -> Option<SavedState> {
        let (line, sum) = str::from_utf8(text).ok()?.trim_end().rsplit_once(" sum=")?;
        let fields = Fields::after(STATE, line.as_bytes()).filter(|_| sum == checksum(line))?;
        Some(SavedState {
            disk: fields.get("disk")?,
            group: fields.get("group"),
            has_log: fields.get("log")?,
            is_replaced: fields.get("replaced")?,
            ballot: Ballot { epoch: fields.get("epoch")?, vote: fields.get("vote") },
            commit: fields.get("commit")?,
            forced_at: fields.get("forced"),
            outlived: fields.get("outlived"),
            created: fields.get("created"),
            is_copy: fields.get("copy").unwrap_or(false),
        })
    }

    /// The text of a state for a file that was created at this time.
    pub fn stamped(text: String, created: Option<i64>) -> String {
        SavedState::parse(text.as_bytes()).map_or(text, |state| SavedState { created, ..state }.text())
    }

    pub(super) fn text(&self) -> String {
        let SavedState { disk, has_log, is_replaced, ballot: Ballot { epoch, vote }, commit, .. } = self;
        let (group, vote) = (optional("group", self.group), optional("vote", *vote));
        let line = format!(
            "{STATE} disk={disk}{group} log={has_log} replaced={is_replaced} epoch={epoch}{vote} commit={commit}{}{}{}{}",
            optional("forced", self.forced_at),
            optional("outlived", self.outlived),
            optional("created", self.created),
            optional("copy", self.is_copy.then_some(true))
        );
        format!("{line} sum={}\n", checksum(&line))
    }
}

fn checksum(line: &str) -> String {
    format!("{:016x}", xxhash_rust::xxh3::xxh3_64(line.as_bytes()))
}

/// The content of group.synced: epoch, offset, and a checksum that holds only for this disk.
pub(super) fn synced_record(disk: DiskId, Position { epoch, offset }: Position) -> [[u8; 8]; 3] {
    let sum = xxhash_rust::xxh3::xxh3_64([disk.0, epoch, offset].map(u64::to_le_bytes).as_flattened());
    [epoch, offset, sum].map(u64::to_le_bytes)
}

/// Reads a [`synced_record`]. `None` if it is damaged, or of another disk.
pub(super) fn parse_synced(disk: DiskId, bytes: &[u8]) -> Option<Position> {
    let (record @ [epoch, offset, _], []) = bytes.as_chunks() else { return None };
    let position = Position { epoch: u64::from_le_bytes(*epoch), offset: u64::from_le_bytes(*offset) };
    (synced_record(disk, position) == record).then_some(position)
}
