//! Passes bytes between the two ends of a connection, unless a cut lies between them.
//!
//! A cut holds bytes back, and also the end of a connection, as a network that drops packets does. They arrive
//! when the cut is healed.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use super::plan::NodeId;

const CHUNK_BYTES: usize = 16 * 1024;
const STACK_BYTES: usize = 256 * 1024;
/// The pause before a relay accepts or connects again.
pub const RETRY: Duration = Duration::from_millis(10);

/// The side of each node. Nodes reach those on their side. Clients have no side, and reach all.
pub type Sides = BTreeMap<NodeId, u32>;

/// The ends of a connection. `None` stands for a program that is no node.
#[derive(Clone, Copy)]
pub struct Ends {
    pub client: Option<NodeId>,
    pub server: Option<NodeId>,
}

impl Ends {
    fn are_cut(self, sides: &Sides) -> bool {
        let side = |end: Option<NodeId>| sides.get(&end?);
        matches!((side(self.client), side(self.server)), (Some(one), Some(other)) if one != other)
    }
}

#[derive(Default)]
pub struct Network {
    sides: Mutex<Sides>,
    changed: Condvar,
}

impl Network {
    pub fn set(&self, sides: Sides) {
        *self.sides.lock().unwrap_or_else(PoisonError::into_inner) = sides;
        self.changed.notify_all();
    }

    fn is_cut(&self, ends: Ends) -> bool {
        ends.are_cut(&self.sides.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn wait_until_whole(&self, ends: Ends) {
        let sides = self.sides.lock().unwrap_or_else(PoisonError::into_inner);
        drop(self.changed.wait_while(sides, |sides| ends.are_cut(sides)));
    }

    /// What a client sends on a connection that it has opened during a cut. In a real network that connection would
    /// not exist yet, so nothing may arrive if the client gives up first.
    pub fn read_while_cut(&self, mut client: &TcpStream, ends: Ends) -> io::Result<Vec<u8>> {
        let (mut early, mut chunk) = (Vec::new(), [0; 1024]);
        client.set_read_timeout(Some(RETRY * 5))?;
        while self.is_cut(ends) && early.len() < CHUNK_BYTES {
            match client.read(&mut chunk) {
                Ok(0) => return Err(io::ErrorKind::ConnectionAborted.into()),
                Ok(count) => early.extend_from_slice(&chunk[..count]),
                Err(e) if matches!(e.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted) => {}
                Err(e) => return Err(e),
            }
        }
        self.wait_until_whole(ends);
        client.set_read_timeout(None).map(|()| early)
    }

    /// Copies both directions. Returns when the client's has ended.
    pub fn join(self: &Arc<Self>, client: TcpStream, server: TcpStream, ends: Ends) -> io::Result<()> {
        client.set_nodelay(true)?;
        server.set_nodelay(true)?;
        let (sockets, network) = (Arc::new((client, server)), self.clone());
        let same = sockets.clone();
        in_background(move || network.copy(&same.1, &same.0, ends))?;
        self.copy(&sockets.0, &sockets.1, ends);
        Ok(())
    }

    /// Copies one direction of a connection, up to its end.
    fn copy(&self, mut from: &TcpStream, mut to: &TcpStream, ends: Ends) {
        let mut chunk = vec![0; CHUNK_BYTES];
        loop {
            let count = match from.read(&mut chunk) {
                Err(e) if e.kind() == io::ErrorKind::Interrupted => continue,
                read => read.unwrap_or(0),
            };
            self.wait_until_whole(ends);
            if count == 0 || to.write_all(&chunk[..count]).is_err() {
                return drop(to.shutdown(Shutdown::Write));
            }
        }
    }
}

pub fn in_background(work: impl FnOnce() + Send + 'static) -> io::Result<()> {
    thread::Builder::new().stack_size(STACK_BYTES).spawn(work).map(drop)
}
