//! Where a connection begins or ends.

use std::net::SocketAddr;
use std::path::PathBuf;

/// The address of one end of a stream.
#[derive(Clone, PartialEq, Eq, Debug, Hash)]
pub enum Address {
    /// An IP address and a TCP port.
    Ip(SocketAddr),
    /// A Unix domain socket, by the path to which the listener is bound.
    Unix(PathBuf),
}
