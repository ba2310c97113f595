//! The contexts of a module's threads, and the lock.

use std::ffi::c_int;
use std::time::Duration;

use super::key_writes::take_refusal;
use super::unblocking::context_of;
use crate::blocked::Blocked;
use crate::context::{Context, Purpose};
use crate::ffi::{CText, Errno, Status, functions, locked};
use crate::lock;
use crate::scope::{RUNNING, Scope, write_back};

functions! {
    GetThreadSafeContext => new_context,
    GetDetachedThreadSafeContext => detached_context,
    FreeThreadSafeContext => free_context,
    ThreadSafeContextLock => acquire,
    ThreadSafeContextTryLock => try_acquire,
    ThreadSafeContextUnlock => release,
    Yield => yield_to_clients,
}

/// A busy node lends the lock only to threads that wait, so even an attempt must wait a little.
const ATTEMPT: Duration = Duration::from_millis(1);

extern "C" fn new_context(blocked: Option<&Blocked>) -> Box<Context<'static>> {
    Box::new(match blocked.and_then(|blocked| locked(&blocked.state).own.clone()) {
        Some(blocked) => context_of(&blocked, Purpose::Thread),
        None => Context::new(Scope::current().and_then(|scope| scope.module), Purpose::Thread, 0),
    })
}

extern "C" fn detached_context(context: &Context) -> Box<Context<'static>> {
    Box::new(Context::new(context.module, Purpose::Thread, 0))
}

extern "C" fn free_context(_: Option<Box<Context>>) {}

fn acquire_within(context: Option<&Context>, longest: Duration) -> bool {
    let blocked = context.and_then(|it| it.blocked.get());
    if !lock::is_node_thread() {
        RUNNING.set(blocked.and_then(|it| it.command));
    }
    lock::acquire(context.and_then(|it| it.module), blocked.is_some_and(|it| !it.is_admitted), longest)
}

extern "C" fn acquire(context: Option<&Context>) {
    acquire_within(context, Duration::MAX);
}

extern "C" fn try_acquire(context: Option<&Context>) -> Status {
    let is_taken = !lock::is_held_here() && acquire_within(context, ATTEMPT);
    is_taken.then_some(()).ok_or(Errno::EBUSY).into()
}

extern "C" fn release(context: Option<&Context>) {
    // Within the lock, since the thread may have unblocked its client already.
    write_back();
    if let Some(failure) = take_refusal()
        && let Some(blocked) = context.and_then(|it| it.blocked.get())
    {
        locked(&blocked.state).refusal.get_or_insert(failure);
    }
    lock::release();
}

/// A handler cannot wait, so other clients do.
extern "C" fn yield_to_clients(_: Option<&Context>, _flags: c_int, _busy_reply: CText) {}
