//! The subcommands that change users, or move them between the server and the ACL file.

use std::sync::Arc;

use seawall_config::acl::{DEFAULT, User, is_word};
use seawall_engine::{Call, Failure, Flow, Job};

const NO_FILE: Failure = Failure::fixed(
    "ERR This Redis instance is not configured to use an ACL file. You may want to specify users via the ACL SETUSER \
     command and then issue a CONFIG REWRITE (assuming you have a Redis configuration file set) in order to store \
     users in the Redis configuration.",
);

pub(super) fn setuser(call: &mut Call<'_>) -> Result<(), Failure> {
    let (name, rules) = (username(call.arg(2))?, call.request.iter_from(3).collect::<Vec<_>>());
    let known = |rule: &[u8]| call.engine.table().check_rule(rule);
    let grammar = call.engine.config.grammar(&known);
    let user = call.engine.config.user(name).map_or_else(|| User::new(grammar), Arc::unwrap_or_clone);
    let user = user.with(&rules, grammar).map_err(|e| Failure::new(e.reply()))?;
    call.engine.config.check_room(name, &user).map_err(|reason| Failure::new(format!("ERR {reason}")))?;
    call.engine.config.set_user(name, user);
    refresh(call, [name]);
    call.reply.ok();
    Ok(())
}

/// Refuses names that the ACL file could not hold.
fn username(name: &[u8]) -> Result<&[u8], Failure> {
    match name {
        [] => Err(Failure::fixed("ERR Usernames can't be empty")),
        _ if is_word(name) => Ok(name),
        _ => Err(Failure::fixed("ERR Usernames can't contain spaces or null characters")),
    }
}

pub(super) fn deluser(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.request.iter_from(2).any(|name| name == DEFAULT) {
        return Err(Failure::fixed("ERR The 'default' user cannot be removed"));
    }
    let removed: Vec<_> =
        call.request.iter_from(2).filter(|name| call.engine.config.remove_user(name)).collect();
    call.reply.integer(removed.len() as i64);
    refresh(call, removed);
    Ok(())
}

fn refresh<'a>(call: &mut Call<'_>, names: impl IntoIterator<Item = &'a [u8]>) {
    call.engine.refresh_users(names, call.client);
    if call.session().closing.is_some() {
        call.then(Flow::Close);
    }
}

pub(super) fn load(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.is_nested() {
        // The file would be read after the transaction, and undo its later changes of users.
        return Err(Failure::fixed("ERR ACL LOAD is not allowed inside a transaction"));
    }
    with_file(call, Job::LoadUsers)
}

pub(super) fn save(call: &mut Call<'_>) -> Result<(), Failure> {
    with_file(call, Job::SaveUsers)
}

fn with_file(call: &mut Call<'_>, job: Job) -> Result<(), Failure> {
    if call.engine.config.aclfile.is_empty() {
        return Err(NO_FILE);
    }
    call.then(Flow::Job(job));
    Ok(())
}
