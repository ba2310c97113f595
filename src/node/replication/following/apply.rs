//! Receives the replication stream, has it applied, and reports the offset to the primary.

use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;

use seawall_base::protocol::client::encode;
use seawall_base::{buggify, sometimes};
use seawall_engine::activity::Activity;
use seawall_engine::replication::following::is_never_promoted;
use seawall_engine::session::SessionHandle;
use seawall_engine::{Engine, Unapplied};
use seawall_ha::replication::{Malformed, Marks};
use seawall_runtime::{Monotonic, Runtime};
use tracing::error;

use super::applier::{Applier, SLICE};
use super::link;
use crate::effects::flush_effects;
use crate::peer::Connection;
use crate::shared::Shared;

/// Interval at which the primary gets this node's offset.
const REPORT: Duration = Duration::from_secs(1);
/// A new link begins with this interval, and doubles it. A replica counts for `min-replicas-to-write` only when it has
/// reported that it has caught up, and the primary may refuse all writes until then.
const FIRST_REPORT: Duration = Duration::from_millis(25);

struct Following<'a, R: Runtime> {
    shared: &'a Rc<Shared<R>>,
    connection: &'a mut Connection<R>,
    client: SessionHandle,
    applier: Applier,
    /// Offsets of the replication stream by position in the AOF, to report which offset is synced.
    synced: Marks<u64>,
    /// When the present turn began; `None` after other tasks have run.
    slice: Option<Monotonic>,
    /// Ends when the next report to the primary is due.
    report: Pin<Box<dyn Future<Output = ()>>>,
    report_interval: Duration,
}

/// Follows the replication stream until the link ends. Returns why it ended.
pub(super) async fn follow<R: Runtime>(
    shared: &Rc<Shared<R>>,
    connection: &mut Connection<R>,
    client: SessionHandle,
) -> io::Error {
    let mut following = Following {
        shared,
        connection,
        client,
        applier: Applier::default(),
        synced: Marks::default(),
        slice: None,
        report: Box::pin(R::sleep(FIRST_REPORT)),
        report_interval: FIRST_REPORT,
    };
    following.connection.begin_stream();
    // The primary starts to send when it gets the first report.
    following.report();
    loop {
        if let Err(why) = following.work().await {
            return why;
        }
        if let Err(why) = std::future::poll_fn(|cx| following.poll_more(cx)).await {
            return why;
        }
    }
}

