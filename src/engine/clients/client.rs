//! Small types that describe a client: its handle, its user, its role, the state of its replies and of its connection.

/// Identifies a session while its client is connected. Later sessions reuse it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Hash)]
pub struct SessionHandle(pub(crate) u32);

impl SessionHandle {
    /// A small number, unique among the sessions that exist. The node uses it as an index for its own data
    /// about clients.
    #[inline]
    pub fn index(self) -> usize {
        self.0 as usize
    }
}

/// A client's user: the index of its account in [`Engine::accounts`](crate::Engine::accounts).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum User {
    /// `default`, the user of clients that give no name.
    Default,
    /// Another user of the configuration.
    Named(u32),
    /// The primary or the AOF, to which no rule applies.
    Internal,
    /// A client that has lost its user or a subscription. It may do nothing until it is closed.
    Removed,
}

/// Whether a client is an ordinary one, a replica or the primary.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum ClientRole {
    /// An ordinary client.
    #[default]
    Ordinary,
    /// A replica, from its PSYNC on.
    Replica,
    /// This node's primary, whose replication stream is applied.
    Primary,
}

/// How a connection is closed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Closing {
    /// At once. Nothing more is sent.
    Now,
    /// After the replies so far have been sent.
    AfterReply,
}

/// The state of CLIENT REPLY.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum ReplyMode {
    /// All commands are answered.
    #[default]
    On,
    /// No command is answered.
    Off,
    /// The next command is not answered: SKIP was just given.
    SkipNext,
    /// The current command is not answered.
    Skip,
}

/// Figures of a connection, kept by the node and shown by CLIENT LIST.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Traffic {
    /// Bytes of an unfinished request.
    pub query_bytes: usize,
    /// Free bytes in the buffer of that request.
    pub query_free_bytes: usize,
    /// Bytes of replies that the socket has not taken yet.
    pub output_bytes: usize,
    /// Bytes received since connecting.
    pub received_bytes: u64,
    /// Bytes sent since connecting.
    pub sent_bytes: u64,
}
