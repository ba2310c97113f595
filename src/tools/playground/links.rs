//! Connections to the nodes. They pass no relay, so no cut affects them.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::io;
use std::net::{SocketAddrV4, TcpStream};
use std::time::{Duration, Instant};

use seawall_base::protocol::client::{Value, encode};

use super::addresses::{Addresses, Port};
use super::plan::{NodeId, TIMEOUT};
use crate::connection::Connection;
use crate::replies;

/// How often a wait for a reply asks whether to go on.
const SLICE: Duration = Duration::from_millis(50);

/// Gets the time that a reply has taken so far, and says whether to wait longer.
pub type Patience<'a> = &'a mut dyn FnMut(Duration) -> bool;

struct Link {
    connection: Connection,
    socket: TcpStream,
}

impl Link {
    fn open(address: SocketAddrV4) -> io::Result<Link> {
        let socket = TcpStream::connect_timeout(&address.into(), TIMEOUT)?;
        socket.set_nodelay(true)?;
        socket.set_read_timeout(Some(SLICE))?;
        socket.set_write_timeout(Some(TIMEOUT))?;
        Ok(Link { connection: Connection::over(socket.try_clone()?), socket })
    }

    /// Servers close connections when they end, and when their role changes.
    fn is_closed(&self) -> bool {
        let peeked = self.socket.set_nonblocking(true).and_then(|()| self.socket.peek(&mut [0]));
        let is_open = peeked.map_or_else(|e| e.kind() == io::ErrorKind::WouldBlock, |count| count > 0);
        self.socket.set_nonblocking(false).is_err() || !is_open
    }

    fn receive(&mut self, patience: Patience) -> io::Result<Value> {
        use io::ErrorKind::{Interrupted, TimedOut, WouldBlock};
        let began = Instant::now();
        loop {
            match self.connection.receive() {
                Err(e) if matches!(e.kind(), WouldBlock | TimedOut | Interrupted) => {}
                received => return received,
            }
            if !patience(began.elapsed()) {
                return Err(io::Error::new(TimedOut, "no reply"));
            }
        }
    }
}

/// A connection to each node that was asked. It lasts, so MULTI, SELECT and WAIT work.
pub struct Links {
    pub addresses: Addresses,
    /// How long [`Links::ask`] waits. By default, as long as the nodes would.
    pub timeout: Duration,
    open: HashMap<(NodeId, Port), Link>,
}

impl Links {
    pub fn new(addresses: Addresses) -> Links {
        Links { addresses, timeout: TIMEOUT, open: HashMap::new() }
    }

    /// An error reply becomes an error.
    pub fn ask(&mut self, node: NodeId, words: &[&str]) -> io::Result<Value> {
        let timeout = self.timeout;
        match self.ask_at((node, Port::of(node)), words, &mut |waited| waited < timeout)? {
            Value::Error(text) => Err(io::Error::other(String::from_utf8_lossy(&text))),
            reply => Ok(reply),
        }
    }

    pub fn ask_text(&mut self, node: NodeId, words: &[&str]) -> io::Result<String> {
        self.ask(node, words).map(|reply| replies::lines(&reply).collect::<Vec<_>>().join("\n"))
    }

    pub fn ask_at<A: AsRef<[u8]>>(
        &mut self,
        to: (NodeId, Port),
        words: &[A],
        patience: Patience,
    ) -> io::Result<Value> {
        let mut request = Vec::new();
        encode(&mut request, words);
        if self.is_closed(to) {
            self.close(to);
        }
        self.link(to)?.connection.send(&request).inspect_err(|_| self.close(to))?;
        self.receive(to, patience)
    }

    /// After an error the connection is closed, since a late reply would be taken for that of the next request.
    pub fn receive(&mut self, to: (NodeId, Port), patience: Patience) -> io::Result<Value> {
        self.link(to)?.receive(patience).inspect_err(|_| self.close(to))
    }

    /// Whether the other end has closed a connection. The next request would open another without an error.
    pub fn is_closed(&self, to: (NodeId, Port)) -> bool {
        self.open.get(&to).is_some_and(Link::is_closed)
    }

    pub fn close(&mut self, to: (NodeId, Port)) {
        self.open.remove(&to);
    }

    fn link(&mut self, to: (NodeId, Port)) -> io::Result<&mut Link> {
        Ok(match self.open.entry(to) {
            Entry::Occupied(link) => link.into_mut(),
            Entry::Vacant(free) => free.insert(Link::open(self.addresses.private(to.0, to.1))?),
        })
    }

    /// Sends a request again if its reply is MOVED or ASK. Returns the redirect, and the new reply.
    pub fn follow<A: AsRef<[u8]>>(
        &mut self,
        reply: &Value,
        words: &[A],
        patience: Patience,
    ) -> Option<(Redirect, io::Result<Value>)> {
        let redirect = Redirect::of(reply, self.addresses)?;
        let asking = if redirect.is_ask { self.ask(redirect.to, &["ASKING"]).map(drop) } else { Ok(()) };
        Some((redirect, asking.and_then(|()| self.ask_at((redirect.to, Port::Client), words, patience))))
    }
}

#[derive(Clone, Copy)]
pub struct Redirect {
    pub slot: u16,
    pub to: NodeId,
    is_ask: bool,
}

impl Redirect {
    fn of(reply: &Value, addresses: Addresses) -> Option<Redirect> {
        let words: Vec<&str> = str::from_utf8(reply.as_error()?).ok()?.split(' ').collect();
        let [code @ ("MOVED" | "ASK"), slot, address] = words[..] else { return None };
        Some(Redirect { slot: slot.parse().ok()?, to: addresses.node_at(address)?, is_ask: code == "ASK" })
    }
}

/// An error without the system's number for it.
pub fn reason(error: &io::Error) -> String {
    let text = error.to_string();
    text.split(" (os error").next().unwrap_or_default().to_owned()
}
