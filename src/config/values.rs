//! Types for parameters whose values are names or have several parts.
//!
//! Every type here can be read from its canonical text (the one that CONFIG GET shows) and writes the same
//! text again.
use std::fmt;

/// An enum whose variants are spelt as in redis.conf. `NAMES` lists them in Redis's order.
macro_rules! choices {
    ($(#[$about:meta])* $name:ident { $($(#[$doc:meta])* $variant:ident = $text:literal,)+ }) => {
        $(#[$about])*
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
        pub enum $name { $($(#[$doc])* $variant,)+ }

        impl $name {
            /// The spellings, in the order in which error messages list them.
            pub const NAMES: &'static [&'static str] = &[$($text),+];

            /// The spelling of this choice in redis.conf and CONFIG GET.
            pub fn name(self) -> &'static str {
                match self { $(Self::$variant => $text,)+ }
            }

            /// The choice with this exact spelling.
            pub fn from_name(name: &[u8]) -> Option<Self> {
                $(if name == $text.as_bytes() { return Some(Self::$variant); })+
                None
            }
        }
    };
}

choices! {
    /// What to evict when memory is full.
    MaxmemoryPolicy {
        /// The least recently used key among those with an expiry.
        VolatileLru = "volatile-lru",
        /// The least frequently used key among those with an expiry.
        VolatileLfu = "volatile-lfu",
        /// Any key with an expiry.
        VolatileRandom = "volatile-random",
        /// The key that would expire soonest.
        VolatileTtl = "volatile-ttl",
        /// The least recently modified key among those with an expiry.
        VolatileLrm = "volatile-lrm",
        /// The least recently used key.
        AllkeysLru = "allkeys-lru",
        /// The least frequently used key.
        AllkeysLfu = "allkeys-lfu",
        /// Any key.
        AllkeysRandom = "allkeys-random",
        /// The least recently modified key.
        AllkeysLrm = "allkeys-lrm",
        /// Nothing is evicted: writes that need memory are refused.
        #[default]
        Noeviction = "noeviction",
    }
}

impl MaxmemoryPolicy {
    /// Whether reading a key counts as a use of it.
    #[inline]
    pub fn counts_reads(self) -> bool {
        !matches!(self, Self::VolatileLrm | Self::AllkeysLrm)
    }
}

choices! {
    /// How clients are told where a node of a cluster is.
    EndpointType {
        /// By its IP address.
        #[default]
        Ip = "ip",
        /// By its `cluster-announce-hostname`.
        Hostname = "hostname",
        /// By its port alone. Clients keep the host that they use.
        Unknown = "unknown-endpoint",
    }
}

choices! {
    /// What a member of a group keeps.
    GroupRole {
        /// The log on disk, and the data in memory.
        #[default]
        Data = "data",
        /// Only the log.
        Log = "log",
    }
}

choices! {
    /// The channels that a new user may use.
    ChannelsDefault {
        /// All, as in Redis 6.
        All = "allchannels",
        /// None.
        #[default]
        None = "resetchannels",
    }
}

choices! {
    /// Whether clients with TLS need a certificate.
    ClientCertificates {
        /// They are not asked for one.
        No = "no",
        /// They need one.
        #[default]
        Yes = "yes",
        /// They need none, but one that they show must be valid.
        Optional = "optional",
    }
}

choices! {
    /// The field of a client's certificate that names its user.
    CertificateUser {
        /// The common name of the subject.
        CommonName = "CN",
        /// A URI among the subject's alternative names.
        Uri = "URI",
        /// None: clients log in with a password.
        #[default]
        Off = "off",
    }
}

choices! {
    /// Verbosity of the log. Each level includes those after it.
    LogLevel {
        /// Everything, for development.
        Debug = "debug",
        /// Many details that are rarely useful.
        Verbose = "verbose",
        /// What an operator wants to know.
        #[default]
        Notice = "notice",
        /// Only what is important or wrong.
        Warning = "warning",
        /// Nothing is logged.
        Nothing = "nothing",
    }
}

choices! {
    /// Which supervisor is notified when the server is ready.
    Supervised {
        /// Upstart: the server stops itself with SIGSTOP.
        Upstart = "upstart",
        /// systemd: through the socket that the environment names.
        Systemd = "systemd",
        /// The supervisor that the environment indicates.
        Auto = "auto",
        /// No supervisor is notified.
        #[default]
        No = "no",
    }
}

choices! {
    /// When the AOF is synced.
    AppendFsync {
        /// Before a write is answered.
        Always = "always",
        /// Every second.
        #[default]
        EverySecond = "everysec",
        /// When the operating system decides.
        No = "no",
    }
}

choices! {
    /// How a replica loads its primary's snapshot.
    DisklessLoad {
        /// The snapshot is written to a file first.
        #[default]
        Disabled = "disabled",
        /// Directly from the socket if the replica has no data; otherwise through a file.
        OnEmptyDb = "on-empty-db",
        /// Directly from the socket, into separate databases. The old data is kept meanwhile, and served if
        /// it has the same replication ID.
        SwapDb = "swapdb",
        /// Directly from the socket, after the old data was dropped.
        FlushDb = "flushdb",
        /// Valkey's name for `flushdb`.
        FlushBeforeLoad = "flush-before-load",
    }
}

choices! {
    /// The oldest server that must be able to read RDB files, the base of the AOF, and the output of DUMP.
    RdbCompatibility {
        /// Redis 7.0, and all later servers.
        #[default]
        Redis70 = "redis-7.0",
        /// Redis 7.2, and Valkey 7.2 and 8.
        Redis72 = "redis-7.2",
        /// Redis 7.4 and 8.0 to 8.4.
        Redis74 = "redis-7.4",
        /// Redis 8.6.
        Redis86 = "redis-8.6",
        /// Redis 8.8 and later.
        Redis88 = "redis-8.8",
        /// Valkey 9.
        Valkey9 = "valkey-9",
        /// Valkey 9.1 and later.
        Valkey91 = "valkey-9.1",
    }
}

impl RdbCompatibility {
    /// The newest RDB version that this server reads.
    pub fn version(self) -> u16 {
        match self {
            Self::Redis70 => 10,
            Self::Redis72 => 11,
            Self::Redis74 => 12,
            Self::Redis86 => 13,
            Self::Redis88 => 14,
            Self::Valkey9 | Self::Valkey91 => 80,
        }
    }

    /// Whether this server reads only the shortest form of the lengths in a listpack.
    pub fn needs_short_back_lengths(self) -> bool {
        matches!(self, Self::Redis88 | Self::Valkey91)
    }
}

choices! {
    /// Which clients may use something dangerous.
    Permission {
        /// No client.
        #[default]
        No = "no",
        /// Every client.
        Yes = "yes",
        /// Clients that connect from this machine.
        Local = "local",
    }
}

impl Permission {
    /// Whether a client has the permission. `local` means that it connects over loopback or a Unix socket.
    pub fn allows(self, local: bool) -> bool {
        match self {
            Self::No => false,
            Self::Yes => true,
            Self::Local => local,
        }
    }
}

choices! {
    /// How the process sets Linux's `oom_score_adj`, which decides which process ends first when memory runs
    /// out.
    OomScoreAdj {
        /// Leaves it unchanged.
        #[default]
        No = "no",
        /// Same as `relative`.
        Yes = "yes",
        /// The values are added to the score that the process was started with.
        Relative = "relative",
        /// The values are set as they are.
        Absolute = "absolute",
    }
}

/// `oom_score_adj` for a primary, a replica and a process that saves.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OomScoreAdjValues(pub [i32; 3]);

/// Text that must not appear in a log: `Debug` hides it.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Secret(pub Vec<u8>);

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0.is_empty() { "(none)" } else { "(hidden)" })
    }
}

