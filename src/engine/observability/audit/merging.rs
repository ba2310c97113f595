//! Merges failed logins, so that a client without a password cannot fill the disk.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use seawall_base::time::Monotonic;

const WINDOW: Duration = Duration::from_secs(1);
/// An address gets this many records of its own in a window.
const RECORDS_MAX: u64 = 10;
/// Further addresses of a window count as one.
const ADDRESSES_MAX: usize = 1024;

/// The failed logins of the present window.
#[derive(Debug, Default)]
pub(super) struct FailedLogins {
    began: Monotonic,
    /// Their number, and the fields of the first that was merged. `None` also stands for the Unix socket.
    by_address: BTreeMap<Option<IpAddr>, (u64, Vec<u8>)>,
}

impl FailedLogins {
    /// Counts a failed login. Returns its fields if it gets a record of its own.
    pub fn admit(
        &mut self,
        address: Option<IpAddr>,
        now: Monotonic,
        fields: impl FnOnce() -> Vec<u8>,
    ) -> Option<Vec<u8>> {
        if self.by_address.is_empty() {
            self.began = now;
        }
        let has_room = self.by_address.len() < ADDRESSES_MAX || self.by_address.contains_key(&address);
        let (count, merged) = self.by_address.entry(address.filter(|_| has_room)).or_default();
        *count += 1;
        match count.saturating_sub(RECORDS_MAX) {
            0 => return Some(fields()),
            1 => *merged = fields(),
            _ => {}
        }
        None
    }

    pub fn has_window_ended(&self, now: Monotonic) -> bool {
        now >= self.began + WINDOW
    }

    /// Ends the window. Returns how many logins of each address were merged, and the fields for their record.
    pub fn take_merged(&mut self) -> impl Iterator<Item = (u64, Vec<u8>)> + use<> {
        let all = std::mem::take(&mut self.by_address).into_values();
        all.filter(|(count, _)| *count > RECORDS_MAX).map(|(count, fields)| (count - RECORDS_MAX, fields))
    }
}
