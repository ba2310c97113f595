//! The handle of a blocked client. It outlives the connection, and any thread may use it without the lock.

use std::sync::{Arc, Mutex};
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
    pub arguments: Vec<Held>,
    /// The command may write.
    pub is_admitted: bool,
    pub wait: Wait,
    pub state: Mutex<State>,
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

pub struct State {
    /// The reference of the module, until the wait has been finished.
    pub own: Option<Arc<Blocked>>,
    /// `None` if the client could not be blocked.
    pub ticket: Option<Ticket>,
    /// The very array that the command got as `argv`. Its thread may read that for as long as the wait lasts.
    pub first_arguments: Vec<Held>,
    pub output: Output,
    pub data: Data,
    pub on_disconnect: Option<DisconnectFunction>,
    pub is_aborted: bool,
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
            first_arguments: Vec::new(),
            output,
            data,
            on_disconnect,
            is_aborted,
            has_left,
            working_since,
            worked,
            runs_again: false,
            refusal: None,
        }
    }
}