/// Permission bits of a file, written in octal. 0 leaves them to the umask.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FileMode(pub u32);

/// How much output a client may leave unread before it is disconnected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OutputLimit {
    /// Above this many bytes the client is disconnected at once; 0 is no limit.
    pub hard_bytes: u64,
    /// Above this many bytes for `soft_seconds` the client is disconnected; 0 is no limit.
    pub soft_bytes: u64,
    /// How long `soft_bytes` may be exceeded.
    pub soft_seconds: u64,
}

/// The output limits of the three classes of clients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OutputLimits {
    /// Limit for ordinary clients, and for those that run MONITOR.
    pub normal: OutputLimit,
    /// Limit for replicas.
    pub replica: OutputLimit,
    /// Limit for clients that subscribe to a channel or a pattern.
    pub pubsub: OutputLimit,
}

/// The classes of clients that have separate output limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientClass {
    /// Ordinary clients, and those that run MONITOR.
    Normal,
    /// Connections of replicas.
    Replica,
    /// Clients that subscribe to a channel or a pattern.
    PubSub,
}

impl OutputLimits {
    /// The limit of a class.
    #[inline]
    pub fn of(&self, class: ClientClass) -> &OutputLimit {
        match class {
            ClientClass::Normal => &self.normal,
            ClientClass::Replica => &self.replica,
            ClientClass::PubSub => &self.pubsub,
        }
    }
}

