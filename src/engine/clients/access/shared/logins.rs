//! Logins while this node's shared users may be outdated.

use seawall_base::injected;
use seawall_base::protocol::request::Request;
use seawall_config::acl::PasswordHash;

use super::state::SharedUsers;
use crate::Engine;
use crate::clients::client::{ClientRole, Closing, SessionHandle};
use crate::group::GroupState;

/// Whether a request logs in as a user that the configuration lacks. Its reply then depends on the data.
#[inline]
pub(crate) fn is_shared_login(engine: &Engine, command: &str, request: Request<'_>) -> bool {
    let is_name = |at: &usize| match command {
        "auth" => *at == 1,
        _ => request.arg(at - 1).eq_ignore_ascii_case(b"auth"),
    };
    engine.config.shares_users()
        && matches!(command, "auth" | "hello")
        && (1..request.len() - 1).filter(is_name).any(|at| !engine.config.has_user(request.arg(at)))
        && !injected!("login-before-log-is-applied")
}

/// Whether an unknown user may still come with the data. Libraries try again after LOADING, but not after WRONGPASS.
pub(crate) fn may_still_arrive(engine: &Engine, name: &[u8]) -> bool {
    let lacks_data = engine.persistence.loading().is_some()
        || engine.group.as_ref().is_some_and(|state| state.is_replaying())
        || engine.replication.upstream.as_ref().is_some_and(|upstream| !upstream.has_position);
    engine.config.shares_users()
        && lacks_data
        && !engine.keeps_only_log()
        && engine.accounts.find(name).is_none()
}

impl SharedUsers {
    /// Call it after each login that has succeeded. A follower may not have heard of a revocation yet.
    pub(crate) fn on_login(
        &mut self,
        group: Option<&GroupState>,
        (client, id): (SessionHandle, u64),
        password: Option<PasswordHash>,
    ) {
        if self.file.is_kept && group.is_some_and(|state| !state.is_serving()) {
            self.unconfirmed.insert(client, (id, password));
        } else {
            self.unconfirmed.remove(&client);
        }
    }
}

/// Call it when a member begins to serve. It closes the clients whose login a primary would refuse.
pub(crate) fn close_revoked(engine: &mut Engine) {
    for (client, (id, password)) in std::mem::take(&mut engine.shared_users.unconfirmed) {
        let Some(session) = engine.sessions.get(client).filter(|session| session.id == id) else { continue };
        let account = &engine.accounts[session.shown_user()];
        // The group needs the links of its members, and the users of a module follow no change.
        let is_client =
            session.role == ClientRole::Ordinary && engine.accounts.find(&account.name) == session.user;
        if (account.is_shared() || is_client) && !account.accepts(password) {
            engine.close_session(client, Closing::Now);
        }
    }
}
