//! Finds the differences between the keys of the primary and those of another server, and notes what it cannot compare.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use super::report::shortened;
use super::requests::abridged;
use super::state::{Contents, Entry, Keys, Name, Reader};
use crate::test_server::deployment::Deployment;
use crate::test_server::server::Server;

pub struct Comparer {
    pub reader: Reader,
    /// A server with the module, in which values are restored to see how their type saves them.
    scratch: Deployment,
    /// The types that have saved other fields than they have loaded.
    unstable_types: BTreeSet<String>,
    /// For each type, the keys whose values could not be compared at least once.
    pub not_compared: BTreeMap<String, BTreeSet<Name>>,
    /// The keys that the other server hid, in whole or in part, because they had expired by the time that it was read.
    pub expired: BTreeSet<Name>,
    /// The moments at which a key was perhaps replicated too late. Its type does not show whether it has changed.
    pub perhaps_late: Vec<String>,
}

/// The keys that differ, each with a sentence.
pub struct Differences(pub Vec<(Name, String)>);

impl Differences {
    pub fn lines(&self) -> Vec<String> {
        let line = |((db, key), how): &(Name, String)| {
            format!("The key '{}' of database {db} {how}.", abridged(key))
        };
        shortened(self.0.iter().map(line).collect())
    }
}

impl Comparer {
    pub fn new(scratch: Deployment) -> Comparer {
        let (unstable_types, not_compared, expired, perhaps_late) = Default::default();
        Comparer { reader: Reader::new(), scratch, unstable_types, not_compared, expired, perhaps_late }
    }

    /// `found` must just have been read from `other`.
    pub fn compare(&mut self, expected: &Keys, found: &Keys, other: &mut Server) -> io::Result<Differences> {
        let (now_ms, mut all) = (chrono::Utc::now().timestamp_millis(), Vec::new());
        for name in BTreeSet::from_iter(expected.keys().chain(found.keys())) {
            let how = match (expected.get(name), found.get(name)) {
                (one, other) if one == other => None,
                (Some(one), _) if one.soonest_expiry_ms.is_some_and(|it| it <= now_ms) => {
                    self.expired.insert(name.clone());
                    None
                }
                (Some(one), Some(two)) => self.difference(name, (one, two), other)?,
                (Some(_), None) => Some("exists only at the primary".into()),
                (None, _) => Some("does not exist at the primary".into()),
            };
            all.extend(how.map(|how| (name.clone(), how)));
        }
        Ok(Differences(all))
    }

    fn difference(
        &mut self,
        name: &Name,
        (expected, found): (&Entry, &Entry),
        other: &mut Server,
    ) -> io::Result<Option<String>> {
        if expected.type_name != found.type_name {
            let (ours, theirs) = (&expected.type_name, &found.type_name);
            return Ok(Some(format!("has the type {theirs}, but {ours} at the primary")));
        }
        if expected.expiry_ms != found.expiry_ms {
            return Ok(Some(expiry_text(expected.expiry_ms, found.expiry_ms)));
        }
        let is_reordered =
            expected.contents != found.contents && !expected.contents.differ_from(found.contents);
        if is_reordered || self.is_unstable(name, found, other)? {
            self.not_compared.entry(found.type_name.clone()).or_default().insert(name.clone());
            return Ok(None);
        }
        Ok(Some("has another value than at the primary".into()))
    }

    /// Whether other fields do not prove another value, because the type does not even save what it has just loaded.
    /// `other` must have the key.
    pub fn is_unstable(&mut self, (db, key): &Name, entry: &Entry, other: &mut Server) -> io::Result<bool> {
        let type_name = &*entry.type_name;
        if matches!(entry.contents, Contents::Saved { .. }) && !self.unstable_types.contains(type_name) {
            let loaded = other.ask_all(&[&[b"SELECT", db.to_string().as_bytes()], &[b"DUMP", &key[..]]])?;
            let loaded = loaded[1].as_bytes().unwrap_or_default();
            let requests: [&[&[u8]]; 3] = [&[b"FLUSHALL"], &[b"RESTORE", key, b"0", loaded], &[b"DUMP", key]];
            let saved = self.scratch.servers()[0].ask_all(&requests).map_err(|e| {
                io::Error::other(format!(
                    "it cannot restore a value of the type {type_name} that it has saved ({e})"
                ))
            })?;
            if !self.reader.have_same_fields(loaded, saved[2].as_bytes().unwrap_or_default()) {
                self.unstable_types.insert(type_name.into());
            }
        }
        Ok(self.unstable_types.contains(type_name))
    }
}

fn expiry_text(expected_ms: Option<i64>, found_ms: Option<i64>) -> String {
    match expected_ms.zip(found_ms) {
        Some((expected, found)) => {
            let direction = if found > expected { "later" } else { "earlier" };
            format!("expires {} ms {direction} than at the primary", found.abs_diff(expected))
        }
        None if expected_ms.is_some() => "has a TTL only at the primary".into(),
        None => "has a TTL, but none at the primary".into(),
    }
}
