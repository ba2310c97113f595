//! What this node's configuration file, ACL file and command line say of each user.
//!
//! A note replaces the user of these files, which then are out of date. Reading them again must not undo a revocation,
//! while an edit of them must count. So the node remembers fingerprints of what they have: one for each password, and one
//! for each other part. What is not among them is an edit.
//!
//! The author of an edit may not have known of a revocation: a file can be put back, or be read long after it was written.
//! So no file grants a password that the user has lost. And a start, which no client asks for, grants nothing in a part
//! from which something was revoked since the files were last read or written.

use std::collections::{BTreeMap, BTreeSet};

use seawall_config::Config;
use seawall_config::acl::{DEFAULT, Part, PasswordHash, User};
use siphasher::sip::SipHasher13;

use super::history::{History, list_text, parse_list};

type Fingerprints = BTreeSet<u64>;

/// The fingerprint of `nopass`.
const ANY_PASSWORD: u64 = 1;

fn other_parts() -> impl Iterator<Item = Part> {
    Part::ALL.into_iter().filter(|part| *part != Part::Passwords)
}

fn fingerprint(part: Part, user: &User) -> u64 {
    SipHasher13::new_with_keys(part as u64, 0).hash(&user.rules_of(part).join(&b' '))
}

fn of_passwords(user: &User) -> impl Iterator<Item = u64> {
    user.passwords().map(PasswordHash::fingerprint).chain(user.takes_any_password.then_some(ANY_PASSWORD))
}

fn fingerprints(user: Option<&User>) -> Fingerprints {
    let all = |user| other_parts().map(move |part| fingerprint(part, user)).chain(of_passwords(user));
    user.into_iter().flat_map(all).collect()
}

/// What the files say of one user.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Source {
    certain: Fingerprints,
    /// What they have if a rewrite has got far enough.
    possible: Fingerprints,
    /// The passwords of `default` that may stand beside its line, as in `requirepass`. No rewrite of the line removes them.
    beside: Fingerprints,
    /// What they had after their last edit. A start may get that again despite a rewrite, from a template or the command line.
    edited: Fingerprints,
    /// For each part, the revocations that were known when they were last read or written.
    revocations: Fingerprints,
}

impl Source {
    /// That of a configuration which has just been read whole.
    pub fn of(config: &Config, name: &[u8]) -> Source {
        let declared = config.declared_default().into_iter().flat_map(User::passwords);
        let beside = declared.chain(config.required_password()).filter(|_| name == DEFAULT);
        let beside = beside.map(PasswordHash::fingerprint).collect();
        let certain = fingerprints(config.user(name).as_deref());
        Source { edited: certain.clone(), certain, beside, ..Source::default() }
    }

    /// That with which a start compares the user that it has read. Its passwords may be those of the last edit again.
    pub fn before_start(mut self, read: Option<&User>) -> Source {
        if read.is_some_and(|user| of_passwords(user).all(|it| self.edited.contains(&it))) {
            self.allow_all(&self.edited.clone());
        }
        self.possible.extend(self.edited.difference(&self.certain));
        self
    }

    /// That after a start.
    pub fn after_start(&self, config: &Config, name: &[u8]) -> Source {
        let next = Source::of(config, name);
        let is_unedited = match next.has_user() {
            true => next.certain.iter().all(|it| self.has(*it)),
            false => self.certain.is_empty(),
        };
        if is_unedited { Source { edited: self.edited.clone(), ..next } } else { next }
    }

    /// That after ACL LOAD, which reads no `requirepass`.
    pub fn after_load(&self, config: &Config, name: &[u8]) -> Source {
        let mut next = Source { beside: self.beside.clone(), ..self.after_start(config, name) };
        let required = config.required_password().filter(|_| name == DEFAULT).map(PasswordHash::fingerprint);
        if let Some(unsaved) = required.filter(|it| !self.certain.contains(it)) {
            next.certain.remove(&unsaved);
            next.beside.insert(unsaved);
        }
        next
    }

