//! The last note of each shared user.
//!
//! The notes of users of a configuration count for no limit. They are as many as these users, and a deletion among them is
//! never forgotten, since the configuration would bring the user back.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use siphasher::sip::SipHasher13;

use super::marks::{self, FORMED, Mark, Marks};
use super::note::{Note, Version};

const USERS_MAX: usize = 10_000;
const RULES_BYTES_MAX: usize = 16 << 20;
/// Each selector needs a table of all commands, so it counts for more than its text.
const SELECTOR_BYTES: usize = 100;
/// Beyond this the deletion with the lowest version is forgotten, at all nodes alike.
const DELETIONS_MAX: usize = 10_000;
/// Names are spread over this many buckets. Shards send each other only those whose digests differ.
pub(super) const BUCKETS: usize = 256;

pub(super) fn bucket_of(name: &[u8]) -> usize {
    (SipHasher13::new().hash(name) % BUCKETS as u64) as usize
}

/// What a note counts for: users, and bytes of rules.
fn size_of_note(note: Option<&Note>) -> (usize, usize) {
    let bytes = |rule: &[u8]| rule.len() + 1 + if rule.starts_with(b"(") { SELECTOR_BYTES } else { 0 };
    note.filter(|it| !it.is_configured)
        .map_or((0, 0), |note| (usize::from(!note.is_deletion()), note.rules().map(bytes).sum()))
}

fn may_be_forgotten(note: &Note) -> bool {
    note.is_deletion() && !note.is_configured
}

#[derive(Clone, Debug, Default)]
pub(super) struct Catalog {
    notes: BTreeMap<Vec<u8>, Note>,
    deletions: BTreeSet<(Version, Vec<u8>)>,
    user_count: usize,
    rules_bytes: usize,
    /// For each bucket, the XOR of the hashes of its notes. Empty until the first note.
    digests: Vec<u64>,
}

impl Catalog {
    pub fn get(&self, name: &[u8]) -> Option<&Note> {
        self.notes.get(name)
    }

    /// Sorted by name, with the deletions.
    pub fn notes(&self) -> impl ExactSizeIterator<Item = &Note> {
        self.notes.values()
    }

    /// The marks of its deployment.
    pub fn each_mark(&self) -> impl Iterator<Item = Mark> {
        let prefix = marks::PREFIX.as_bytes();
        let from_prefix = self.notes.range::<[u8], _>((Bound::Included(prefix), Bound::Unbounded));
        let notes = from_prefix.take_while(|(name, _)| name.starts_with(prefix));
        notes.filter_map(|(_, note)| note.mark()).filter(|mark| *mark != FORMED)
    }

    pub fn marks(&self) -> Marks {
        self.each_mark().collect()
    }

    pub fn has_marks(&self) -> bool {
        self.each_mark().next().is_some()
    }

    /// Without the deleted users, and those of a configuration.
    pub fn user_count(&self) -> usize {
        self.user_count
    }

    pub fn digest(&self) -> u64 {
        self.digests.iter().fold(0, |all, one| all ^ one)
    }

    pub fn digest_of(&self, bucket: usize) -> u64 {
        self.digests.get(bucket).copied().unwrap_or(0)
    }

    /// Checks a note against a multiple of the limits. One that adds nothing always fits, so rights can always be taken away.
    pub fn check_room(&self, note: &Note, factor: usize) -> Result<(), &'static str> {
        let ((users, bytes), (old_users, old_bytes)) =
            (size_of_note(Some(note)), size_of_note(self.get(note.name())));
        if users > old_users && self.user_count() >= USERS_MAX * factor {
            return Err("ERR There can't be more than 10000 shared users");
        }
        // `off` has one byte more than `on`.
        let fits = bytes <= old_bytes + 1 || self.rules_bytes - old_bytes + bytes <= RULES_BYTES_MAX * factor;
        if fits { Ok(()) } else { Err("ERR The rules of all shared users can't take more than 16 MB") }
    }

    /// Whether a merge with this note would change something.
    pub fn lacks(&self, note: &Note) -> bool {
        let is_oldest = |(version, name): &(Version, Vec<u8>)| (note.version, note.name()) < (*version, name);
        let is_forgotten = may_be_forgotten(note)
            && self.deletions.len() >= DELETIONS_MAX
            && self.deletions.first().is_some_and(is_oldest);
        self.get(note.name()).map_or(!is_forgotten, |own| !own.includes(note))
    }

    /// What a merge with this note would insert. `None` if it would change nothing.
    pub fn merged(&self, note: &Note) -> Option<Note> {
        self.lacks(note).then(|| self.get(note.name()).map_or_else(|| note.clone(), |own| own.merged(note)))
    }

    /// Makes a note the last one of its user.
    pub fn insert(&mut self, note: Note) {
        self.remove(note.name());
        if note.is_deletion() && seawall_base::injected!("deletion-keeps-no-version") {
            return;
        }
        self.toggle_digest(&note);
        let (users, bytes) = size_of_note(Some(&note));
        (self.user_count, self.rules_bytes) = (self.user_count + users, self.rules_bytes + bytes);
        self.deletions.extend(may_be_forgotten(&note).then(|| (note.version, note.name().to_vec())));
        self.notes.insert(note.name().to_vec(), note);
        if let Some((_, oldest)) =
            self.deletions.first().filter(|_| self.deletions.len() > DELETIONS_MAX).cloned()
        {
            self.remove(&oldest);
        }
    }

    pub fn remove(&mut self, name: &[u8]) {
        let Some((name, note)) = self.notes.remove_entry(name) else { return };
        self.toggle_digest(&note);
        let (users, bytes) = size_of_note(Some(&note));
        (self.user_count, self.rules_bytes) = (self.user_count - users, self.rules_bytes - bytes);
        self.deletions.remove(&(note.version, name));
    }

    fn toggle_digest(&mut self, note: &Note) {
        self.digests.resize(BUCKETS, 0);
        self.digests[bucket_of(note.name())] ^= SipHasher13::new().hash(note.text());
    }
}
