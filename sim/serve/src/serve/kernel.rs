//! What the kernel tells any user about the TCP sockets of other processes, as sock_diag(7) describes. Other systems
//! than Linux tell nothing.

use std::net::SocketAddrV4;
use std::time::Duration;

/// The other end of a local connection.
pub(super) struct Socket {
    pub inode: u32,
    /// The time until it may send a keepalive probe.
    pub keepalive: Option<Duration>,
}

#[cfg(target_os = "linux")]
pub(super) use linux::{FailedConnections, socket_at};

#[cfg(target_os = "linux")]
mod linux {
    use std::os::fd::{AsRawFd, OwnedFd};

    use nix::sys::socket::{self, AddressFamily, MsgFlags, NetlinkAddr, SockFlag, SockProtocol, SockType};

    use super::{Duration, Socket, SocketAddrV4};

    const BY_FAMILY: [u8; 2] = 20_u16.to_ne_bytes();
    /// The groups that hear of each destroyed TCP socket. Java reaches IPv4 addresses from IPv6 sockets.
    const DESTROYED: u32 = 0b101;
    /// The places of the fields in a message.
    const TIMER_AT: usize = 18;
    const PEER_PORT_AT: usize = 22;
    const EXPIRY_AT: usize = 68;
    const INODE_AT: usize = 84;
    const ATTRIBUTES_AT: usize = 88;
    const KEEPALIVE_TIMER: u8 = 2;
    /// The attribute with the `tcp_info`, and the place of `tcpi_bytes_acked` in it.
    const INFO: u16 = 2;
    const BYTES_ACKED_AT: usize = 124;

    fn open() -> Option<OwnedFd> {
        let protocol = SockProtocol::NetlinkSockDiag;
        socket::socket(AddressFamily::Netlink, SockType::Raw, SockFlag::SOCK_CLOEXEC, protocol).ok()
    }

    fn field<const BYTES: usize>(message: &[u8], at: usize) -> Option<[u8; BYTES]> {
        message.get(at..)?.first_chunk().copied()
    }

    /// The socket at `peer` that is connected to `local`.
    pub fn socket_at(peer: SocketAddrV4, local: SocketAddrV4) -> Option<Socket> {
        let header = [&72_u32.to_ne_bytes()[..], &BY_FAMILY, &1_u16.to_ne_bytes(), &[0; 8]].concat();
        let (tcp_in_any_state, no_cookie) = ([2, 6, 0, 0, 255, 255, 255, 255], [255; 8]);
        let ports = [peer.port().to_be_bytes(), local.port().to_be_bytes()].concat();
        let hosts = [&peer.ip().octets()[..], &[0; 12], &local.ip().octets(), &[0; 16]].concat();
        let request = [&header[..], &tcp_in_any_state, &ports, &hosts, &no_cookie].concat();
        let (kernel, mut reply) = (open()?, [0; 256]);
        socket::send(kernel.as_raw_fd(), &request, MsgFlags::empty()).ok()?;
        socket::recv(kernel.as_raw_fd(), &mut reply, MsgFlags::MSG_DONTWAIT)
            .ok()
            .filter(|_| reply[4..6] == BY_FAMILY)?;
        let expiry = Duration::from_millis(u32::from_ne_bytes(field(&reply, EXPIRY_AT)?).into());
        let keepalive = (reply[TIMER_AT] == KEEPALIVE_TIMER && !expiry.is_zero()).then_some(expiry);
        Some(Socket { inode: u32::from_ne_bytes(field(&reply, INODE_AT)?), keepalive })
    }

    /// Hears of sockets that are closed without ever having been connected.
    pub struct FailedConnections(OwnedFd);

    impl FailedConnections {
        pub fn watch() -> Option<FailedConnections> {
            let kernel = open()?;
            socket::bind(kernel.as_raw_fd(), &NetlinkAddr::new(0, DESTROYED)).ok()?;
            Some(FailedConnections(kernel))
        }

        /// The number of those for this port since the last call. The kernel forgets the port of a blocking `connect`.
        pub fn take(&self, port: u16) -> usize {
            let mut message = [0; 1024];
            let mut next = || {
                let length = socket::recv(self.0.as_raw_fd(), &mut message, MsgFlags::MSG_DONTWAIT).ok()?;
                let is_ours = field(&message[..length], PEER_PORT_AT) == Some(port.to_be_bytes());
                Some(is_ours && acknowledged_bytes(&message[..length]) == Some(0))
            };
            std::iter::from_fn(&mut next).filter(|has_failed| *has_failed).count()
        }
    }

    /// The handshake counts as one byte.
    fn acknowledged_bytes(message: &[u8]) -> Option<u64> {
        let length = |at: usize| Some(usize::from(u16::from_ne_bytes(field(message, at)?)).max(4));
        let mut attributes =
            std::iter::successors(Some(ATTRIBUTES_AT), |at| Some(at + length(*at)?.next_multiple_of(4)));
        let info = attributes.find(|at| field(message, at + 2) == Some(INFO.to_ne_bytes()))?;
        field(message, info + BYTES_ACKED_AT).map(u64::from_ne_bytes)
    }
}

#[cfg(not(target_os = "linux"))]
pub(super) fn socket_at(_peer: SocketAddrV4, _local: SocketAddrV4) -> Option<Socket> {
    None
}

#[cfg(not(target_os = "linux"))]
pub(super) struct FailedConnections;

#[cfg(not(target_os = "linux"))]
impl FailedConnections {
    pub fn watch() -> Option<FailedConnections> {
        None
    }

    pub fn take(&self, _port: u16) -> usize {
        0
    }
}
