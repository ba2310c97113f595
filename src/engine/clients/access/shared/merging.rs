//! The rule for two notes of one user, and the note that follows a change.
//!
//! What must hold: if a note knows a revocation and has a right that this took away, then a change that knew the
//! revocation has granted that right again. A merge keeps that, since a right of one note must pass the revocations of the
//! other. Its result knows more than either note, and notes that know the same are ordered. So all nodes end with one note.

use seawall_base::{injected, sometimes};
use seawall_config::acl::{Part, Revoked, User};

use super::history::{History, Kind};
use super::note::{Content, Note, Version};

/// A note lists this many removed passwords. One more revokes all but the present ones, and half of the list is dropped.
const REMOVED_MAX: usize = 32;

impl Note {
    /// Whether a merge with the other note would give this one.
    pub(super) fn includes(&self, other: &Note) -> bool {
        if self.text() == other.text() || injected!("later-user-change-wins") {
            return !other.is_newer_than(self);
        }
        let (own, theirs) = (self.history(), other.history());
        own.knows_all_of(&theirs) && (self.is_newer_than(other) || !theirs.knows_all_of(&own))
    }

    /// The note with the changes of both. Their order does not matter.
    pub(super) fn merged(&self, other: &Note) -> Note {
        let (high, low) = if self.is_newer_than(other) { (self, other) } else { (other, self) };
        if high.includes(low) {
            return high.clone();
        } else if low.includes(high) {
            return low.clone();
        }
        sometimes!("users: concurrent changes are merged");
        let version = Version { unix_ms: high.version.unix_ms.saturating_add(1), ..high.version };
        // The name is that of a valid note, and no note deletes `default`.
        Note::new(version, self.name(), &merge(high.content(), &low.content()))
            .unwrap_or_else(|| high.clone())
    }
}

fn merge(mut one: Content, other: &Content) -> Content {
    let stays = |own: &Content, theirs: &Content| {
        own.user.is_some() && (theirs.user.is_some() || !own.history.lacks(Kind::Deletion, &theirs.history))
    };
    let exists = stays(&one, other) || stays(other, &one);
    one.user = exists.then(|| {
        let (mut user, theirs) = (rights_left(&one, other), rights_left(other, &one));
        Part::ALL.into_iter().for_each(|part| user.unite_part(part, &theirs));
        user
    });
    one.history.join(&other.history);
    Content { is_configured: one.is_configured || other.is_configured, ..one }
}

/// The rights of one note that pass the other's revocations.
fn rights_left(own: &Content, other: &Content) -> User {
    let [mut user, theirs] = [own, other].map(|it| it.user.clone().unwrap_or_else(User::without_rights));
    let lacks = |kind| own.history.lacks(kind, &other.history);
    for part in Part::ALL.into_iter().filter(|part| lacks(Kind::Part(*part))) {
        user.intersect_part(part, &theirs);
    }
    if lacks(Kind::Passwords) {
        if user.takes_any_password {
            user.copy_part(Part::Passwords, &theirs);
        }
        user.retain_passwords(|it| {
            theirs.lists_password(it) || !other.history.removed.contains(&it.fingerprint())
        });
    }
    user
}

/// A change of a user at this node.
pub(super) struct Edit<'a> {
    pub name: &'a [u8],
    /// The user that was in force.
    pub before: Option<&'a User>,
    /// `None` deletes it.
    pub after: Option<User>,
    /// A revocation also counts if this node has nothing to lose by it, since another node may have.
    pub revoked: Revoked,
    pub is_configured: bool,
}

impl Edit<'_> {
    /// Adds to `revoked` what the user loses without a rule that says so, as `nopass` by a first password.
    pub fn completed(mut self) -> Self {
        match (self.before, &self.after) {
            (_, None) => self.revoked.parts.extend(Part::ALL),
            (Some(before), Some(after)) => {
                let is_listed = |part: &Part| *part == Part::Passwords && !before.takes_any_password;
                let lost =
                    Part::ALL.into_iter().filter(|part| !is_listed(part) && !after.covers(*part, before));
                self.revoked.parts.extend(lost);
            }
            (None, Some(_)) => {}
        }
        let is_kept =
            |hash| self.after.as_ref().is_some_and(|it| it.takes_any_password || it.lists_password(hash));
        self.revoked
            .passwords
            .extend(self.before.into_iter().flat_map(User::passwords).filter(|it| !is_kept(*it)));
        self
    }

    /// The note that follows `last`. `None` if the name cannot be that of a shared user.
    pub fn note(&self, last: Option<&Note>, writer: u64, now_ms: i64) -> Option<Note> {
        let mut history = last.map(Note::history).unwrap_or_default();
        let highest = history.last().max(last.map_or(0, |note| note.version.unix_ms));
        let stamp = highest.saturating_add(1).max(now_ms.max(0) as u64);
        let kinds = self.list_revocations(&mut history);
        history.add(writer, stamp, &kinds);
        let is_configured =
            self.is_configured || last.is_some_and(|it| it.is_configured && !it.is_deletion());
        let content = Content { user: self.after.clone(), history, is_configured };
        Note::new(Version { unix_ms: stamp, random: writer }, self.name, &content)
    }

    fn list_revocations(&self, history: &mut History) -> Vec<Kind> {
        let mut kinds = Vec::from_iter(self.revoked.parts.iter().copied().map(Kind::Part));
        kinds.extend(self.after.is_none().then_some(Kind::Deletion));
        kinds.extend((!self.revoked.passwords.is_empty()).then_some(Kind::Passwords));
        self.revoked.passwords.iter().for_each(|password| history.note_removed(password.fingerprint()));
        if history.removed.len() > REMOVED_MAX {
            history.removed.drain(..history.removed.len() - REMOVED_MAX / 2);
            kinds.push(Kind::Part(Part::Passwords));
        }
        kinds
    }
}
