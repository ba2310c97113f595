//! Tests of the harness for real servers.

mod lies;
mod network;
mod page;
mod released;
mod stand_in;
