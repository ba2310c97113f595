//! The parts of a user that change independently, and how two values of a part are combined.
//!
//! Rules are compared as text, without the command table. So an intersection may allow less than both users do, and a
//! union less than either. Neither ever allows more.

use std::collections::BTreeSet;

use super::password::PasswordHash;
use super::rules;
use super::selector::Selector;
use super::user::User;

/// A part of a user. Notes of shared users depend on this order.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Part {
    /// `on` or `off`.
    Login,
    Passwords,
    Commands,
    Keys,
    Channels,
    Databases,
    Selectors,
}

impl Part {
    pub const ALL: [Part; 7] = [
        Part::Login,
        Part::Passwords,
        Part::Commands,
        Part::Keys,
        Part::Channels,
        Part::Databases,
        Part::Selectors,
    ];
}

/// What rules take away, whether or not the user has it.
#[doc(hidden)]
#[derive(Clone, Default, Debug)]
pub struct Revoked {
    /// The parts that lose all but what the rules leave.
    pub parts: BTreeSet<Part>,
    /// The passwords that are removed one by one.
    pub passwords: Vec<PasswordHash>,
}

impl Revoked {
    pub fn of(parts: &[Part]) -> Revoked {
        Revoked { parts: parts.iter().copied().collect(), passwords: Vec::new() }
    }

    /// That of the arguments of ACL SETUSER.
    pub fn by(mut words: &[&[u8]]) -> Revoked {
        let mut revoked = Revoked::default();
        while let Some(rule) = rules::take(&mut words) {
            revoked.parts.extend(parts_revoked_by(&rule.to_ascii_lowercase()));
            revoked.passwords.extend(Revoked::password_of(&rule));
        }
        revoked
    }

    /// The password that a rule removes.
    pub fn password_of(rule: &[u8]) -> Option<PasswordHash> {
        match rule {
            [b'<', password @ ..] => Some(PasswordHash::of(password)),
            [b'!', hash @ ..] => PasswordHash::from_hex(hash).ok(),
            _ => None,
        }
    }

    pub fn is_empty(&self) -> bool {
        self.parts.is_empty() && self.passwords.is_empty()
    }
}

fn parts_revoked_by(rule: &[u8]) -> &'static [Part] {
    match rule {
        b"reset" => &Part::ALL,
        b"off" => &[Part::Login],
        b"resetpass" => &[Part::Passwords],
        b"nocommands" | [b'-', ..] => &[Part::Commands],
        b"resetkeys" => &[Part::Keys],
        b"resetchannels" => &[Part::Channels],
        b"resetdbs" | [b'd', b'b', b'=', ..] => &[Part::Databases],
        b"clearselectors" => &[Part::Selectors],
        _ => &[],
    }
}

#[doc(hidden)]
impl User {
    /// A user of which no part allows anything.
    pub fn without_rights() -> User {
        let mut user = User::default();
        user.root.databases = Some(BTreeSet::new());
        user
    }

    /// The rules that give a part.
    pub fn rules_of(&self, part: Part) -> Vec<Vec<u8>> {
        match part {
            Part::Login => Vec::from_iter(self.is_on.then(|| b"on".to_vec())),
            Part::Passwords if self.takes_any_password => vec![b"nopass".to_vec()],
            Part::Passwords => self.passwords().map(|hash| format!("#{hash}").into_bytes()).collect(),
            Part::Commands => self.root.commands.rules(),
            Part::Keys => self.root.keys.rules(b'~'),
            Part::Channels => self.root.channels.rules(b'&'),
            Part::Databases => Vec::from_iter(self.root.database_rule()),
            Part::Selectors => self.further.iter().map(Selector::text).collect(),
        }
    }

    /// Whether a part surely allows all that it allows in the other user.
    pub fn covers(&self, part: Part, other: &User) -> bool {
        let (own, theirs) = (&self.root, &other.root);
        match part {
            Part::Login => self.is_on || !other.is_on,
            Part::Passwords if self.takes_any_password || other.takes_any_password => self.takes_any_password,
            Part::Passwords => other.passwords().all(|hash| self.lists_password(hash)),
            Part::Commands => own.commands.covers(&theirs.commands),
            Part::Keys => own.keys.covers(&theirs.keys),
            Part::Channels => own.channels.covers(&theirs.channels),
            Part::Databases => match (&own.databases, &theirs.databases) {
                (Some(own), Some(theirs)) => own.is_superset(theirs),
                (own, _) => own.is_none(),
            },
            Part::Selectors => other.further.iter().all(|it| self.further.contains(it)),
        }
    }

    pub fn copy_part(&mut self, part: Part, other: &User) {
        match part {
            Part::Login => self.is_on = other.is_on,
            Part::Passwords => {
                self.reset_passwords(other.takes_any_password);
                other.passwords().for_each(|hash| self.add_password(hash));
            }
            Part::Commands => self.root.commands = other.root.commands.clone(),
            Part::Keys => self.root.keys = other.root.keys.clone(),
            Part::Channels => self.root.channels = other.root.channels.clone(),
            Part::Databases => self.root.databases = other.root.databases.clone(),
            Part::Selectors => self.further = other.further.clone(),
        }
    }

    /// Leaves in a part only what the other user has too.
    pub fn intersect_part(&mut self, part: Part, other: &User) {
        match part {
            _ if other.covers(part, self) => {}
            _ if self.covers(part, other) => self.copy_part(part, other),
            Part::Login => self.is_on &= other.is_on,
            Part::Passwords => self.retain_passwords(|hash| other.lists_password(hash)),
            Part::Commands => self.root.commands.intersect(&other.root.commands),
            Part::Keys => self.root.keys.intersect(&other.root.keys),
            Part::Channels => self.root.channels.intersect(&other.root.channels),
            Part::Databases => {
                let is_theirs = |db: &usize| other.root.databases.as_ref().is_none_or(|it| it.contains(db));
                self.root.databases.iter_mut().for_each(|own| own.retain(is_theirs));
            }
            Part::Selectors => self.further.retain(|it| other.further.contains(it)),
        }
    }

    /// Adds to a part what the other user has.
    pub fn unite_part(&mut self, part: Part, other: &User) {
        match part {
            _ if self.covers(part, other) => {}
            _ if other.covers(part, self) => self.copy_part(part, other),
            Part::Login => self.is_on |= other.is_on,
            Part::Passwords => other.passwords().for_each(|hash| self.add_password(hash)),
            Part::Commands => self.root.commands.unite(&other.root.commands),
            Part::Keys => self.root.keys.unite(&other.root.keys),
            Part::Channels => self.root.channels.unite(&other.root.channels),
            Part::Databases => self
                .root
                .databases
                .iter_mut()
                .for_each(|own| own.extend(other.root.databases.iter().flatten())),
            Part::Selectors => {
                let new =
                    Vec::from_iter(other.further.iter().filter(|it| !self.further.contains(it)).cloned());
                self.further.extend(new);
            }
        }
    }
}
