//! A real node as a replica, of a primary that the test imitates byte by byte, and of a real server.

mod applying;
mod connecting;
mod empty;
mod following;
mod json;
mod names;
mod primary;
mod real;
mod restart;
mod search;
mod sentinels;
mod snapshot;
