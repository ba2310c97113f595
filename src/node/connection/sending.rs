//! Sends replies, or holds them until other connections have been read, and counts what the client has sent
//! and received.
//!
//! A client program with many connections is then woken once for all its replies. For pipelines of cheap
//! commands, waking it would otherwise be a large part of the server's work.

use std::io;
use std::task::{Context, Poll};

use seawall_base::protocol::reply::Gap;
use seawall_base::protocol::request::LargeArgument;
use seawall_engine::Engine;
use seawall_engine::session::{Closing, Traffic};
use seawall_ha::replication::Blocks;
use seawall_runtime::Runtime;
use tracing::debug;

use super::{Connection, Progress, Yielding};
use crate::gate::{self, Gate};
use crate::scratch::Scratch;

/// After a large reply, the shared output buffer is shrunk to this size.
const OUTPUT_KEPT_BYTES: usize = 256 * 1024;
/// Larger replies are sent before other clients are read. If they were held, they would drop out of the
/// cache.
const HELD_BYTES_MAX: usize = 16 * 1024;
/// The same while effects wait. Sending then also costs a write to the AOF and to each replica.
const HELD_WITH_EFFECTS_BYTES_MAX: usize = 64 * 1024;
/// The limit on unsent replies before a client has authenticated.
const UNAUTHENTICATED_BYTES_MAX: usize = 256 * 1024;

impl<R: Runtime> Connection<R> {
    /// After requests ran: sends the replies, wakes other clients with news, and updates statistics.
    pub(super) fn after_run(
        &mut self,
        scratch: &mut Scratch,
        received: usize,
        progress: &Progress,
        cx: &mut Context<'_>,
    ) -> io::Result<()> {
        self.has_killed = self.shared.deliver();
        let follows_other = scratch.takes_turns(self.client);
        self.count_turn(follows_other);
        if !scratch.gaps.is_empty() {
            self.push_with_gaps(&scratch.output, std::mem::take(&mut scratch.gaps));
            scratch.output.clear();
            self.note_traffic(received, 0);
            return Ok(());
        }
        if self.may_hold(scratch, progress, follows_other) {
            self.output.hold(scratch.lend_output());
            self.yielding = self.yielding.max(Yielding::ToReady);
            self.note_traffic(received, 0);
            return Ok(());
        }
        let mut gate = Gate::for_served_client(&self.shared);
        if !gate.is_open() && self.shared.faults.group.errors_pass && scratch.output.starts_with(b"-") {
            gate.position = gate.open_to;
        }
        let sent = self.output.send(&mut self.stream, &mut scratch.output, gate, cx);
        // Also after an error: the next connection must not find these replies.
        scratch.output.clear();
        scratch.output.shrink_to(OUTPUT_KEPT_BYTES);
        let sent = match sent {
            Err(_) if self.drops_replies() => 0,
            // The event must still be handled. For example, a script that was left suspended would block all
            // clients.
            Err(e) if matches!(progress, Progress::Stopped(_)) => {
                debug!("Error writing to client: {e}");
                self.output.clear();
                self.ending = true;
                0
            }
            sent => sent?,
        };
        self.note_traffic(received, sent);
        Ok(())
    }

    pub(super) fn push_with_gaps(&mut self, replies: &[u8], gaps: Vec<Gap>) {
        let mut engine = self.shared.engine.borrow_mut();
        engine.sessions[self.client].note_gaps(&gaps, self.output.sent_bytes, self.output.unsent());
        self.output.push_with_gaps(replies, gaps);
    }

    /// Whether replies may be held until all ready connections have been read. A client program with many
    /// connections is then woken once for all its replies, which takes much less time in the kernel.
    ///
    /// Replies are also held if a request has closed another connection. That connection ends first, so that
    /// it is closed when the client gets its reply.
    fn may_hold(&self, scratch: &Scratch, progress: &Progress, follows_other: bool) -> bool {
        let has_effects = !self.shared.engine.borrow().effects.is_empty();
        let bytes_max = if has_effects { HELD_WITH_EFFECTS_BYTES_MAX } else { HELD_BYTES_MAX };
        (follows_other || self.has_killed)
            && matches!(progress, Progress::Done)
            && !self.ending
            && (1..=bytes_max).contains(&scratch.output.len())
            && self.output.unsent() == 0
            && !self.shared.faults.group.errors_pass
    }

