//! Tests of the harness for real servers.

mod example;
mod lies;
mod network;
mod page;
mod released;
mod results;
mod stand_in;
