//! The engine's part of strong mode: it connects requests, effects and the data with [`seawall_ha::group`].
//!
//! To the rest of the engine a member is a primary while it serves, and a read-only replica at all other times.
//! The offset of its replication stream is the offset of the group's log up to which its data go.
//!
//! | file | what it does |
//! |---|---|
//! | `state` | what the engine keeps beside the state machine |
//! | `gate` | which requests a member runs, delays or refuses |
//! | `obeying` | gives the engine the role that the state machine has |
//! | `data` | how the data follow the log |
//! | `sampling`, `samples` | the comparison of data between members |
//! | `clients` | whose output may be sent |
//! | `handover` | planned failovers |

mod clients;
mod data;
pub(crate) mod gate;
mod handover;
mod obeying;
mod samples;
mod sampling;
mod state;

pub use data::last_selected;
pub use state::{Conversion, Data, GroupState};
