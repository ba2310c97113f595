//! Where a node is found, and which names may stand in nodes.conf.

use std::fmt;

/// The bus port is the client port plus this, unless `cluster-port` is set.
pub const BUS_PORT_OFFSET: u16 = 10_000;
/// The size of an address in messages, including the zero that ends it.
pub(super) const HOST_BYTES: usize = 46;
const NAME_BYTES_MAX: usize = 255;

/// Where a node is found.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Address {
    /// An IP address, or a host name from `cluster-announce-ip`. Empty if it is not known.
    pub host: String,
    /// The port for clients: with TLS if `tls-cluster` is set, otherwise without.
    pub port: u16,
    /// The port for the other kind of clients; 0 if there is none.
    pub other_port: u16,
    /// The port for other nodes.
    pub bus_port: u16,
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}@{}", self.host, self.port, self.bus_port)
    }
}

/// Whether a text fits into messages and nodes.conf as the address of a node.
pub fn is_host(text: &str) -> bool {
    text.len() < HOST_BYTES && text.bytes().all(|byte| is_plain(byte) || b":%".contains(&byte))
}

/// Whether a text fits into nodes.conf as a host name or the name of a node.
pub(super) fn is_name(text: &str) -> bool {
    text.len() <= NAME_BYTES_MAX && text.bytes().all(is_plain)
}

fn is_plain(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.' | b'_' | b'/')
}
