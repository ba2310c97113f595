//! The notes `shared-user:MILLISECONDS-RANDOM NAME RULE...`. A note without rules is a deletion.

use std::collections::BTreeMap;

use seawall_base::protocol::request::Request;
use seawall_engine::state::NOTE_AUX;

use super::{Rules, split_word};

const PREFIX: &str = "shared-user:";
/// CLUSTER RESET writes this note, after which there are no users and no deletions.
const RESET: &[u8] = b"shared-user:reset";
/// No command tells a user's version. With this one, what another shard knows of the user wins.
const UNKNOWN_VERSION: Version = (1, 0);

type Version = (u64, u64);

/// The version and the rules from the last note of each name.
#[derive(Clone, Default)]
pub struct UserNotes(BTreeMap<Vec<u8>, (Version, Vec<u8>)>);

/// Whether an AUX field is the note of a user.
pub fn is_user_aux(name: &[u8], value: &[u8]) -> bool {
    name == NOTE_AUX.as_bytes() && value.starts_with(PREFIX.as_bytes())
}

/// The note of a user, if this command of an AOF carries one.
pub fn user_note_in(command: Request<'_>) -> Option<&[u8]> {
    command
        .get(1)
        .filter(|it| command.name().eq_ignore_ascii_case(b"ping") && it.starts_with(PREFIX.as_bytes()))
}

impl UserNotes {
    pub fn without_versions(all: Rules) -> UserNotes {
        UserNotes(all.into_iter().map(|(name, rules)| (name, (UNKNOWN_VERSION, rules))).collect())
    }

    /// A malformed note is skipped, as servers skip it.
    pub fn apply(&mut self, note: &[u8]) {
        let (head, rest) = split_word(note);
        let (name, rules) = split_word(rest);
        if note == RESET {
            self.0.clear();
        }
        self.0.extend(version_in(head).map(|version| (name.to_vec(), (version, rules.to_vec()))));
    }

    /// Adds the notes of another shard. As between running shards, the higher version wins.
    pub fn merge(&mut self, other: UserNotes) {
        for (name, entry) in other.0 {
            if self.0.get(&name).is_none_or(|own| *own < entry) {
                self.0.insert(name, entry);
            }
        }
    }

    /// The users that are not deleted.
    pub fn rules(&self) -> Rules {
        self.0
            .iter()
            .filter(|(_, it)| !it.1.is_empty())
            .map(|(name, it)| (name.clone(), it.1.clone()))
            .collect()
    }

    pub fn count(&self) -> usize {
        self.0.values().filter(|(_, rules)| !rules.is_empty()).count()
    }

    /// The notes for a file. Deletions are among them, so that no other shard brings a user back.
    pub fn texts(&self) -> impl Iterator<Item = Vec<u8>> {
        self.0.iter().map(|(name, ((milliseconds, random), rules))| {
            let head = format!("{PREFIX}{milliseconds}-{random}");
            [head.as_bytes(), name, rules][..if rules.is_empty() { 2 } else { 3 }].join(&b' ')
        })
    }
}

fn version_in(head: &[u8]) -> Option<Version> {
    let (milliseconds, random) = str::from_utf8(head).ok()?.strip_prefix(PREFIX)?.split_once('-')?;
    milliseconds.parse().ok().zip(random.parse().ok())
}
