//! A request that may run, and where it comes from.

use seawall_base::protocol::reply::Version;

use super::prepared::{CommandId, Prepared};
use crate::clients::client::SessionHandle;

/// A request that has passed the gates.
#[derive(Clone, Copy)]
pub(crate) struct Running {
    pub client: SessionHandle,
    pub id: CommandId,
    /// The first key's hash and hash slot, from [`Prepared`].
    pub key: Option<(u64, u16)>,
    /// The protocol version of the reply.
    pub version: Version,
    pub source: Source,
}

impl Running {
    #[inline]
    pub fn new(client: SessionHandle, prepared: Prepared, version: Version, source: Source) -> Running {
        // A request without a command does not pass the gates.
        let id = prepared.command.unwrap_or_default();
        Running { client, id, key: prepared.key, version, source }
    }
}

/// Where a request comes from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Source {
    /// A client, directly or in a transaction.
    Client,
    /// A script.
    Script,
    /// A blocked client, whose request runs again.
    Waiting,
}
