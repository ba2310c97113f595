//! The relay of the connections that one node opens, for nodes that share 127.0.0.1.
//!
//! There the address of a connection does not show which node has opened it, but the relay that it uses does. The other end
//! of the protocol is `runtime/tokio/relayed.rs`, so only Seawall's portable path can use these relays.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::Arc;
use std::thread;

use super::addresses::Addresses;
use super::network::{Ends, Network, RETRY, in_background};
use super::plan::NodeId;

/// The variable of the environment that tells a node the port of its relay.
pub const PORT_VARIABLE: &str = "SEAWALL_PLAYGROUND_RELAY_PORT";

#[derive(Clone)]
struct Outgoing {
    node: NodeId,
    addresses: Addresses,
    network: Arc<Network>,
}

/// Opens the relay of a node, and returns its port. It serves until the playground ends.
pub fn open(node: NodeId, addresses: Addresses, network: Arc<Network>) -> io::Result<u16> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let (port, relay) = (listener.local_addr()?.port(), Outgoing { node, addresses, network });
    in_background(move || relay.accept(&listener)).map(|()| port)
}

impl Outgoing {
    fn accept(&self, listener: &TcpListener) {
        for client in listener.incoming() {
            let relay = self.clone();
            // Without files or threads to spare, the node finds its connection refused.
            if client.and_then(|client| in_background(move || drop(relay.serve(client)))).is_err() {
                thread::sleep(RETRY);
            }
        }
    }

    /// The node sends nothing after the port until it has the answer, so across a cut its attempt times out.
    fn serve(&self, mut client: TcpStream) -> io::Result<()> {
        let mut port = [0; 2];
        client.read_exact(&mut port)?;
        let port = u16::from_be_bytes(port);
        let ends = Ends { client: Some(self.node), server: self.addresses.node_with_port(port) };
        self.network.read_while_cut(&client, ends)?;
        let server = TcpStream::connect((Ipv4Addr::LOCALHOST, port))?;
        client.write_all(&[0])?;
        self.network.join(client, server, ends)
    }
}
