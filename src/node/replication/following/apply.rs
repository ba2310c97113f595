//! Receives the replication stream, splits it into atomic batches, and applies them.
//!
//! No other client sees a part of a batch; between batches other tasks run. The offset advances in the same
//! step in which a batch is applied. Its bytes go to this node's own replicas unchanged.

use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;

use seawall_base::{buggify, sometimes, tuned};
use tracing::error;

use super::link;
use crate::engine::session::SessionHandle;
use crate::engine::{Engine, Prepared, Unapplied};
use crate::node::clock::now;
use crate::node::effects::{flush_effects, wake_replicas};
use crate::node::peer::Connection;
use crate::node::shared::Shared;
use crate::protocol::client::encode;
use crate::protocol::request::Request;
use crate::replication::{Batches, Marks};
use crate::runtime::{Monotonic, Now, Runtime};

/// Maximum number of requests that are looked up together.
const BATCH_MAX: usize = 256;
/// Interval at which the primary gets this node's offset.
const REPORT: Duration = Duration::from_secs(1);
/// After this time other tasks run.
const SLICE: Duration = Duration::from_millis(1);
/// How often it is checked whether a paused stream may continue.
const HELD_POLL: Duration = Duration::from_millis(5);

struct Following<'a, R: Runtime> {
    shared: &'a Rc<Shared<R>>,
    connection: &'a mut Connection<R>,
    client: SessionHandle,
    batches: Batches,
    prepared: Vec<Prepared>,
    replies: Vec<u8>,
    /// Offsets of the replication stream by position in the AOF, to report which offset is synced.
    synced: Marks<u64>,
    /// When the present turn began; `None` after other tasks have run.
    slice: Option<Monotonic>,
    /// Ends when the next report to the primary is due.
    report: Pin<Box<dyn Future<Output = ()>>>,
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
        batches: Batches::default(),
        prepared: Vec::new(),
        replies: Vec::new(),
        synced: Marks::default(),
        slice: None,
        report: Box::pin(R::sleep(REPORT)),
    };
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
            self.report = Box::pin(R::sleep(REPORT));
            self.report();
            self.check_silence()?;
        }
        let needs = self.batches.needs(self.connection.bytes());
        let filled = self.connection.poll_fill(needs, cx);
        if filled.is_pending() {
            self.slice = None;
        }
        filled.map_ok(|bytes| self.shared.engine.borrow_mut().heard_of_primary(bytes, R::now()))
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
            if let Err(malformed) = self.batches.read(self.connection.bytes(), tuned!(BATCH_MAX, 1..=4)) {
                // The start of the next batch is unknown, so a partial resync is not possible.
                let mut engine = self.shared.engine.borrow_mut();
                if let Some(upstream) = &mut engine.replication.upstream {
                    upstream.has_position = false;
                }
                let text = format!("Protocol error from master: {malformed}");
                return Err(io::Error::new(io::ErrorKind::InvalidData, text));
            }
            if self.batches.whole().is_empty() {
                return Ok(());
            }
            while self.shared.engine.borrow().holds_stream(now::<R>()) {
                sometimes!("replica: stream is held");
                R::sleep(HELD_POLL).await;
                if R::now() - reported > REPORT {
                    reported = R::now();
                    self.report();
                }
            }
            if self.shared.frozen_until.get() > R::now() {
                R::sleep_until(self.shared.frozen_until.get()).await;
            }
            let applied = self.apply();
            self.shared.deliver();
            self.pass_on_effects();
            if applied? {
                self.report();
            }
            if buggify!("replica: drops its link") {
                return Err(io::ErrorKind::ConnectionAborted.into());
            }
            let at = R::now();
            if at - *self.slice.get_or_insert(at) > SLICE || buggify!("replica: yields early") {
                R::yield_now().await;
                self.slice = None;
            }
        }
    }

    /// Passes the effects to the AOF and to this node's replicas.
    fn pass_on_effects(&mut self) {
        flush_effects(self.shared);
        let mut engine = self.shared.engine.borrow_mut();
        wake_replicas(self.shared, &mut engine);
        self.synced.note(engine.aof.policy.accepted(), engine.replication.stream.offset());
    }

    /// Applies the received batches, up to the end of a time slice. Returns whether the primary has asked for
    /// the offset. Fails if a command cannot be applied; nothing after it is applied then.
    fn apply(&mut self) -> io::Result<bool> {
        let Following { shared, connection, client, batches, prepared, replies, .. } = self;
        let (input, client) = (connection.bytes(), *client);
        let mut engine = shared.engine.borrow_mut();
        let engine = &mut *engine;
        let count = batches.whole().last().map_or(0, |last| last.requests.end);
        let db = engine.sessions[client].db;
        prepared.clear();
        prepared.extend((0..count).map(|index| engine.prepare_applied(db, batches.request(index, input))));
        if count > 1 {
            engine.prefetch_all(db, prepared);
        }
        let begun = now::<R>();
        let (mut at, mut done, mut asked, mut end, mut failed) = (begun, 0, false, 0, None);
        for span in batches.whole() {
            let requests = span.commands().map(|index| (batches.request(index, input), prepared[index]));
            engine.begin_batch(at);
            let applied = apply_batch::<R>(engine, client, requests, replies, &mut at);
            engine.end_batch(at);
            match applied {
                Ok(is_asked) => asked |= is_asked,
                Err(unapplied) => {
                    failed = Some(unapplied);
                    break;
                }
            }
            done += 1;
            end = span.end;
            if at.mono - begun.mono > SLICE {
                sometimes!("replica: slice of the stream ends by time");
                break;
            }
        }
        engine.note_applied(client, &input[..end]);
        let dropped = batches.pass(done);
        connection.pass(dropped);
        replies.shrink_to(64 * 1024);
        match failed {
            None => Ok(asked),
            Some(unapplied) => Err(stop(engine, &unapplied)),
        }
    }

    /// Sends this node's offset to the primary (REPLCONF ACK).
    fn report(&mut self) {
        let engine = self.shared.engine.borrow();
        let offset = engine.replication.stream.offset().to_string();
        let policy = &engine.aof.policy;
        let mut request = Vec::new();
        if engine.config.appendonly && policy.is_in_force() {
            let synced = self.synced.reached(policy.synced()).unwrap_or(0).to_string();
            encode(&mut request, &[&b"REPLCONF"[..], b"ACK", offset.as_bytes(), b"FACK", synced.as_bytes()]);
        } else {
            encode(&mut request, &[&b"REPLCONF"[..], b"ACK", offset.as_bytes()]);
        }
        drop(engine);
        self.connection.report(&request);
    }
}

