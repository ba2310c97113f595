//! A client that waits for a key, until the engine answers it, its timeout ends, or its connection closes;
//! and one that waits for the end of a pause.
//!
//! The connection is still read, because only that shows whether it has closed: the engine must not give an
//! element of a list to a client that is gone. Requests that arrive meanwhile are kept and run afterwards.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use seawall_base::sometimes;
use seawall_engine::Unblocked;
use seawall_engine::observation::waits;
use seawall_engine::session::Closing;
use seawall_runtime::{Monotonic, Runtime};
use tokio::io::{AsyncRead, ReadBuf};

use super::Connection;
use crate::clock::now;
use crate::scratch::READ_BYTES;

/// Why a client no longer waits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Wake {
    /// It has been answered, or may continue.
    Answered,
    /// Its connection has ended or must end.
    Gone,
}

impl<R: Runtime> Connection<R> {
    /// Waits until the engine no longer blocks the client, or the connection ends.
    pub async fn stay_blocked(&mut self) -> Wake {
        let session =
            |connection: &Self| connection.shared.engine.borrow().sessions[connection.client].blocked_until();
        // DEBUG CLOCK can bring the end of the wait nearer, and DEBUG SLEEP can put the timer off.
        let mut until = session(self);
        let mut deadline = until;
        loop {
            let wake = match deadline {
                None => std::future::poll_fn(|cx| self.poll_blocked(cx)).await,
                Some(at) => tokio::select! {
                    biased;
                    wake = std::future::poll_fn(|cx| match self.poll_blocked(cx) {
                        Poll::Pending if session(self) != until => Poll::Ready(None),
                        polled => polled,
                    }) => wake,
                    () = R::sleep_until(at) => None,
                },
            };
            match wake {
                Some(wake) => {
                    self.unparsed = !self.input.is_empty();
                    return wake;
                }
                None if session(self) != until => (until, deadline) = (session(self), session(self)),
                None => deadline = self.time_out(),
            }
        }
    }

    /// Waits for the end of a pause, or until the client is woken. Earlier replies are sent meanwhile. If the client closes,
    /// the reason of the wait decides whether its requests still run. They do so up to the first that may block.
    pub async fn wait(&mut self, until: Monotonic) -> Wake {
        if until <= R::now() {
            // A request that works in slices only lets others run. It is completed even if its client has
            // closed.
            R::yield_now().await;
            self.unparsed = !self.input.is_empty();
            return Wake::Answered;
        }
        // While DEBUG SLEEP lasts, nothing may be read.
        let began = R::now();
        let may_read = self.shared.frozen_until.get() <= began;
        let mut sleep = std::pin::pin!(R::sleep_until(until));
        let wake = std::future::poll_fn(|cx| {
            if self.shared.clone().poll_mailbox(self.client, cx) {
                self.take_outbox();
                return Poll::Ready(Wake::Answered);
            }
            let has_failed = matches!(self.poll_flush(cx), Poll::Ready(Err(_)));
            if has_failed || may_read && !self.has_waited_for_disk && self.poll_abandoned(cx) {
                sometimes!("client: leaves during a pause");
                return Poll::Ready(Wake::Gone);
            }
            sleep.as_mut().poll(cx).map(|()| Wake::Answered)
        })
        .await;
        if self.has_waited_for_disk && may_read {
            self.shared.let_hot_requests_pass(R::now() - began).await;
            self.look_for_close().await;
        }
        self.unparsed = !self.input.is_empty();
        wake
    }

    /// Reads on while a request waits. Returns whether the client has closed, and its requests are to be dropped.
    fn poll_abandoned(&mut self, cx: &mut Context<'_>) -> bool {
        let received_bytes = self.received_bytes;
        self.has_left = self.has_left || self.poll_gone(cx).is_ready();
        if self.received_bytes != received_bytes {
            self.read_while_waiting_at = R::now();
        }
        if !self.has_left || self.outlasts_client {
            return false;
        }
        let engine = self.shared.engine.borrow();
        self.outlasts_client = match self.link {
            // A proxy keeps its link for a client that has left, and sends the requests of a broken link again.
            Some(_) => engine.is_postponed(self.client),
            None => waits::outlasts_client(&engine, self.client, self.read_while_waiting_at, R::now()),
        };
        sometimes!("client: leaves, and its waiting request still runs", self.outlasts_client);
        !self.outlasts_client
    }

    /// Call it before requests run that were delayed while nobody read the socket. It reads only a little: the input of
    /// a client that outruns the disk would fill the memory.
    pub(super) async fn look_for_close(&mut self) {
        while !self.has_left
            && self.input.len() <= READ_BYTES
            && let Poll::Ready(read) = std::future::poll_fn(|cx| Poll::Ready(self.poll_keep(cx))).await
        {
            self.has_left = !matches!(read, Ok(1..));
            self.unparsed = !self.input.is_empty();
        }
    }

    /// Answers the client because its timeout has ended. While DEBUG SLEEP lasts, no client is answered; then
    /// returns when to try again.
    fn time_out(&mut self) -> Option<Monotonic> {
        let frozen = self.shared.frozen_until.get();
        if frozen > R::now() {
            return Some(frozen);
        }
        self.shared.engine.borrow_mut().unblock(self.client, Unblocked::TimedOut, now::<R>());
        sometimes!("client: blocked command times out");
        self.shared.deliver();
        None
    }

    pub(super) fn poll_blocked(&mut self, cx: &mut Context<'_>) -> Poll<Option<Wake>> {
        if self.shared.poll_mailbox(self.client, cx) {
            self.take_outbox();
        }
        if self.closing() == Some(Closing::Now) {
            return Poll::Ready(Some(Wake::Gone));
        }
        let flushed = match self.poll_flush(cx) {
            Poll::Ready(Err(_)) => return Poll::Ready(Some(Wake::Gone)),
            flushed => flushed.is_ready(),
        };
        if !flushed && self.is_over_limit() || flushed && self.ending {
            return Poll::Ready(Some(Wake::Gone));
        }
        if self.shared.engine.borrow().sessions[self.client].blocked.is_none() {
            return Poll::Ready(Some(Wake::Answered));
        }
        self.poll_gone(cx).map(|()| Some(Wake::Gone))
    }

    /// Reads once, and keeps what the client sends. Ready when the connection has ended.
    pub(super) fn poll_gone(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        match ready!(self.poll_keep(cx)) {
            Ok(length) if length > 0 => {
                // There may be more to read, but other tasks run first.
                R::come_back(cx);
                Poll::Pending
            }
            _ => Poll::Ready(()),
        }
    }

    /// Reads once and keeps the bytes. Returns their number.
    pub(super) fn poll_keep(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<usize>> {
        let shared = self.shared.clone();
        let mut scratch = shared.scratch.borrow_mut();
        let mut buffer = ReadBuf::new(&mut scratch.input);
        ready!(Pin::new(&mut self.stream).poll_read(cx, &mut buffer))?;
        let read = buffer.filled();
        self.input.try_reserve(read.len())?;
        match self.link {
            Some(_) => self.keep_frames(read)?,
            None => self.input.extend_from_slice(read),
        }
        self.received_bytes += read.len() as u64;
        self.note_traffic(read.len(), 0);
        let mut engine = shared.engine.borrow_mut();
        if self.input.len() as u64 > self.input_bytes_max(&engine)
            || self.endangers_process(&engine, self.input.len())
        {
            self.refuse_long_input(&mut engine, self.input.len(), &self.input);
            return Poll::Ready(Ok(0));
        }
        Poll::Ready(Ok(read.len()))
    }
}
