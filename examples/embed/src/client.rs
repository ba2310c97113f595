//! A blocked client that knows whether it has left. The crate's `BlockedClient` cannot have a disconnect callback.

use std::collections::BTreeSet;
use std::ptr::null_mut;
use std::sync::{Mutex, MutexGuard, PoisonError};

use redis_module::raw::{self, RedisModuleBlockedClient, RedisModuleCtx};
use redis_module::{Context, RedisResult};

/// The handles of the clients that still wait. The server reuses an address only after its last callback.
static WAITING: Mutex<BTreeSet<usize>> = Mutex::new(BTreeSet::new());

fn waiting() -> MutexGuard<'static, BTreeSet<usize>> {
    WAITING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// It is unblocked when it is dropped, which the server needs even after it has left.
pub struct Client(*mut RedisModuleBlockedClient);

// SAFETY: any thread may reply through the handle, and unblock it.
unsafe impl Send for Client {}

impl Client {
    pub fn block(context: &Context) -> Self {
        // SAFETY: the context is that of the running command. No callback comes before the command has returned.
        let handle = unsafe {
            let handle = raw::RedisModule_BlockClient.unwrap()(context.ctx, None, None, None, 0);
            raw::RedisModule_SetDisconnectCallback.unwrap()(handle, Some(on_disconnect));
            handle
        };
        waiting().insert(handle.addr());
        Self(handle)
    }

    pub fn has_left(&self) -> bool {
        !waiting().contains(&self.0.addr())
    }

    pub fn reply_and_unblock(self, reply: RedisResult) {
        // SAFETY: the handle is valid until it is unblocked, and a reply needs no lock.
        unsafe {
            let context = raw::RedisModule_GetThreadSafeContext.unwrap()(self.0);
            Context::new(context).reply(reply);
            raw::RedisModule_FreeThreadSafeContext.unwrap()(context);
        }
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        waiting().remove(&self.0.addr());
        // SAFETY: this is the last use of the handle.
        unsafe { raw::RedisModule_UnblockClient.unwrap()(self.0, null_mut()) };
    }
}

extern "C" fn on_disconnect(_: *mut RedisModuleCtx, handle: *mut RedisModuleBlockedClient) {
    waiting().remove(&handle.addr());
}
