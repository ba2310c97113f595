//! What loaded modules may do, and when. Their code is behind the trait [`Host`], so all of this is safe and simulated.
//!
//! - Only what a module asks for is propagated. In a group the effects of its calls are, unless it is trusted.
//! - A command, a timer, or one hold of the lock by a module's thread is one atomic batch.
//! - Events of keys are queued while a handler runs, and delivered when it has returned.
//! - A thread writes long after its request has passed the gates. So handovers wait for such *writers*, and a node
//!   that has lost its role meanwhile gets its data again.
//! - A module's values can be neither frozen nor saved in slices. So with a *typed* module a child makes the snapshot.

pub(crate) mod background;
pub(crate) mod blocking;
pub(crate) mod calling;
pub(crate) mod contract;
pub(crate) mod events;
pub(crate) mod gate;
pub(crate) mod hosted;
pub mod parameters;
pub(crate) mod registering;
pub mod requests;
pub(crate) mod rules;
mod slot_tags;
pub(crate) mod snapshots;
pub(crate) mod state;
mod terms;
pub(crate) mod values;

pub use background::{begin_hold, end_hold, in_own_batch, step, take_jobs};
pub use blocking::{answer, block, client_of, is_being_written, ready_key, retry, signal_ready, ticket_of};
pub use calling::{Options, call, edit, replicate, with_keys};
pub use contract::{
    Caller, Child, ChildWork, Client, Event, Host, Load, Login, NewHost, Stage, Ticket, WaitEnd,
};
pub use events::{announce_flush, at_end_of_batch, listen, notify, notify_of_key, on_connect, settle};
pub use registering::{Registration, add, check, load, set_arguments, start};
pub use rules::{Refusal, Situation, check_command, check_write, may_answer, may_work};
pub use slot_tags::tag_of_slot;
pub use snapshots::{Order, note_progress, order_snapshot, take_child};
pub use state::{LoadedModule, has_types, host, loaded};
pub use values::{NEEDED_TYPE, aux_types, copy, load_aux, on_loaded, read, reported_bytes};

pub use crate::command::request_keys::KEY_FINDER;
