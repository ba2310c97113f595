//! The names, certificates and secret arguments of clients.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::c_int;
use std::sync::Mutex;

use seawall_engine::Engine;
use seawall_engine::session::{Session, SessionHandle};

use crate::context::{Context, Owner};
use crate::ffi::{ERR, Errno, OK, Status, functions, locked};
use crate::scope::with_engine;
use crate::text::{Held, Text};

functions! {
    GetClientNameById => name,
    SetClientNameById => set_name,
    GetClientUserNameById => user_name,
    GetCurrentUserName => own_user_name,
    GetClientCertificate => certificate,
    RedactClientCommandArgument => redact,
}

/// By the IDs of clients, in base64.
pub static CERTIFICATES: Mutex<BTreeMap<u64, String>> = Mutex::new(BTreeMap::new());
/// By the IDs of clients.
static SECRETS: Mutex<BTreeMap<u64, Secrets>> = Mutex::new(BTreeMap::new());

/// The secret arguments within one request, which may be a transaction or a script.
#[derive(Default)]
struct Secrets {
    request: u64,
    by_command: BTreeMap<String, BTreeSet<usize>>,
}

pub fn forget(id: u64) {
    locked(&CERTIFICATES).remove(&id);
    locked(&SECRETS).remove(&id);
}

/// Internal sessions have the ID 0.
pub fn with_client<T>(id: u64, work: impl FnOnce(&mut Engine, SessionHandle) -> T) -> Result<T, Errno> {
    let result = with_engine(|engine, scope| {
        let running = scope.client.filter(|client| engine.sessions[*client].id == id);
        running.or_else(|| engine.sessions.find(id).filter(|_| id != 0)).map(|client| work(engine, client))
    });
    result.flatten().ok_or(Errno::ENOENT)
}

extern "C" fn name(context: Option<&Context>, id: u64) -> Option<Held> {
    let name = with_client(id, |engine, client| engine.sessions[client].name.clone()).ok()?;
    (!name.is_empty()).then(|| Owner::of(context).string(name))
}

extern "C" fn set_name(id: u64, name: Option<&Text>) -> Status {
    let name =
        Some(name.map(Text::bytes).unwrap_or_default()).filter(|it| it.iter().all(u8::is_ascii_graphic));
    let result = with_client(id, |engine, client| name.map(|it| engine.sessions[client].name = it.to_vec()));
    result.and_then(|it| it.ok_or(Errno::EINVAL)).into()
}

fn name_of_user(context: Option<&Context>, engine: &Engine, client: SessionHandle) -> Held {
    Owner::of(context).string(&engine.accounts[engine.sessions[client].shown_user()].name)
}

extern "C" fn user_name(context: Option<&Context>, id: u64) -> Option<Held> {
    with_client(id, |engine, client| name_of_user(context, engine, client)).map_err(Errno::set).ok()
}

extern "C" fn own_user_name(context: Option<&Context>) -> Option<Held> {
    let of_command =
        with_engine(|engine, scope| Some(name_of_user(context, engine, scope.client?))).flatten();
    of_command
        .or_else(|| user_name(context, context?.client_id))
        .ok_or(Errno::EINVAL)
        .map_err(Errno::set)
        .ok()
}

extern "C" fn certificate(context: Option<&Context>, id: u64) -> Option<Held> {
    let lines = Vec::from_iter(locked(&CERTIFICATES).get(&id)?.as_bytes().chunks(64)).join(&b'\n');
    Some(
        Owner::of(context).string(
            [b"-----BEGIN CERTIFICATE-----\n", &lines[..], b"\n-----END CERTIFICATE-----\n"].concat(),
        ),
    )
}

extern "C" fn redact(context: Option<&Context>, position: c_int) -> Status {
    let Some(context) = context.filter(|it| (1..it.arguments.len()).contains(&(position as usize))) else {
        return ERR;
    };
    // An applied command has no client, and no log shows it.
    let _ = with_client(context.client_id, |engine, client| {
        let session = &engine.sessions[client];
        let command = context.command_name.get().map_or(session.last_command.into(), String::from_utf8_lossy);
        note_secret(session, command.into(), position as usize);
    });
    OK
}

fn note_secret(session: &Session, command: String, position: usize) {
    let mut all = locked(&SECRETS);
    let secrets = all.entry(session.id).or_default();
    if std::mem::replace(&mut secrets.request, session.commands) != session.commands {
        secrets.by_command.clear();
    }
    secrets.by_command.entry(command).or_default().insert(position);
}

pub fn redacted(session: &Session, command: &str) -> Vec<usize> {
    let all = locked(&SECRETS);
    let secrets = all.get(&session.id).filter(|it| it.request == session.commands);
    secrets.and_then(|it| it.by_command.get(command)).into_iter().flatten().copied().collect()
}
