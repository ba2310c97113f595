//! A module gives a client a user, or takes it away.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::Mutex;

use seawall_engine::Engine;
use seawall_engine::access::for_modules as accounts;
use seawall_engine::session::User;

use super::clients::with_client;
use super::users::ModuleUser;
use crate::context::Context;
use crate::ffi::{Array, Data, Out, Status, functions, locked};
use crate::module::Module;
use crate::scope::{Scope, now};

functions! {
    AuthenticateClientWithUser => log_in_as,
    AuthenticateClientWithACLUser => log_in_by_name,
    DeauthenticateAndCloseClient => close,
}

type OnChange = extern "C" fn(u64, Data);
type Watcher = (Option<&'static Module>, OnChange, Data);

/// By the IDs of clients. Each is called once, when its client gets another user or leaves.
static WATCHERS: Mutex<BTreeMap<u64, Watcher>> = Mutex::new(BTreeMap::new());

thread_local! {
    /// The ID of the client that a module has logged in last.
    pub static LOGGED_IN: Cell<Option<u64>> = const { Cell::new(None) };
}

pub fn on_user_change(engine: &mut Engine, id: u64) {
    let Some((module, on_change, data)) = locked(&WATCHERS).remove(&id) else { return };
    Scope::of(module, false).enter(engine, || on_change(id, data));
}

/// Returns the ID of the client.
fn log_in(
    context: &Context,
    find: impl FnOnce(&mut Engine) -> Option<User>,
    on_change: Option<OnChange>,
    data: Data,
) -> Option<u64> {
    let id = context.client_id;
    let result = with_client(id, |engine, client| {
        let user = find(engine)?;
        accounts::log_in(engine, client, user, now()).then(|| on_user_change(engine, id))
    });
    result.ok()??;
    locked(&WATCHERS).extend(on_change.map(|it| (id, (context.module, it, data))));
    LOGGED_IN.set(Some(id));
    Some(id)
}

extern "C" fn log_in_as(
    context: &Context,
    user: Option<&ModuleUser>,
    on_change: Option<OnChange>,
    data: Data,
    id: Out<u64>,
) -> Status {
    id.set_some(log_in(context, |engine| Some(user?.account(engine)), on_change, data))
}

extern "C" fn log_in_by_name(
    context: &Context,
    name: Array<u8>,
    length: usize,
    on_change: Option<OnChange>,
    data: Data,
    id: Out<u64>,
) -> Status {
    id.set_some(log_in(context, |engine| engine.accounts.find(name.slice(length)), on_change, data))
}

/// The link to a primary has no login to lose.
extern "C" fn close(_: Option<&Context>, id: u64) -> Status {
    let asking = Scope::current().and_then(|it| it.client);
    let result = with_client(id, |engine, _| {
        accounts::close_clients(engine, asking, |_, it| {
            it.id == id && id != 0 && it.user != Some(User::Internal)
        });
        on_user_change(engine, id);
    });
    result.into()
}
