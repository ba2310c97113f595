//! Runs one request at a time, to completion.
//!
//! The engine owns the data and all else that commands may read or change: keyspace, sessions, configuration
//! and counters. It is pure: it never waits, and never touches a clock, a socket or a file. The node gives it
//! requests and the time at which they run. The engine returns replies, effects, and the clients that have
//! something to read.
//!
//! One thread runs all commands, as in Redis. So writes have one order, and in a simulated run the seed
//! decides it. Long work is done in slices, between which clients are served.
//!
//! A request takes these steps:
//!
//! - [`Engine::prepare`] looks up the command, hashes the first key and prefetches its bucket.
//! - [`Engine::run`] checks the gates, calls the handler and collects the effects.
//! - [`Engine::finish`] notes how long the request took, and serves clients that waited for its changes.
//!
//! [`Engine::prepare_all`] and [`Engine::run_all`] do that for a pipeline, with less work for each request. The node
//! calls `run_pipeline` instead, which also returns the rest of a request's result.
//!
//! A handler cannot wait. For what takes time, [`Engine::run`] returns a [`Flow`].
//!
//! The parts of the engine's state know nothing of the engine, so each can be read alone. Where such a part has
//! work for the whole engine, that stands in a file of its own beside it: `watch/mod.rs` knows who watches which
//! key, and `watch/changes.rs` has the `impl Engine` that is called when a key changes.
//!
//! Guarantees:
//!
//! - Only the engine changes the keyspace.
//! - A request runs to completion or is refused.
//! - A request's effects are recorded before its reply is handed to the node.

#[doc(hidden)]
pub mod activity;
#[doc(hidden)]
pub mod background;
mod changes;
mod clients;
pub mod command;
mod debug;
mod durability;
#[doc(hidden)]
pub mod feed;
#[doc(hidden)]
pub mod flex;
#[doc(hidden)]
pub mod host;
mod keys;
mod observability;
mod released;
mod request;
mod roles;
mod scripting;
#[doc(hidden)]
pub mod state;
#[doc(hidden)]
pub mod stored;

pub use clients::{access, client_line, pubsub, session, tracking};
#[doc(inline)]
pub use command::{key_flags, module, secrets, table};
pub use durability::{aof, backup, effects, persistence, shutdown};
#[doc(hidden)]
pub use observability::audit;
pub use observability::{big_keys, figures, hot_keys, metrics, observation, stats};
pub use request::burst;
#[doc(hidden)]
pub use roles::routes::{self, Routes};
pub use roles::{group, imports, replication, shards};
#[doc(hidden)]
pub use roles::{proxy, regions, slot_jobs, strong, transfer};
pub use scripting::lua;
#[doc(hidden)]
pub use scripting::lua::LibraryFunction;
#[doc(hidden)]
pub use scripting::script::triggers;

pub use clients::blocking::{Goal, Unblocked, WaitFigures};
#[doc(hidden)]
pub use clients::clock_jump::on_clock_moved;
pub use clients::io_threads::{IoThreadFaults, IoThreads};
pub use clients::pending::{Queued, Transaction, Watch};
#[doc(hidden)]
pub use clients::test_clock;
pub use clients::wait::{Blocked, Nothing, Wait};
pub use clients::watch::WatchFigures;
pub use command::call::{Around, Edited, LookupFlags};
pub use command::failure::Failure;
pub use command::flow::{BackupJob, Flow, Job, Reload};
pub use command::key_range::KeyRange;
pub use debug::DebugSwitches;
pub use durability::shutdown::Shutdown;
#[doc(hidden)]
pub use keys::defrag::compaction;
pub use keys::expiry::ExpiryProgress;
pub use keys::memory::{ReplicationMemory, warn_of_small_memory};
pub use keys::notify::Class;
#[doc(hidden)]
pub use keys::notify::NewerClass;
pub use observability::identity::{
    Identity, REDIS_VERSION, SEAWALL_VERSION, address_text, is_local, random_id,
};
#[allow(deprecated, reason = "programs of earlier versions use it")]
pub use released::{LaneFaults, Lanes};
pub use request::apply::Unapplied;
#[doc(hidden)]
pub use request::executed::{Count, Rest};
#[doc(hidden)]
pub use request::gaps::filling::fill_gaps_behind;
#[doc(hidden)]
pub use request::given::WantedArgument;
pub use request::laps::Laps;
pub use request::long_read::LongRead;
pub use request::lookup::Lookup;
pub use request::nested::Nested;
pub use request::pause::{Pause, PausePurpose, PauseScope};
pub use request::pipeline::Requests;
pub use request::prepared::Prepared;
pub use request::running::Source;
pub use request::transaction::Outcome;
pub use roles::migration::{Cargo, Migration, Migrations};
pub use scripting::script::{
    Existing, FLAG_NAMES, Kind, Libraries, Library, LongRun, Runnable, ScriptFigures, Scripts, Sha,
};