/// Which keyspace events are published, and how. Each letter of [`KeyspaceEvents::LETTERS`] is a bit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KeyspaceEvents(u32);

impl KeyspaceEvents {
    /// The letters, in the order of the bits. `K` publishes to the channel of the key, `E` to that of the
    /// event. `S`, `T`, `I` and `V` publish to the channels that also name hash fields. The others are classes.
    pub const LETTERS: &'static [u8] = b"g$lshzxetdnmKEocaSTIVbp";
    /// The letter `A` means all classes except `n`, `m`, `o` and `c`.
    const ALL: u32 = ((1 << 10) - 1) | 1 << 16 | 0b11 << 21;
    const BY_KEY: u32 = 1 << 12;
    const BY_EVENT: u32 = 1 << 13;

    /// Reads letters; `None` if one is unknown.
    pub fn from_letters(letters: &[u8]) -> Option<Self> {
        let bit = |letter: &u8| match letter {
            b'A' => Some(Self::ALL),
            letter => Self::LETTERS.iter().position(|known| known == letter).map(|at| 1 << at),
        };
        letters.iter().try_fold(0, |bits, letter| Some(bits | bit(letter)?)).map(KeyspaceEvents)
    }

    /// The letters in canonical order. It is Redis's order, except that Redis omits `n`, `o` and `c` after
    /// `A`, and so loses them on CONFIG REWRITE.
    pub fn letters(self) -> Vec<u8> {
        let all = self.0 & Self::ALL == Self::ALL;
        let set = |letter: &u8| Self::from_letters(&[*letter]).is_some_and(|one| self.0 & one.0 == one.0);
        let classes =
            if all { b"A".to_vec() } else { b"g$lshzxetdabp".iter().copied().filter(set).collect() };
        classes.into_iter().chain(b"nocKEmSTIV".iter().copied().filter(set)).collect()
    }

    /// Whether nothing is published.
    #[inline]
    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Whether events of a class are published. `class` is the class's index in [`KeyspaceEvents::LETTERS`].
    #[inline]
    pub fn has(self, class: u8) -> bool {
        self.0 & 1 << class != 0 && self.0 & (Self::BY_KEY | Self::BY_EVENT) != 0
    }

    /// Whether one of [`KeyspaceEvents::LETTERS`] is set, by its index.
    #[doc(hidden)]
    #[inline]
    pub fn is_set(self, letter: u8) -> bool {
        self.0 & 1 << letter != 0
    }

    /// Whether events are published to the channel of the key.
    pub fn by_key(self) -> bool {
        self.0 & Self::BY_KEY != 0
    }

    /// Whether events are published to the channel of the event.
    pub fn by_event(self) -> bool {
        self.0 & Self::BY_EVENT != 0
    }
}

/// An amount of memory, absolute or as a share of `maxmemory`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemoryShare {
    /// A number of bytes.
    Bytes(u64),
    /// A percentage of `maxmemory`.
    Percent(u8),
}

impl Default for MemoryShare {
    fn default() -> Self {
        MemoryShare::Bytes(0)
    }
}

impl MemoryShare {
    /// The amount in bytes, if `whole` bytes are 100 percent.
    pub fn of(self, whole: u64) -> u64 {
        match self {
            MemoryShare::Bytes(bytes) => bytes,
            MemoryShare::Percent(percent) => (u128::from(whole) * u128::from(percent) / 100) as u64,
        }
    }
}

/// When to save automatically: if one of these conditions is met. Empty: never.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SavePoints(pub Vec<SavePoint>);

/// One condition for an automatic save. Both parts must hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SavePoint {
    /// Minimum time since the last save.
    pub seconds: u64,
    /// Minimum number of changes since the last save.
    pub changes: u64,
}

/// Percentiles, 0 to 100.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Percentiles(pub Vec<f64>);