    pub fn parse(text: &str) -> Option<Source> {
        let mut lists = text.split(';').map(parse_list);
        Some(Source {
            certain: lists.next()??,
            possible: lists.next()??,
            beside: lists.next()??,
            edited: lists.next()??,
            revocations: lists.next()??,
        })
    }

    pub fn text(&self) -> String {
        [&self.certain, &self.possible, &self.beside, &self.edited, &self.revocations]
            .map(list_text)
            .join(";")
    }

    /// Whether the files may have the user.
    pub fn has_user(&self) -> bool {
        !self.certain.is_empty() || !self.possible.is_empty()
    }

    fn has(&self, fingerprint: u64) -> bool {
        [&self.certain, &self.possible, &self.beside].iter().any(|all| all.contains(&fingerprint))
    }

    /// Notes that the files have just been read or written, while the node knew this history of the user.
    pub fn note_known(&mut self, history: &History) {
        self.revocations = Part::ALL.into_iter().filter_map(|part| history.revocations_of(part)).collect();
    }

    /// Whether an edit has brought a password into the user's line that the user has lost. The line is then out of date.
    pub fn is_outdated(&self, read: &User, in_force: Option<&User>, history: &History) -> bool {
        let is_lost = |hash: &PasswordHash| {
            history.removed.contains(&hash.fingerprint())
                && !in_force.is_some_and(|it| it.lists_password(*hash))
        };
        read.passwords().filter(is_lost).any(|hash| !self.has(hash.fingerprint()))
    }

    /// Takes from an edited user what a start must not grant. A password that the user has never had stays, since that is
    /// the way back in for an operator who is locked out.
    pub fn limit_at_start(&self, edited: &mut User, in_force: &User, history: &History) {
        let is_revoked =
            |part: &Part| history.revocations_of(*part).is_some_and(|it| !self.revocations.contains(&it));
        for part in Part::ALL.into_iter().filter(is_revoked) {
            if part != Part::Passwords || edited.takes_any_password {
                edited.intersect_part(part, in_force);
            }
        }
    }

    /// What becomes of the user in force, if the files now have `read`. `None` stands for no user.
    pub fn apply_edits(&self, in_force: Option<&User>, read: Option<&User>) -> Option<User> {
        let Some(read) = read else { return in_force.filter(|_| self.certain.is_empty()).cloned() };
        let has_new_password = of_passwords(read).any(|it| !self.has(it));
        // A deleted user returns only with a new line or a new password.
        let mut user = in_force.or((has_new_password || !self.has_user()).then_some(read))?.clone();
        for part in other_parts().filter(|part| !self.has(fingerprint(*part, read))) {
            user.copy_part(part, read);
        }
        let is_in_force = |hash| in_force.is_some_and(|it| it.lists_password(hash));
        if has_new_password {
            user.copy_part(Part::Passwords, read);
            user.retain_passwords(|hash| is_in_force(hash) || !self.has(hash.fingerprint()));
        } else {
            user.retain_passwords(|hash| {
                read.lists_password(hash) || !self.certain.contains(&hash.fingerprint())
            });
            user.takes_any_password &= read.takes_any_password || !self.certain.contains(&ANY_PASSWORD);
        }
        Some(user)
    }

    /// The files may get this user, or stay as they are.
    pub fn allow(&mut self, user: Option<&User>) {
        self.allow_all(&fingerprints(user));
    }

    fn allow_all(&mut self, other: &Fingerprints) {
        self.possible.extend(self.certain.symmetric_difference(other));
        self.certain.retain(|it| other.contains(it));
    }

    /// The files may get the present `requirepass`. Without it they may leave `default` with no password.
    pub fn allow_required(&mut self, config: &Config) {
        self.beside.insert(config.required_password().map_or(ANY_PASSWORD, PasswordHash::fingerprint));
    }

    pub fn on_written(&mut self, user: Option<&User>) {
        (self.certain, self.possible) = (fingerprints(user), Fingerprints::new());
    }
}

/// By the name of the user.
pub(super) type Sources = BTreeMap<Vec<u8>, Source>;
