//! Tests of the formats, and of orders of messages that random runs seldom meet.

mod formats;
mod forming;
mod handoff;
mod indexes;
mod large;
mod old_file;
mod orders;
mod restart;
mod service;
mod trial;