use std::time::Duration;

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};
use seawall_base::process::{ProcessCpu, ProcessMemory};
use seawall_base::protocol::reply::Reply;
use seawall_base::protocol::request::Request;
use seawall_base::time::{Monotonic, Now};
use seawall_config::Config;
use seawall_data::keyspace::eviction::Pool;
use seawall_data::keyspace::{Access, Hasher, Keyspace};
use seawall_ha::cluster::Cluster;
use seawall_ha::group::Directory;
use seawall_ha::replication::{ReplicationId, Upstream};
use seawall_ha::sentinel::Sentinel;

use observability::stats::{CommandLog, LatencyMonitor, Stats};

use activity::waiters::Waiters;
use clients::blocking::Queues;
use clients::pubsub::PubSub;
use clients::tracking::Tracking;
use durability::aof::AofState;
use durability::effects::Effects;
use durability::persistence::Persistence;
use keys::garbage::Garbage;
use roles::replication::Replication;

use clients::session::{Closing, Session, SessionHandle, Sessions};
use clients::watch::Watchers;
use command::table::CommandTable;

/// Runs requests. It owns the data, the sessions, the configuration and the counters.
pub struct Engine {
    /// The databases.
    pub keyspace: Keyspace,
    /// Present if values may be cold.
    #[doc(hidden)]
    pub flex: Option<Box<flex::state::Flex>>,
    /// The clients' sessions.
    pub sessions: Sessions,
    /// The users' permissions in force.
    pub accounts: access::Accounts,
    #[doc(hidden)]
    pub shared_users: access::SharedUsers,
    /// Present with `audit-log`.
    audit: Option<Box<audit::Audit>>,
    /// The parameters in force.
    pub config: Config,
    /// The counters that INFO shows.
    pub stats: Stats,
    /// The log of slow commands.
    pub slowlog: CommandLog,
    /// The log of large requests.
    pub large_requests: CommandLog,
    /// The log of large replies.
    pub large_replies: CommandLog,
    /// The events that LATENCY reports.
    pub latency: LatencyMonitor,
    /// Health, writes at risk, failovers and spans.
    pub observation: observation::Observation,
    /// What HOTKEYS tracks.
    pub hot_keys: hot_keys::HotKeys,
    /// The walks of MEMORY BIGKEYS.
    pub big_keys: big_keys::BigKeys,
    /// What requests changed, for the AOF and the replicas.
    pub effects: Effects,
    /// Facts about this process: run ID, start time, memory and the like.
    pub identity: Identity,
    /// What makes commands wait: CLIENT PAUSE, a shutdown or a failover.
    pub pause: Pause,
    /// The shutdown under way, if there is one.
    pub shutdown: shutdown::ShutdownState,
    /// The records of atomic slot migrations in a cluster with the bus.
    pub imports: imports::Imports,
    /// The atomic slot migrations that run, wait or have ended.
    #[doc(hidden)]
    pub slot_jobs: slot_jobs::SlotJobs,
    /// The rest of the state of migrations over the bus.
    #[doc(hidden)]
    pub handoff: roles::handoff::state::HandoffState,
    /// Which clients have subscribed to which channels and patterns.
    pub pubsub: PubSub,
    /// Which clients are told of which changes (CLIENT TRACKING).
    pub tracking: Tracking,
    /// The state of saving and loading.
    pub persistence: Persistence,
    /// The state of the AOF.
    pub aof: AofState,
    /// The state of BACKUP.
    pub backup: backup::Backup,
    /// The replication stream, its replicas, and this node's own primary.
    pub replication: Replication,
    /// State that is needed only while this node is a replica.
    pub following: replication::following::Following,
    /// The sentinel, if this node is one.
    pub sentinel: Option<Box<Sentinel>>,
    /// What this node knows about its cluster, if it is part of one.
    pub cluster: Option<Box<Cluster>>,
    shard: roles::cluster::Shard,
    /// Present with `region`, or after files of a region were loaded.
    regions: Option<Box<regions::state::RegionState>>,
    /// This node's part in a group, if it has the parameter `group`.
    pub group: Option<Box<group::GroupState>>,
    /// This node's part in a strong cluster.
    #[doc(hidden)]
    pub strong: strong::Strong,
    /// The proxies of its group, and its own.
    #[doc(hidden)]
    pub proxies: proxy::Proxies,
    /// What a member answers as a sentinel.
    pub directory: Option<Directory>,
    /// What was published here, for the other members of a strong cluster.
    #[doc(hidden)]
    pub messages: routes::Messages,
    /// The keys that MIGRATE is sending.
    pub migrations: Migrations,
    transfer: roles::transfer::state::Transfer,
    /// What the replies of shards take, for all queries that still wait for some.
    gathered_bytes: std::rc::Rc<std::cell::Cell<usize>>,
    /// Whether the expiry cycle runs (DEBUG SET-ACTIVE-EXPIRE).
    pub active_expire: bool,
    /// The other switches of DEBUG.
    pub debug: DebugSwitches,
    /// How far DEBUG CLOCK has moved the time.
    #[doc(hidden)]
    pub test_clock: test_clock::TestClock,
    /// The process's memory, as the node last measured it.
    pub process_memory: ProcessMemory,
    /// The process's CPU time, as the node last measured it.
    pub process_cpu: ProcessCpu,
    /// The figures of the I/O threads.
    pub io_threads: IoThreads,
    /// Changes of the data since the start (Redis's `dirty`).
    pub changes: u64,
    /// Reads the node's stopwatch. It measures requests that run inside others or for clients that
    /// waited. No decision may depend on it.
    pub stopwatch: fn() -> Monotonic,
    /// The node's source of secrets. The engine's own generator has a seed of only 64 bits.
    pub entropy: Option<fn() -> u64>,
    table: CommandTable,
    random: ChaCha8Rng,
    woken: Vec<SessionHandle>,
    /// The loaded modules.
    #[doc(hidden)]
    pub hosting: host::Hosting,
    /// The activities that wait for a blocker to end.
    #[doc(hidden)]
    pub waiters: Waiters,
    last_request: request::executed::LastRequest,
    monitors: usize,
    /// How deeply commands are nested (EXEC, scripts). Above 0 no command may block its client.
    nesting: u32,
    budget: request::budget::Budget,
    #[doc(hidden)]
    pub background: background::Background,
    garbage: Garbage,
    defrag: keys::defrag::state::Defrag,
    states: state::holder::States,
    given: request::given::Given,
    gaps: request::gaps::Gaps,
    /// Clients that wait for keys.
    waiting: Queues,
    watchers: Watchers,
    /// Scripts and functions.
    pub scripts: Scripts,
    triggers: triggers::Triggers,
    feed: feed::Feed,
    eviction: Pool,
    /// The keyspace's size in bytes when memory was last checked for a command.
    keyspace_bytes_seen: usize,
    /// `maxmemory` was exceeded at the last command, and nothing could be evicted.
    is_out_of_memory: bool,
    access: Access,
}

