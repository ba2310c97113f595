//! Connections that MIGRATE and queries across shards keep. A reshard sends thousands of commands, and would run out
//! of ports otherwise.

use std::time::Duration;

use seawall_engine::Migration;
use seawall_runtime::{Monotonic, Runtime};

use crate::peer::Connection;

const IDLE_MAX: Duration = Duration::from_secs(10);
const CONNECTIONS_MAX: usize = 64;

/// Idle connections to targets.
pub(crate) struct Pool<R: Runtime>(Vec<Idle<R>>);

struct Idle<R: Runtime> {
    /// What it was opened for, without keys.
    used_for: Migration,
    since: Monotonic,
    connection: Connection<R>,
}

impl<R: Runtime> Default for Pool<R> {
    fn default() -> Self {
        Pool(Vec::new())
    }
}

impl<R: Runtime> Pool<R> {
    /// A connection that is authenticated and has the database selected.
    pub fn take(&mut self, migration: &Migration) -> Option<Connection<R>> {
        let wanted = setting(migration);
        let place = self.0.iter().position(|idle| idle.used_for == wanted)?;
        Some(self.0.swap_remove(place).connection)
    }

    pub fn keep(&mut self, migration: &Migration, connection: Connection<R>) {
        if self.0.len() < CONNECTIONS_MAX {
            self.0.push(Idle { used_for: setting(migration), since: R::now(), connection });
        }
    }

    /// Closes connections that have not been used for a while. Returns the number of the others.
    pub fn close_idle(&mut self, now: Monotonic) -> usize {
        self.0.retain(|idle| now - idle.since < IDLE_MAX);
        self.0.len()
    }
}

/// The parts of a migration on which its connection depends.
fn setting(Migration { target, credentials, target_db, timeout, .. }: &Migration) -> Migration {
    let target = target.clone();
    let credentials = credentials.clone();
    Migration { target, credentials, target_db: *target_db, timeout: *timeout, ..Migration::default() }
}
