//! Whether replicas can read the snapshots that they are sent (see [`seawall_ha::replication::Unread`]).

use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_base::tuned;
use seawall_config::Config;
use seawall_data::dump::{BackLengths, Dialect, Format, VERSION_8_8, VERSION_8_12, VERSION_MIN, Version};
use seawall_data::flex::type_name;
use seawall_data::keyspace::{Database, Key, StillSearching};
use seawall_ha::replication::{Needs, Parts, Replica};
use tracing::warn;

use crate::Engine;
use crate::clients::session::SessionHandle;

/// How many elements of an index are checked in one step.
const STEP: usize = 500;

/// The keys of the path hash and of the Roaring bitmap that were written or loaded last. No index has values of these
/// types, and a snapshot that meets one unexpectedly has to begin again with another header.
#[derive(Debug, Default)]
pub(crate) struct NewerKeys {
    path_hash: Option<Vec<u8>>,
    bitmap: Option<Vec<u8>>,
}

impl NewerKeys {
    /// Notes that a key may now have a value of this format.
    pub fn note(&mut self, format: Format, key: &[u8]) {
        let last = match format {
            Format::PathHash => self.path_hash.get_or_insert_default(),
            Format::Bitmap => self.bitmap.get_or_insert_default(),
            _ => return,
        };
        last.clear();
        last.extend_from_slice(key);
    }

    /// What these keys need if they still have such values, the highest version first.
    fn needs(&self) -> impl Iterator<Item = Needs> {
        let both = [(Format::PathHash, &self.path_hash), (Format::Bitmap, &self.bitmap)].into_iter();
        both.filter_map(|(format, key)| Some(Needs { version: format.version(), key: key.clone()? }))
    }
}

/// What the server reads for which `rdb-compatibility` has files and payloads written.
pub fn rdb_dialect(config: &Config) -> Dialect {
    let is_short = config.rdb_compatibility.needs_short_back_lengths();
    let back_lengths = if is_short { BackLengths::Short } else { BackLengths::Padded };
    Dialect { version: config.rdb_compatibility.version(), back_lengths }
}

/// The oldest RDB version that can hold a key. `None` if it does not exist.
fn version_of(database: &Database, key: &Key<'_>) -> Option<Version> {
    let of_value =
        database.with_value(database.get(key)?, |it| Format::of(it.value(), VERSION_MIN).version());
    Some(if database.is_blessed(key.bytes) { of_value.max(VERSION_8_12) } else { of_value })
}

impl Engine {
    /// What the data needs beyond RDB version 10, as far as an index can tell: the version for one of the
    /// `NewerKeys`, for a blessed key, or for a hash or set with TTLs inside.
    pub fn rdb_needs(&mut self) -> Result<Option<Needs>, StillSearching> {
        self.rdb_needs_within(tuned!(STEP, 1..=3))
    }

    fn rdb_needs_within(&mut self, elements: usize) -> Result<Option<Needs>, StillSearching> {
        if let Some(needs) =
            self.replication.serving.newer_keys.needs().find(|it| self.still_needs(it, Parts::ALL))
        {
            return Ok(Some(needs));
        }
        let hasher = *self.keyspace.hasher();
        for database in &mut self.keyspace.databases {
            let mut found = None;
            database.scan_blessed(0, 1, |key| found = Some(key.to_vec()));
            if let Some(key) =
                found.map_or_else(|| database.key_with_timed_fields(elements), |it| Ok(Some(it)))?
            {
                let version = version_of(database, &hasher.key(&key)).unwrap_or(VERSION_MIN);
                return Ok(Some(Needs { version, key }));
            }
        }
        Ok(None)
    }

    /// Whether a key of this name still exists that needs this RDB version in a snapshot with these parts. For a
    /// replica that may need short lengths in listpacks, any stream is assumed to have such a length still.
    pub fn still_needs(&self, needs: &Needs, parts: Parts) -> bool {
        let key = self.keyspace.hasher().key(&needs.key);
        let is_for_lengths = needs.version == VERSION_8_8 && parts.short_back_lengths.is_none();
        self.keyspace.databases.iter().any(|database| {
            version_of(database, &key) >= Some(needs.version)
                || is_for_lengths && database.get(&key).is_some_and(|entry| type_name(entry) == "stream")
        })
    }

    /// Notes that these replicas get a snapshot that they may not be able to read.
    pub fn note_must_read(&mut self, replicas: &[SessionHandle], needs: &Needs) {
        let is_known = |client: &SessionHandle| {
            let noted = self.replication.replicas.get(client).and_then(|replica| replica.must_read.as_ref());
            noted.is_some_and(|noted| noted.version == needs.version)
        };
        if replicas.iter().all(is_known) {
            return;
        }
        warn!("The snapshot can only be loaded by replicas that support {needs}");
        for client in replicas {
            if let Some(replica) = self.replication.replicas.get_mut(client) {
                replica.must_read = Some(needs.clone());
            }
        }
    }

    /// Called when a replica has disconnected. It may have been unable to read its snapshot.
    pub(super) fn note_unread(&mut self, replica: &Replica, now: Monotonic) {
        // A tool that wants only a snapshot always disconnects after it.
        let Some(needs) = replica.must_read.as_ref().filter(|_| !replica.only_snapshot) else { return };
        let (address, port) = (replica.address(), replica.port);
        let wait = self.replication.serving.unread.failed((address.clone(), port), needs.clone(), now);
        if let Some(wait) = wait {
            warn!(
                "Replica {address}:{port} closed the connection instead of loading the snapshot. It is \
                 probably too old to support {needs}. Its next full resync can start in {} seconds.",
                wait.as_secs()
            );
        }
    }

    /// If a replica that needs a full resync could not read its last snapshot: what that needed, and how long
    /// the replica still has to wait. `None` if it may get a snapshot now, or the data does not need that
    /// version any more.
    pub fn cannot_read(&mut self, client: SessionHandle, now: Monotonic) -> Option<(Needs, Duration)> {
        let replica = self.replication.replicas.get_mut(&client)?;
        let place = (replica.address(), replica.port);
        let (needs, wait) = self.replication.serving.unread.waits(&place, now)?;
        let needs = needs.clone();
        if needs.version == VERSION_8_8 {
            // It is older than the first Redis that needs them.
            replica.parts.short_back_lengths = Some(false);
        }
        let parts = replica.parts;
        // Only a key that exists is a reason to refuse. If one step finds none, the snapshot searches to the end.
        let needs =
            if self.still_needs(&needs, parts) { Some(needs) } else { self.rdb_needs_within(STEP).ok()? };
        if needs.is_none() {
            self.replication.serving.unread.forget(&place);
        }
        Some((needs?, wait))
    }
}
