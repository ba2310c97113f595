//! The table of activities and their blockers. A new activity needs a row, and a new blocker a cell in each row.

/// Declares an enum with the list of its variants, and their names for INFO.
macro_rules! named {
    ($(#[$about:meta])* $kind:ident { $($(#[$doc:meta])* $variant:ident = $name:literal,)* }) => {
        $(#[$about])*
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum $kind { $($(#[$doc])* $variant,)* }

        impl $kind {
            /// All of them, in the order of their numbers.
            pub const ALL: &[$kind] = &[$($kind::$variant),*];

            /// The first that passes a test. It has no loop, so the compiler drops the tests that it can decide.
            #[inline(always)]
            pub fn find(test: impl Fn($kind) -> bool) -> Option<$kind> {
                $(if test($kind::$variant) { return Some($kind::$variant); })*
                None
            }

            /// Its name in INFO.
            pub fn name(self) -> &'static str {
                match self { $($kind::$variant => $name,)* }
            }
        }
    };
}
pub(crate) use named;

named! {
    /// A state of the node in which some activities have to wait.
    Blocker {
        /// A script is suspended. The data may hold half of its writes, and must look the same to it until it ends.
        Script = "script",
        /// Data are being loaded, so they are incomplete or about to be replaced.
        Load = "load",
        /// A snapshot is being made. There is only one at a time.
        Snapshot = "snapshot",
        /// CLIENT PAUSE, which promises that the data and the replication offset stay as they are. The pause of a
        /// failover or a shutdown takes its place, since these must be able to end.
        ClientPause = "client_pause",
        /// Writes are paused, so that a replica can reach the final offset and take over.
        Failover = "failover",
        /// Writes are paused, so that replicas and files get all data before the end.
        Shutdown = "shutdown",
        /// DEBUG RELOAD or DEBUG LOADAOF, which would undo each change.
        Reload = "reload",
        /// A shutdown has aborted a snapshot to make its own.
        AbortedSave = "aborted_save",
        /// A shutdown writes the files for the last time. They get no later change.
        LastWrite = "last_write",
        /// A shutdown has begun to close the AOF.
        ClosedAof = "closed_aof",
        /// MIGRATE has locked keys, and will delete them.
        Migration = "migration",
        /// A replica is as far behind as it may be.
        SlowReplica = "slow_replica",
        /// The disks of a group have only the room that elections need.
        FullDisks = "full_disks",
        /// A thread of a loaded module may still write for a command that has passed the gates.
        ModuleWriter = "module_writer",
        /// Such a thread of a typed module is still at work, although this node is no longer the primary.
        StrayWriter = "stray_writer",
    }
}

named! {
    /// A step of work that asks the table first.
    Activity {
        /// Begins a snapshot for the RDB file.
        Save = "save",
        /// Begins a rewrite of the AOF.
        Rewrite = "rewrite",
        /// Begins the snapshot of BACKUP.
        Backup = "backup",
        /// Begins the snapshot for a full resync of replicas.
        ReplicaSnapshot = "replica_snapshot",
        /// Begins the base of an AOF. The first one is written before the load counts as ended.
        AofBase = "aof_base",
        /// Removes old AOF files, backups, and records of slot imports. A load may still need them.
        Cleanup = "cleanup",
        /// Looks for expired keys, and deletes them. Modules' states and proxies get notes under the same conditions.
        ActiveExpiry = "active_expiry",
        /// Deletes an expired key or field that a read has found.
        LazyExpiry = "lazy_expiry",
        /// Evicts keys.
        Eviction = "eviction",
        /// Deletes keys of slots that this node does not own. MIGRATE would repeat that at the owner.
        Trimming = "trimming",
        /// Runs the commands of clients that are blocked on keys.
        Unblocking = "unblocking",
        /// Answers WAIT and WAITAOF.
        WaitReply = "wait_reply",
        /// A step of MEMORY BIGKEYS, or of active defragmentation.
        KeyWalk = "key_walk",
        /// Continues a suspended script. Its client must get no reply for writes that reach no file.
        ScriptSlice = "script_slice",
        /// Locks the keys of MIGRATE.
        MigrationStart = "migration_start",
        /// Reads or deletes a key that MIGRATE has locked.
        MigrationStep = "migration_step",
        /// A step of MIGRATE in a cluster. A handover there waits for it, so it goes on in the handover's pause.
        SlotMigration = "slot_migration",
        /// Begins DEBUG RELOAD or DEBUG LOADAOF.
        Reload = "reload",
        /// Adds a command for replicas to the replication stream.
        ReplicaMessage = "replica_message",
        /// Asks replicas for their offsets, as a routine.
        ReplicaProbe = "replica_probe",
        /// Names the final offset at which a replica takes over.
        Handover = "handover",
        /// A handover in a cluster. The successor continues the move of a slot, so no key may be at both ends.
        SlotHandover = "slot_handover",
        /// Becomes a primary or a replica. A script ends in the role in which it has begun.
        RoleChange = "role_change",
        /// Takes another replication ID: by a promotion, a partial resync or a first replica.
        NewStreamId = "new_stream_id",
        /// Connects to the primary. The files that are being loaded may allow a partial resync.
        Connecting = "connecting",
        /// Replaces the data by the primary's snapshot.
        FullResync = "full_resync",
        /// Applies the primary's replication stream.
        ApplyingStream = "applying_stream",
        /// Applies a group's log, or loads its base.
        ApplyingLog = "applying_log",
        /// Begins the snapshot of slots that move to another shard.
        Export = "export",
        /// Applies what the source of such slots has sent.
        Import = "import",
        /// Fires a timer of a loaded module, or lends its thread the lock.
        ModuleWork = "module_work",
        /// The same while a module has a writer. A handover waits for that, so it goes on in the handover's pause.
        ModuleWrite = "module_write",
        /// Lends the lock to the thread of a module's command that only reads.
        ModuleRead = "module_read",
    }
}

const WAIT: bool = true;
const RUN: bool = false;

impl Activity {
    /// For each of [`Blocker::ALL`], whether this activity waits for it.
    #[inline(always)]
    #[rustfmt::skip]
    pub(super) const fn row(self) -> [bool; Blocker::ALL.len()] {
        use Activity::*;
        match self {
            //                               snap- client fail- shut-        aborted last  closed migra- slow    full  module stray
            //                  script load  shot  pause  over  down  reload save    write AOF    tion   replica disks writer writer
            Save            => [WAIT,  WAIT, WAIT, RUN,   RUN,  RUN,  RUN,   WAIT,   RUN,  WAIT,  RUN,   RUN,    RUN,  RUN,   RUN],
            Rewrite         => [WAIT,  WAIT, WAIT, RUN,   RUN,  RUN,  RUN,   WAIT,   WAIT, RUN,   RUN,   RUN,    RUN,  RUN,   RUN],
            Backup          => [WAIT,  WAIT, WAIT, RUN,   RUN,  RUN,  RUN,   WAIT,   WAIT, RUN,   RUN,   RUN,    RUN,  RUN,   RUN],
            ReplicaSnapshot => [WAIT,  WAIT, WAIT, RUN,   RUN,  RUN,  RUN,   WAIT,   WAIT, RUN,   RUN,   RUN,    RUN,  RUN,   RUN],
            AofBase         => [WAIT,  RUN,  WAIT, RUN,   RUN,  RUN,  RUN,   WAIT,   RUN,  RUN,   RUN,   RUN,    RUN,  RUN,   RUN],
            Cleanup         => [RUN,   WAIT, RUN,  RUN,   RUN,  RUN,  RUN,   RUN,    RUN,  RUN,   RUN,   RUN,    RUN,  RUN,   RUN],
            ActiveExpiry    => [WAIT,  WAIT, RUN,  WAIT,  WAIT, WAIT, WAIT,  RUN,    RUN,  RUN,   RUN,   RUN,    WAIT, RUN,   RUN],
            LazyExpiry      => [RUN,   RUN,  RUN,  WAIT,  WAIT, WAIT, WAIT,  RUN,    RUN,  RUN,   RUN,   RUN,    WAIT, RUN,   RUN],
            Eviction        => [WAIT,  WAIT, RUN,  WAIT,  WAIT, WAIT, WAIT,  RUN,    RUN,  RUN,   RUN,   RUN,    WAIT, RUN,   RUN],
            Trimming        => [WAIT,  WAIT, RUN,  WAIT,  WAIT, WAIT, WAIT,  RUN,    RUN,  RUN,   WAIT,  RUN,    RUN,  RUN,   RUN],
            Unblocking      => [WAIT,  RUN,  RUN,  WAIT,  WAIT, WAIT, WAIT,  RUN,    RUN,  RUN,   RUN,   RUN,    RUN,  RUN,   RUN],
            WaitReply       => [WAIT,  RUN,  RUN,  RUN,   RUN,  RUN,  RUN,   RUN,    RUN,  RUN,   RUN,   RUN,    RUN,  RUN,   RUN],
            KeyWalk         => [WAIT,  RUN,  RUN,  RUN,   RUN,  RUN,  RUN,   RUN,    RUN,  RUN,   RUN,   RUN,    RUN,  RUN,   RUN],
            ScriptSlice     => [RUN,   RUN,  RUN,  RUN,   RUN,  RUN,  RUN,   RUN,    RUN,  WAIT,  RUN,   RUN,    RUN,  RUN,   RUN],
            MigrationStart  => [RUN,   RUN,  RUN,  WAIT,  WAIT, WAIT, WAIT,  RUN,    RUN,  RUN,   RUN,   RUN,    RUN,  RUN,   RUN],
            MigrationStep   => [WAIT,  RUN,  RUN,  WAIT,  WAIT, WAIT, WAIT,  RUN,    WAIT, RUN,   RUN,   RUN,    RUN,  RUN,   RUN],
            SlotMigration   => [WAIT,  RUN,  RUN,  WAIT,  RUN,  RUN,  WAIT,  RUN,    WAIT, RUN,   RUN,   RUN,    RUN,  RUN,   RUN],
            Reload          => [WAIT,  RUN,  RUN,  RUN,   RUN,  RUN,  WAIT,  RUN,    WAIT, RUN,   RUN,   RUN,    RUN,  RUN,   RUN],
            ReplicaMessage  => [WAIT,  RUN,  RUN,  RUN,   RUN,  RUN,  RUN,   RUN,    RUN,  RUN,   RUN,   RUN,    RUN,  RUN,   RUN],
            ReplicaProbe    => [WAIT,  RUN,  RUN,  WAIT,  WAIT, WAIT, WAIT,  RUN,    RUN,  RUN,   RUN,   RUN,    RUN,  RUN,   RUN],
            Handover        => [WAIT,  RUN,  RUN,  RUN,   RUN,  RUN,  RUN,   RUN,    RUN,  RUN,   RUN,   RUN,    RUN,  WAIT,  RUN],
            SlotHandover    => [WAIT,  RUN,  RUN,  RUN,   RUN,  RUN,  RUN,   RUN,    RUN,  RUN,   WAIT,  RUN,    RUN,  WAIT,  RUN],
            RoleChange      => [WAIT,  RUN,  RUN,  RUN,   RUN,  RUN,  RUN,   RUN,    RUN,  RUN,   RUN,   RUN,    RUN,  RUN,   RUN],
            NewStreamId     => [RUN,   RUN,  RUN,  RUN,   RUN,  RUN,  RUN,   RUN,    WAIT, RUN,   RUN,   RUN,    RUN,  RUN,   RUN],
            Connecting      => [RUN,   WAIT, RUN,  RUN,   RUN,  RUN,  RUN,   RUN,    RUN,  RUN,   RUN,   RUN,    RUN,  RUN,   RUN],
            FullResync      => [WAIT,  RUN,  RUN,  RUN,   RUN,  RUN,  WAIT,  RUN,    WAIT, RUN,   RUN,   RUN,    RUN,  RUN,   RUN],
            ApplyingStream  => [WAIT,  RUN,  RUN,  WAIT,  WAIT, WAIT, WAIT,  RUN,    RUN,  RUN,   RUN,   WAIT,   RUN,  RUN,   WAIT],
            ApplyingLog     => [WAIT,  RUN,  RUN,  RUN,   RUN,  RUN,  WAIT,  RUN,    RUN,  RUN,   RUN,   RUN,    RUN,  RUN,   WAIT],
            Export          => [WAIT,  WAIT, WAIT, RUN,   RUN,  WAIT, WAIT,  WAIT,   WAIT, RUN,   RUN,   RUN,    RUN,  RUN,   RUN],
            Import          => [WAIT,  WAIT, RUN,  WAIT,  WAIT, WAIT, WAIT,  RUN,    WAIT, WAIT,  RUN,   WAIT,   WAIT, RUN,   RUN],
            ModuleWork      => [WAIT,  WAIT, RUN,  WAIT,  WAIT, WAIT, WAIT,  RUN,    WAIT, WAIT,  RUN,   RUN,    WAIT, RUN,   RUN],
            ModuleWrite     => [WAIT,  WAIT, RUN,  WAIT,  RUN,  RUN,  WAIT,  RUN,    WAIT, WAIT,  RUN,   RUN,    WAIT, RUN,   RUN],
            ModuleRead      => [WAIT,  WAIT, RUN,  RUN,   RUN,  RUN,  WAIT,  RUN,    WAIT, WAIT,  RUN,   RUN,    RUN,  RUN,   RUN],
        }
    }
}
