//! A deployment: several servers that replicate. It starts them, and knows which server should follow which.
//!
//! The simulator can read a node's engine at any moment, from outside the simulated world. A client cannot do
//! that. Nothing is changed by it.

use std::cell::{Cell, RefCell};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::ops::Range;
use std::rc::{Rc, Weak};
use std::time::Duration;

use seawall_config::Config;
use seawall_engine::access::SharedUsers;
use seawall_engine::{Engine, regions};
use seawall_ha::replication::{Link, ReplicationId, ReplicationStream, Stage};

use crate::bugs::Bug;
use crate::clock::Nanos;
use crate::cpu::STALL_MAX;
use crate::environment::{NodeId, Status};
use crate::server::Process;
use crate::simulation::Simulation;
use crate::world::World;

/// The configuration file of a node that has one.
const CONFIG_FILE: &str = "/redis.conf";

/// The third bytes of the addresses of servers, and how many servers have each.
const SUBNETS: [u8; 2] = [0, 100];
const SUBNET_NODES: usize = 255;

/// The number of a node in its deployment.
pub type Number = usize;

/// One node of the deployment.
struct Member {
    id: NodeId,
    /// Its host as its replicas know it: an IP address or a name.
    host: RefCell<String>,
    /// Lines of redis.conf, without `replicaof`.
    config: String,
    /// Whether the node has a configuration file on its disk, which CONFIG REWRITE changes.
    has_file: bool,
    /// The primary that it was last told to follow. This stands for what CONFIG REWRITE has saved in its
    /// configuration.
    follows: Cell<Option<Number>>,
    /// False for a spare machine, and for one that the operator has removed or switched off.
    is_member: Cell<bool>,
    process: Process,
    /// The number of processes that the node has had.
    life: Cell<u32>,
    /// The last state that was read, and how often the node had been polled then.
    seen: RefCell<Option<(u64, Look)>>,
    /// The last state of the process after an orderly stop. `None` while a process runs, and after any other
    /// end.
    stopped: RefCell<Option<Stopped>>,
}

/// A handle on a deployment: several servers that replicate. Cheap to clone.
#[derive(Clone)]
pub struct Deployment {
    sim: Simulation,
    members: Rc<Vec<Member>>,
}

impl std::fmt::Debug for Deployment {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Deployment").field("nodes", &self.members.len()).finish_non_exhaustive()
    }
}

/// The state of a node at one moment, read from its engine.
#[derive(Clone, Debug, PartialEq)]
pub struct Look {
    /// The number of the node's process.
    pub life: u32,
    /// The replication stream that it writes or follows.
    pub stream: ReplicationStream,
    /// Its replication offset, including effects that have not been handed to the backlog yet.
    pub offset: u64,
    /// The offsets that its replication backlog covers.
    pub backlog: Option<Range<u64>>,
    /// The primary that it follows, and the state of the link. `None` if it is a primary.
    pub upstream: Option<(Number, Link)>,
    /// Whether its data belong to its replication offset. This is false while it loads data or gets a
    /// snapshot, and before it has its first one.
    pub is_settled: bool,
    /// Whether a long script is suspended. What it has written so far is not replicated yet.
    pub is_in_script: bool,
    /// It refuses the snapshot of a primary that has lost its data (promise P15 in docs/promises.md).
    pub is_refusing: bool,
    /// The number of keys.
    pub keys: usize,
    /// How often it answered replicas with a full or a partial resync.
    pub answered: Answered,
    /// The replicas that wait for a snapshot or receive one.
    pub beginning: Vec<Number>,
    /// The replicas that receive the replication stream, each with the offset that it surely has.
    pub streaming: Vec<(Number, u64)>,
}

/// The last state of a node that has stopped in order.
#[derive(Clone, Debug)]
pub struct Stopped {
    /// The state of its engine.
    pub look: Look,
    /// A fingerprint of its data.
    pub fingerprint: u64,
}

/// Numbers of the answers to PSYNC.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Answered {
    /// Full resyncs.
    pub full: u64,
    /// Partial resyncs.
    pub partial: u64,
    /// Full resyncs of replicas that had asked for a partial one.
    pub refused: u64,
}

