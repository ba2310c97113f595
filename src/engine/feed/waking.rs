//! Which blocked readers are served when the feed gets entries.
//!
//! A reader from which the new entries are hidden stays blocked, so that a write does not cost a read for each user. But its
//! position has to move on before those entries are dropped. So all readers are served after some entries, and a while
//! after the last one.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use seawall_data::types::stream::StreamId;

use super::entry::{NAME, with_key};
use super::state::Feed;
use super::view::hidden_max;
use crate::access::Accounts;
use crate::clients::blocking::Queues;
use crate::clients::session::Sessions;

/// A consumer group moves past hidden entries after this time at the latest.
const HIDDEN_TIME_MAX: Duration = Duration::from_secs(1);
/// Readers that stay blocked may be behind by this part of the entries.
const HIDDEN_SHARE_DIVISOR: usize = 4;

/// The blocked clients, with their users.
pub(super) struct Readers<'a> {
    pub waiting: &'a mut Queues,
    pub sessions: &'a Sessions,
    pub accounts: &'a Accounts,
}

impl Readers<'_> {
    /// Marks those as ready that may get one of the entries after an ID. Replicas have no readers in groups, and no time.
    pub fn wake(&mut self, feed: &mut Feed, after: Option<StreamId>, now: Option<Monotonic>) {
        let Some(keys) = after.and_then(|id| new_keys(feed, id)) else {
            feed.added_at_wake = feed.stored.as_ref().map_or(0, |it| it.stream.log().figures().entries_added);
            return feed.waiting_databases.iter().for_each(|db| self.waiting.touch(*db, NAME));
        };
        for db in &feed.waiting_databases {
            let mut has_passed_over = false;
            self.waiting.touch_some(*db, NAME, |client| {
                let account = &self.accounts[self.sessions[client].shown_user()];
                let sees =
                    account.is_unrestricted || keys.iter().any(|(db, key)| account.reads_key_in(*db, key));
                has_passed_over |= !sees;
                sees
            });
            sometimes!("feed: a reader is not woken for hidden entries", has_passed_over);
            if let Some(now) = now.filter(|_| has_passed_over) {
                self.waiting.touch_at(now + HIDDEN_TIME_MAX, *db, NAME);
            }
        }
    }
}

/// The databases and keys of the entries after an ID. `None` if all readers have to be served.
fn new_keys(feed: &Feed, after: StreamId) -> Option<Vec<(usize, Vec<u8>)>> {
    let stored = feed.stored.as_ref().filter(|it| it.dropped_id < after)?;
    let log = stored.stream.log();
    let behind = log.figures().entries_added.checked_sub(feed.added_at_wake)?;
    // A group passes fewer than `hidden_max` entries without a marker for its reader.
    (behind < (hidden_max() * 3 / 4).min(log.len() / HIDDEN_SHARE_DIVISOR) as u64).then_some(())?;
    let mut keys = Vec::new();
    log.visit(after.next()?..=StreamId::MAX, usize::MAX, |entry| {
        keys.push(with_key(entry, |db, key| (db, key.to_vec())))
    });
    keys.into_iter().collect()
}
