//! What a change of the rules does to accounts and connected clients.

use std::collections::BTreeSet;
use std::sync::Arc;

use seawall_config::Config;
use seawall_config::acl;

use super::account::Account;
use super::accounts::Accounts;
use crate::clients::client::{Closing, SessionHandle, User};
use crate::clients::pubsub::Space;
use crate::clients::session::Session;
use crate::command::table::CommandTable;
use crate::{Engine, Failure};

impl Accounts {
    pub(crate) fn new(config: &Config, table: &CommandTable) -> Accounts {
        let internal = Account::new(b"(superuser)", Arc::new(acl::User::unrestricted()), table);
        let mut accounts = Accounts::with_internal(internal);
        config.user_names().for_each(|name| _ = accounts.update(name, config, table));
        accounts
    }

    /// Makes an account what the configuration says. Returns the user if it is gone: its number will be used again, so no
    /// session may keep it.
    fn update(&mut self, name: &[u8], config: &Config, table: &CommandTable) -> Option<User> {
        let Some(rules) = config.user(name) else { return self.remove(name) };
        if self.find(name).is_none_or(|user| self[user].name != name || self[user].rules != rules) {
            let account = Account::new(name, rules, table);
            self.digest ^= account.digest ^ std::mem::replace(self.place_of(name), account).digest;
        }
        None
    }
}

impl Engine {
    /// Puts the configured rules of these users into force. Clients of a user that is gone are closed, and so are those
    /// with a subscription that is no longer allowed. The client that has made the change still gets its reply.
    pub fn refresh_users<'a>(&mut self, names: impl IntoIterator<Item = &'a [u8]>, asking: SessionHandle) {
        let (kept, removed): (Vec<_>, Vec<_>) =
            names.into_iter().partition(|name| self.config.user(name).is_some());
        // Removals come last, so that no new user gets a number that sessions still have.
        let update = |name: &&[u8]| self.accounts.update(name, &self.config, &self.table);
        let gone: BTreeSet<User> = kept.iter().chain(&removed).filter_map(update).collect();
        let changed: BTreeSet<User> = kept.iter().filter_map(|name| self.accounts.find(name)).collect();
        let must_leave = |(_, session): &(_, &Session)| {
            let user = session.shown_user();
            gone.contains(&user) || changed.contains(&user) && self.hears_too_much(session)
        };
        let leaving: Vec<_> = self.sessions.iter().filter(must_leave).map(|(client, _)| client).collect();
        leaving.into_iter().for_each(|client| self.dismiss(client, asking));
    }

    /// Puts a change of `requirepass` into force.
    pub fn refresh_default_user(&mut self) {
        self.accounts.update(seawall_config::acl::DEFAULT, &self.config, &self.table);
    }

    fn hears_too_much(&self, session: &Session) -> bool {
        let Some(subscriptions) = &session.subscriptions else { return false };
        let account = &self.accounts[session.shown_user()];
        let lacks =
            |space| subscriptions.names(space).any(|name| !account.may_hear(name, space == Space::Patterns));
        !self.accounts.faults.keeps_subscribers
            && [Space::Channels, Space::Patterns, Space::Shards].into_iter().any(lacks)
    }

    fn dismiss(&mut self, client: SessionHandle, asking: SessionHandle) {
        self.sessions[client].user = Some(User::Removed);
        self.unsubscribe_all(client);
        self.stop_monitor(client);
        self.close_session(client, if client == asking { Closing::AfterReply } else { Closing::Now });
    }

    /// ACL LOAD: replaces all users by those in the text of the ACL file, or changes nothing.
    pub fn load_users(&mut self, text: &[u8], asking: SessionHandle) -> Result<(), Failure> {
        let mut names: BTreeSet<Vec<u8>> = self.config.user_names().map(<[u8]>::to_vec).collect();
        let warnings = self.config.load_users(text, &|rule| self.table.check_rule(rule)).map_err(|e| {
            Failure::new(format!(
                "ERR {}:{}: {}. WARNING: ACL errors detected, no change to the previously active ACL rules was performed",
                e.place.source, e.place.line, e.reason
            ))
        })?;
        warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
        names.extend(self.config.user_names().map(<[u8]>::to_vec));
        self.refresh_users(names.iter().map(Vec::as_slice), asking);
        Ok(())
    }
}
