//! The subcommands that change users, or move them between the server and the ACL file.

use std::sync::Arc;

use seawall_config::acl::{DEFAULT, User, is_word};
use seawall_engine::access::SharedUsers;
use seawall_engine::{Call, Failure, Flow, Job};

use super::views::write_all;

const NO_FILE: Failure = Failure::fixed(
    "ERR This Redis instance is not configured to use an ACL file. You may want to specify users via the ACL SETUSER \
     command and then issue a CONFIG REWRITE (assuming you have a Redis configuration file set) in order to store \
     users in the Redis configuration.",
);

pub(super) fn setuser(call: &mut Call<'_>) -> Result<(), Failure> {
    let name = username(call.arg(2))?;
    let is_shared = call.edits_shared_user(name)?;
    if is_shared && !call.catch_up_on_users(&[name]) {
        return Ok(());
    }
    let user = with_rules(call, name)?;
    if is_shared {
        if call.len() == 3 || !call.arg_is(3, "reset") {
            call.check_rules_are_understood(name)?;
        }
        call.set_shared_user(name, &user)?;
    } else {
        call.engine.config.check_room(name, &user).map_err(|reason| Failure::new(format!("ERR {reason}")))?;
        call.engine.config.set_user(name, user);
    }
    refresh(call, Some(name).filter(|_| !is_shared));
    call.reply.ok();
    Ok(())
}

/// What the rules of the request make of a user.
fn with_rules(call: &Call<'_>, name: &[u8]) -> Result<User, Failure> {
    let (accounts, known) = (&call.engine.accounts, |rule: &[u8]| call.engine.table().check_rule(rule));
    let grammar = call.engine.config.grammar(&known);
    let before = call.engine.config.user(name).or_else(|| Some(accounts[accounts.find(name)?].rules.clone()));
    let user = before.map_or_else(|| User::new(grammar), Arc::unwrap_or_clone);
    user.with(&Vec::from_iter(call.request.iter_from(3)), grammar).map_err(|e| Failure::new(e.reply()))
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
    let (mut local, mut shared) = (Vec::new(), Vec::new());
    for name in call.request.iter_from(2) {
        call.check_user_is_not_dormant(name)?;
        if call.edits_shared_user(name)? { shared.push(name) } else { local.push(name) }
    }
    if !call.catch_up_on_users(&shared) {
        return Ok(());
    }
    local.retain(|name| call.engine.config.remove_user(name));
    let count = local.len() + call.delete_shared_users(shared);
    call.reply.integer(count as i64);
    refresh(call, local);
    Ok(())
}

pub(super) fn sync(call: &mut Call<'_>) -> Result<(), Failure> {
    if !call.config().shares_users() {
        return Err(Failure::fixed("ERR This node has no shared users, since 'acl-shared' is off"));
    } else if call.arg_is(2, "check") && call.len() == 4 {
        let digests = SharedUsers::of(call.engine).digests_unless(call.arg(3));
        write_all(&mut call.reply, digests);
    } else if call.arg_is(2, "get") {
        // A deposed primary may have changes that its successor undoes.
        let names = call.request.iter_from(3).filter(|_| !call.engine.replication.is_replica());
        write_all(&mut call.reply, SharedUsers::of(call.engine).notes_of(names));
    } else if call.arg_is(2, "merge") {
        call.merge_shared_users(call.request.iter_from(3))?;
        refresh(call, []);
        call.reply.ok();
    } else {
        return Err(Failure::SYNTAX);
    }
    Ok(())
}

/// Puts changes of local users into force, and ends the connection if its own user is gone.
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
