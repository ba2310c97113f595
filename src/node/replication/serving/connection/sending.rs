//! Sends replies, the snapshot and the replication stream to a replica.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf, Bytes, BytesMut};
use seawall_base::{sometimes, tuned};
use seawall_runtime::{Runtime, SentAside};
use tokio::io::AsyncWrite;
use tracing::info;

use super::{Link, name};
use crate::replication::serving::transfer::Transfer;

/// After this many bytes, other tasks run.
const BURST_BYTES: usize = 1 << 20;
/// Less of a snapshot is sent in less time than the way to another thread and back.
const ASIDE_BYTES_MIN: usize = 16 << 10;

/// Who writes the next bytes of a snapshot.
pub(super) enum Sender {
    /// Another thread, if that is worth it.
    Free,
    /// Another thread has got so many bytes.
    Aside(SentAside, usize),
    /// The socket has not taken them all. This task writes a little, and so waits for room or finds the error.
    Refused,
}

impl<R: Runtime> Link<R> {
    /// Writes what is available. Ready when everything is sent.
    pub(super) fn poll_write(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let before = self.sent_bytes();
        let written = self.poll_in_order(cx);
        if self.sent_bytes() > before {
            let mut engine = self.shared.engine.borrow_mut();
            self.outlet.borrow().count_sent(&mut engine, self.client, self.sent_bytes() - before);
            self.shared.wake_waiters(&engine);
        }
        written
    }

    fn sent_bytes(&self) -> u64 {
        self.outlet.borrow().sent_bytes
    }

    fn poll_in_order(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut left = tuned!(BURST_BYTES, 1..=2048);
        ready!(self.poll_unsent(cx))?;
        ready!(self.poll_snapshot(&mut left, cx))?;
        self.poll_stream(&mut left, cx)
    }

    fn poll_unsent(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let outlet = &mut *self.outlet.borrow_mut();
        while !outlet.unsent.is_empty() {
            let written = ready!(Pin::new(&mut outlet.wire).poll_write(cx, &outlet.unsent))?;
            outlet.unsent.advance(written);
            outlet.sent_bytes += written as u64;
        }
        outlet.unsent = BytesMut::new();
        Poll::Ready(Ok(()))
    }

    /// Sends the snapshot, if this replica is getting one. Ready when all of it is sent.
    fn poll_snapshot(&mut self, left: &mut usize, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let transfer = self.shared.syncs.borrow().of.get(&self.client).cloned();
        let Some(transfer) = transfer else { return Poll::Ready(Ok(())) };
        if transfer.borrow().offset > self.shared.engine.borrow().committed_offset() {
            sometimes!("group: snapshot for a replica waits for its commit");
            return Poll::Pending;
        }
        let (before, mut has_all) = (self.sent_bytes(), false);
        let sent = loop {
            if transfer.borrow().is_done(self.client) {
                break Poll::Ready(Ok(()));
            }
            match self.poll_piece(&mut transfer.borrow_mut(), cx) {
                Poll::Ready(Ok(Some(bytes))) if spend::<R>(left, bytes, cx) => break Poll::Pending,
                Poll::Ready(Ok(Some(_))) => {}
                Poll::Ready(Ok(None)) => {
                    has_all = true;
                    break Poll::Pending;
                }
                Poll::Ready(Err(e)) => break Poll::Ready(Err(e)),
                Poll::Pending => break Poll::Pending,
            }
        };
        self.note_loaded(self.sent_bytes() - before, has_all, &transfer.borrow());
        if let Poll::Ready(Ok(())) = sent {
            self.shared.syncs.borrow_mut().leave(self.client);
            self.buffer = Vec::new();
            let length_known = transfer.borrow().is_file();
            return Poll::Ready(self.end_snapshot(length_known));
        }
        sent
    }

