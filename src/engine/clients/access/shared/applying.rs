//! Takes notes from the data, puts them into force, and publishes those that the data lack.

use seawall_base::sometimes;
use seawall_base::time::Now;
use tracing::warn;

use super::deployment::{Authority, Place, Role};
use super::marks::mark_named;
use super::note::{Note, PREFIX, RESET};
use crate::Engine;
use crate::activity::{Activity, Blocker};
use crate::changes::batch::{Origin, in_batch};
use crate::clients::client::{Closing, SessionHandle};

/// Stands for the client of a change that none has asked for.
const NO_CLIENT: SessionHandle = SessionHandle(u32::MAX);
/// One batch publishes this many notes.
const NOTES_MAX: usize = 256;

/// Applies a note of a file or of the primary. False if it is not about shared users.
pub(crate) fn apply_note(engine: &mut Engine, text: &[u8]) -> bool {
    let note = Note::parse(text);
    let is_user = note.as_ref().is_some_and(|note| note.mark().is_none());
    match note {
        Some(note) => engine.shared_users.insert(note),
        // A member may replay this note long after it has joined. The marks that follow tell it what to forget.
        None if text == RESET && engine.group.is_some() => engine.shared_users.reset_data(),
        None if text == RESET => engine.shared_users.reset(),
        None if text.starts_with(PREFIX.as_bytes()) => {
            warn!("A malformed note about a shared user is skipped.")
        }
        None => return false,
    }
    sometimes!("users: a change is applied");
    if is_user
        && !engine.config.shares_users()
        && !std::mem::replace(&mut engine.shared_users.has_warned, true)
    {
        warn!("The data have shared users. They are kept, but can't log in here without 'acl-shared yes'.");
    }
    engine.changes += 1;
    update_accounts(engine, None);
    true
}

/// The loaded notes replace those of the data.
pub(crate) fn end_load(engine: &mut Engine) {
    engine.shared_users.end_load();
    update_accounts(engine, None);
}

/// Makes the accounts what this node knows. A member of a group first has to replay its log, which begins with older users.
#[doc(hidden)]
#[inline]
pub fn update_accounts(engine: &mut Engine, asking: Option<SessionHandle>) {
    let Engine { shared_users: users, config, group, table, replication, cluster, .. } = engine;
    if !config.shares_users() {
        return users.unmerged.clear();
    } else if !users.unmerged.is_empty() && !group.as_ref().is_some_and(|it| it.is_replaying()) {
        users.merge_data(match cluster {
            _ if group.is_some() || replication.is_replica() => Authority::Data,
            Some(_) => Authority::Node,
            None => Authority::Both,
        });
    }
    if !users.outdated.is_empty() {
        let names = std::mem::take(&mut users.outdated);
        names
            .iter()
            .for_each(|name| users.update_configuration(name, config, &|rule| table.check_rule(rule)));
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
        } else if is_there {
            engine.shared_users.early_certificates.insert(client, (id, names));
        }
    }
}

/// Adds to the data what only this node knows, if it is a primary and its data may change now. Its own changes go first.
/// Before that, it names this node's deployment if that is due.
#[doc(hidden)]
pub fn publish_users(engine: &mut Engine, now: Now) {
    let waits = engine.group.as_ref().is_some_and(|it| !it.group.is_bound()) && !engine.follows_outsider();
    let role = match engine.replication.is_replica() {
        _ if waits => Role::Waiting,
        true => Role::Follower,
        false if engine.group.is_none() && !engine.is_in_cluster() => Role::PlainPrimary,
        false => Role::OtherPrimary,
    };
    let has_loaded = engine.observation.has_started && engine.persistence.loading().is_none();
    if has_loaded && engine.shared_users.prepare_mark(role) {
        let (place, random) = (Place::of(engine), engine.random());
        engine.shared_users.make_mark(&place, random);
    }
    let users = &engine.shared_users;
    let may_write = || {
        !engine.replication.is_replica()
            && (engine.observation.has_started || !users.file.is_kept)
            && engine.group.as_ref().is_none_or(|it| it.is_serving() && !it.group.has_no_room())
            && engine.blocker(Activity::ActiveExpiry, now.mono).is_none_or(|it| it == Blocker::SlowReplica)
    };
    if !users.has_unpublished() || !may_write() {
        return;
    }
    let has_joined = engine.is_in_cluster() && users.has_foreign_data();
    if !has_joined && !users.unmerged.is_empty() {
        return;
    }
    in_batch(engine, Origin::Node, now, |engine| {
        if has_joined {
            engine.shared_users.reset_data();
            engine.propagate_note(RESET);
        }
        // Marks go first, so that no node takes a change for one of its own deployment.
        let unpublished = engine.shared_users.unpublished.iter();
        let mut names = Vec::from_iter(
            unpublished.map(|(name, change)| (mark_named(name).is_none(), *change, name.clone())),
        );
        names.sort();
        for (_, _, name) in names.iter().take(NOTES_MAX) {
            engine.shared_users.unpublished.remove(name);
            let Some(note) = engine.shared_users.known.get(name).cloned() else { continue };
            if !seawall_base::injected!("user-change-skips-log") {
                engine.propagate_note(note.text());
            }
            engine.shared_users.live.insert(note);
            engine.changes += 1;
        }
    });
}
