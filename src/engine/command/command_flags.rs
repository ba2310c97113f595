//! The properties of commands: flags, ACL categories and groups.
//!
//! [`Intent`] combines the flags of all commands that one request runs.

/// A property of a command.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum Flag {
    /// It may change the keyspace.
    Write,
    /// It reads keys and does not change them.
    ReadOnly,
    /// It may need more memory, so it is refused when `maxmemory` is reached.
    DenyOom,
    /// It is administrative.
    Admin,
    /// It belongs to publish/subscribe.
    PubSub,
    /// Scripts may not call it.
    NoScript,
    /// It may block its client.
    Blocking,
    /// It is allowed while data is loaded.
    Loading,
    /// It is allowed on a replica without a link to its primary.
    Stale,
    /// MONITOR does not show it.
    SkipMonitor,
    /// The slow log does not contain it.
    SkipCommandLog,
    /// A cluster node accepts it after ASKING, while it imports the hash slot.
    Asking,
    /// It takes constant or logarithmic time.
    Fast,
    /// It is allowed before authentication.
    NoAuth,
    /// The key specifications do not cover all of its keys.
    MovableKeys,
    /// It is allowed while a script has exceeded its time limit.
    AllowBusy,
    /// It is not allowed within MULTI.
    NoMulti,
    /// It has key specifications, but may be called without keys.
    NoMandatoryKeys,
    /// It is refused while a replica loads a snapshot and still serves its old data.
    NoAsyncLoading,
    /// It does not write, but may be propagated to replicas or the AOF (PUBLISH, PFCOUNT, scripts).
    MayReplicate,
    /// It runs a script or a function.
    RunsScript,
    /// It needs `enable-debug-command` or a similar parameter.
    Protected,
    /// It runs at once within a transaction instead of being queued.
    Unqueued,
    /// It runs the commands that a transaction has queued (EXEC).
    RunsQueue,
    /// RESP2 clients with subscriptions may use it.
    Subscriber,
    /// It has a payload of DUMP, which is decoded in slices if it is large.
    Restores,
    /// It sends keys to another server. In a transaction, that happens after the other commands.
    Migrates,
    /// A primary of Redis replicates it even if it fails. It has changed nothing then.
    FailsInStream,
}

impl Flag {
    /// The flags that COMMAND shows, with Redis's names, in the order in which it lists them.
    pub const SHOWN: &'static [(Flag, &'static str)] = &[
        (Flag::Write, "write"),
        (Flag::ReadOnly, "readonly"),
        (Flag::DenyOom, "denyoom"),
        (Flag::Admin, "admin"),
        (Flag::PubSub, "pubsub"),
        (Flag::NoScript, "noscript"),
        (Flag::Blocking, "blocking"),
        (Flag::Loading, "loading"),
        (Flag::Stale, "stale"),
        (Flag::SkipMonitor, "skip_monitor"),
        (Flag::SkipCommandLog, "skip_slowlog"),
        (Flag::Asking, "asking"),
        (Flag::Fast, "fast"),
        (Flag::NoAuth, "no_auth"),
        (Flag::MovableKeys, "movablekeys"),
        (Flag::AllowBusy, "allow_busy"),
        (Flag::NoMandatoryKeys, "no_mandatory_keys"),
        (Flag::NoAsyncLoading, "no_async_loading"),
        (Flag::NoMulti, "no_multi"),
    ];

    /// The flag's bit in a mask of flags.
    pub const fn bit(self) -> u32 {
        1 << self as u8
    }
}

const REPLICATES: u32 = Flag::Write.bit() | Flag::MayReplicate.bit();

/// Beside the bits of flags: the command may show or change data. The command table sets it.
pub(crate) const USES_DATA: u32 = 1 << 31;

/// The flags of all commands that a request runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Intent {
    /// The flags that at least one of the commands has.
    any: u32,
    /// The flags that all of the commands have.
    all: u32,
}

impl Default for Intent {
    /// The intent of no command at all.
    fn default() -> Intent {
        Intent { any: 0, all: u32::MAX }
    }
}

impl Intent {
    /// The intent of a command that runs no others.
    #[inline]
    pub fn of(flags: u32) -> Intent {
        Intent { any: flags, all: flags }
    }

