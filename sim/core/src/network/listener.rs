//! Listening sockets. A connection waits in the listener's queue until it is accepted. When the queue is
//! full, the kernel drops SYNs and the last acknowledgements of handshakes, as Linux does. Then connecting
//! takes longer or times out.

use std::collections::VecDeque;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::task::Waker;

use crate::coverage::Counter;
use crate::environment::{Environment, Life, NodeId};
use crate::network::connection::{End, Payload, keep, wake};
use crate::network::state::{Network, Socket};

impl Network {
    /// Opens a listening socket. For port 0 a free port is chosen. Returns the socket's number and address.
    pub fn listen(
        &mut self,
        env: &mut Environment,
        life: Life,
        address: SocketAddr,
        backlog: u32,
    ) -> io::Result<(u64, SocketAddr)> {
        let node = env.node_mut(life.node);
        if !is_own(node.ip, address.ip()) {
            return Err(io::ErrorKind::AddrNotAvailable.into());
        }
        let port = if address.port() == 0 { node.take_port() } else { address.port() };
        let address = SocketAddr::new(address.ip(), port);
        let taken = |other: &Socket| other.life.node == life.node && overlap(other.address, address);
        if self.listeners.values().any(taken) {
            return Err(io::ErrorKind::AddrInUse.into());
        }
        let (number, capacity) = (self.next_number(), backlog as usize + 1);
        let socket = Socket { life, address, capacity, queue: VecDeque::new(), waker: None };
        self.listeners.insert(number, socket);
        Ok((number, address))
    }

    /// The next connection in the queue. If there is none, keeps the waker. Fails if the socket is closed.
    pub fn poll_accept(&mut self, listener: u64, waker: &Waker) -> io::Result<Option<End>> {
        let socket = self.listeners.get_mut(&listener).ok_or(io::ErrorKind::NotConnected)?;
        let end = socket.queue.pop_front();
        if end.is_none() {
            keep(&mut socket.waker, waker);
        }
        Ok(end)
    }

    /// Closes a listening socket. The connections in its queue are reset.
    pub fn close_listener(&mut self, env: &mut Environment, listener: u64) {
        let Some(socket) = self.listeners.remove(&listener) else { return };
        for end in socket.queue {
            self.fail(env, end, io::ErrorKind::ConnectionAborted);
            self.send(env, end, Payload::Reset);
            self.close(env, end);
        }
    }

    /// Handles the last step of a handshake: the connection enters the listener's queue. Returns false if the
    /// queue is full. The client then counts as connected, and what it sends is repeated until there is
    /// space.
    pub(super) fn on_established(&mut self, env: &mut Environment, server: End) -> bool {
        let Some(state) = self.connections.get(&server.connection) else { return true };
        let (life, address) = (state.ends[server.side].life, state.ends[server.side].address);
        match self.listener_at(life.node, address) {
            None => {
                self.fail(env, server, io::ErrorKind::ConnectionAborted);
                let answered = self.refuse(env, server.peer());
                self.close(env, server);
                answered
            }
            Some((_, socket)) if socket.is_full() => {
                env.count(Counter::BacklogOverflows);
                false
            }
            Some((_, socket)) => {
                socket.queue.push_back(server);
                wake(&mut socket.waker);
                true
            }
        }
    }

    /// The listening socket that a SYN to this address reaches.
    pub(super) fn listener_at(&mut self, node: NodeId, address: SocketAddr) -> Option<(u64, &mut Socket)> {
        let reached = |socket: &Socket| socket.life.node == node && overlap(socket.address, address);
        self.listeners
            .iter_mut()
            .find(|(_, socket)| reached(socket))
            .map(|(number, socket)| (*number, socket))
    }
}

fn is_own(own: IpAddr, asked: IpAddr) -> bool {
    asked == own || own.is_ipv4() == asked.is_ipv4() && (asked.is_unspecified() || asked.is_loopback())
}

fn overlap(one: SocketAddr, other: SocketAddr) -> bool {
    let any = one.ip().is_unspecified() || other.ip().is_unspecified();
    one.port() == other.port() && one.is_ipv4() == other.is_ipv4() && (any || one.ip() == other.ip())
}
