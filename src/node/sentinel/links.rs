//! The protocol of a sentinel's links: it sends requests, and reads replies in RESP.

use std::cell::RefMut;
use std::io;
use std::rc::Rc;

use seawall_base::protocol::client::{DecodeLimits, Decoder};
use seawall_base::send_queue::SendQueue;
use seawall_ha::sentinel::ConnectionId;
use seawall_runtime::Runtime;

use super::with;
use crate::peer::WakeUps;
use crate::peer::link::{self, Destination, Ends, Protocol};
use crate::shared::Shared;

/// No reply that a sentinel expects is larger.
const LIMITS: DecodeLimits = DecodeLimits { depth_max: 8, bulk_bytes_max: 16 << 20, elements_max: 1 << 16 };

/// Starts the task of a connection.
pub(super) fn open<R: Runtime>(shared: &Rc<Shared<R>>, connection: ConnectionId, destination: Destination) {
    shared.sentinel.add(connection);
    let protocol = SentinelLink { connection, decoder: Decoder::new(LIMITS) };
    R::spawn(link::dial(shared.clone(), destination, protocol));
}

struct SentinelLink {
    connection: ConnectionId,
    decoder: Decoder,
}

impl<R: Runtime> Protocol<R> for SentinelLink {
    type Id = ConnectionId;

    fn id(&self) -> ConnectionId {
        self.connection
    }

    fn wake_ups(shared: &Shared<R>) -> &WakeUps<ConnectionId> {
        &shared.sentinel.wake_ups
    }

    fn queue<'a>(&self, shared: &'a Shared<R>) -> Option<RefMut<'a, SendQueue>> {
        shared.sentinel.queue(self.connection)
    }

    fn on_open(&mut self, shared: &Rc<Shared<R>>, Ends { local, remote }: Ends) {
        if shared.sentinel.has(self.connection) {
            with(shared, |sentinel, now| sentinel.opened(self.connection, local, remote, now));
        }
    }

    /// A server that closes a connection may have said why, and that reply has yet to be read.
    fn on_write_error(&self, _: io::Error) -> io::Result<()> {
        Ok(())
    }

    fn feed(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.decoder.feed(bytes);
        Ok(())
    }

    async fn on_input(&mut self, shared: &Rc<Shared<R>>, _: usize) -> io::Result<()> {
        while shared.sentinel.has(self.connection)
            && let Some(value) =
                self.decoder.next().map_err(|e| io::Error::new(io::ErrorKind::InvalidData, e))?
        {
            with(shared, |sentinel, now| sentinel.received(self.connection, value, now));
        }
        Ok(())
    }

    fn on_end(self, shared: &Rc<Shared<R>>, why: io::Error) {
        if shared.sentinel.has(self.connection) {
            shared.sentinel.close(self.connection);
            with(shared, |sentinel, now| sentinel.closed(self.connection, &why, now));
        }
    }
}