/// A running command: what its handler may read and change.
pub struct Call<'a> {
    /// The engine that runs the command.
    pub engine: &'a mut Engine,
    /// The client that sent the command.
    pub client: SessionHandle,
    /// The command's name and arguments.
    pub request: Request<'a>,
    /// The reply to the client.
    pub reply: Reply<'a>,
    /// The time at which the command runs. It does not change while the command runs.
    pub now: Now,
    /// The command whose handler runs.
    command: table::CommandId,
    db: usize,
    touch: bool,
    times: command::times::Times,
    /// The argument whose hash is known already, with its hash and hash slot.
    hashed: (usize, Option<(u64, u16)>),
    flow: command::flow::Stop,
    is_propagated: bool,
    has_failed: bool,
    /// The reply comes from a long read or from other shards, so the request counts only then.
    is_counted_later: bool,
    /// The large argument that the handler has taken as a value.
    argument: Option<Box<request::given::WantedArgument>>,
}

impl Engine {
    /// An empty node with these commands. `seed` determines the hash key and every random choice.
    pub fn new(config: Config, mut table: CommandTable, identity: Identity, seed: u64) -> Engine {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        for rename in &config.renames {
            table.rename(&rename.from, &rename.to);
        }
        let id = ReplicationId::from_random([random.next_u64(), random.next_u64(), random.next_u64()]);
        let hasher = Hasher::new(random.next_u64(), random.next_u64(), config.cluster.enabled);
        // Clients of a strong cluster have one database, but the log of a group from before may use all.
        let databases =
            if config.is_strong_cluster() { config.databases as usize } else { config.database_count() };
        let replication = Replication::new(id, configured_primary(&config, identity.started.mono));
        let mut engine = Engine {
            keyspace: Keyspace::new(databases, hasher),
            flex: None,
            sessions: Sessions::default(),
            accounts: access::Accounts::new(&config, &table),
            stats: Stats::new(table.rows().len()),
            slowlog: CommandLog::default(),
            large_requests: CommandLog::default(),
            large_replies: CommandLog::default(),
            last_request: Default::default(),
            latency: LatencyMonitor::default(),
            observation: observation::Observation::new(&config),
            hot_keys: hot_keys::HotKeys::default(),
            big_keys: big_keys::BigKeys::default(),
            defrag: keys::defrag::state::Defrag::default(),
            effects: Effects::default(),
            identity,
            pause: Pause::default(),
            shutdown: shutdown::ShutdownState::default(),
            imports: imports::Imports::default(),
            slot_jobs: slot_jobs::SlotJobs::default(),
            handoff: Default::default(),
            pubsub: PubSub::default(),
            tracking: Tracking::new(&mut random),
            persistence: Persistence::default(),
            aof: AofState::new(&config),
            backup: backup::Backup::default(),
            replication,
            following: replication::following::Following::default(),
            sentinel: None,
            cluster: None,
            shard: roles::cluster::Shard::default(),
            regions: None,
            group: None,
            strong: strong::Strong::default(),
            proxies: proxy::Proxies::default(),
            directory: None,
            messages: routes::Messages::default(),
            migrations: Migrations::default(),
            transfer: Default::default(),
            gathered_bytes: Default::default(),
            active_expire: true,
            debug: DebugSwitches::default(),
            test_clock: Default::default(),
            process_memory: ProcessMemory::default(),
            process_cpu: ProcessCpu::default(),
            io_threads: IoThreads::default(),
            changes: 0,
            stopwatch: Monotonic::default,
            entropy: None,
            states: state::holder::States::new(table.new_state()),
            table,
            random,
            woken: Vec::new(),
            hosting: host::Hosting::default(),
            waiters: Waiters::default(),
            monitors: 0,
            nesting: 0,
            budget: request::budget::Budget::default(),
            background: background::Background::default(),
            garbage: Garbage::default(),
            given: request::given::Given::default(),
            gaps: request::gaps::Gaps::default(),
            waiting: Queues::default(),
            watchers: Watchers::default(),
            scripts: Scripts::default(),
            triggers: triggers::Triggers::default(),
            feed: feed::Feed::new(&config.feed),
            shared_users: access::SharedUsers::default(),
            audit: None,
            eviction: Pool::default(),
            keyspace_bytes_seen: 0,
            is_out_of_memory: false,
            access: keys::eviction_policy::access(&config),
            config,
        };
        engine.resize_budget();
        if engine.config.region.is_enabled() {
            let rules = regions::handlers::install(&mut engine.table);
            regions::state::RegionState::of(&mut engine).rules = rules;
        }
        engine
    }