    /// The intent of two commands together.
    #[inline]
    pub fn and(self, other: Intent) -> Intent {
        Intent { any: self.any | other.any, all: self.all & other.all }
    }

    /// Whether the request is known to change keys. It is then refused where writes are forbidden. A script
    /// without a shebang is refused only when it calls a command that writes.
    #[inline]
    pub fn writes(self) -> bool {
        self.any & Flag::Write.bit() != 0
    }

    /// Whether the request may be propagated to the AOF or the replicas. It then waits while writes are
    /// delayed.
    #[inline]
    pub fn may_replicate(self) -> bool {
        self.any & REPLICATES != 0
    }

    /// Whether the request reads keys, or may be propagated.
    #[inline]
    pub fn touches_data(self) -> bool {
        self.any & (REPLICATES | Flag::ReadOnly.bit()) != 0
    }

    /// Whether the request may show or change data, whatever its flags say.
    #[inline]
    pub(crate) fn uses_data(self) -> bool {
        self.any & USES_DATA != 0
    }

    /// Whether one of the commands has this flag.
    #[inline]
    pub fn has_any(self, flag: Flag) -> bool {
        self.any & flag.bit() != 0
    }

    /// Whether all of the commands have this flag.
    #[inline]
    pub fn has_all(self, flag: Flag) -> bool {
        self.all & flag.bit() != 0
    }
}

/// ACL categories.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs)] // the names are clear
pub enum Category {
    Keyspace,
    Read,
    Write,
    Set,
    SortedSet,
    List,
    Hash,
    String,
    Bitmap,
    HyperLogLog,
    Geo,
    Stream,
    PubSub,
    Admin,
    Fast,
    Slow,
    Blocking,
    Dangerous,
    Connection,
    Transaction,
    Scripting,
    /// The category of a module, by its name.
    Named(&'static str),
}

impl Category {
    /// All categories but those of modules, with Redis's names, in the order in which Redis lists them.
    pub const ALL: &'static [(Category, &'static str)] = &[
        (Category::Keyspace, "keyspace"),
        (Category::Read, "read"),
        (Category::Write, "write"),
        (Category::Set, "set"),
        (Category::SortedSet, "sortedset"),
        (Category::List, "list"),
        (Category::Hash, "hash"),
        (Category::String, "string"),
        (Category::Bitmap, "bitmap"),
        (Category::HyperLogLog, "hyperloglog"),
        (Category::Geo, "geo"),
        (Category::Stream, "stream"),
        (Category::PubSub, "pubsub"),
        (Category::Admin, "admin"),
        (Category::Fast, "fast"),
        (Category::Slow, "slow"),
        (Category::Blocking, "blocking"),
        (Category::Dangerous, "dangerous"),
        (Category::Connection, "connection"),
        (Category::Transaction, "transaction"),
        (Category::Scripting, "scripting"),
    ];
}

/// Groups of commands in Redis's documentation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs)] // the names are clear
pub enum Group {
    Bitmap,
    Cluster,
    Connection,
    Generic,
    Geo,
    Hash,
    HyperLogLog,
    List,
    PubSub,
    Scripting,
    Sentinel,
    Server,
    Set,
    SortedSet,
    Stream,
    String,
    Transactions,
    Module,
    /// The group of a module that Redis documents under a name of its own.
    Named(&'static str),
}

impl Group {
    /// That of the commands of loaded modules.
    #[doc(hidden)]
    pub const LOADED: Group = Group::Named("module");

    /// Redis's name of the group.
    pub fn name(self) -> &'static str {
        match self {
            Group::Bitmap => "bitmap",
            Group::Cluster => "cluster",
            Group::Connection => "connection",
            Group::Generic => "generic",
            Group::Geo => "geo",
            Group::Hash => "hash",
            Group::HyperLogLog => "hyperloglog",
            Group::List => "list",
            Group::PubSub => "pubsub",
            Group::Scripting => "scripting",
            Group::Sentinel => "sentinel",
            Group::Server => "server",
            Group::Set => "set",
            Group::SortedSet => "sorted-set",
            Group::Stream => "stream",
            Group::String => "string",
            Group::Transactions => "transactions",
            Group::Module => "module",
            Group::Named(name) => name,
        }
    }
}
