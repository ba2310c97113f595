//! What a change of the rules does to accounts and connected clients.

use std::collections::BTreeSet;
use std::sync::Arc;

use seawall_config::Config;
use seawall_config::acl;

use super::account::Account;
use super::accounts::Accounts;
use super::decision::KnownCommands;
use super::shared::applying;
use super::shared::state::SharedUsers;
use crate::clients::client::{Closing, SessionHandle, User};
use crate::clients::pubsub::Space;
use crate::clients::session::Session;
use crate::command::table::CommandTable;
use crate::{Engine, Failure};

impl Accounts {
    pub(crate) fn new(config: &Config, table: &CommandTable) -> Accounts {
        let known = &mut KnownCommands::new();
        let internal = Account::new(b"(superuser)", Arc::new(acl::User::unrestricted()), table, known);
        let mut accounts = Accounts::with_internal(internal);
        for (name, rules) in config.user_names().filter_map(|name| Some((name, config.user(name)?))) {
            accounts.update(name, (rules, false), table, known);
        }
        accounts
    }

    /// Must be called when the table has grown.
    pub(crate) fn on_new_commands(&mut self, table: &CommandTable) {
        let known = &mut KnownCommands::new();
        for account in self.each_mut().filter(|account| !account.allowed.is_empty()) {
            let Account { allowed, shortcuts, .. } =
                Account::new(&account.name, account.rules.clone(), table, known);
            (account.allowed, account.shortcuts) = (allowed, shortcuts);
        }
    }

    /// Gives a user its rules.
    fn update(
        &mut self,
        name: &[u8],
        (rules, is_shared): Rules,
        table: &CommandTable,
        known: &mut KnownCommands,
    ) {
        let is_same = |it: &Account| it.name == name && it.rules == rules && it.is_shared == is_shared;
        if !self.find(name).is_some_and(|user| is_same(&self[user])) {
            let account = Account::new(name, rules, table, known);
            let account =
                Account { is_shared, digest: if is_shared { 0 } else { account.digest }, ..account };
            self.digest ^= account.digest ^ std::mem::replace(self.place_of(name), account).digest;
        }
    }
}

/// The rules of a user, and whether the configuration lacks it.
type Rules = (Arc<acl::User>, bool);

/// The configuration has the rules of its users, also after a shared change.
fn rules_of(name: &[u8], config: &Config, users: &SharedUsers, table: &CommandTable) -> Option<Rules> {
    if users.is_shadowed(config, name) {
        tracing::warn!(
            "The user '{}' is both local and shared. The local one counts at this node.",
            name.escape_ascii()
        );
    }
    let shared = || Some((users.user(name, &|rule| table.check_rule(rule))?, true));
    config.user(name).map(|rules| (rules, false)).or_else(shared)
}

/// Returns the users whose clients have to leave, and the others. The number of a removed user will be used again.
fn update_accounts<'a>(
    engine: &mut Engine,
    names: impl IntoIterator<Item = &'a [u8]>,
) -> [BTreeSet<User>; 2] {
    let (mut changed, mut removed) = (BTreeSet::new(), Vec::new());
    let known = &mut KnownCommands::new();
    for name in names {
        match rules_of(name, &engine.config, &engine.shared_users, &engine.table) {
            Some(rules) => engine.accounts.update(name, rules, &engine.table, known),
            None => removed.push(name),
        }
        changed.extend(engine.accounts.find(name));
    }
    // Removals come last, so that no new user gets a number that sessions still have.
    [removed.into_iter().filter_map(|name| engine.accounts.remove(name)).collect(), changed]
}

impl Engine {
    /// Puts the rules of these users into force. Clients of a user that is gone are closed, and so are those
    /// with a subscription that is no longer allowed. The client that has made the change still gets its reply.
    pub fn refresh_users<'a>(&mut self, names: impl IntoIterator<Item = &'a [u8]>, asking: SessionHandle) {
        let name = self.sessions.get(asking).map(|session| self.accounts.name_of(asking, session).to_vec());
        self.accounts.last_asker = name.map(|name| (asking, name));
        let [gone, changed] = update_accounts(self, names);
        let must_leave = |(_, session): &(_, &Session)| {
            let user = session.shown_user();
            gone.contains(&user) || changed.contains(&user) && self.hears_too_much(session)
        };
        let leaving: Vec<_> = self.sessions.iter().filter(must_leave).map(|(client, _)| client).collect();
        leaving.into_iter().for_each(|client| self.dismiss(client, client == asking));
    }

    /// Puts a change of `requirepass` into force.
    pub fn refresh_default_user(&mut self) {
        update_accounts(self, [acl::DEFAULT]);
    }

    pub(super) fn hears_too_much(&self, session: &Session) -> bool {
        let Some(subscriptions) = &session.subscriptions else { return false };
        let account = &self.accounts[session.shown_user()];
        let lacks =
            |space| subscriptions.names(space).any(|name| !account.may_hear(name, space == Space::Patterns));
        !self.accounts.faults.keeps_subscribers
            && [Space::Channels, Space::Patterns, Space::Shards].into_iter().any(lacks)
    }

    pub(super) fn dismiss(&mut self, client: SessionHandle, is_asking: bool) {
        self.sessions[client].user = Some(User::Removed);
        self.unsubscribe_all(client);
        self.stop_monitor(client);
        self.close_session(client, if is_asking { Closing::AfterReply } else { Closing::Now });
    }

    /// ACL LOAD: replaces the users of the configuration by those in the text of the ACL file, or changes nothing.
    /// With `acl-shared`, only the edits of that file change users.
    pub fn load_users(&mut self, text: &[u8], asking: SessionHandle) -> Result<(), Failure> {
        let before = SharedUsers::configured(&self.config);
        let warnings = self.config.load_users(text, &|rule| self.table.check_rule(rule)).map_err(|e| {
            Failure::new(format!(
                "ERR {}:{}: {}. WARNING: ACL errors detected, no change to the previously active ACL rules was performed",
                e.place.source, e.place.line, e.reason
            ))
        })?;
        warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
        if self.config.shares_users() {
            let now_ms = self.sessions.get(asking).map_or(0, |session| session.active.wall.millis());
            let moment = (now_ms, self.random());
            let left_out = self.shared_users.on_acl_load(&before, &self.config, moment);
            applying::update_accounts(self, Some(asking));
            if let Some(name) = left_out {
                return Err(Failure::new(format!(
                    "INCOMPLETE The line of the user '{}' is ignored, since it has a revoked password. Only ACL SETUSER grants that again",
                    name.escape_ascii()
                )));
            }
        } else {
            let names =
                BTreeSet::from_iter(before.into_keys().chain(self.config.user_names().map(<[u8]>::to_vec)));
            self.refresh_users(names.iter().map(Vec::as_slice), asking);
        }
        Ok(())
    }
}
