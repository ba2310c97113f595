//! A module blocks a client, and unblocks it from any thread.

use std::ffi::c_int;
use std::sync::{Arc, OnceLock};

use seawall_engine::host::{self, Situation};
use seawall_runtime::Runtime;
use seawall_runtime::tokio::Tokio;

use super::replies::reply;
use super::unblocking::{self, Reason};
use crate::blocked::{Blocked, DisconnectFunction, FreeFunction, State, Wait};
use crate::context::{CommandFunction, Context, Purpose};
use crate::ffi::{Array, Data, ERR, OK, Status, functions, locked};
use crate::output::Output;
use crate::scope::{RUNNING, Scope, with_engine};
use crate::text::Text;

functions! {
    BlockClient => block,
    BlockClientOnKeys => block_on_keys,
    BlockClientOnKeysWithFlags => block_on_keys_with_flags,
    SignalKeyAsReady => signal_ready,
    UnblockClient => unblock,
    AbortBlock => abort,
    SetDisconnectCallback => set_on_disconnect,
    BlockClientGetPrivateData => data,
    BlockClientSetPrivateData => set_data,
    BlockedClientMeasureTimeStart => begin_work,
    BlockedClientMeasureTimeEnd => end_work,
    IsBlockedReplyRequest => is_for_reply,
    IsBlockedTimeoutRequest => is_for_timeout,
    GetBlockedClientHandle => handle,
    GetBlockedClientPrivateData => data_of_context,
    GetBlockedClientReadyKey => ready_key,
    BlockedClientDisconnected => has_left,
}

type Callback = Option<CommandFunction>;

extern "C" fn block(
    context: &Context,
    on_reply: Callback,
    on_timeout: Callback,
    free: Option<FreeFunction>,
    timeout_ms: i64,
) -> *const Blocked {
    begin(context, Wait { on_reply, on_timeout, free, timeout_ms, ..Wait::default() }, Data::default())
}

extern "C" fn block_on_keys(
    context: &Context,
    on_reply: Callback,
    on_timeout: Callback,
    free: Option<FreeFunction>,
    timeout_ms: i64,
    keys: Array<&Text>,
    count: c_int,
    data: Data,
) -> *const Blocked {
    block_on_keys_with_flags(context, on_reply, on_timeout, free, timeout_ms, keys, count, data, 0)
}

extern "C" fn block_on_keys_with_flags(
    context: &Context,
    on_reply: Callback,
    on_timeout: Callback,
    free: Option<FreeFunction>,
    timeout_ms: i64,
    keys: Array<&Text>,
    count: c_int,
    data: Data,
    flags: c_int,
) -> *const Blocked {
    let keys = keys.slice(count).iter().map(|key| key.bytes().to_vec()).collect();
    begin(context, Wait { on_reply, on_timeout, free, timeout_ms, keys, wants_loss: flags & 1 != 0 }, data)
}

/// The client is blocked when the command has returned. One that cannot be still gives a handle, for the module to unblock.
pub fn begin(context: &Context, wait: Wait, data: Data) -> *const Blocked {
    let room_bytes = with_engine(|engine, _| Situation::reply_bytes_max(engine)).unwrap_or(0);
    let state = State::new(Output::new(Vec::new(), context.version(), room_bytes), data).into();
    let (arguments, is_admitted) =
        (context.arguments.to_vec(), Scope::current().is_some_and(|it| it.is_admitted));
    let blocked = Arc::new(Blocked {
        module: context.module,
        db: context.db.get(),
        client_id: context.client_id,
        command: RUNNING.get(),
        copied_arguments: arguments,
        first_arguments: OnceLock::new(),
        is_admitted,
        wait,
        state,
    });
    locked(&blocked.state).own = Some(blocked.clone());
    match obstacle(context, &blocked.wait) {
        Some(error) => give_up(context, &blocked, error),
        None => _ = context.blocked.set(blocked.clone()),
    }
    Arc::as_ptr(&blocked)
}

fn obstacle(context: &Context, wait: &Wait) -> Option<&'static str> {
    // No key can become ready while an applied command waits.
    let may_hold_stream = wait.keys.is_empty() && with_engine(|engine, _| engine.is_applying()) == Some(true);
    match with_engine(|engine, scope| Situation::of(engine, scope.now.mono)) {
        _ if wait.timeout_ms.checked_add(Tokio::wall_clock().millis()).is_none() => {
            Some("ERR timeout is out of range")
        }
        _ if context.purpose != Purpose::Command => {
            Some("ERR Blocking module command called from a Reply callback context")
        }
        Some(it) if it.is_in_script => Some("ERR Blocking module command called from Lua script"),
        Some(it) if !it.is_nested || may_hold_stream && !it.is_called_by_module => None,
        _ => Some("ERR Blocking module command called from transaction"),
    }
}

fn give_up(context: &Context, blocked: &Blocked, error: &str) {
    reply(context, |it| it.error(error));
    locked(&blocked.state).has_left = true;
    if !blocked.wait.keys.is_empty() {
        unblocking::post(blocked, Reason::Unblocked);
    }
}

extern "C" fn signal_ready(context: &Context, key: &Text) {
    context.with_engine(|engine, caller, _| host::signal_ready(engine, caller.db, key.bytes()));
}

/// For a client that waits for keys it counts as a timeout.
extern "C" fn unblock(blocked: Option<&Blocked>, data: Data) -> Status {
    let Some(blocked) = blocked.filter(|it| it.wait.keys.is_empty() || it.wait.on_timeout.is_some()) else {
        return ERR;
    };
    if blocked.wait.keys.is_empty() {
        set_data(blocked, data);
    } else {
        locked(&blocked.state).is_served = true;
    }
    unblocking::post(
        blocked,
        if blocked.wait.keys.is_empty() { Reason::Unblocked } else { Reason::TimedOut },
    );
    OK
}

extern "C" fn abort(blocked: &Blocked) -> Status {
    locked(&blocked.state).is_aborted = true;
    set_on_disconnect(blocked, None);
    unblock(Some(blocked), Data::default())
}

extern "C" fn set_on_disconnect(blocked: &Blocked, function: Option<DisconnectFunction>) {
    locked(&blocked.state).on_disconnect = function;
}

extern "C" fn data(blocked: &Blocked) -> Data {
    locked(&blocked.state).data
}

extern "C" fn set_data(blocked: &Blocked, data: Data) {
    locked(&blocked.state).data = data;
}

extern "C" fn begin_work(blocked: &Blocked) -> Status {
    locked(&blocked.state).working_since = Some(Tokio::now());
    OK
}

extern "C" fn end_work(blocked: &Blocked) -> Status {
    let mut state = locked(&blocked.state);
    state.working_since.take().map(|since| state.worked += Tokio::now() - since).into()
}

extern "C" fn is_for_reply(context: &Context) -> c_int {
    (context.purpose == Purpose::Reply).into()
}

extern "C" fn is_for_timeout(context: &Context) -> c_int {
    (context.purpose == Purpose::Timeout).into()
}

extern "C" fn handle<'c>(context: &'c Context) -> Option<&'c Blocked> {
    context.blocked.get().map(|blocked| &**blocked)
}

extern "C" fn data_of_context(context: &Context) -> Data {
    handle(context).map(|blocked| data(blocked)).unwrap_or_default()
}

extern "C" fn ready_key<'c>(context: &'c Context) -> Option<&'c Text> {
    context.ready_key.as_deref()
}

extern "C" fn has_left(context: &Context) -> c_int {
    handle(context)
        .map(|blocked| locked(&blocked.state))
        .is_some_and(|it| it.has_left && !it.is_served)
        .into()
}
