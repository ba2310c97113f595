//! Takes notes from files and the stream, and puts them into force.

use seawall_base::sometimes;
use tracing::warn;

use super::note::{Note, PREFIX, RESET};
use crate::Engine;
use crate::clients::client::{Closing, SessionHandle};

/// Stands for the client of a change that none has asked for.
const NO_CLIENT: SessionHandle = SessionHandle(u32::MAX);

/// Applies a note of a file or of the primary. False if it is not about shared users.
pub(crate) fn apply_note(engine: &mut Engine, text: &[u8]) -> bool {
    match Note::parse(text) {
        Some(note) => engine.shared_users.insert(note),
        None if text == RESET => engine.shared_users.reset(),
        None if text.starts_with(PREFIX.as_bytes()) => {
            warn!("A malformed note about a shared user is skipped.")
        }
        None => return false,
    }
    sometimes!("users: a change is applied");
    if !engine.config.shares_users() && !std::mem::replace(&mut engine.shared_users.has_warned, true) {
        warn!("The data have shared users. They are kept, but can't log in here without 'acl-shared yes'.");
    }
    engine.changes += 1;
    update_accounts(engine, None);
    true
}

/// The loaded users replace the others.
pub(crate) fn end_load(engine: &mut Engine) {
    engine.shared_users.end_load();
    update_accounts(engine, None);
}

/// Makes the accounts what the data say. A member of a group first has to replay its log, which begins with older users.
#[inline]
pub(crate) fn update_accounts(engine: &mut Engine, asking: Option<SessionHandle>) {
    if engine.shared_users.outdated.is_empty() || engine.group.as_ref().is_some_and(|it| it.is_replaying()) {
        return;
    }
    let names = std::mem::take(&mut engine.shared_users.outdated);
    if engine.config.shares_users() {
        engine.refresh_users(names.iter().map(Vec::as_slice), asking.unwrap_or(NO_CLIENT));
        close_early_clients(engine);
    }
}

/// A certificate is looked at only once. So a client that has come before its user has to connect again.
fn close_early_clients(engine: &mut Engine) {
    for (client, (id, names)) in std::mem::take(&mut engine.shared_users.early_certificates) {
        let is_there = engine.sessions.get(client).is_some_and(|session| session.id == id);
        if is_there && names.iter().any(|name| engine.accounts.find(name).is_some()) {
            engine.close_session(client, Closing::AfterReply);
        }
    }
}
