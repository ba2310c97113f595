//! Sentinels that watch a deployment. Each has a machine and a configuration file of its own.
//!
//! | file | what it does |
//! |---|---|
//! | `fleet` | servers of several groups |
//! | `finder` | finds the primary as client libraries do |
//! | `stranger` | another deployment whose sentinels use the same name |
//! | `sight` | the state of a sentinel at one moment |
//! | `watcher` | checks the invariants, and tells the rest of the simulator which node is the primary |

mod finder;
mod fleet;
mod sight;
#[doc(hidden)]
pub mod stranger;
mod watcher;

use std::cell::{Cell, RefCell};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::ops::Range;
use std::rc::{Rc, Weak};

use seawall_config::Config;
use seawall_engine::Engine;

pub use finder::Finder;
#[doc(hidden)]
pub use fleet::{Fleet, Place, Server};

pub(crate) use sight::short;
pub use sight::{Known, Sight};
pub use watcher::Watcher;

use crate::bugs::Bug;
use crate::deployment::{address as server_address, file_or, name_of};
use crate::environment::{NodeId, Status};
use crate::server::Process;
use crate::simulation::Simulation;

/// The name under which the deployment is watched.
pub const GROUP: &str = "main";

/// [`GROUP`], unless a user's program knows the primary by another name.
#[doc(hidden)]
pub fn primary_name() -> Rc<str> {
    crate::overrides::primary_name().unwrap_or_else(|| GROUP.into())
}
/// The configuration file of each sentinel.
pub const CONFIG_FILE: &str = "/sentinel.conf";

/// What an operator writes into the file of each sentinel.
#[derive(Clone, Debug)]
pub struct Options {
    /// How many sentinels must consider the primary down.
    pub quorum: usize,
    /// `down-after-milliseconds`
    pub down_after_ms: u64,
    /// `failover-timeout`, in milliseconds.
    pub failover_timeout_ms: u64,
    /// `parallel-syncs`
    pub parallel_syncs: u32,
    /// Whether the file names the primary by its host name.
    pub has_names: bool,
}

impl Options {
    /// The file of a new sentinel. The first node of the deployment is the primary.
    #[doc(hidden)]
    pub fn text(&self) -> String {
        let Options { quorum, down_after_ms, failover_timeout_ms, parallel_syncs, has_names } = self;
        let (primary, names) = (server_address(0), if *has_names { "yes" } else { "no" });
        let host = if *has_names { name_of(0) } else { primary.ip().to_string() };
        let name = primary_name();
        format!(
            "sentinel resolve-hostnames {names}\n\
             sentinel monitor {name} {host} {} {quorum}\n\
             sentinel down-after-milliseconds {name} {down_after_ms}\n\
             sentinel failover-timeout {name} {failover_timeout_ms}\n\
             sentinel parallel-syncs {name} {parallel_syncs}\n",
            primary.port(),
        )
    }
}

struct Member {
    id: NodeId,
    address: SocketAddr,
    /// The text that a disk without sentinel.conf gets.
    first_file: RefCell<String>,
    process: Process,
    /// The number of processes that the machine has had.
    life: Cell<u32>,
    /// The last state that was read, and how often the machine had been polled then.
    seen: RefCell<Option<(u64, Sight)>>,
}

/// A handle on the sentinels of a run. Cheap to clone.
#[derive(Clone)]
pub struct Sentinels {
    sim: Simulation,
    members: Rc<Vec<Rc<Member>>>,
}

impl std::fmt::Debug for Sentinels {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Sentinels").field("count", &self.members.len()).finish_non_exhaustive()
    }
}

/// The address of a sentinel by its number.
pub fn address(number: usize) -> SocketAddr {
    SocketAddr::new(IpAddr::V4(Ipv4Addr::new(10, 0, 5, 1 + number as u8)), 26379)
}

impl Sentinels {
    /// Starts this number of sentinels.
    pub fn start(sim: &Simulation, bug: Option<Bug>, count: usize, options: &Options) -> Sentinels {
        Sentinels::start_with_file(sim, bug, 0..count, &options.text())
    }

    /// Starts sentinels at the addresses with these numbers. Each has this text in its file.
    #[doc(hidden)]
    pub fn start_with_file(
        sim: &Simulation,
        bug: Option<Bug>,
        addresses: Range<usize>,
        text: &str,
    ) -> Sentinels {
        let members = Rc::new_cyclic(|all: &Weak<Vec<Rc<Member>>>| {
            let add = |(number, place): (usize, usize)| {
                let (world, all, first_file) = (sim.clone(), all.clone(), RefCell::new(text.to_owned()));
                let id = sim.add_node(&format!("sentinel-{place}"), address(place).ip(), move || {
                    serve(world.clone(), all.clone(), number, bug)
                });
                Member {
                    id,
                    address: address(place),
                    first_file,
                    process: Process::default(),
                    life: Cell::new(0),
                    seen: RefCell::default(),
                }
            };
            addresses.enumerate().map(add).map(Rc::new).collect()
        });
        Sentinels { sim: sim.clone(), members }
    }

    /// A handle on some of them, which it numbers from 0. They can start only while the handle on all lives.
    pub(crate) fn part(&self, numbers: Range<usize>) -> Sentinels {
        Sentinels { sim: self.sim.clone(), members: Rc::new(self.members[numbers].to_vec()) }
    }

