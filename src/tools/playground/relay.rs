//! Passes connections from a node's public address to its private one, for nodes with IP addresses of their own.

use std::io::{self, Write};
use std::net::{IpAddr, Shutdown, SocketAddr, SocketAddrV4, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use socket2::{Domain, SockRef, Socket, Type};

use super::addresses::{Addresses, Port};
use super::network::{Ends, Network, RETRY, in_background};
use super::plan::NodeId;

/// The relay of one port of one process.
pub struct Relay {
    listener: TcpListener,
    node: NodeId,
    private: SocketAddrV4,
    addresses: Addresses,
    network: Arc<Network>,
    is_closed: AtomicBool,
}

impl Relay {
    pub fn open(
        node: NodeId,
        port: Port,
        addresses: Addresses,
        network: Arc<Network>,
    ) -> io::Result<Arc<Relay>> {
        let (public, private) = (addresses.public(node, port), addresses.private(node, port));
        let about = |e: io::Error| io::Error::new(e.kind(), format!("{public}: {e}"));
        let (listener, is_closed) = (TcpListener::bind(public).map_err(about)?, AtomicBool::new(false));
        let relay = Arc::new(Relay { listener, node, private, addresses, network, is_closed });
        let accepting = relay.clone();
        in_background(move || accepting.accept())?;
        Ok(relay)
    }

    /// From now on connections are refused, as by a machine whose server has ended.
    pub fn close(&self) {
        self.is_closed.store(true, Ordering::SeqCst);
        // On Linux this frees the port, and ends `accept`. It fails if the relay is closed already.
        let _ = SockRef::from(&self.listener).shutdown(Shutdown::Both);
    }

    fn is_open(&self) -> bool {
        !self.is_closed.load(Ordering::SeqCst)
    }

    fn accept(self: Arc<Self>) {
        while self.is_open() {
            let relay = self.clone();
            let served = self
                .listener
                .accept()
                .and_then(|(client, from)| in_background(move || drop(relay.serve(client, from.ip()))));
            // Without files or threads to spare, the client finds its connection closed.
            if served.is_err() {
                thread::sleep(RETRY);
            }
        }
    }

    fn serve(&self, client: TcpStream, from: IpAddr) -> io::Result<()> {
        let sender = if let IpAddr::V4(ip) = from { self.addresses.node_with_ip(ip) } else { None };
        let ends = Ends { client: sender, server: Some(self.node) };
        let early = self.network.read_while_cut(&client, ends)?;
        let mut server = self.connect(from)?;
        server.write_all(&early)?;
        self.network.join(client, server, ends)
    }

    /// Connects from the client's address, so that the server sees it. Waits for a server that is starting.
    fn connect(&self, from: IpAddr) -> io::Result<TcpStream> {
        while self.is_open() {
            let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
            socket.bind(&SocketAddr::new(from, 0).into())?;
            match socket.connect(&self.private.into()) {
                Err(e) if e.kind() == io::ErrorKind::ConnectionRefused => thread::sleep(RETRY),
                connected => return connected.map(|()| socket.into()),
            }
        }
        Err(io::ErrorKind::ConnectionRefused.into())
    }
}
