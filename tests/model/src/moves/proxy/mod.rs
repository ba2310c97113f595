//! One connection through a proxy, while primaries fail and links break.
//!
//! The relay, the frames, the unlogged frames and the table are those of the product. The primary runs GET and INCR on one
//! counter, and its group is one log with a tail that is not committed.

mod primary;
mod system;

use super::search::{Goal, System, explore};
use super::{Configuration, Model, named};
use crate::report::Report;
use system::Connection;

#[derive(Clone, Copy, Debug)]
struct Bounds {
    /// What the client sends: `r` reads, and `w` writes.
    requests: &'static str,
    failovers: u8,
    /// How often the proxy abandons a link whose primary still serves. What is on that link may still arrive.
    breaks: u8,
    renewals: u8,
}

pub(super) const CONFIGURATIONS: &[Configuration] = &[
    Configuration {
        bugs: &["reads-not-remembered", "note-in-own-batch", "release-before-acknowledgement"],
        ..named("proxy-failovers", &Bounds { requests: "rwrw", failovers: 2, breaks: 0, renewals: 1 })
    },
    Configuration {
        bugs: &["old-session-runs-on"],
        ..named("proxy-links", &Bounds { requests: "rww", failovers: 0, breaks: 2, renewals: 1 })
    },
    named("proxy-failovers-and-links", &Bounds { requests: "rww", failovers: 2, breaks: 1, renewals: 0 }),
];

impl Model for Bounds {
    fn explore(&self) -> Report {
        let recalled: Goal<Connection> = ("a remembered reply arrives, with all faults used up", |it| {
            it.has_recalled && it.left.failovers + it.left.breaks == 0 && it.is_finished()
        });
        explore(Connection::new(*self), &[recalled])
    }
}
