//! The addresses of one playground.
//!
//! On Linux, node X has the public address 127.N.0.X, which all others know, and from which it connects. The server itself
//! listens at the private address 127.N.1.X. A relay joins the two.
//!
//! macOS has only 127.0.0.1. There each node has ports of its own, and its public and private addresses are the same.

use std::io;
use std::net::{Ipv4Addr, SocketAddrV4, TcpListener};
use std::ops::Range;

use socket2::{Domain, Socket, Type};

use super::plan::NodeId;
use crate::platform::IS_PORTABLE;

/// Not Redis's port: a server that listens at all addresses would have it at ours, too.
const CLIENT_PORTS: Range<u16> = 6400..6420;
const NETWORKS: Range<u8> = 1..255;
/// The last byte of the address at which a playground listens to show that the network is taken.
const RESERVED: u8 = 254;

/// On 127.0.0.1 a playground takes a block of ports. The blocks end where the status pages of the first one begin.
const BLOCKS: Range<u16> = 6400..9400;
const BLOCK_PORTS: u16 = 60;
/// The numbers of nodes, of sentinels and of regions each lie at the start of a hundred. Each kind gets this many ports.
const KIND_PORTS: u16 = 20;

/// The ports of a node. Each value is the distance from the port for clients.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Port {
    Client = 0,
    Http = 3000,
    Bus = 10_000,
    Sentinel = 20_000,
}

impl Port {
    const ALL: [Port; 4] = [Port::Client, Port::Http, Port::Bus, Port::Sentinel];

    /// The port on which a node takes commands.
    pub fn of(node: NodeId) -> Port {
        if node.is_sentinel() { Port::Sentinel } else { Port::Client }
    }
}

#[derive(Clone, Copy)]
pub struct Addresses {
    /// `None` if all nodes share 127.0.0.1.
    network: Option<u8>,
    /// That of each node, or the first of the block.
    client_port: u16,
}

impl Addresses {
    /// Finds addresses that nothing else uses. They are reserved while the listeners are open.
    pub fn reserve() -> Result<(Addresses, Vec<TcpListener>), String> {
        for addresses in Addresses::candidates() {
            match addresses.listen() {
                Ok(listeners) => return Ok((addresses, listeners)),
                Err(e) if e.kind() == io::ErrorKind::AddrInUse => {}
                Err(e) => return Err(format!("Cannot listen at {}: {e}", addresses.ip(NodeId(RESERVED)))),
            }
        }
        let ports = if IS_PORTABLE { BLOCKS } else { CLIENT_PORTS };
        Err(format!("The ports {} to {} are in use.", ports.start, ports.end - 1))
    }

    fn candidates() -> Vec<Addresses> {
        let block = |client_port| Addresses { network: None, client_port };
        let networks = |client_port| NETWORKS.map(move |it| Addresses { network: Some(it), client_port });
        match IS_PORTABLE {
            true => BLOCKS.step_by(BLOCK_PORTS.into()).map(block).collect(),
            false => CLIENT_PORTS.flat_map(networks).collect(),
        }
    }

    /// No node has the number 0, so the first ports of a block are free for this.
    fn listen(self) -> io::Result<Vec<TcpListener>> {
        let holder = NodeId(if self.share_one_ip() { 0 } else { RESERVED });
        let listeners = Port::ALL.into_iter().map(|port| TcpListener::bind(self.public(holder, port)));
        let listeners = listeners.collect::<io::Result<_>>()?;
        if self.share_one_ip() {
            Port::ALL.into_iter().flat_map(|port| self.block(port).skip(1)).try_for_each(check_unused)?;
        }
        Ok(listeners)
    }

    fn block(self, port: Port) -> Range<u16> {
        let first = self.client_port + port as u16;
        first..first + BLOCK_PORTS
    }

    /// Whether only their ports tell the nodes apart.
    pub fn share_one_ip(self) -> bool {
        self.network.is_none()
    }

