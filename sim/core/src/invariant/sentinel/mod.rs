//! Invariants of sentinels. Each has a file of its own, and is a pure function of what was seen of servers and
//! sentinels.
//!
//! | file | what must hold |
//! |---|---|
//! | `leaders` | in each epoch at most one sentinel leads, and one replica is promoted |
//! | `configurations` | configuration epochs never decrease, and equal ones name the same primary |
//! | `choice` | no replica that could have been promoted had more of the primary's data |
//! | `service` | there is a writable primary soon after one has failed, and the sentinels name it |
//! | `agreement` | in the end all sentinels name the one primary, and all other servers follow it |
//! | `membership` | a sentinel names only servers of its deployment |
//! | `memory` | each vote is on the voter's disk before others learn of it |

pub(crate) mod agreement;
mod choice;
mod configurations;
mod leaders;
mod membership;
mod memory;
mod service;
#[cfg(test)]
mod tests;

use std::time::Duration;

use crate::deployment::{Look, Number};
use crate::sentinels::Sight;

pub(crate) use memory::Saved;

/// The state of all servers and sentinels at one moment. `None` stands for one whose process does not run.
#[doc(hidden)]
pub struct View<'a> {
    pub now: Duration,
    pub looks: &'a [Option<Look>],
    pub sights: &'a [Option<Sight>],
    /// The number that the first of these sentinels has in the deployment. Each region has sentinels of its own.
    pub first_sentinel: usize,
    /// Whether all links work as they should.
    pub is_network_sound: bool,
    /// Which servers and sentinels are stopped.
    pub paused: [&'a [bool]; 2],
    /// The servers whose disk is slow.
    pub slow_disks: &'a [Number],
}

impl View<'_> {
    fn sentinels(&self) -> impl Iterator<Item = (usize, &Sight)> {
        (self.first_sentinel..).zip(self.sights).filter_map(|(number, sight)| Some((number, sight.as_ref()?)))
    }

    /// Whether a server runs, and accepts writes.
    fn is_writable(&self, node: Number) -> bool {
        let look = self.looks[node].as_ref();
        !self.paused[0][node] && look.is_some_and(|look| look.upstream.is_none() && look.is_settled)
    }

    /// The sentinels that work.
    fn working(&self) -> impl Iterator<Item = (usize, &Sight)> {
        self.sentinels()
            .filter(|(number, sight)| !self.paused[1][number - self.first_sentinel] && !sight.is_in_tilt)
    }
}

/// What is remembered between two moments.
#[derive(Debug, Default)]
#[doc(hidden)]
pub struct Rules {
    leaders: leaders::Leaders,
    configurations: configurations::Configurations,
    choice: choice::Choice,
    service: service::Service,
    memory: memory::Memory,
}

impl Rules {
    /// Rules for sentinels with this `down-after-milliseconds`.
    pub fn new(down_after: Duration) -> Rules {
        Rules { service: service::Service::new(down_after), ..Rules::default() }
    }

    /// Notes the `replica-priority` of each running server.
    pub fn note_priorities(&mut self, priorities: impl Iterator<Item = Option<u32>>) {
        priorities.enumerate().for_each(|(node, priority)| self.choice.note_priority(node, priority));
    }

    /// Checks only what holds of elections and configurations. It does not depend on the servers.
    pub fn check_epochs(&mut self, view: &View<'_>) -> Result<(), String> {
        self.leaders.check(view)?;
        self.configurations.check(view)
    }

    /// Checks all invariants. `saved` reads what a sentinel has on disk.
    pub fn check(&mut self, view: &View<'_>, saved: impl Fn(usize) -> Option<Saved>) -> Result<(), String> {
        membership::check(view)?;
        self.check_epochs(view)?;
        self.choice.check(view)?;
        self.memory.check(view, |number| saved(number - view.first_sentinel))?;
        self.service.check(view, |node| self.choice.is_barred(node))
    }
}
