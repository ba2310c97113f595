//! The users of a server. They are part of the configuration, since CONFIG REWRITE saves them.
//!
//! `requirepass` is always a password of the default user. What takes that password from the user also unsets the parameter.
use std::collections::BTreeMap;
use std::sync::Arc;

use super::error::ConfigError;
use super::store::Config;
use super::values::ChannelsDefault;
use crate::acl::{DEFAULT, Grammar, Known, PasswordHash, User};

/// Users by name. They are shared, because each CONFIG SET copies the configuration.
pub(super) type Users = BTreeMap<Vec<u8>, Arc<User>>;

/// A client that has not logged in cannot send a longer name.
const NAME_BYTES_MAX: usize = 16 << 10;
/// The limit on the estimated memory of all users: about 100,000 with a few rules each.
const USERS_BYTES_MAX: usize = 256 << 20;

impl Config {
    /// Checks that a new or changed user fits the limits on names and on all users together.
    pub fn check_room(&self, name: &[u8], user: &User) -> Result<(), &'static str> {
        if name.len() > NAME_BYTES_MAX {
            return Err("Usernames can't be longer than 16 KB");
        }
        let fits = self.bytes_with(name, Some(user)) <= USERS_BYTES_MAX;
        if fits { Ok(()) } else { Err("All users together can't take more than 256 MB") }
    }

    /// What `users_bytes` would be if this user were replaced or removed.
    fn bytes_with(&self, name: &[u8], user: Option<&User>) -> usize {
        let bytes =
            |user: Option<&User>| user.filter(|_| name != DEFAULT).map_or(0, |user| user.memory_bytes(name));
        self.users_bytes - bytes(self.users.get(name).map(Arc::as_ref)) + bytes(user)
    }

    pub(super) fn insert_user(&mut self, name: &[u8], user: Arc<User>) {
        self.users_bytes = self.bytes_with(name, Some(&user));
        self.users.insert(name.to_vec(), user);
    }

    /// The user with this name.
    pub fn user(&self, name: &[u8]) -> Option<Arc<User>> {
        let mut user = self.users.get(name)?.clone();
        if let Some(hash) = self.required_password().filter(|_| name == DEFAULT) {
            Arc::make_mut(&mut user).add_password(hash);
        }
        Some(user)
    }

    /// The password of `requirepass`.
    #[doc(hidden)]
    pub fn required_password(&self) -> Option<PasswordHash> {
        (!self.requirepass.0.is_empty()).then(|| PasswordHash::of(&self.requirepass.0))
    }

    /// The default user of the line that stands outside the ACL file.
    #[doc(hidden)]
    pub fn declared_default(&self) -> Option<&User> {
        self.configured_default.as_ref().map(|(user, _)| &**user)
    }

    /// Whether [`Config::user`] finds a user.
    #[doc(hidden)]
    pub fn has_user(&self, name: &[u8]) -> bool {
        self.users.contains_key(name)
    }

    /// The names of all users, sorted.
    pub fn user_names(&self) -> impl Iterator<Item = &[u8]> {
        self.users.keys().map(Vec::as_slice)
    }

    /// Adds or replaces a user. If the default user loses the password that `requirepass` has, that is unset.
    pub fn set_user(&mut self, name: &[u8], user: User) {
        if name == DEFAULT && self.required_password().is_some_and(|hash| !user.has_password(hash)) {
            self.requirepass.0.clear();
        }
        self.insert_user(name, Arc::new(user));
    }

    /// Removes a user other than the default one. False if there was none.
    pub fn remove_user(&mut self, name: &[u8]) -> bool {
        self.users_bytes = self.bytes_with(name, None);
        name != DEFAULT && self.users.remove(name).is_some()
    }

    /// Gives the default user the passwords of another.
    pub(super) fn take_passwords(&mut self, other: &User) {
        let user = Arc::make_mut(self.users.entry(DEFAULT.to_vec()).or_default());
        user.reset_passwords(other.takes_any_password);
        other.passwords().for_each(|hash| user.add_password(hash));
    }

    /// How rules are read with this configuration.
    pub fn grammar<'a>(&self, known: Known<'a>) -> Grammar<'a> {
        Grammar { grants_channels: self.acl_pubsub_default == ChannelsDefault::All, known }
    }

    /// Checks the names of commands and categories in the `user` lines that have been read.
    pub fn check_users(&self, known: Known<'_>) -> Result<(), ConfigError> {
        self.wrong_users(known).into_iter().next().map_or(Ok(()), Err)
    }

    /// All errors of [`Config::check_users`].
    #[doc(hidden)]
    pub fn wrong_users(&self, known: Known<'_>) -> Vec<ConfigError> {
        let declared =
            self.user_places.iter().filter_map(|(name, place)| Some((self.users.get(name)?, place)));
        declared.filter_map(|(user, place)| Some(place.error(user.check(known).err()?.message()))).collect()
    }

    /// Turns `acl-shared` on in a group, unless a line sets it. Otherwise a failover could undo a revocation.
    pub(super) fn share_users_of_group(&mut self) {
        self.acl_shared |= self.group.is_enabled() && !self.has_acl_shared_line;
    }

    /// Whether this server has data, and keeps its users to itself only because no line says otherwise.
    pub fn omits_shared_users(&self) -> bool {
        !self.acl_shared && !self.has_acl_shared_line && self.sentinel.is_none() && !self.proxy.is_sidecar()
    }

    /// Whether `acl-shared` has an effect. A sentinel has no data.
    #[doc(hidden)]
    #[inline]
    pub fn shares_users(&self) -> bool {
        self.acl_shared && self.sentinel.is_none()
    }

    /// The file in which this node keeps the shared users. Servers that share a directory differ in `dbfilename`.
    #[doc(hidden)]
    pub fn shared_users_path(&self) -> std::path::PathBuf {
        self.in_directory(&format!("{}.users", self.dbfilename))
    }

    /// The file of the audit log, if there is one.
    #[doc(hidden)]
    pub fn audit_path(&self) -> Option<std::path::PathBuf> {
        (!self.audit.log.is_empty()).then(|| self.in_directory(&self.audit.log))
    }

    /// Whether clients need no password.
    pub fn is_open(&self) -> bool {
        self.user(DEFAULT).is_some_and(|user| user.is_open())
    }

    /// Whether `given` is a password of the default user.
    pub fn has_password(&self, given: &[u8]) -> bool {
        self.user(DEFAULT).is_some_and(|user| user.has_password(PasswordHash::of(given)))
    }

    pub(super) fn user_words(&self, name: &[u8]) -> Vec<Vec<u8>> {
        self.user(name).unwrap_or_default().line(name)
    }

    /// A line for each user, as in ACL LIST and the ACL file.
    pub fn user_lines(&self) -> Vec<Vec<u8>> {
        self.user_names().map(|name| self.user_words(name).join(&b' ')).collect()
    }
}
