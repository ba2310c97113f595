//! The file group.state: a member's identity and its vote.

use super::fields::{Fields, optional};
use super::membership::DiskId;
use super::raft::Ballot;
use crate::replication::ReplicationId;

/// The name of the file, in `dir`.
pub const STATE_FILE: &str = "group.state";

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
        })
    }

    pub(super) fn text(&self) -> String {
        let SavedState { disk, has_log, is_replaced, ballot: Ballot { epoch, vote }, commit, .. } = self;
        let (group, vote) = (optional("group", self.group), optional("vote", *vote));
        let line = format!(
            "{STATE} disk={disk}{group} log={has_log} replaced={is_replaced} epoch={epoch}{vote} commit={commit}"
        );
        format!("{line} sum={}\n", checksum(&line))
    }
}

fn checksum(line: &str) -> String {
    format!("{:016x}", xxhash_rust::xxh3::xxh3_64(line.as_bytes()))
}
