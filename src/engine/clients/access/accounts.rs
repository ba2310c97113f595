//! All accounts, and how sessions refer to them.

use std::collections::BTreeMap;

use seawall_base::time::Monotonic;
use seawall_config::acl::log::Log;
use seawall_config::acl::{DEFAULT, PasswordHash};

use super::account::Account;
use crate::clients::client::{SessionHandle, User};
use crate::clients::session::Session;

/// The accounts of all users.
#[derive(Debug, Default)]
pub struct Accounts {
    default: Account,
    internal: Account,
    removed: Account,
    named: Vec<Account>,
    places: BTreeMap<Vec<u8>, u32>,
    free: Vec<u32>,
    /// When clients last needed no password.
    pub(super) open_at: Monotonic,
    /// Equal at servers that have the same local users.
    pub(crate) digest: u32,
    /// The client that has last changed users, and its name before. It may have deleted its own user.
    pub(super) last_asker: Option<(SessionHandle, Vec<u8>)>,
    /// What was denied.
    pub log: Log,
    /// Always empty in production; tests set it to verify the checkers.
    pub faults: AccessFaults,
}

/// Injected bugs of access control.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct AccessFaults {
    /// EXEC does not check queued requests again.
    pub trusts_queued: bool,
    /// The request of a blocked client is not checked again when it can be served.
    pub trusts_blocked: bool,
    /// Subscribers stay when their user loses the channel.
    pub keeps_subscribers: bool,
}

impl Accounts {
    pub(super) fn each_mut(&mut self) -> impl Iterator<Item = &mut Account> {
        self.named.iter_mut().chain([&mut self.default])
    }

    pub(super) fn with_internal(internal: Account) -> Accounts {
        Accounts { internal, ..Accounts::default() }
    }

    /// The user with this name.
    pub fn find(&self, name: &[u8]) -> Option<User> {
        if name == DEFAULT { Some(User::Default) } else { self.places.get(name).copied().map(User::Named) }
    }

    /// The accounts of all users, sorted by name.
    #[doc(hidden)]
    pub fn all(&self) -> Vec<&Account> {
        let mut all = Vec::from_iter(self.places.values().map(|place| &self.named[*place as usize]));
        all.insert(all.partition_point(|account| &account.name[..] < DEFAULT), &self.default);
        all
    }

    /// The user in whose name a client's present request runs.
    pub(crate) fn name_of(&self, client: SessionHandle, session: &Session) -> &[u8] {
        match (&self.last_asker, session.shown_user()) {
            (Some((asker, name)), User::Removed) if *asker == client => name,
            (_, user) => &self[user].name,
        }
    }

    /// Whether any user has this password.
    pub(crate) fn has_password(&self, given: PasswordHash) -> bool {
        self.named
            .iter()
            .chain([&self.default])
            .any(|account| account.rules.passwords().any(|it| it == given))
    }

    /// Whether clients need no password.
    #[inline]
    pub fn is_open(&self) -> bool {
        self.default.rules.is_open()
    }

    pub(super) fn place_of(&mut self, name: &[u8]) -> &mut Account {
        if name == DEFAULT {
            return &mut self.default;
        }
        let unused = || self.free.pop().unwrap_or(self.named.len() as u32);
        let place = *self.places.entry(name.to_vec()).or_insert_with(unused) as usize;
        self.named.resize_with(self.named.len().max(place + 1), Account::default);
        &mut self.named[place]
    }

    /// Adds an account that no name finds.
    pub(super) fn add_unlisted(&mut self, account: Account) -> User {
        let place = self.free.pop().unwrap_or(self.named.len() as u32);
        self.named.resize_with(self.named.len().max(place as usize + 1), Account::default);
        self.named[place as usize] = account;
        User::Named(place)
    }

    /// Replaces or removes an account from [`Accounts::add_unlisted`].
    pub(super) fn replace_unlisted(&mut self, user: User, account: Option<Account>) {
        if let User::Named(place) = user {
            self.free.extend(account.is_none().then_some(place));
            self.named[place as usize] = account.unwrap_or_default();
        }
    }

    pub(super) fn remove(&mut self, name: &[u8]) -> Option<User> {
        let place = self.places.remove(name)?;
        self.digest ^= std::mem::take(&mut self.named[place as usize]).digest;
        self.free.push(place);
        Some(User::Named(place))
    }
}

impl std::ops::Index<User> for Accounts {
    type Output = Account;

    #[inline]
    fn index(&self, user: User) -> &Account {
        match user {
            User::Default => &self.default,
            User::Named(place) => &self.named[place as usize],
            User::Internal => &self.internal,
            User::Removed => &self.removed,
        }
    }
}