    /// The public IP address of a node.
    pub fn ip(self, node: NodeId) -> Ipv4Addr {
        self.network.map_or(Ipv4Addr::LOCALHOST, |network| Ipv4Addr::new(127, network, 0, node.0))
    }

    fn port(self, node: NodeId, port: Port) -> u16 {
        let place = u16::from(node.0 / 100) * KIND_PORTS + u16::from(node.0 % 100);
        self.client_port + port as u16 + if self.share_one_ip() { place } else { 0 }
    }

    pub fn public(self, node: NodeId, port: Port) -> SocketAddrV4 {
        SocketAddrV4::new(self.ip(node), self.port(node, port))
    }

    pub fn private(self, node: NodeId, port: Port) -> SocketAddrV4 {
        let ip = self.network.map_or(Ipv4Addr::LOCALHOST, |network| Ipv4Addr::new(127, network, 1, node.0));
        SocketAddrV4::new(ip, self.port(node, port))
    }

    /// The node with this public address. The port may be missing if the IP address is enough, and more may follow it.
    pub fn node_at(self, address: &str) -> Option<NodeId> {
        let mut parts = address.split([':', '@']);
        let ip = parts.next()?.parse().ok()?;
        match self.share_one_ip() {
            true => self.node_with_port(parts.next()?.parse().ok()?).filter(|_| ip == Ipv4Addr::LOCALHOST),
            false => self.node_with_ip(ip),
        }
    }

    /// For nodes with IP addresses of their own.
    pub fn node_with_ip(self, ip: Ipv4Addr) -> Option<NodeId> {
        Some(NodeId(ip.octets()[3])).filter(|node| self.ip(*node) == ip)
    }

    /// For nodes that share 127.0.0.1.
    pub fn node_with_port(self, number: u16) -> Option<NodeId> {
        let block = Port::ALL.into_iter().map(|port| self.block(port)).find(|it| it.contains(&number))?;
        let place = number - block.start;
        (place > 0).then(|| NodeId((place / KIND_PORTS * 100 + place % KIND_PORTS) as u8))
    }

    /// The text with names in place of the addresses of nodes.
    pub fn with_names(self, text: &str) -> String {
        let named = |word: &str| {
            let (start, end) =
                (word.trim_start_matches('('), word.trim_end_matches(|c: char| !c.is_ascii_digit()));
            let address = end.get(word.len() - start.len()..)?;
            Some(word.replacen(address, &self.node_at(address)?.to_string(), 1))
        };
        text.split(' ').map(|word| named(word).unwrap_or_else(|| word.into())).collect::<Vec<_>>().join(" ")
    }
}

/// Fails if a program listens at the port. macOS would let a node take 127.0.0.1 away from one that listens at all addresses.
fn check_unused(port: u16) -> io::Result<()> {
    [Ipv4Addr::LOCALHOST, Ipv4Addr::UNSPECIFIED].into_iter().try_for_each(|ip| {
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
        socket.set_reuse_address(true)?;
        socket.bind(&SocketAddrV4::new(ip, port).into())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_own_addresses_get_names() {
        let addresses = Addresses { network: Some(7), client_port: 6400 };
        let text = "(127.7.0.1:6400: é) 127.7.0.12:6400, 127.7.0.101:26400. 127.8.0.1:6400 at 12:30 (";
        assert_eq!(addresses.with_names(text), "(node1: é) node12, sentinel1. 127.8.0.1:6400 at 12:30 (");
    }

    #[test]
    fn on_one_ip_address_only_own_ports_get_names() {
        let addresses = Addresses { network: None, client_port: 6460 };
        let text =
            "127.0.0.1:6472@16472 127.0.0.1:26481, 127.0.0.1:6501 127.0.0.1:6401 127.0.0.1 127.0.0.2:6461";
        assert_eq!(
            addresses.with_names(text),
            "node12 sentinel1, eu 127.0.0.1:6401 127.0.0.1 127.0.0.2:6461"
        );
    }
}