    /// Sends earlier replies that need not wait at the gate. Ready when everything is sent.
    #[inline]
    pub(super) fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.output.unsent() == 0 {
            return Poll::Ready(Ok(()));
        }
        self.poll_flush_behind(0, Gate::for_served_client(&self.shared), cx)
    }

    /// The same after a round has written so many bytes.
    pub(super) fn poll_flush_behind(
        &mut self,
        written: usize,
        gate: Gate,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<()>> {
        let before = self.output.sent_bytes;
        self.output.skip(written);
        let flushed = self.output.poll_flush(&mut self.stream, gate, cx);
        let sent = self.output.sent_bytes - before;
        if let Some(since) = self.held_since.take_if(|_| sent > 0) {
            self.shared.engine.borrow_mut().trace_reply(self.client, since, R::wall_clock());
        }
        if let Some(position) = self.output.newly_awaited() {
            self.wait_at_gate(position);
        }
        if sent > 0 {
            self.note_traffic(0, sent as usize);
            self.shared.call_postponed();
        }
        if self.output.is_cut_short() {
            R::come_back(cx);
        }
        if let Some(buffer) = self.output.give_back() {
            self.shared.scratch.borrow_mut().take_back(buffer);
        }
        flushed.map(|it| it.map(drop).or_else(|e| if self.drops_replies() { Ok(()) } else { Err(e) }))
    }

    /// After a failed write. Redis runs all that it has read before it writes, so a client may send requests and close.
    /// Neither a wait nor the end of a turn must lose them.
    #[cold]
    fn drops_replies(&mut self) -> bool {
        let has_more =
            self.unparsed && (self.link.is_none() || self.has_waited_for_disk || self.outlasts_client);
        if has_more {
            self.output.clear();
            self.has_left = true;
        }
        has_more
    }

    fn wait_at_gate(&mut self, position: u64) {
        if self.shared.engine.borrow().observation.spans.is_on {
            self.held_since.get_or_insert_with(R::wall_clock);
        }
        gate::wake_at(&self.shared, position, self.client);
    }

    /// An injected bug: the outcome of a request that waits at a deposed primary is unknown.
    #[cold]
    pub(super) fn refuse_if_deposed(&mut self, cx: &mut Context<'_>) {
        if self.output.unsent() > 0 && self.shared.engine.borrow().is_deposed_client(self.client) {
            let (mut error, open) =
                (b"-CLUSTERDOWN no primary\r\n".to_vec(), Gate { position: 0, open_to: 0 });
            self.output.clear();
            let _ = self.output.send(&mut self.stream, &mut error, open, cx);
        }
    }

    /// Sends what can be sent without waiting. An error shows again at the next attempt.
    pub(super) async fn send_at_once(&mut self) {
        if self.closing() == Some(Closing::Now) {
            return;
        }
        self.shared.served.set(Some(self.client));
        let _ = std::future::poll_fn(|cx| Poll::Ready(self.poll_flush(cx))).await;
    }

    /// Sends all replies, before the connection is used for something else. Returns false if it has ended.
    pub async fn send_all(&mut self) -> bool {
        let sent = std::future::poll_fn(|cx| {
            self.shared.poll_mailbox(self.client, cx);
            if self.closing().is_some() || self.shared.engine.borrow().is_deposed_client(self.client) {
                Poll::Ready(false)
            } else {
                self.poll_flush(cx).map(|it| it.is_ok())
            }
        });
        let is_sent = sent.await;
        // News that has come meanwhile is still in the outbox.
        self.shared.wake(self.client);
        is_sent
    }

    pub(super) fn is_over_limit(&mut self) -> bool {
        let shared = self.shared.clone();
        let mut engine = shared.engine.borrow_mut();
        let limit = *engine.config.client_output_buffer_limits.of(engine.sessions[self.client].class());
        // The limit does not apply if the socket would take more and only our turn has ended.
        let over =
            !self.output.is_cut_short() && (self.output.is_over(&limit, R::now()) || self.hoards(&engine));
        if over {
            engine.close_over_limit(self.client, self.output.unsent());
        }
        over
    }

    /// Whether a client that has never authenticated lets errors pile up. After RESET it may still have
    /// replies to read.
    fn hoards(&self, engine: &Engine) -> bool {
        let session = &engine.sessions[self.client];
        let is_stranger = engine.must_authenticate(session) && session.reset_at == session.connected.mono;
        is_stranger && self.output.unsent() > UNAUTHENTICATED_BYTES_MAX
    }

    pub(super) fn note_traffic(&mut self, received: usize, sent: usize) {
        let reserved_bytes = self.large.as_ref().map_or(0, LargeArgument::free_bytes);
        let traffic = Traffic {
            query_bytes: self.input.len() + self.large.as_ref().map_or(0, LargeArgument::bytes),
            query_free_bytes: self.input.capacity() - self.input.len()
                + reserved_bytes
                + self.parser.memory_bytes()
                + self.copy.as_ref().map_or(0, Blocks::memory_bytes),
            output_bytes: self.output.memory_bytes(),
            received_bytes: self.received_bytes,
            sent_bytes: self.output.sent_bytes,
        };
        let mut engine = self.shared.engine.borrow_mut();
        self.owed_garbage += engine.take_owed_garbage();
        engine.sessions.set_traffic(self.client, traffic);
        if received + sent > 0 {
            engine.sessions.note_transfer(self.client);
            engine.count_read(self.client, received, traffic.query_bytes);
        }
        engine.evict_clients();
        engine.stats.count_traffic(received, sent);
    }
}
