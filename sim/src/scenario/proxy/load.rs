//! What the clients of the proxies share, and how they start.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use super::connection::{Connection, Ended};
use super::fleet::{self, Plan, Proxy};
use super::scanner;
use super::subscriber::{self, Published};
use super::worker::{self, Habit};
use crate::bugs::Bug;
use crate::events::Finding;
use crate::proxies::NOTED;
use crate::random::Random;
use crate::run::Run;
use crate::topology::Topology;
use crate::workload::Recorder;
use crate::workload::reading::UNNOTED;

/// The hash tags of the keys. With two or three shards, they begin at different ones.
pub(super) const TAGS: [&str; 3] = ["a", "b", "c"];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Group,
    Cluster,
}

/// Which proxies a client uses.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Entry {
    Sidecar,
    Member,
}

#[derive(Clone, Copy)]
enum Role {
    Worker(Habit),
    Subscriber,
    Scanner,
}

const CLIENTS: [(Role, Entry); 8] = [
    (Role::Worker(Habit::Mixed), Entry::Sidecar),
    (Role::Worker(Habit::Mixed), Entry::Sidecar),
    (Role::Worker(Habit::Mixed), Entry::Member),
    (Role::Worker(Habit::Consumer), Entry::Sidecar),
    (Role::Worker(Habit::Brief), Entry::Sidecar),
    (Role::Scanner, Entry::Sidecar),
    (Role::Subscriber, Entry::Sidecar),
    (Role::Subscriber, Entry::Member),
];

/// The state of all clients of proxies.
pub(super) struct Load {
    pub run: Run<dyn Topology>,
    pub plan: Plan,
    pub kind: Kind,
    pub proxies: Vec<Proxy>,
    pub recorder: Recorder,
    pub published: RefCell<Vec<Published>>,
    /// The number of requests that have no reply yet, on open connections.
    pub unanswered: Cell<usize>,
}

impl Load {
    /// Starts the sidecars.
    pub fn start<T: Topology + 'static>(run: &Run<T>, bug: Option<Bug>, plan: Plan, kind: Kind) -> Rc<Load> {
        let run = run.part(run.topology.clone() as Rc<dyn Topology>);
        let (proxies, recorder) = (fleet::start(&run, bug, plan), Recorder::new(&run.sim));
        let (published, unanswered) = Default::default();
        Rc::new(Load { run, plan, kind, proxies, recorder, published, unanswered })
    }

    /// No fault resets the connections of their machines. Subscribers of a strong cluster may miss messages.
    pub fn add_clients(self: &Rc<Self>) {
        let is_promised = |role| self.kind == Kind::Group || !matches!(role, Role::Subscriber);
        for (number, (role, entry)) in (1..).zip(CLIENTS).filter(|(_, (role, _))| is_promised(*role)) {
            // A member's proxy may be among the parts that stay broken.
            let answers = if entry == Entry::Sidecar { self.run.expect_answers() } else { Rc::default() };
            let load = self.clone();
            self.run.sim.add_node(&format!("proxy client {number}"), [10, 8, 0, number], move || {
                let random = load.run.sim.random("proxy client", number.into());
                load.clone().work(role, entry, random, answers.clone())
            });
        }
    }

    async fn work(self: Rc<Self>, role: Role, entry: Entry, mut random: Random, answers: Rc<Cell<u64>>) {
        while self.pause(&mut random, Duration::from_millis(100)).await.is_ok() {
            let Some(connection) = Connection::open(&self, self.choose(entry, &mut random), &answers).await
            else {
                continue;
            };
            _ = match role {
                Role::Worker(habit) => worker::work(connection, habit, &mut random).await,
                Role::Subscriber => subscriber::listen(connection, &mut random).await,
                Role::Scanner => scanner::scan(connection, &mut random).await,
            };
        }
    }

    pub fn choose(&self, entry: Entry, random: &mut Random) -> &Proxy {
        let is_meant = |proxy: &&Proxy| proxy.member.is_some() == (entry == Entry::Member);
        random.pick(&Vec::from_iter(self.proxies.iter().filter(is_meant)))
    }

    /// Waits for a client's next round. It fails when the run stops its clients.
    pub async fn pause(&self, random: &mut Random, max: Duration) -> Result<(), Ended> {
        self.run.shared.pace.pause(random.duration(&(Duration::ZERO..max))).await;
        if self.run.shared.stop.get() { Err(Ended) } else { Ok(()) }
    }

    /// Fails the run.
    pub fn accuse(&self, finding: Finding) -> Ended {
        self.run.shared.onlooker.accuse(finding.into());
        Ended
    }

    /// The keys of a cluster are also written by slot migrations, which pass no notes on.
    pub fn key(&self, tag: &str, name: &str) -> String {
        format!("{UNNOTED}{{{tag}}}{}{name}", if self.kind == Kind::Group { NOTED } else { "" })
    }
}
