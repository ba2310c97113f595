//! The judges of progress. They check promises P17 to P19 of docs/promises.md against the true state of the world.
//!
//! | file | what must hold |
//! |---|---|
//! | `backlogs` | each backlog shrinks at its promised share |
//! | `waits` | each wait of a request has a reason |
//! | `refusals` | each refusal, eviction and dropped record has a reason |
//! | `recovery` | after the faults, order returns within the timeouts, unless there is a reason |
//! | `rest` | without clients all backlogs are empty, and memory is that of the data |
//! | `scratch` | a server's data are those of a scratch engine that has loaded them |
//!
//! `circumstances` records what has really happened during a load, and `figures` reads INFO from outside.

mod backlogs;
mod circumstances;
mod figures;
mod recovery;
mod refusals;
mod rest;
mod scratch;
mod waits;

pub(crate) use backlogs::Backlogs;
pub(crate) use circumstances::{Breakage, Circumstances};
pub(crate) use figures::{claimed_reason, has_unreplicated_writes};
pub(crate) use recovery::await_recovery;
pub(crate) use refusals::{Drops, Refusal};
pub(crate) use rest::{await_rest, check_uncounted_memory};
pub(crate) use scratch::check_data;
pub(crate) use waits::Wait;