impl<R: Runtime> Following<'_, R> {
    /// Waits for more of the stream.
    fn poll_more(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.shared.poll_mailbox(self.client, cx) && self.is_closed() {
            return Poll::Ready(Err(io::Error::other("closed by a client")));
        }
        while self.report.as_mut().poll(cx).is_ready() {
            self.report_interval = REPORT.min(2 * self.report_interval);
            self.report = Box::pin(R::sleep(self.report_interval));
            self.report();
            self.check_silence()?;
            if self.connection.offered_codec != self.shared.engine.borrow().config.link_codec() {
                return Poll::Ready(Err(io::Error::other("repl-compression has changed")));
            }
        }
        let needs = self.applier.needs(self.connection.bytes());
        let filled = self.connection.poll_fill(needs, cx);
        if filled.is_pending() {
            self.slice = None;
        }
        filled.map_ok(|bytes| self.count_read(bytes))
    }

    fn count_read(&self, bytes: usize) {
        let mut engine = self.shared.engine.borrow_mut();
        engine.heard_of_primary(bytes, R::now());
        engine.sessions[self.client].traffic.received_bytes += bytes as u64;
        engine.sessions.note_transfer(self.client);
        engine.count_read(self.client, bytes, 0);
    }

    fn is_closed(&self) -> bool {
        let mut engine = self.shared.engine.borrow_mut();
        let session = &mut engine.sessions[self.client];
        session.outbox = Vec::new();
        session.closing.is_some()
    }

    fn check_silence(&self) -> io::Result<()> {
        let patience = link::patience(self.shared);
        let engine = self.shared.engine.borrow();
        let is_silent = |since| R::now() - since > patience;
        match &engine.replication.upstream {
            Some(upstream) if is_silent(upstream.heard_at) => {
                sometimes!("replica: primary timed out");
                Err(io::Error::new(io::ErrorKind::TimedOut, "MASTER timeout: no data nor PING received..."))
            }
            _ => Ok(()),
        }
    }

    /// Applies all complete batches that were received.
    async fn work(&mut self) -> io::Result<()> {
        let mut reported = R::now();
        loop {
            if !self
                .applier
                .read(self.connection.bytes())
                .map_err(|malformed| self.on_malformed(&malformed))?
            {
                return Ok(());
            }
            self.shared.wait_while_frozen().await;
            while !self.shared.may_run(Activity::ApplyingStream) {
                sometimes!("replica: stream is held");
                if !self.shared.wait_at_most(reported + REPORT - R::now(), Activity::ApplyingStream).await {
                    reported = R::now();
                    self.report();
                }
                self.shared.wait_while_frozen().await;
            }
            let applied = self.apply();
            self.shared.deliver();
            self.pass_on_effects();
            if applied? || self.applier.is_held && R::now() - reported > REPORT {
                reported = R::now();
                self.report();
            }
            if buggify!("replica: drops its link") {
                return Err(io::ErrorKind::ConnectionAborted.into());
            }
            let at = R::now();
            if self.applier.is_held {
                // The primary is not silent: this node does not read.
                self.shared.engine.borrow_mut().heard_of_primary(0, at);
                self.shared.pause_for_disk(self.client).await;
                R::yield_between_slices().await;
            } else if at - *self.slice.get_or_insert(at) > SLICE || buggify!("replica: yields early") {
                R::yield_now().await;
                self.slice = None;
            }
        }
    }

    /// The start of the next batch is unknown, so a partial resync is not possible.
    fn on_malformed(&self, malformed: &Malformed) -> io::Error {
        if let Some(upstream) = &mut self.shared.engine.borrow_mut().replication.upstream {
            upstream.has_position = false;
        }
        io::Error::new(io::ErrorKind::InvalidData, format!("Protocol error from master: {malformed}"))
    }

    /// Passes the effects to the AOF and to this node's replicas.
    fn pass_on_effects(&mut self) {
        flush_effects(self.shared);
        let engine = self.shared.engine.borrow();
        self.synced.note(engine.aof.policy.accepted(), engine.replication.stream.offset());
    }

    /// Applies the received batches, up to the end of a time slice. Returns whether the primary has asked for
    /// the offset. Fails if a command cannot be applied; nothing after it is applied then.
    fn apply(&mut self) -> io::Result<bool> {
        let engine = &mut *self.shared.engine.borrow_mut();
        let (bytes, applied) = self.applier.apply::<R>(engine, self.client, self.connection.bytes());
        self.connection.pass(bytes);
        applied.map_err(|unapplied| stop(engine, &unapplied))
    }

    /// Sends this node's offset to the primary (REPLCONF ACK).
    fn report(&mut self) {
        let mut engine = self.shared.engine.borrow_mut();
        let offset = engine.replication.stream.offset().to_string();
        let policy = &engine.aof.policy;
        let has_aof = engine.config.appendonly && policy.is_in_force();
        let synced = has_aof.then(|| self.synced.reached(policy.synced()).unwrap_or(0).to_string());
        let (mut words, mut request) = (vec!["REPLCONF", "ACK", &offset], Vec::new());
        words.extend(synced.iter().flat_map(|synced| ["FACK", synced]));
        if is_never_promoted(&engine) {
            words.extend(["PRIORITY", "0"]);
        }
        encode(&mut request, &words);
        engine.sessions[self.client].traffic.sent_bytes += request.len() as u64;
        drop(engine);
        self.connection.report(&request);
    }
}

/// Ends the link at a command that cannot be applied. An unknown command may be known after an upgrade, so
/// this node keeps its offset. But if a command did not fit the data, or a part of a transaction was applied,
/// the node needs a full resync.
#[cold]
fn stop(engine: &mut Engine, unapplied: &Unapplied) -> io::Error {
    if !unapplied.is_unknown {
        engine.lose_place();
    }
    let offset = engine.replication.stream.offset();
    let text = format!("{unapplied}, at offset {offset} of the replication stream");
    error!("== CRITICAL == {text}");
    io::Error::new(io::ErrorKind::InvalidData, text)
}