    /// The command table.
    pub fn table(&self) -> &CommandTable {
        &self.table
    }

    /// A random number from the engine's own generator.
    pub fn random(&mut self) -> u64 {
        self.random.next_u64()
    }

    /// A random number for a password.
    pub fn secret_random(&mut self) -> u64 {
        self.entropy.map_or_else(|| self.random(), |draw| draw())
    }

    /// Whether this client may use DEBUG (`enable-debug-command`).
    #[cold]
    fn debug_allowed(&self, session: &Session) -> bool {
        self.config.enable_debug_command.allows(is_local(&session.peer))
    }

    /// Closes a client's connection for a reason other than its own request (CLIENT KILL, a timeout). The
    /// node is woken to do it.
    pub fn close_session(&mut self, client: SessionHandle, how: Closing) {
        if how == Closing::Now {
            // From here on no command may run for this client, such as one that takes an element from a list.
            self.stop_waiting(client);
        }
        self.sessions[client].closing = Some(how);
        self.wake(client);
    }

    /// Closes a client if so much unread output exceeds its hard limit. Returns whether it does.
    #[inline]
    pub fn close_if_over_hard_limit(&mut self, client: SessionHandle, unsent: usize) -> bool {
        let hard = self.config.client_output_buffer_limits.of(self.sessions[client].class()).hard_bytes;
        let is_over = hard != 0 && unsent as u64 > hard;
        if is_over {
            self.close_over_limit(client, unsent);
        }
        is_over
    }