impl Look {
    /// Its replication ID.
    pub fn id(&self) -> ReplicationId {
        self.stream.id()
    }

    /// Whether it is a replica that receives the replication stream.
    pub fn is_connected(&self) -> bool {
        matches!(self.upstream, Some((_, Link::Connected)))
    }
}

/// The address of a node by its number.
pub fn address(number: Number) -> SocketAddr {
    let (subnet, host) = (SUBNETS[number / SUBNET_NODES], 1 + (number % SUBNET_NODES) as u8);
    SocketAddr::new(IpAddr::V4(Ipv4Addr::new(10, 0, subnet, host)), 6379)
}

/// The host name of a node by its number.
#[doc(hidden)]
pub fn name_of(number: Number) -> String {
    format!("server-{number}")
}

/// The number of the node with this IP address or host name.
pub fn number_of(host: &str) -> Option<Number> {
    if let Some(number) = host.strip_prefix("server-") {
        return number.parse().ok();
    }
    let [10, 0, subnet, host] = host.parse::<Ipv4Addr>().ok()?.octets() else { return None };
    Some(SUBNETS.iter().position(|it| *it == subnet)? * SUBNET_NODES + usize::from(host.checked_sub(1)?))
}

impl Deployment {
    /// Starts nodes. Each has lines of redis.conf, and the number of the node that it follows, if any.
    pub fn start(sim: &Simulation, bug: Option<Bug>, nodes: &[(String, Option<Number>)]) -> Deployment {
        Deployment::start_nodes(sim, bug, nodes, false)
    }

    /// Starts nodes that have these lines in a file. So they remember what CONFIG REWRITE has saved, and
    /// [`Deployment::told`] has no effect on them.
    pub fn start_with_files(
        sim: &Simulation,
        bug: Option<Bug>,
        nodes: &[(String, Option<Number>)],
    ) -> Deployment {
        Deployment::start_nodes(sim, bug, nodes, true)
    }

    fn start_nodes(
        sim: &Simulation,
        bug: Option<Bug>,
        nodes: &[(String, Option<Number>)],
        has_file: bool,
    ) -> Deployment {
        let members = Rc::new_cyclic(|all: &Weak<Vec<Member>>| {
            let add = |(number, (config, follows)): (usize, &(String, Option<Number>))| {
                let all = all.clone();
                let world = sim.clone();
                let id = sim.add_node(&name_of(number), address(number).ip(), move || {
                    serve(world.clone(), all.clone(), number, bug)
                });
                // A hole behind the AOF's last checksum may go unnoticed, which is not tested here.
                sim.change_disk(id, |disk| disk.power_loss.tails_in_order = true);
                Member {
                    id,
                    host: RefCell::new(address(number).ip().to_string()),
                    config: config.clone(),
                    has_file,
                    follows: Cell::new(*follows),
                    is_member: Cell::new(true),
                    process: Process::default(),
                    life: Cell::new(0),
                    seen: RefCell::default(),
                    stopped: RefCell::default(),
                }
            };
            nodes.iter().enumerate().map(add).collect()
        });
        Deployment { sim: sim.clone(), members }
    }

    /// From now on replicas are given the host name of their primary instead of its IP address. Nodes that
    /// were just added have not read their configuration yet.
    pub fn follow_by_name(&self) {
        for (number, member) in self.members.iter().enumerate() {
            member.host.replace(name_of(number));
        }
    }

    /// The lines of redis.conf that a node was given at first.
    #[doc(hidden)]
    pub fn lines(&self, node: Number) -> &str {
        &self.members[node].config
    }

    /// The host that a replica of this node is told to follow.
    pub fn host(&self, node: Number) -> String {
        self.members[node].host.borrow().clone()
    }

    /// Gives a node's host name to another machine, if replicas are given names.
    pub(crate) fn pass_name(&self, from: Number, to: Number) {
        let host = self.host(from);
        if host.parse::<IpAddr>().is_err() {
            self.sim.change_name(&host, &[self.id(to)]);
            self.members[to].host.replace(host);
        }
    }

