//! Merges failed logins and denials, so that a client without rights cannot fill the disk or bury other records.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use seawall_base::time::Monotonic;

use crate::command::table::CommandId;

const WINDOW: Duration = Duration::from_secs(1);
/// A source gets this many records of its own in a window.
const RECORDS_MAX: u64 = 10;
const SOURCES_MAX: usize = 1024;

/// What merged records have in common. The default stands for the failed logins of all addresses beyond the limit.
#[derive(Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Source {
    /// `None` also stands for the Unix socket.
    pub address: Option<IpAddr>,
    /// The user, the command and the reason of a denial. `None` for a failed login.
    pub denial: Option<(Vec<u8>, CommandId, &'static str)>,
}

/// The failed logins and denials of the present window.
#[derive(Debug, Default)]
pub(super) struct Refusals {
    began: Monotonic,
    /// Their number, and the fields of the first that was merged.
    by_source: BTreeMap<Source, (u64, Vec<u8>)>,
}

impl Refusals {
    /// Counts a refusal. Returns its fields if it gets a record of its own.
    pub fn admit(&mut self, source: Source, fields: impl FnOnce() -> Vec<u8>) -> Option<Vec<u8>> {
        let has_room = self.by_source.len() < SOURCES_MAX || self.by_source.contains_key(&source);
        if !has_room && source.denial.is_some() {
            // A merged record would blame one user for the requests of others.
            return Some(fields());
        }
        let (count, merged) =
            self.by_source.entry(if has_room { source } else { Source::default() }).or_default();
        *count += 1;
        match count.saturating_sub(RECORDS_MAX) {
            0 => return Some(fields()),
            1 => *merged = fields(),
            _ => {}
        }
        None
    }

    /// Call it periodically. A window begins at the last call before its first refusal.
    pub fn has_window_ended(&mut self, now: Monotonic) -> bool {
        if self.by_source.is_empty() {
            self.began = now;
        }
        now >= self.began + WINDOW
    }

    /// Ends the window. Returns how many refusals of each source were merged, and the fields for their record.
    pub fn take_merged(&mut self, now: Monotonic) -> impl Iterator<Item = (u64, Vec<u8>)> + use<> {
        self.began = now;
        let all = std::mem::take(&mut self.by_source).into_values();
        all.filter(|(count, _)| *count > RECORDS_MAX).map(|(count, fields)| (count - RECORDS_MAX, fields))
    }
}
