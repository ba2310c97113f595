//! The typed fields, one for each parameter that the server acts on.
//!
//! `Settings::default()` holds zeros and empty texts, not the defaults of redis.conf. Those stand in the rows
//! and are filled in by `Config::default()`.
use super::audit::AuditSettings;
use super::cluster::ClusterSettings;
use super::defrag::DefragSettings;
use super::feed::FeedSettings;
use super::group::GroupSettings;
use super::modules::ModuleSettings;
use super::observation::{HttpSettings, TraceSettings};
use super::proxy_settings::ProxySettings;
use super::region_settings::RegionSettings;
use super::tls::TlsSettings;
use super::value_compression::ValueCompressionSettings;
use super::values::{
    AppendFsync, ChannelsDefault, DisklessLoad, FileMode, KeyspaceEvents, LogLevel, MaxmemoryPolicy,
    MemoryShare, OomScoreAdj, OomScoreAdjValues, OutputLimits, Percentiles, Permission, RdbCompatibility,
    SavePoints, Secret, Supervised,
};

/// Parameters that the server acts on. Fields have the names of redis.conf, with the unit at the end.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Settings {
    /// Addresses to listen on. `*` and `::*` mean all; with a leading `-` an address may be missing on this
    /// machine.
    pub bind: Vec<String>,
    /// TCP port; 0 disables TCP.
    pub port: u16,
    /// Path of the Unix socket; empty for none.
    pub unixsocket: String,
    /// Permission bits of the Unix socket.
    pub unixsocket_mode: FileMode,
    /// While no password is set, refuses clients that connect from other machines.
    pub protected_mode: bool,
    /// Maximum number of connected clients.
    pub maxclients: u32,
    /// After this idle time a client is disconnected; 0 disables it.
    pub timeout_seconds: u32,
    /// Interval of TCP keep-alive probes; 0 sends none.
    pub tcp_keepalive_seconds: u32,
    /// Length of the queue of connections that wait to be accepted.
    pub tcp_backlog: u32,
    /// Number of databases.
    pub databases: u32,
    /// Verbosity of the log.
    pub loglevel: LogLevel,
    /// Log file; empty for standard output.
    pub logfile: String,
    /// Runs as a daemon.
    pub daemonize: bool,
    /// File that holds the process id.
    pub pidfile: String,
    /// Working directory. Empty until the node sets it, because the rows cannot know where the server starts.
    pub dir: String,
    /// How often periodic work runs in a second, 1 to 500.
    pub hz: u32,
    /// Kept, but without effect: in Redis, periodic work runs more often while many clients are connected.
    pub dynamic_hz: bool,
    /// Unread output after which clients are disconnected.
    pub client_output_buffer_limits: OutputLimits,
    /// Limit on one client's input that is not parsed yet, in bytes.
    pub client_query_buffer_limit_bytes: u64,
    /// Limit on one argument of a request, in bytes.
    pub proto_max_bulk_len_bytes: u64,
    /// Memory limit for data; 0 is no limit.
    pub maxmemory_bytes: u64,
    /// What to evict when `maxmemory` is exceeded.
    pub maxmemory_policy: MaxmemoryPolicy,
    /// Keys sampled for each eviction.
    pub maxmemory_samples: u32,
    /// Kept, but without effect: in Redis, it decides how much time eviction may take before a request is
    /// served.
    pub maxmemory_eviction_tenacity: u32,
    /// The higher, the more hits the logarithmic counter of the LFU policies needs to rise.
    pub lfu_log_factor: u32,
    /// Minutes without access after which the LFU counter falls by one; 0 disables it.
    pub lfu_decay_minutes: u32,
    /// How much work active expiry may do, 1 to 10.
    pub active_expire_effort: u32,
    /// The parameters of active defragmentation.
    #[doc(hidden)]
    pub defrag: DefragSettings,
    /// The parameters of compressed values.
    #[doc(hidden)]
    pub value_compression: ValueCompressionSettings,
    /// Whether evicted keys are replicated as UNLINK instead of DEL. Values are freed in slices in any case.
    pub lazyfree_lazy_eviction: bool,
    /// Whether expired keys are replicated as UNLINK instead of DEL. Values are freed in slices in any case.
    pub lazyfree_lazy_expire: bool,
    /// Whether keys that RESTORE deletes are replicated as UNLINK instead of DEL.
    pub lazyfree_lazy_server_del: bool,
    /// Kept, but without effect: in Redis, DEL acts as UNLINK. Here both free large values in slices.
    pub lazyfree_lazy_user_del: bool,
    /// FLUSHDB and FLUSHALL are asynchronous unless told otherwise.
    pub lazyfree_lazy_user_flush: bool,
    /// When to save an RDB file automatically.
    pub save: SavePoints,
    /// The RDB file's name, in the working directory.
    pub dbfilename: String,
    /// Writes a checksum at the end of RDB files, and verifies it on loading.
    pub rdbchecksum: bool,
    /// Syncs an RDB file while it is being written, so that little is left to sync at its end.
    pub rdb_save_incremental_fsync: bool,
    /// Refuses writes while the last save has failed and automatic saves are configured.
    pub stop_writes_on_bgsave_error: bool,
    /// Compresses long strings in RDB files and in the output of DUMP.
    pub rdbcompression: bool,
    /// The permissions of new files with data. With 0 the server chooses.
    #[doc(hidden)]
    pub data_file_mode: FileMode,
    /// The oldest server that must be able to read RDB files, the base of the AOF, and the output of DUMP.
    pub rdb_compatibility: RdbCompatibility,
    /// Whether an AOF is kept.
    pub appendonly: bool,
    /// When the AOF is synced to disk.
    pub appendfsync: AppendFsync,
    /// The directory of the AOF, below the working directory.
    pub appenddirname: String,
    /// Prefix of the AOF's file names.
    pub appendfilename: String,
    /// On loading, cuts off an incomplete end of the AOF. Otherwise the server does not start with such a
    /// file.
    pub aof_load_truncated: bool,
    /// On loading, skips commands of the AOF that cannot be applied. Otherwise the server does not start.
    pub aof_skip_failing_commands: bool,
    /// Propagates the expiry times and the keys that a loaded module has not replicated.
    #[doc(hidden)]
    pub propagate_module_keys: bool,
    /// Writes the base of the AOF in RDB format instead of as commands.
    pub aof_use_rdb_preamble: bool,
    /// Writes timestamps into the AOF.
    pub aof_timestamp_enabled: bool,
    /// How long files of the AOF are kept after a rewrite has replaced them. Any time turns timestamps on.
    pub aof_history_seconds: u32,
    /// The directory of BACKUP, below the working directory.
    pub backupdirname: String,
    /// The time after which a sealed backup is removed; 0 keeps it until BACKUP CLEANUP.
    pub backup_sealed_ttl_seconds: i64,
    /// What is loaded at the start instead of the node's own files: `aof:PATH`, `rdb:PATH`, or empty.
    pub preload_file: String,
    /// Writes checksums into the AOF.
    pub aof_checksum: bool,
    /// Keeps files of the AOF that are no longer needed.
    pub aof_disable_auto_gc: bool,
    /// Syncs the base of the AOF while it is being written, so that little is left to sync at its end.
    pub aof_rewrite_incremental_fsync: bool,
    /// Does not sync the AOF while it is being rewritten.
    pub no_appendfsync_on_rewrite: bool,
    /// An AOF smaller than this is not rewritten automatically.
    pub auto_aof_rewrite_min_size_bytes: u64,
    /// Growth since the last rewrite, in percent, that triggers a rewrite; 0 disables automatic rewrites.
    pub auto_aof_rewrite_percentage: u64,
    /// Which clients may use DEBUG.
    pub enable_debug_command: Permission,
    /// On loading, drops the auxiliary data of modules that are no longer loaded.
    #[doc(hidden)]
    pub rdb_skip_module_data: bool,
    /// Who may load modules.
    #[doc(hidden)]
    pub enable_module_command: Permission,
    /// Which clients may set protected parameters.
    pub enable_protected_configs: Permission,
    /// Whether to set Linux's `oom_score_adj`, which decides which process ends first when memory runs out.
    pub oom_score_adj: OomScoreAdj,
    /// The values for `oom_score_adj`.
    pub oom_score_adj_values: OomScoreAdjValues,
    /// The local address from which the node connects to its primary, if this machine has it; empty for any.
    pub bind_source_addr: String,
    /// Which supervisor is notified when the server is ready.
    pub supervised: Supervised,
    /// The process title that `ps` shows, with `{variables}`.
    pub proc_title_template: String,
    /// Pause of a save after each key, in microseconds. If it is negative, the number of keys between pauses
    /// of one microsecond.
    pub rdb_key_save_delay_us: i32,
    /// Pause of loading an RDB file after each key. Units as for `rdb-key-save-delay`.
    pub key_load_delay_us: i32,
    /// Whether the log begins with a banner. Some test harnesses read the process ID from it.
    pub always_show_logo: bool,
    /// Whether to change the process title that `ps` shows.
    pub set_proc_title: bool,
    /// The file with the `user` lines, for ACL LOAD and ACL SAVE; empty for none.
    pub aclfile: String,
    /// The channels that a new user may use.
    pub acl_pubsub_default: ChannelsDefault,
    /// Maximum number of entries in ACL LOG.
    pub acllog_max_len: u64,
    /// Users that ACL SETUSER makes are part of the data.
    pub acl_shared: bool,
    #[doc(hidden)]
    pub region: RegionSettings,
    #[doc(hidden)]
    pub feed: FeedSettings,
    #[doc(hidden)]
    pub proxy: ProxySettings,
    /// The audit log.
    pub audit: AuditSettings,
    /// A client that has not authenticated after this time is closed; 0 for no limit.
    pub auth_timeout_seconds: u32,
    /// How long the error for a connection's first wrong password waits.
    pub auth_failure_delay_ms: u64,
    /// The limit on threads that serve clients, including the engine's. Unless it is given, the cores
    /// decide.
    pub io_threads: usize,
    /// All of them are used, whatever the load and the number of cores. For tests.
    pub io_threads_always_active: bool,
    /// The parameters of TLS.
    pub tls: TlsSettings,
    /// Password of the default user; empty for none.
    pub requirepass: Secret,
    /// How long a shutdown waits for replicas to catch up.
    pub shutdown_timeout_seconds: u32,
    /// Requests that take longer enter the slow log. 0 logs all, -1 none.
    pub slowlog_log_slower_than_us: i64,
    /// After a script has run this long, other clients get `-BUSY`.
    pub busy_reply_threshold_ms: u64,
    /// A trigger is stopped after this many instructions.
    pub trigger_max_instructions: u64,
    /// Maximum number of entries in the slow log.
    pub slowlog_max_len: u64,
    /// Maximum number of arguments in an entry of the slow log.
    pub slowlog_entry_max_argc: usize,
    /// Maximum length of an argument in an entry of the slow log.
    pub slowlog_entry_max_string_bytes: usize,
    /// Requests larger than this enter the log of large requests; -1 logs none.
    pub commandlog_request_larger_than_bytes: i64,
    /// Maximum number of entries in the log of large requests.
    pub commandlog_large_request_max_len: u64,
    /// Requests with replies larger than this enter the log of large replies; -1 logs none.
    pub commandlog_reply_larger_than_bytes: i64,
    /// Maximum number of entries in the log of large replies.
    pub commandlog_large_reply_max_len: u64,
    /// Events that take at least this long are recorded for LATENCY; 0 records none.
    pub latency_monitor_threshold_ms: u64,
    /// Keeps a histogram of latencies for each command.
    pub latency_tracking: bool,
    /// The percentiles of these latencies that INFO shows.
    pub latency_tracking_info_percentiles: Percentiles,
    /// Which keyspace events are published.
    pub notify_keyspace_events: KeyspaceEvents,
    #[doc(hidden)]
    pub bitmap_default_roaring: bool,
    /// Limit on the keys that client-side caching tracks; 0 is no limit.
    pub tracking_table_max_keys: u64,
    /// Limit on the memory of all clients together; 0 is no limit.
    pub maxmemory_clients: MemoryShare,
    /// Limit on replies and intermediate results; 0 derives it from `maxmemory` and the machine.
    pub request_max_memory_bytes: u64,
    /// Limit on the work of a long read, and on a wait for memory; 0 is no limit.
    pub request_max_time_ms: u64,
    /// Maximum number of fields of a hash that is stored as a listpack.
    pub hash_max_listpack_entries: u64,
    /// Maximum length of a field or value in a hash that is stored as a listpack.
    pub hash_max_listpack_value_bytes: u64,
    /// Maximum size of a HyperLogLog in the sparse encoding.
    pub hll_sparse_max_bytes: u64,
    /// Size of a list's nodes. Positive: number of elements. Negative: one of five sizes, from -1 (4 KiB) to
    /// -5 (64 KiB).
    pub list_max_listpack_size: i64,
    /// Number of nodes at each end of a list that are not compressed; 0 compresses none.
    pub list_compress_depth: u32,
    /// Maximum number of members of a set that is stored as an intset.
    pub set_max_intset_entries: u64,
    /// Maximum number of members of a set that is stored as a listpack.
    pub set_max_listpack_entries: u64,
    /// Maximum length of a member in a set that is stored as a listpack.
    pub set_max_listpack_value_bytes: u64,
    /// Maximum number of members of a sorted set that is stored as a listpack.
    pub zset_max_listpack_entries: u64,
    /// Maximum length of a member in a sorted set that is stored as a listpack.
    pub zset_max_listpack_value_bytes: u64,
    /// `stream-idmp-duration`: how long streams remember idempotent IDs.
    pub stream_idmp_duration_s: u64,
    /// `stream-idmp-maxsize`: how many idempotent IDs a stream remembers for each producer.
    pub stream_idmp_max_ids: u64,
    /// Maximum size of a stream's node; 0 is no limit.
    pub stream_node_max_bytes: u64,
    /// Maximum number of entries in a stream's node; 0 is no limit.
    pub stream_node_max_entries: u64,
    /// This node's primary as `host port`; empty if it is a primary itself.
    pub replicaof: String,
    /// The password for the primary; empty for none.
    pub masterauth: Secret,
    /// The user name for the primary; empty for the default user.
    pub masteruser: String,
    /// A replica counts for `min-replicas-to-write` only if its lag is at most this.
    pub min_replicas_max_lag_seconds: u32,
    /// Writes are refused while fewer replicas than this are connected and have little lag; 0 disables it.
    pub min_replicas_to_write: u32,
    /// Size of the replication backlog.
    pub repl_backlog_size_bytes: u64,
    /// Time after the last replica has disconnected until the backlog is freed; 0 keeps it.
    pub repl_backlog_ttl_seconds: u64,
    /// Leaves TCP_NODELAY off on connections to replicas: fewer packets, but more delay.
    pub repl_disable_tcp_nodelay: bool,
    /// How a replica loads its primary's snapshot.
    pub repl_diskless_load: DisklessLoad,
    /// Sends snapshots to replicas without writing a file first.
    pub repl_diskless_sync: bool,
    /// How long a snapshot that is sent without a file waits for more replicas.
    pub repl_diskless_sync_delay_seconds: u32,
    /// With this many replicas waiting, a snapshot that is sent without a file starts at once; 0 always waits
    /// for the delay.
    pub repl_diskless_sync_max_replicas: u32,
    /// Interval at which the primary pings its replicas.
    pub repl_ping_replica_period_seconds: u32,
    /// A replication link that is silent for this long is closed.
    pub repl_timeout_seconds: u32,
    /// The address that this node announces to its primary; empty for that of the connection.
    pub replica_announce_ip: String,
    /// The port that this node announces to its primary; 0 for `port`.
    pub replica_announce_port: u16,
    /// Whether Sentinel reports this replica to clients.
    pub replica_announced: bool,
    /// A replica does not evict keys: its primary does.
    pub replica_ignore_maxmemory: bool,
    /// Kept, but without effect: data that a snapshot from the primary replaces is always freed in slices.
    pub replica_lazy_flush: bool,
    /// Sentinel promotes the replica with the lowest priority; 0 is never promoted.
    pub replica_priority: u32,
    /// Refuses writes of clients on a replica.
    pub replica_read_only: bool,
    /// Whether a replica answers requests while its link to the primary is down.
    pub replica_serve_stale_data: bool,
    /// Lets a replica with data accept a snapshot from an empty primary with another replication ID. Not in
    /// Redis; see P15 in `docs/promises.md`.
    pub replica_accept_empty_primary: bool,
    /// Whether writers slow down for a replica that nears its output limit. Not in Redis.
    #[doc(hidden)]
    pub replica_slows_writers: bool,
    /// Whether a primary that was stalled asks its replicas before it takes writes. Not in Redis.
    #[doc(hidden)]
    pub repl_ask_after_stall: bool,
    /// Whether a primary of a cluster serves without the confirmation of a majority. Not in Redis.
    #[doc(hidden)]
    pub cluster_no_lease: bool,
    /// The parameters of Cluster.
    pub cluster: ClusterSettings,
    /// The parameters of strong mode.
    pub group: GroupSettings,
    /// The version that HELLO and INFO report.
    pub redis_version: String,
    /// The parameters of the HTTP listener.
    pub http: HttpSettings,
    /// The parameters of traces.
    pub trace: TraceSettings,
    /// The parameters of JSON, sketches and time series.
    pub modules: ModuleSettings,
    /// The log shows no keys, values or names of clients.
    pub hide_user_data_from_log: bool,
}