    /// Writes the next bytes of a snapshot; `None` if they are not made yet.
    fn poll_piece(
        &mut self,
        transfer: &mut Transfer<R>,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<Option<usize>>> {
        if let Sender::Free = self.sender {
            self.sender = self.send_aside(transfer).unwrap_or(Sender::Free);
        }
        let (bytes, is_refused) = match &mut self.sender {
            Sender::Aside(sent, offered) => {
                ready!(sent.as_mut().poll(cx)).map(|sent| (Some(sent), sent < *offered))?
            }
            _ => (ready!(self.poll_send_here(transfer, cx))?, false),
        };
        self.sender = if is_refused { Sender::Refused } else { Sender::Free };
        if let Some(bytes) = bytes {
            transfer.took(self.client, bytes as u64);
            self.outlet.borrow_mut().sent_bytes += bytes as u64;
        }
        Poll::Ready(Ok(bytes))
    }

    /// The state of TLS stays on this thread, which also reads from the replica.
    fn send_aside(&self, transfer: &Transfer<R>) -> Option<Sender> {
        let outlet = self.outlet.borrow();
        let socket = outlet.wire.socket().ok().filter(|_| !outlet.wire.is_encrypted())?;
        let pieces = transfer.share_next(self.client);
        let bytes =
            Some(pieces.iter().map(Bytes::len).sum()).filter(|it| *it >= tuned!(ASIDE_BYTES_MIN, 1..=512))?;
        sometimes!("primary: snapshot is sent by another thread");
        Some(Sender::Aside(R::send_aside(socket, pieces), bytes))
    }

    fn poll_send_here(
        &mut self,
        transfer: &Transfer<R>,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<Option<usize>>> {
        let next = match (transfer.next(self.client, &mut self.buffer)?, &self.sender) {
            ([], _) => return Poll::Ready(Ok(None)),
            (next, Sender::Refused) => &next[..next.len().min(ASIDE_BYTES_MIN)],
            (next, _) => next,
        };
        Pin::new(&mut self.outlet.borrow_mut().wire).poll_write(cx, next).map_ok(Some)
    }

    /// Records that more of the snapshot was sent.
    fn note_loaded(&mut self, bytes: u64, has_all: bool, transfer: &Transfer<R>) {
        let mut engine = self.shared.engine.borrow_mut();
        let shown = || engine.save_figures().under_way.map_or((0, 1), |(_, shown, keys)| (shown, keys));
        let (done, all) = match transfer.length() {
            Some(length) if transfer.is_file() => (transfer.taken(self.client), length),
            // Nothing is sent while the file is being written.
            None if transfer.is_file() => (0, 1),
            _ => shown(),
        };
        if let Some(replica) = engine.replication.replicas.get_mut(&self.client) {
            replica.on_snapshot_sent(bytes, (done * 1000 / all.max(1)) as u32, has_all);
        }
        engine.look_at_replicas(R::now());
    }

    fn end_snapshot(&mut self, length_known: bool) -> io::Result<()> {
        let mut engine = self.shared.engine.borrow_mut();
        let name = name(&engine, self.client);
        let Some(replica) = engine.replication.replicas.get_mut(&self.client) else { return Ok(()) };
        replica.end_snapshot(length_known || replica.is_old, R::now());
        if replica.only_snapshot {
            info!("RDB transfer completed, rdb only replica ({name}) should be disconnected asap");
            return Err(io::ErrorKind::ConnectionAborted.into());
        }
        info!("Synchronization with replica {name} succeeded");
        sometimes!("primary: snapshot is sent");
        engine.look_at_replicas(R::now());
        Ok(())
    }

    /// Sends the replication stream, up to the end of this turn.
    fn poll_stream(&mut self, left: &mut usize, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut engine = self.shared.engine.borrow_mut();
        self.outlet.borrow_mut().send_stream(&mut engine, self.client, |wire, bytes| {
            if *left == 0 {
                return Poll::Pending;
            }
            let written = ready!(Pin::new(wire).poll_write(cx, bytes))?;
            spend::<R>(left, written, cx);
            Poll::Ready(Ok(written))
        })
    }
}

/// Subtracts written bytes from those left for this turn. Returns true if the turn is over; then the task
/// continues after other tasks.
fn spend<R: Runtime>(left: &mut usize, bytes: usize, cx: &mut Context<'_>) -> bool {
    *left = left.saturating_sub(bytes);
    if *left == 0 {
        sometimes!("primary: burst to a replica ends");
        R::come_back(cx);
    }
    *left == 0
}
