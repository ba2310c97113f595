//! Keeps the connections on which pages read, since each login is a record in the server's audit log.
//!
//! A write and a line of the prompt always get a new connection. So no write goes out on one that broke while it was
//! idle, and a revoked password stops them at once.

use std::time::{Duration, Instant};

use super::link::Link;

/// A server keeps serving a connection whose password was removed. So this bounds how long such a visitor can read.
pub const AGE_MAX: Duration = Duration::from_secs(30);
/// For one node and database. A browser makes six calls at a time.
const IDLE_MAX: usize = 6;

/// Where a connection leads, and when it has logged in.
pub struct Place {
    pub node_id: String,
    pub db: u32,
    pub opened_at: Instant,
}

#[derive(Default)]
pub struct Pool {
    idle: Vec<Link>,
}

impl Pool {
    pub fn take(&mut self, node_id: &str, db: u32, now: Instant) -> Option<Link> {
        self.expire(now);
        let place = self.idle.iter().rposition(|it| leads_to(it, node_id, db))?;
        Some(self.idle.remove(place))
    }

    pub fn keep(&mut self, link: Link) {
        let alike =
            |place: &Place| self.idle.iter().filter(|it| leads_to(it, &place.node_id, place.db)).count();
        if link.place.as_ref().is_some_and(|it| alike(it) < IDLE_MAX) {
            self.idle.push(link);
        }
    }

    pub fn expire(&mut self, now: Instant) {
        self.idle
            .retain(|link| link.place.as_ref().is_some_and(|it| now.duration_since(it.opened_at) < AGE_MAX));
    }
}

fn leads_to(link: &Link, node_id: &str, db: u32) -> bool {
    link.place.as_ref().is_some_and(|it| it.node_id == node_id && it.db == db)
}
