//! The sockets of replicas, and the sending of the replication stream.
//!
//! A write is offered to the replicas before any reply tells of it. The kernel delivers what it has taken also
//! after the process has died, so a crash of the primary loses no acknowledged write at a replica that keeps up.
//!
//! So two tasks write to such a socket: the one that flushes the effects of a round ([`offer_stream`]), and the
//! replica's own, which sends whatever that has left. Both run on the engine's thread and take the offset from
//! the engine, so their bytes cannot mix. An I/O thread never has a replica's socket: each reply would have to
//! wait for that thread.

use std::cell::RefCell;
use std::io;
use std::rc::Rc;
use std::task::{Poll, ready};

use bytes::BytesMut;
use seawall_base::{injected, sometimes};
use seawall_engine::Engine;
use seawall_engine::session::{SessionHandle, Traffic};
use seawall_runtime::Runtime;

use super::compressing::Compressing;
use crate::shared::Shared;
use crate::wire::Wire;

/// A replica that is further behind does not keep up, and is left to its task. That bounds the work before a
/// reply. Linux's largest default for a socket's buffer is half of this.
const OFFERED_BYTES_MAX: u64 = 8 << 20;

/// The outlets of all replicas that have a task.
pub(crate) type Outlets<R> = Vec<(SessionHandle, Rc<RefCell<Outlet<R>>>)>;

/// A replica's socket. No borrow of it may be held while the engine runs a request.
pub(crate) struct Outlet<R: Runtime> {
    pub(super) wire: Wire<R::Stream>,
    /// Bytes that are sent before the snapshot and the stream: replies, and newlines.
    pub(super) unsent: BytesMut,
    /// Bytes sent since the replica connected.
    pub(super) sent_bytes: u64,
    pub(super) compressing: Option<Compressing>,
}

/// Offers the new part of the stream to the socket of each replica that keeps up, without waiting. Wakes the
/// tasks of the others, and of those whose socket has not taken it all.
pub(crate) fn offer_stream<R: Runtime>(shared: &Shared<R>, engine: &mut Engine) {
    if !std::mem::take(&mut engine.replication.has_news) {
        return;
    }
    let is_skipped = injected!("reply-before-replicas")
        || engine.io_threads.faults.forgets_relays && shared.loans.borrow().clients().next().is_some();
    for (client, outlet) in shared.outlets.borrow().iter() {
        if is_skipped || !outlet.borrow_mut().offer(engine, *client) {
            shared.wake(*client);
        }
    }
    shared.wake_waiters(engine);
}

impl<R: Runtime> Outlet<R> {
    /// Returns whether the socket has the whole stream now. The replica's task meets an error again.
    fn offer(&mut self, engine: &mut Engine, client: SessionHandle) -> bool {
        if !self.keeps_up(engine, client) {
            return false;
        }
        let before = self.sent_bytes;
        let sent = self.send_stream(engine, client, |wire, bytes| match wire.try_write(bytes) {
            Err(e) if e.kind() == io::ErrorKind::WouldBlock => Poll::Pending,
            written => Poll::Ready(written),
        });
        sometimes!("primary: reply leaves although a replica's socket is full", sent.is_pending());
        self.count_sent(engine, client, self.sent_bytes - before);
        matches!(sent, Poll::Ready(Ok(())))
    }

    /// Whether the stream is the next thing that the replica is sent, and it lacks little of it.
    fn keeps_up(&self, engine: &Engine, client: SessionHandle) -> bool {
        let (session, replication) = (&engine.sessions[client], &engine.replication);
        let is_near = |replica| replication.lag_bytes(replica) <= OFFERED_BYTES_MAX;
        self.unsent.is_empty()
            && session.outbox.is_empty()
            && session.closing.is_none()
            && replication.replicas.get(&client).is_some_and(|it| it.is_online() && is_near(it))
    }