    /// The number in the name of the first one's machine.
    pub(crate) fn first_number(&self) -> usize {
        (0..u8::MAX.into())
            .position(|number| self.members.first().is_some_and(|it| it.address == address(number)))
            .unwrap_or(0)
    }

    pub(crate) fn address(&self, number: usize) -> SocketAddr {
        self.members[number].address
    }

    /// The number of sentinels.
    pub fn len(&self) -> usize {
        self.members.len()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// Their machines.
    pub fn ids(&self) -> Vec<NodeId> {
        self.members.iter().map(|member| member.id).collect()
    }

    /// The text of a sentinel's configuration file.
    pub fn file(&self, number: usize) -> Option<String> {
        let text = self.sim.read_file(self.members[number].id, CONFIG_FILE.as_ref()).ok()?;
        Some(String::from_utf8_lossy(&text).into_owned())
    }

    /// From now on a sentinel's first file names this server as the primary.
    pub(crate) fn monitor(&self, number: usize, primary: crate::deployment::Number) {
        self.members[number].first_file.replace_with(|text| with_primary(text, primary));
    }

    /// Sends SIGTERM to a sentinel.
    #[doc(hidden)]
    pub fn terminate(&self, number: usize) {
        let member = &self.members[number];
        drop(self.sim.run_on(member.id, member.process.terminate()));
    }

    /// Whether the process of a sentinel runs or is paused.
    pub fn is_up(&self, number: usize) -> bool {
        matches!(self.sim.status(self.members[number].id), Status::Running | Status::Paused)
    }

    /// Reads a sentinel's engine, if its process runs.
    pub(crate) fn engine<T>(&self, number: usize, look: impl FnOnce(&Engine) -> T) -> Option<T> {
        self.is_up(number).then(|| self.members[number].process.inspect(look)).flatten()
    }

    /// The current state of a sentinel. `None` if its process does not run.
    pub fn look(&self, number: usize) -> Option<Sight> {
        let member = &self.members[number];
        if !self.is_up(number) {
            return None;
        }
        let (mut seen, polls) = (member.seen.borrow_mut(), self.sim.polls_of(member.id));
        if seen.as_ref().is_none_or(|(at, _)| *at != polls) {
            let look =
                |engine: &Engine| Sight::of(engine.sentinel.as_ref()?, &primary_name(), member.life.get());
            *seen = member.process.inspect(look).flatten().map(|sight| (polls, sight));
        }
        seen.as_ref().map(|(_, sight)| sight.clone())
    }

    /// The current state of a group at a sentinel. `None` if its process does not run.
    #[doc(hidden)]
    pub fn look_at_group(&self, number: usize, group: &str) -> Option<Sight> {
        let member = &self.members[number];
        let look = |engine: &Engine| Sight::of(engine.sentinel.as_ref()?, group, member.life.get());
        self.is_up(number).then(|| member.process.inspect(look)).flatten().flatten()
    }

    /// Reads a sentinel's state, if its process runs.
    pub(crate) fn inspect<T>(
        &self,
        number: usize,
        look: impl FnOnce(&seawall_ha::sentinel::Sentinel) -> T,
    ) -> Option<T> {
        let look = |engine: &Engine| engine.sentinel.as_ref().map(|sentinel| look(sentinel));
        self.is_up(number).then(|| self.members[number].process.inspect(look)).flatten().flatten()
    }

    /// The current state of all sentinels.
    pub fn look_at_all(&self) -> Vec<Option<Sight>> {
        (0..self.len()).map(|number| self.look(number)).collect()
    }

    /// Describes all sentinels, one line for each.
    pub fn describe_all(&self) -> String {
        let describe = |(own, number): (usize, usize)| match self.look(own) {
            Some(sight) => format!("  sentinel {number}: {sight}\n"),
            None => format!("  sentinel {number}: {:?}\n", self.sim.status(self.members[own].id)),
        };
        (0..self.len()).zip(self.first_number()..).map(describe).collect()
    }
}

/// The text of a sentinel's file, with this server as the primary.
#[doc(hidden)]
pub fn with_primary(text: &str, primary: crate::deployment::Number) -> String {
    let rewrite = |line: &str| match line.split_whitespace().collect::<Vec<_>>()[..] {
        ["sentinel", "monitor", group, _, port, quorum] => {
            format!("sentinel monitor {group} {} {port} {quorum}\n", server_address(primary).ip())
        }
        _ => format!("{line}\n"),
    };
    text.lines().map(rewrite).collect()
}

/// Runs the process of a sentinel. It may end at once, if its disk fails.
async fn serve(sim: Simulation, weak: Weak<Vec<Rc<Member>>>, number: usize, bug: Option<Bug>) {
    let all = weak.upgrade().expect("the sentinels live as long as the world");
    let member = &all[number];
    member.life.set(member.life.get() + 1);
    let text = file_or(&sim, member.id, CONFIG_FILE, member.first_file.borrow().clone().into_bytes());
    let process = member.process.clone();
    drop(all);
    if let Some(config) = crate::server::configure(Config::of_sentinel(), &text) {
        process.run_with_file(bug, config, CONFIG_FILE, |_| ()).await;
    }
}