/// Applies a command or a whole transaction. Returns whether the primary has asked for this node's offset.
/// Sets `at` to the time afterwards.
#[inline]
fn apply_batch<'a, R: Runtime>(
    engine: &mut Engine,
    client: SessionHandle,
    requests: impl ExactSizeIterator<Item = (Request<'a>, Prepared)> + Clone,
    replies: &mut Vec<u8>,
    at: &mut Now,
) -> Result<bool, Unapplied> {
    if requests.len() > 1 {
        // If one command of a transaction is unknown here, none of them is applied.
        requests.clone().try_for_each(|(request, prepared)| check(engine, request, prepared))?;
    }
    let mut is_asked = false;
    for (request, prepared) in requests {
        if is_replconf(request.name()) {
            is_asked |= request.len() > 1 && request.arg(1).eq_ignore_ascii_case(b"getack");
            continue;
        }
        replies.clear();
        apply_one::<R>(engine, client, request, prepared, replies, at)?;
    }
    Ok(is_asked)
}

/// Applies one command, and counts it in the statistics like a client's. Sets `at` to the time afterwards.
#[inline]
fn apply_one<R: Runtime>(
    engine: &mut Engine,
    client: SessionHandle,
    request: Request<'_>,
    prepared: Prepared,
    replies: &mut Vec<u8>,
    at: &mut Now,
) -> Result<(), Unapplied> {
    engine.apply(client, request, prepared, replies, *at)?;
    let end = R::now();
    engine.count_time(client, request, prepared, end - at.mono, *at);
    at.mono = end;
    Ok(())
}

/// Checks that a command of a transaction is known.
fn check(engine: &Engine, request: Request<'_>, prepared: Prepared) -> Result<(), Unapplied> {
    if is_replconf(request.name()) { Ok(()) } else { engine.check_applied(request, prepared) }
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

fn is_replconf(name: &[u8]) -> bool {
    name.len() == 8 && name.eq_ignore_ascii_case(b"replconf")
}
