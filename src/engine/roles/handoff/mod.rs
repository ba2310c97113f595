//! The engine's part of an atomic slot migration in a cluster with the bus. It knows no protocol: the node calls these
//! steps, whichever server is at the other end. [`seawall_ha::cluster::handoff`] explains and decides the handoff.
//!
//! | file | what it does |
//! |---|---|
//! | `state` | what the engine keeps beside the records |
//! | `linked` | the steps of a job while it has its connection |
//! | `records` | writes records, shows them to the state machine, and ends them |
//! | `secret` | the login of a Redis that imports slots |
//! | `gate` | requests that wait for a handoff |

pub(crate) mod gate;
mod linked;
mod records;
mod secret;
pub(crate) mod state;