    /// The nodes that belong to the deployment now.
    #[doc(hidden)]
    pub fn members(&self) -> Vec<Number> {
        (0..self.len()).filter(|node| self.is_member(*node)).collect()
    }

    #[doc(hidden)]
    pub fn is_member(&self, node: Number) -> bool {
        self.members.get(node).is_some_and(|member| member.is_member.get())
    }

    #[doc(hidden)]
    pub fn set_member(&self, node: Number, is_member: bool) {
        self.members[node].is_member.set(is_member);
    }

    /// The number of nodes.
    pub fn len(&self) -> usize {
        self.members.len()
    }

    /// Whether the deployment has no nodes.
    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// The node's id in the simulated world.
    pub fn id(&self, node: Number) -> NodeId {
        self.members[node].id
    }

    /// The ids of all nodes in the simulated world.
    pub fn ids(&self) -> Vec<NodeId> {
        self.members.iter().map(|member| member.id).collect()
    }

    /// The number of processes that the node has had.
    #[doc(hidden)]
    pub fn life(&self, node: Number) -> u32 {
        self.members[node].life.get()
    }

    /// The time that it has spent on requests which read cold values one by one. It can do nothing else meanwhile.
    pub fn time_of_cold_requests(&self, node: Number) -> Duration {
        Duration::from_nanos(self.cold_work(node).0)
    }

    /// Whether such a request keeps it from running for so long that it counts as paused.
    pub(crate) fn is_in_cold_request(&self, node: Number) -> bool {
        self.cold_work(node).1 > STALL_MAX
    }

    fn cold_work(&self, node: Number) -> (Nanos, Nanos) {
        World::current().on_env(|env| env.node(self.id(node)).cpu.cold_work(env.now))
    }

    /// Whether its process runs or is paused.
    pub fn is_up(&self, node: Number) -> bool {
        matches!(self.sim.status(self.id(node)), Status::Running | Status::Paused)
    }

    /// The primary that the node's configuration names.
    pub fn follows(&self, node: Number) -> Option<Number> {
        self.members[node].follows.get()
    }

    /// Records that the node was told to follow another, or to be a primary, and has accepted that.
    pub fn told(&self, node: Number, follows: Option<Number>) {
        self.members[node].follows.set(follows);
    }

    /// Sends SIGTERM to a node.
    pub fn terminate(&self, node: Number) {
        let member = &self.members[node];
        drop(self.sim.run_on(member.id, member.process.terminate()));
    }

    /// The last state of a node, if its last process stopped in order.
    pub fn stopped(&self, node: Number) -> Option<Stopped> {
        self.members[node].stopped.borrow().clone()
    }

    /// Reads a node's engine, if its process runs.
    pub fn inspect<T>(&self, node: Number, look: impl FnOnce(&Engine) -> T) -> Option<T> {
        self.is_up(node).then(|| self.members[node].process.inspect(look)).flatten()
    }

    /// The current state of a node. `None` if its process does not run.
    pub fn look(&self, node: Number) -> Option<Look> {
        let (member, polls) = (&self.members[node], self.sim.polls_of(self.id(node)));
        // Between a restart and its first poll there is no engine, and `seen` is still that of the last process.
        self.inspect(node, |_| ())?;
        let mut seen = member.seen.borrow_mut();
        if seen.as_ref().is_none_or(|(at, _)| *at != polls) {
            let look = member.process.inspect(|engine| look_at(engine, member.life.get()));
            *seen = look.map(|look| (polls, look));
        }
        seen.as_ref().map(|(_, look)| look.clone())
    }

    /// A fingerprint of a node's keys, function libraries, shared users, change feed, shard state, and definitions and graphs of search. Equal data have equal fingerprints.
    /// There is none while a region updates its keys after a merge.
    pub fn fingerprint(&self, node: Number) -> Option<u64> {
        self.inspect(node, |engine| {
            (!regions::Figures::of(engine).has_pending_keys()).then(|| fingerprint_of(engine))
        })?
    }

