//! A module asks what a user may do. Without the lock, nothing is allowed.

use std::ffi::c_int;

use seawall_base::protocol::request::{OwnedRequest, Request};
use seawall_config::acl::log::{Event, Reason};
use seawall_config::acl::{Access, Budget};
use seawall_engine::Engine;
use seawall_engine::access::{Account, for_modules as accounts};
use seawall_engine::key_flags::{ACCESS, DELETE, INSERT, KeyFlags, UPDATE};
use seawall_engine::table::CommandId;

use super::channels::{PATTERN, PUBLISHES_OR_SUBSCRIBES, UNSUBSCRIBES};
use super::users::ModuleUser;
use crate::context::Context;
use crate::ffi::{Array, Errno, Out, Status, functions};
use crate::scope::with_engine;
use crate::text::Text;

functions! {
    ACLCheckCommandPermissions => check_command,
    ACLCheckPermissions => check_in_database,
    ACLCheckKeyPermissions => check_key,
    RedisModule_ACLCheckKeyPrefixPermissions => check_prefix_string,
    ValkeyModule_ACLCheckKeyPrefixPermissions => check_prefix_bytes,
    ACLCheckChannelPermissions => check_channel,
    ACLAddLogEntry => log_for_user,
    ACLAddLogEntryByUserName => log_for_name,
}

/// In the order of their numbers in the API.
const REASONS: [Reason; 5] = [Reason::Auth, Reason::Command, Reason::Key, Reason::Channel, Reason::Database];
const READS: c_int = ACCESS.for_module();
const WRITES: c_int = KeyFlags::of(&[INSERT, UPDATE, DELETE]).for_module();

/// Keys can be found only in a request that fits the arity of its command.
fn with_command<T>(
    words: &[&Text],
    work: impl FnOnce(&mut Engine, (CommandId, Request<'_>)) -> T,
) -> Result<T, Errno> {
    let request = OwnedRequest::from_iter(words.iter().map(|it| it.bytes()));
    let result = with_engine(|engine, _| {
        let id = words.first().and_then(|_| engine.command_of(request.request())).ok_or(Errno::ENOENT)?;
        let fits = engine.table().row(id).command.arity_fits(words.len());
        fits.then(|| work(engine, (id, request.request()))).ok_or(Errno::EINVAL)
    });
    result.ok_or(Errno::ENOTSUP)?
}

fn denial(user: &ModuleUser, words: &[&Text], db: Option<usize>) -> Result<Option<Reason>, Errno> {
    with_command(words, |engine, command| {
        let user = user.account(engine);
        accounts::denial(engine, user, command, db)
    })
}

fn allowed_if(is_allowed: bool) -> Result<(), Errno> {
    is_allowed.then_some(()).ok_or(Errno::EACCES)
}

extern "C" fn check_command(user: &ModuleUser, words: Array<&Text>, count: c_int) -> Status {
    denial(user, words.slice(count), None).and_then(|it| allowed_if(it.is_none())).into()
}

extern "C" fn check_in_database(
    user: &ModuleUser,
    words: Array<&Text>,
    count: c_int,
    db: c_int,
    reason: Out<c_int>,
) -> Status {
    let exists = with_engine(|engine, _| (db as usize) < engine.keyspace.databases.len()) == Some(true);
    let found = denial(user, words.slice(count), Some(db as usize)).ok().filter(|_| exists);
    reason.set_some(REASONS.iter().position(|it| Some(*it) == found.flatten()).map(|at| at as c_int));
    found.ok_or(Errno::EINVAL).and_then(|it| allowed_if(it.is_none())).into()
}

fn check(user: Option<&ModuleUser>, unknown_flags: c_int, allows: impl FnOnce(&Account) -> bool) -> Status {
    let Some(user) = user.filter(|_| unknown_flags == 0) else { return Err(Errno::EINVAL).into() };
    let answer = with_engine(|engine, _| {
        let user = user.account(engine);
        allows(&engine.accounts[user])
    });
    allowed_if(answer == Some(true)).into()
}

fn access(flags: c_int) -> Access {
    Access { reads: flags & READS != 0, writes: flags & WRITES != 0 }
}

extern "C" fn check_key(user: Option<&ModuleUser>, key: &Text, flags: c_int) -> Status {
    check(user, flags & !(READS | WRITES), |it| accounts::allows_key(it, key.bytes(), access(flags)))
}

fn check_prefix(user: Option<&ModuleUser>, prefix: &[u8], flags: c_int) -> Status {
    let budget = &mut Budget::default();
    check(user, flags & !(READS | WRITES), |it| {
        it.rules.selectors().any(|it| it.keys.allows_prefix(prefix, access(flags), budget))
    })
}

extern "C" fn check_prefix_string(user: Option<&ModuleUser>, prefix: &Text, flags: c_int) -> Status {
    check_prefix(user, prefix.bytes(), flags)
}

extern "C" fn check_prefix_bytes(
    user: Option<&ModuleUser>,
    prefix: Array<u8>,
    length: usize,
    flags: c_int,
) -> Status {
    check_prefix(user, prefix.slice(length), flags)
}

extern "C" fn check_channel(user: Option<&ModuleUser>, name: &Text, flags: c_int) -> Status {
    check(user, flags & !(PATTERN | PUBLISHES_OR_SUBSCRIBES | UNSUBSCRIBES), |it| {
        flags & UNSUBSCRIBES != 0 || accounts::allows_channel(it, name.bytes(), flags & PATTERN != 0)
    })
}

fn log(user: &[u8], object: &Text, reason: c_int) -> Option<()> {
    let event = Event::new(*REASONS.get(reason as usize)?, "module", object.bytes(), user);
    with_engine(|engine, scope| accounts::log_denial(engine, scope.client, event, scope.now))
}

extern "C" fn log_for_user(_: Option<&Context>, user: &ModuleUser, object: &Text, reason: c_int) -> Status {
    log(&user.name, object, reason).into()
}

extern "C" fn log_for_name(_: Option<&Context>, user: &Text, object: &Text, reason: c_int) -> Status {
    log(user.bytes(), object, reason).into()
}