    /// Closes a client whose unread output exceeds its limit.
    #[cold]
    pub fn close_over_limit(&mut self, client: SessionHandle, unsent: usize) {
        self.stats.client_output_buffer_limit_disconnections += 1;
        let session = &mut self.sessions[client];
        session.outbox = Vec::new();
        tracing::warn!(
            "Client {} closed for overcoming of output buffer limits ({unsent} bytes unsent).",
            address_text(&session.peer)
        );
        self.close_session(client, Closing::Now);
    }

    /// Asks the node to look at a client: its outbox has data, it has to be closed, or it no longer has to
    /// wait.
    pub fn wake(&mut self, client: SessionHandle) {
        self.woken.push(client);
    }

    /// Lets requests try again that had to wait for the end of a pause or a long script. The oldest goes
    /// first. It may be a long script itself, so that the others have to wait again. In any other order some
    /// might wait forever.
    pub fn wake_held_back(&mut self) {
        let waiting = self.sessions.iter().filter(|(_, session)| session.waiting);
        let mut waiting: Vec<_> = waiting.map(|(client, session)| (session.place_in_line, client)).collect();
        waiting.sort_unstable_by_key(|(place, _)| *place);
        waiting.into_iter().for_each(|(_, client)| self.wake(client));
    }

    /// Ends the pause for a purpose, and lets requests try again that have waited for it.
    pub fn end_pause(&mut self, purpose: PausePurpose) {
        if self.pause.stop(purpose) {
            self.wake_held_back();
        }
    }

    /// The clients that have been woken since the last call.
    #[inline]
    pub fn take_woken(&mut self) -> Vec<SessionHandle> {
        self.broadcast_invalidations();
        std::mem::take(&mut self.woken)
    }

    /// Notes a new peak of `used_memory`, with its time.
    #[doc(hidden)]
    pub fn sample_peak_memory(&mut self, now: Now) {
        let used = self.used_memory();
        if used > self.stats.peak_memory_bytes {
            (self.stats.peak_memory_bytes, self.stats.private.peak_memory_time) = (used, now.wall.seconds());
        }
    }

    /// Samples the counters from which INFO computes rates.
    pub fn sample_rates(&mut self, now: Monotonic) {
        let stats = &mut self.stats;
        stats.operations.sample(now, stats.total_commands_processed);
        stats.input.sample(now, stats.total_net_input_bytes);
        stats.output.sample(now, stats.total_net_output_bytes);
        stats.replica_input.sample(now, self.following.received_bytes);
        stats.replica_output.sample(now, stats.total_net_repl_output_bytes);
        stats.cycles.sample(now, stats.event_loop_cycles);
        let busy = self.process_cpu.thread_system + self.process_cpu.thread_user;
        stats.busy_micros.sample(now, busy.as_micros() as u64);
    }

    /// Reports an event to LATENCY, if it took at least `latency-monitor-threshold`.
    #[inline]
    pub fn note_latency(&mut self, event: &'static str, elapsed: Duration, now: Now) {
        let threshold = self.config.latency_monitor_threshold_ms;
        if threshold != 0 && elapsed.as_millis() as u64 >= threshold {
            self.latency.add(event, now.wall.seconds(), elapsed);
        }
    }

    /// Starts a measurement for [`Engine::note_since`]. `None` if the latency monitor is off.
    pub fn measure(&self) -> Option<Monotonic> {
        (self.config.latency_monitor_threshold_ms != 0).then(|| (self.stopwatch)())
    }

    /// Reports the time since [`Engine::measure`] to LATENCY.
    pub fn note_since(&mut self, event: &'static str, begin: Option<Monotonic>, now: Now) {
        if let Some(begin) = begin {
            self.note_latency(event, (self.stopwatch)() - begin, now);
        }
    }
}

/// The primary that `replicaof` names.
fn configured_primary(config: &Config, now: Monotonic) -> Option<Upstream> {
    let (host, port) = config.replicaof.split_once(' ')?;
    Some(Upstream::new(host, port.parse().ok()?, now))
}
