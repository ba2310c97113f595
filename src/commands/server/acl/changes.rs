//! The subcommands that change users, or move them between the server and the ACL file.

use std::sync::Arc;

use seawall_base::protocol::client::Value;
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
    let rules = Vec::from_iter(call.request.iter_from(3));
    if call.config().shares_users() {
        let has_grants = !rules.iter().all(|rule| rule.eq_ignore_ascii_case(b"off"));
        let Some(peers) = call.catch_up_on_users(&[name], has_grants) else { return Ok(()) };
        return call.set_shared_user(name, &rules, &peers);
    }
    let user = with_rules(call, name, &rules)?;
    call.engine.config.check_room(name, &user).map_err(|reason| Failure::new(format!("ERR {reason}")))?;
    call.engine.config.set_user(name, user);
    refresh(call, [name]);
    call.reply.ok();
    Ok(())
}

/// What rules make of a user of the configuration.
fn with_rules(call: &Call<'_>, name: &[u8], rules: &[&[u8]]) -> Result<User, Failure> {
    let known = |rule: &[u8]| call.engine.table().check_rule(rule);
    let grammar = call.engine.config.grammar(&known);
    let user = call.engine.config.user(name).map_or_else(|| User::new(grammar), Arc::unwrap_or_clone);
    user.with(rules, grammar).map_err(|e| Failure::new(e.reply()))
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
    let mut names = Vec::from_iter(call.request.iter_from(2));
    if call.config().shares_users() {
        call.catch_up_on_users(&names, false)
            .into_iter()
            .for_each(|peers| call.delete_shared_users(&names, &peers));
        return Ok(());
    }
    names.iter().try_for_each(|name| call.check_user_is_not_dormant(name))?;
    names.retain(|name| call.engine.config.remove_user(name));
    call.reply.integer(names.len() as i64);
    refresh(call, names);
    Ok(())
}

pub(super) fn sync(call: &mut Call<'_>) -> Result<(), Failure> {
    call.check_users_are_shared()?;
    if !call.arg_is(2, "status") && !call.arg_is(2, "has") {
        call.check_deployment_is_known()?;
    }
    let introduction = call.introduction_if_asked();
    let (users, arguments) = (SharedUsers::of(call.engine), call.request.iter_from(3));
    match (call.request.arg(2).to_ascii_lowercase().as_slice(), call.request.len()) {
        (b"check", 4) => write_all(&mut call.reply, users.digests_unless(call.request.arg(3))),
        (b"get", _) => write_all(
            &mut call.reply,
            [users.notes_of(arguments), Vec::from_iter(introduction.as_deref())].concat(),
        ),
        (b"list", _) => write_all(
            &mut call.reply,
            [users.notes_in(arguments), Vec::from_iter(introduction.as_deref())].concat(),
        ),
        (b"has", 4) => call.reply.bulk(users.state_of(call.request.arg(3))?.as_bytes()),
        (b"merge", _) => call.merge_shared_users(arguments).map(|()| call.reply.ok())?,
        (b"status", 4) => status(call)?,
        _ => return Err(Failure::SYNTAX),
    }
    Ok(())
}

fn status(call: &mut Call<'_>) -> Result<(), Failure> {
    let Some(nodes) = call.ask_for_user_states(call.arg(3))? else { return Ok(()) };
    call.reply.map(nodes.len());
    for word in nodes.iter().filter_map(Value::as_values).flatten() {
        call.reply.bulk(word.as_bytes().unwrap_or_default());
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
    if call.config().shares_users() {
        // The node has a file of its own for the changes.
        call.then(Flow::Job(Job::SaveUsers));
        return Ok(());
    }
    with_file(call, Job::SaveUsers)
}

fn with_file(call: &mut Call<'_>, job: Job) -> Result<(), Failure> {
    if call.engine.config.aclfile.is_empty() {
        return Err(NO_FILE);
    }
    call.then(Flow::Job(job));
    Ok(())
}