    /// Sends the replication stream as far as it exists, is committed, and can be applied there. Ready when all of it is sent.
    pub(super) fn send_stream(
        &mut self,
        engine: &mut Engine,
        client: SessionHandle,
        mut write: impl FnMut(&mut Wire<R::Stream>, &[u8]) -> Poll<io::Result<usize>>,
    ) -> Poll<io::Result<()>> {
        debug_assert!(self.unsent.is_empty(), "the stream would overtake a reply");
        if !engine.replication.replicas.get(&client).is_some_and(|replica| replica.is_online()) {
            return Poll::Ready(Ok(()));
        }
        loop {
            let Some(sendable) = engine.sendable_offset(client) else {
                return Poll::Ready(Err(io::ErrorKind::Unsupported.into()));
            };
            let (end, before) = (sendable.min(engine.committed_offset()), self.sent_bytes);
            ready!(self.send_up_to(engine, client, end, &mut write))?;
            if sendable == u64::MAX || self.sent_bytes == before {
                return Poll::Ready(Ok(()));
            }
        }
    }

    fn send_up_to(
        &mut self,
        engine: &mut Engine,
        client: SessionHandle,
        end: u64,
        write: &mut impl FnMut(&mut Wire<R::Stream>, &[u8]) -> Poll<io::Result<usize>>,
    ) -> Poll<io::Result<()>> {
        let is_closing = engine.sessions[client].closing.is_some();
        let replication = &mut engine.replication;
        let Some(replica) = replication.replicas.get_mut(&client) else { return Poll::Ready(Ok(())) };
        let (before, offset) = (self.sent_bytes, replica.sent());
        let sent = loop {
            let next = replication.backlog.as_ref().and_then(|backlog| backlog.read(replica.sent()));
            debug_assert!(next.is_some() || is_closing, "the backlog keeps what a connected replica needs");
            let Some(next) = next else { break Poll::Ready(Err(io::ErrorKind::NotFound.into())) };
            let next = &next[..end.saturating_sub(replica.sent()).min(next.len() as u64) as usize];
            if next.is_empty() {
                break Poll::Ready(Ok(()));
            }
            match self.send_piece(next, write) {
                Poll::Ready(Ok(bytes)) => replica.on_sent(bytes as u64),
                ended => break ended.map_ok(drop),
            }
        };
        let stream_bytes = replica.sent() - offset;
        if let Some(counts) = &mut replica.compression {
            counts.compressed_bytes += self.sent_bytes - before;
            counts.uncompressed_bytes += stream_bytes;
        }
        replica.note_rest(matches!(sent, Poll::Ready(Ok(()))));
        if self.sent_bytes > before {
            engine.look_at_replicas(R::now());
        }
        sent
    }

    /// Sends a beginning of these bytes of the stream, and returns its length.
    #[inline]
    fn send_piece(
        &mut self,
        unsent: &[u8],
        write: &mut impl FnMut(&mut Wire<R::Stream>, &[u8]) -> Poll<io::Result<usize>>,
    ) -> Poll<io::Result<usize>> {
        let Outlet { wire, sent_bytes, compressing, .. } = self;
        let mut write = |bytes: &[u8]| {
            let written = ready!(write(wire, bytes))?;
            *sent_bytes += written as u64;
            Poll::Ready(Ok(written))
        };
        match compressing {
            Some(compressing) => compressing.send(unsent, write),
            None => write(unsent),
        }
    }

    /// Updates CLIENT LIST and INFO after the socket has taken `bytes`, which may be none.
    pub(super) fn count_sent(&self, engine: &mut Engine, client: SessionHandle, bytes: u64) {
        let lag = engine.replication.replicas.get(&client).map(|it| engine.replication.lag_bytes(it));
        let traffic = Traffic {
            output_bytes: self.unsent.len() + lag.unwrap_or(0) as usize,
            sent_bytes: self.sent_bytes,
            ..engine.sessions[client].traffic
        };
        engine.sessions.set_traffic(client, traffic);
        engine.stats.total_net_output_bytes += bytes;
        engine.stats.total_net_repl_output_bytes += bytes;
        engine.stats.total_writes_processed += u64::from(bytes > 0);
    }
}
