//! What loaded modules may do with users. A user that a module has made has an account, but cannot be found by its name.

use std::sync::Arc;

use seawall_base::protocol::request::Request;
use seawall_base::time::Now;
use seawall_config::acl::log::{Event, Reason};
use seawall_config::acl::{self, Access};

use super::account::Account;
use super::decision::{KnownCommands, Question};
use crate::Engine;
use crate::clients::client::{SessionHandle, User};
use crate::clients::session::Session;
use crate::command::table::CommandId;
use crate::observability::audit::logins::Login;

pub use super::needs::{CHANNEL_FINDER, ChannelFinder};

/// A new user, which is disabled and may do nothing.
pub fn create(engine: &mut Engine, name: &[u8]) -> User {
    let rules = Arc::new(
        acl::User::default().with(&[b"reset"], engine.config.grammar(&|_| Ok(()))).unwrap_or_default(),
    );
    engine.accounts.add_unlisted(Account::new(name, rules, &engine.table, &mut KnownCommands::new()))
}

/// Changes a user from [`create`], and closes its clients that have a subscription which is no longer allowed.
pub fn set_rules(engine: &mut Engine, user: User, rules: acl::User, asking: Option<SessionHandle>) {
    let account =
        Account::new(&engine.accounts[user].name, rules.into(), &engine.table, &mut KnownCommands::new());
    engine.accounts.replace_unlisted(user, Some(account));
    close_clients(engine, asking, |engine, session| {
        session.user == Some(user) && engine.hears_too_much(session)
    });
}

/// Removes a user from [`create`], and closes its clients.
pub fn remove(engine: &mut Engine, user: User, asking: Option<SessionHandle>) {
    close_clients(engine, asking, |_, session| session.user == Some(user));
    engine.accounts.replace_unlisted(user, None);
}

/// Takes all rights from some clients, and closes them. The one that is `asking` still gets its reply.
pub fn close_clients(
    engine: &mut Engine,
    asking: Option<SessionHandle>,
    must_leave: impl Fn(&Engine, &Session) -> bool,
) {
    let leaving = engine.sessions.iter().filter(|(_, session)| must_leave(engine, session));
    for client in Vec::from_iter(leaving.map(|(client, _)| client)) {
        if asking == Some(client) {
            engine.accounts.last_asker =
                Some((client, engine.accounts.name_of(client, &engine.sessions[client]).to_vec()));
        }
        engine.dismiss(client, asking == Some(client));
    }
}

/// Makes a client this user. False if that is disabled, or if the client is internal or has been dismissed.
pub fn log_in(engine: &mut Engine, client: SessionHandle, user: User, now: Now) -> bool {
    let session = &mut engine.sessions[client];
    if !engine.accounts[user].rules.is_on
        || session.id == 0
        || matches!(session.user, Some(User::Internal | User::Removed))
    {
        return false;
    }
    session.user = Some(user);
    engine.shared_users.on_login(engine.group.as_deref(), (client, engine.sessions[client].id), None);
    Login { client, way: "module", user: &engine.accounts[user].name.clone(), now }.record_success(engine);
    true
}

/// Why a user may not run a request, which must fit the arity. Without `db`, the selected database does not count.
pub fn denial(
    engine: &Engine,
    user: User,
    (id, request): (CommandId, Request<'_>),
    db: Option<usize>,
) -> Option<Reason> {
    let (command, database_count) = (engine.table.row(id).command, engine.keyspace.databases.len());
    let question = Question { id, command, request, db: db.unwrap_or(database_count), database_count };
    engine.accounts[user].denial(question).map(|denial| denial.reason)
}

/// Whether a user may use a key in this way.
pub fn allows_key(account: &Account, key: &[u8], access: Access) -> bool {
    account.allows_key(key, access)
}

/// Whether a user may use a channel, or subscribe to a pattern.
pub fn allows_channel(account: &Account, name: &[u8], is_pattern: bool) -> bool {
    account.may_hear(name, is_pattern)
}

/// Adds an entry to ACL LOG.
pub fn log_denial(engine: &mut Engine, client: Option<SessionHandle>, event: Event, now: Now) {
    engine.log_denial(client, event, now);
}
