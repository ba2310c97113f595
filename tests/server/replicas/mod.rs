//! A primary as seen by its replicas. The tests use raw sockets that imitate replicas, and check every byte.

mod copies;
mod crash;
mod failover;
mod fake;
mod foreign;
mod full_sync;
mod partial;
mod slow;