    /// Describes the keys that differ between two nodes.
    pub fn difference(&self, one: Number, other: Number) -> String {
        let of = |node| self.inspect(node, |engine| engine.keyspace.fingerprints()).unwrap_or_default();
        let states = [one, other].map(|node| self.inspect(node, |engine| engine.state().fingerprint()));
        let users = [one, other].map(|node| self.inspect(node, |engine| SharedUsers::of(engine).digest()));
        let feeds = [one, other].map(|node| self.inspect(node, crate::features::feed::summary));
        let (one, other) = (of(one), of(other));
        let mut differing = Vec::from_iter((states[0] != states[1]).then(|| "the indexes differ".to_owned()));
        differing.extend((users[0] != users[1]).then(|| "the users differ".to_owned()));
        differing.extend((feeds[0] != feeds[1]).then(|| format!("the change feeds differ: {feeds:?}")));
        for (place, print) in &one {
            match other.get(place) {
                None => differing.push(format!("only the first has {}", name(place))),
                Some(print_there) if print != print_there => {
                    differing.push(format!("{} differs", name(place)))
                }
                Some(_) => {}
            }
        }
        let missing = other.keys().filter(|place| !one.contains_key(*place));
        differing.extend(missing.map(|place| format!("only the second has {}", name(place))));
        differing.join(", ")
    }

    /// The simulated world.
    pub fn sim(&self) -> &Simulation {
        &self.sim
    }

    /// True time since the run began.
    pub fn now(&self) -> Duration {
        self.sim.true_time()
    }

    /// Describes a node's state in one line.
    pub fn describe(&self, node: Number) -> String {
        let status = self.sim.status(self.id(node));
        let error = self.sim.error_of(self.id(node)).map(|error| format!("; it {error}")).unwrap_or_default();
        let Some(look) = self.look(node) else { return format!("node {node}: {status:?}{error}") };
        let word = |engine: &Engine| {
            engine.group.as_ref().filter(|_| engine.has_group_log()).map(|it| it.group.state_word())
        };
        if let Some(word) = self.inspect(node, word).flatten() {
            return format!("node {node}: {status:?}, {word}; {} keys at offset {}", look.keys, look.offset);
        }
        let role = match &look.upstream {
            None => "primary".to_owned(),
            Some((primary, link)) => format!("replica of node {primary}, {}", link.role_word()),
        };
        let refusing = if look.is_refusing { ", refuses an empty primary" } else { "" };
        let (id, second) = (look.id().to_string(), look.stream.second());
        let second = second.map(|(id, end)| format!(" (before {}: {})", end, &id.to_string()[..6]));
        format!(
            "node {node}: {status:?}, {role}{refusing}; replication ID {}{} at {}, backlog {:?}, {} keys, data {:016x}; replicas [{}]",
            &id[..6],
            second.unwrap_or_default(),
            look.offset,
            look.backlog,
            look.keys,
            self.fingerprint(node).unwrap_or_default(),
            self.inspect(node, replicas_of).unwrap_or_default(),
        )
    }

    /// Describes all nodes, one line for each.
    pub fn describe_all(&self) -> String {
        (0..self.len()).map(|node| format!("  {}\n", self.describe(node))).collect()
    }
}

/// Describes a key and its database.
fn name((db, key): &(usize, Vec<u8>)) -> String {
    format!("{} of database {db}", String::from_utf8_lossy(key))
}

#[doc(hidden)]
pub fn fingerprint_of(engine: &Engine) -> u64 {
    let mut hasher = DefaultHasher::new();
    engine.scripts.libraries().iter().for_each(|(_, library)| library.text.hash(&mut hasher));
    engine.strong.state().into_iter().for_each(|state| state.hash(&mut hasher));
    SharedUsers::of(engine).digest().hash(&mut hasher);
    crate::features::feed::summary(engine).into_iter().for_each(|feed| feed.hash(&mut hasher));
    let fingerprint = engine.keyspace.fingerprint() ^ engine.state().fingerprint() ^ hasher.finish();
    crate::events::keys::on_fingerprint(engine, fingerprint);
    fingerprint
}

/// Describes a node's replicas.
fn replicas_of(engine: &Engine) -> String {
    let replicas = engine.replication.replicas.values().map(|replica| {
        format!("{} {} sent {} acked {}", replica.address(), replica.stage(), replica.sent(), replica.acked())
    });
    replicas.collect::<Vec<String>>().join(", ")
}

