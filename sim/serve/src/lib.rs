//! Offers a simulated deployment to real programs, and judges what its faults have done to them.
//!
//! Programs use it through the crate `seawall_sim`. It stands above the simulated world, and knows no scenario.
//!
//! - `verdict`: what faults have done to a user's program. It is pure.
//! - `serve`: the deployment on local ports, and the runs of a user's program
#![doc(hidden)]

pub mod serve;
#[doc(hidden)]
pub mod verdict;

use seawall_sim_core::{
    client, deployment, environment, events, faults, history, options, overrides, random, request, run,
    runtime, scenario_files, sentinels, server, session, simulation, topology, world,
};
