//! The handle of a blocked client. It outlives the connection, and any thread may use it without the lock.

use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_engine::Failure;
use seawall_engine::host::Ticket;

use crate::context::{CommandFunction, Context};
use crate::ffi::Data;
use crate::module::Module;
use crate::output::Output;
use crate::text::Held;

pub type FreeFunction = extern "C" fn(&Context, Data);
pub type DisconnectFunction = extern "C" fn(&Context, &Blocked);

pub struct Blocked {
    pub module: Option<&'static Module>,
    pub db: usize,
    pub client_id: u64,
    pub command: Option<&'static str>,
    pub copied_arguments: Vec<Held>,
    /// The very array that a command got as `argv`, once it has returned. Its thread may read that for as long as the wait
    /// lasts.
    pub first_arguments: OnceLock<Vec<Held>>,
    /// The command may write.
    pub is_admitted: bool,
    pub wait: Wait,
    pub state: Mutex<State>,
}

impl Blocked {
    /// What its callbacks get as `argv`.
    pub fn arguments(&self) -> &[Held] {
        self.first_arguments.get().unwrap_or(&self.copied_arguments)
    }
}

/// What the module has asked for.
#[derive(Default)]
pub struct Wait {
    pub on_reply: Option<CommandFunction>,
    pub on_timeout: Option<CommandFunction>,
    pub free: Option<FreeFunction>,
    pub timeout_ms: i64,
    /// With keys, `on_reply` is tried whenever one changes, and the module need not unblock the client.
    pub keys: Vec<Vec<u8>>,
    pub wants_loss: bool,
}

impl Wait {
    pub fn timeout(&self) -> Option<Duration> {
        (self.timeout_ms != 0).then(|| Duration::from_millis(self.timeout_ms.max(0) as u64))
    }
}

pub struct State {
    /// The reference of the module, until the wait has been finished.
    pub own: Option<Arc<Blocked>>,
    /// `None` if the client could not be blocked.
    pub ticket: Option<Ticket>,
    pub output: Output,
    pub data: Data,
    pub on_disconnect: Option<DisconnectFunction>,
    pub is_aborted: bool,
    /// The module has unblocked it. It expects the reply callback then, and no other.
    pub is_unblocked: bool,
    /// It has waited for keys, and its module has ended that wait.
    pub is_served: bool,
    /// Its timeout has passed, and the module may not have heard of that yet.
    pub has_timed_out: bool,
    /// Why a write of its thread has failed.
    pub refusal: Option<Failure>,
    /// Its command has yet to run again when the module unblocks it, as a login does.
    pub runs_again: bool,
    /// It has got its reply from a timeout, or has gone.
    pub has_left: bool,
    pub working_since: Option<Monotonic>,
    pub worked: Duration,
}

impl State {
    pub fn new(output: Output, data: Data) -> State {
        let (own, ticket, on_disconnect, is_aborted, has_left, working_since, worked) = Default::default();
        State {
            own,
            ticket,
            output,
            data,
            on_disconnect,
            is_aborted,
            has_left,
            working_since,
            worked,
            is_unblocked: false,
            is_served: false,
            has_timed_out: false,
            runs_again: false,
            refusal: None,
        }
    }
}