fn look_at(engine: &Engine, life: u32) -> Look {
    let replication = &engine.replication;
    let upstream = replication.upstream.as_ref();
    let is_taking = |link: &Link| matches!(link, Link::Transfer { .. });
    // DEBUG RELOAD loads beside the data, which stay at their offset, unless a module is loaded.
    let is_beside =
        engine.pause.is_for(seawall_engine::PausePurpose::Reload) && engine.hosting.loaded().is_empty();
    let is_loading = engine.persistence.loading().is_some() && !is_beside;
    let at = |is_meant: fn(Stage) -> bool| -> Vec<(Number, u64)> {
        let meant = replication.replicas.values().filter(|replica| is_meant(*replica.stage()));
        meant.filter_map(|replica| Some((number_of(&replica.address())?, replica.has_at_least()))).collect()
    };
    let beginning = at(|stage| matches!(stage, Stage::Waiting { .. } | Stage::Loading(_)));
    Look {
        life,
        stream: replication.stream.clone(),
        offset: if upstream.is_some() { replication.stream.offset() } else { engine.replication_offset() },
        backlog: replication.backlog.as_ref().map(|backlog| backlog.range()),
        upstream: upstream.map(|upstream| (number_of(&upstream.host).unwrap_or(usize::MAX), upstream.link)),
        is_settled: !is_loading
            && upstream.is_none_or(|upstream| upstream.has_position && !is_taking(&upstream.link)),
        is_in_script: engine.is_script_suspended(),
        is_refusing: upstream.is_some_and(|upstream| upstream.refused.is_some()),
        keys: engine.keyspace.len(),
        answered: Answered {
            full: engine.stats.sync_full,
            partial: engine.stats.sync_partial_ok,
            refused: engine.stats.sync_partial_err,
        },
        beginning: beginning.into_iter().map(|(replica, _)| replica).collect(),
        streaming: at(|stage| matches!(stage, Stage::Streaming(_))),
    }
}

/// Runs a node's process. It may end before it serves clients, if its disk fails.
async fn serve(sim: Simulation, weak: Weak<Vec<Member>>, number: Number, bug: Option<Bug>) {
    let all = weak.upgrade().expect("the deployment lives as long as the world");
    let member = &all[number];
    let follows = member.follows.get().filter(|primary| *primary != number);
    let follows = follows.map(|primary| format!("replicaof {} 6379\n", all[primary].host.borrow()));
    member.life.set(member.life.get() + 1);
    let mut text = format!("{}\n{}", member.config, follows.unwrap_or_default()).into_bytes();
    let path = if member.has_file { CONFIG_FILE } else { "" };
    if member.has_file {
        text = file_or(&sim, member.id, path, text);
    }
    member.stopped.replace(None);
    let Some(config) = crate::server::configure(Config::default(), &text) else { return };
    let (process, life) = (member.process.clone(), member.life.get());
    drop(all);
    let last_look =
        |engine: &Engine| Stopped { look: look_at(engine, life), fingerprint: fingerprint_of(engine) };
    let stopped = process.run_with_file(bug, config, path, last_look).await;
    if let Some(all) = weak.upgrade() {
        all[number].stopped.replace(stopped);
    }
}

/// The text of a node's configuration file. A disk without that file gets this text first.
pub(crate) fn file_or(sim: &Simulation, node: NodeId, path: &str, text: Vec<u8>) -> Vec<u8> {
    sim.read_file(node, path.as_ref()).unwrap_or_else(|_| {
        sim.write_file(node, path.as_ref(), &text).unwrap_or_else(|e| panic!("no file {path}: {e}"));
        text
    })
}

/// Adds the lines of a configuration file to a configuration.
#[doc(hidden)]
pub fn config_of(mut config: Config, text: &[u8]) -> Config {
    let loaded = config.load("a simulated node", text, &mut |_| Ok(Vec::new()));
    loaded
        .unwrap_or_else(|e| panic!("the configuration is refused: {e:?}\n{}", String::from_utf8_lossy(text)));
    config
}
