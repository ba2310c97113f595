//! What is looked up for a request before it runs.

/// The index of a command in the table, and in the statistics of each command.
pub type CommandId = u16;

/// The result of [`Engine::prepare`](crate::Engine::prepare): the request's command and the hash of its first key.
#[derive(Clone, Copy, Debug, Default)]
pub struct Prepared {
    /// The command, if one of this name exists.
    pub command: Option<CommandId>,
    /// The first key's hash and hash slot. `None` if the command has no key at a fixed position, or the
    /// request is too short.
    pub(crate) key: Option<(u64, u16)>,
}
