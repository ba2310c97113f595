//! What loaded modules may do, and when. Their code is behind the trait [`Host`], so all of this is safe and simulated.
//!
//! - What a module asks for is propagated, and then the keys and expiry times that it has left out. In a group the
//!   effects of its calls are, unless the configuration *trusts* the module to replicate its own writes.
//! - A command, a timer, or one hold of the lock by a module's thread is one atomic batch.
//! - Events of keys are queued while a handler runs, and delivered when it has returned.
//! - A thread writes long after its request has passed the gates. So handovers wait for such *writers*, and a node that
//!   has lost its role meanwhile gets its data again.
//! - A module's values can be neither frozen nor saved in slices. So with a *typed* module, which is one with a data type
//!   of its own, a child makes the snapshot.
//!
//! The state is in [`Hosting`], whose methods see nothing else. A function takes the whole engine if it runs a module's
//! code, since that may call any command, or if it decides by the state of the whole server.

pub(crate) mod background;
pub(crate) mod blocking;
pub(crate) mod calling;
pub(crate) mod contract;
pub(crate) mod events;
pub(crate) mod gate;
pub(crate) mod hosted;
mod invariants;
pub mod parameters;
pub(crate) mod propagation;
pub(crate) mod registering;
pub mod requests;
pub(crate) mod rules;
mod slot_tags;
pub(crate) mod snapshots;
pub(crate) mod state;
mod terms;
pub(crate) mod unreplicated;
pub(crate) mod values;
mod waits;

pub use background::{begin_hold, end_hold, in_own_batch, step};
pub use blocking::{answer, block, retry, signal_ready, ticket_of};
pub use calling::{Options, call, edit, replicate, with_keys};
pub use contract::{
    Caller, Child, ChildWork, Client, Event, Host, Load, Login, NewHost, Stage, Ticket, WaitEnd,
};
pub use events::{announce_flush, at_end_of_batch, notify_of_key, on_connect, settle};
pub use hosted::{Hosting, LoadedModule, Order};
pub use propagation::end_callback;
pub use registering::{Registration, add, check, load, set_arguments, start};
pub use rules::{Refusal, Situation, check_command, check_write, may_answer, may_work, may_write_unseen};
pub use slot_tags::tag_of_slot;
pub use snapshots::{note_progress, show_in_parts};
pub use state::has_types;
pub use values::{NEEDED_TYPE, copy, load_aux, on_loaded, read, reported_bytes, separate_copy};

pub use crate::command::request_keys::KEY_FINDER;
