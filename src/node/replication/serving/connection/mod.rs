//! A primary's connection to one replica, from PSYNC to its end.
//!
//! The replica gets, in this order: earlier replies; newlines while it waits for a snapshot, so that it knows
//! that the primary is alive; the snapshot; the replication stream. The stream is sent directly from the
//! backlog, in which the replica is a position. While the replica keeps up, new writes reach its socket
//! without this task (`outlet.rs`).
//!
//! The replica's requests run like those of clients, but get no replies.

mod liveness;
mod sending;

use std::cell::RefCell;
use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use seawall_base::protocol::request::{Limits, Parser};
use seawall_base::tuned;
use seawall_engine::session::{Closing, SessionHandle, Traffic};
use seawall_engine::{Engine, Flow, address_text};
use seawall_ha::replication::flow_control::Excess;
use seawall_ha::replication::{Compression, Replica, Stage, common_codec};
use seawall_runtime::{Monotonic, Runtime, Stream};
use tokio::io::{AsyncRead, ReadBuf};
use tracing::{info, warn};

use super::compressing::Compressing;
use super::outlet::Outlet;
use super::snapshot;
use crate::clock::now;
use crate::replication::following::link;
use crate::scratch::Scratch;
use crate::shared::Shared;
use crate::wire::Wire;

/// How often the connection checks whether the replica is alive.
const TICK: Duration = Duration::from_secs(1);
/// Maximum number of requests that are parsed together.
const BATCH_MAX: usize = 64;

fn batch_max() -> usize {
    tuned!(BATCH_MAX, 1..=4)
}

/// What a connection's task must do besides reading and writing.
enum Event {
    /// The connection has ended or must end.
    End,
    /// Nothing may run until this time (DEBUG SLEEP).
    Frozen(Monotonic),
    Tick,
}

struct Link<R: Runtime> {
    shared: Rc<Shared<R>>,
    outlet: Rc<RefCell<Outlet<R>>>,
    client: SessionHandle,
    parser: Parser,
    /// An incomplete request.
    input: Vec<u8>,
    /// For reading from a snapshot's file.
    buffer: Vec<u8>,
    sender: sending::Sender,
    received_bytes: u64,
    excess: Excess,
    /// How far the replica was behind when its resync was accepted, or 0 once a check has found it within the hard limit.
    accepted_lag_bytes: u64,
}

/// Serves a replica until its connection ends. `unsent` are earlier replies. `input` is what followed its
/// request.
pub(crate) async fn serve<R: Runtime>(
    shared: &Rc<Shared<R>>,
    stream: Wire<R::Stream>,
    client: SessionHandle,
    unsent: Vec<u8>,
    input: Vec<u8>,
) {
    // The request may have made this node a primary (PSYNC with FAILOVER).
    shared.wake_following();
    super::ask_replicas(shared);
    let traffic = shared.engine.borrow().sessions[client].traffic;
    if shared.engine.borrow().config.repl_disable_tcp_nodelay {
        // An error does not matter: the option only reduces the number of packets.
        let _ = stream.socket().and_then(|socket| socket.set_nodelay(false));
    }
    let unsent = Bytes::from(unsent).into();
    let compressing = begin_compression(&mut shared.engine.borrow_mut(), client);
    let outlet =
        Rc::new(RefCell::new(Outlet { wire: stream, unsent, sent_bytes: traffic.sent_bytes, compressing }));
    shared.outlets.borrow_mut().push((client, outlet.clone()));
    let mut link = Link {
        shared: shared.clone(),
        outlet,
        client,
        parser: Parser::default(),
        input,
        buffer: Vec::new(),
        sender: sending::Sender::Free,
        received_bytes: traffic.received_bytes,
        excess: Excess::default(),
        accepted_lag_bytes: lag_bytes(&shared.engine.borrow(), client).unwrap_or(0),
    };
    link.run().await;
    shared.syncs.borrow_mut().leave(client);
    let mut engine = shared.engine.borrow_mut();
    info!("Connection with replica {} lost.", name(&engine, client));
    engine.note_replica_lost(client, R::now());
}

/// Chooses the codec of the replication stream, which holds for as long as the link.
fn begin_compression(engine: &mut Engine, client: SessionHandle) -> Option<Compressing> {
    let replica = engine.replication.replicas.get_mut(&client)?;
    let codec = common_codec(engine.config.link_codec(), std::iter::once(&*replica))?;
    replica.compression = Some(Compression { codec, uncompressed_bytes: 0, compressed_bytes: 0 });
    Some(Compressing::new(codec))
}

impl<R: Runtime> Drop for Link<R> {
    /// Closes the socket, also if the task is cancelled.
    fn drop(&mut self) {
        self.shared.outlets.borrow_mut().retain(|(client, _)| *client != self.client);
    }
}

/// How much of the stream the replica has not been sent yet. `None` if the client is no replica.
fn lag_bytes(engine: &Engine, client: SessionHandle) -> Option<u64> {
    Some(engine.replication.lag_bytes(engine.replication.replicas.get(&client)?))
}

/// The replica's name in the log.
fn name(engine: &Engine, client: SessionHandle) -> String {
    match engine.replication.replicas.get(&client) {
        Some(replica) if replica.port != 0 => format!("{}:{}", replica.address(), replica.port),
        _ => address_text(&engine.sessions[client].peer),
    }
}

impl<R: Runtime> Link<R> {
    async fn run(&mut self) {
        if matches!(self.replica(|replica| *replica.stage()), Some(Stage::Waiting { .. })) {
            snapshot::ask(&self.shared.clone(), self.client);
        }
        if !self.input.is_empty() && self.run_input().is_none() {
            return;
        }
        loop {
            let mut tick = std::pin::pin!(R::sleep(TICK));
            let event = std::future::poll_fn(|cx| match self.poll(cx) {
                Poll::Ready(event) => Poll::Ready(event),
                Poll::Pending => tick.as_mut().poll(cx).map(|()| Event::Tick),
            });
            match event.await {
                Event::End => return,
                Event::Frozen(until) => R::sleep_until(until).await,
                Event::Tick if self.tick() => {}
                Event::Tick => return,
            }
        }
    }

    fn replica<T>(&self, look: impl FnOnce(&Replica) -> T) -> Option<T> {
        self.shared.engine.borrow().replication.replicas.get(&self.client).map(look)
    }

    /// Reads and writes until neither is possible.
    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        let frozen = self.shared.frozen_until.get();
        if frozen > R::now() {
            return Poll::Ready(Event::Frozen(frozen));
        }
        if self.shared.poll_mailbox(self.client, cx) {
            self.queue_outbox();
        }
        let closing = self.shared.engine.borrow().sessions[self.client].closing;
        if closing == Some(Closing::Now) {
            return Poll::Ready(Event::End);
        }
        if let Poll::Ready(Err(e)) = self.poll_read(cx) {
            tracing::debug!("Error reading from replica: {e}");
            return Poll::Ready(Event::End);
        }
        match self.poll_write(cx) {
            Poll::Ready(Ok(())) if closing.is_some() => Poll::Ready(Event::End),
            Poll::Ready(Err(e)) => {
                tracing::debug!("Error writing to replica: {e}");
                Poll::Ready(Event::End)
            }
            Poll::Pending if self.is_over_limit() => Poll::Ready(Event::End),
            _ => Poll::Pending,
        }
    }

    fn queue_outbox(&mut self) {
        let outbox = std::mem::take(&mut self.shared.engine.borrow_mut().sessions[self.client].outbox);
        self.outlet.borrow_mut().unsent.extend_from_slice(&outbox);
    }

    /// Reads and runs the replica's requests until there are no more.
    fn poll_read(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let shared = self.shared.clone();
        loop {
            let length = {
                let mut scratch = shared.scratch.borrow_mut();
                let mut buffer = ReadBuf::new(&mut scratch.input);
                std::task::ready!(Pin::new(&mut self.outlet.borrow_mut().wire).poll_read(cx, &mut buffer))?;
                let read = buffer.filled();
                self.input.extend_from_slice(read);
                read.len()
            };
            if length == 0 {
                return Poll::Ready(Err(io::ErrorKind::UnexpectedEof.into()));
            }
            self.received_bytes += length as u64;
            let is_fine = self.run_input().is_some();
            self.count_received(length as u64);
            if !is_fine {
                return Poll::Ready(Err(io::ErrorKind::InvalidData.into()));
            }
        }
    }

    /// Runs the complete requests. Returns `None` if the replica has sent something that replicas do not
    /// send.
    fn run_input(&mut self) -> Option<()> {
        let shared = self.shared.clone();
        let input = std::mem::take(&mut self.input);
        let (consumed, is_fine) = {
            let (mut engine, mut scratch) = (shared.engine.borrow_mut(), shared.scratch.borrow_mut());
            if let Some(replica) = engine.replication.replicas.get_mut(&self.client) {
                replica.on_input(R::now());
            }
            self.run_requests(&mut engine, &mut scratch, &input)
        };
        shared.deliver();
        link::step_failover(&shared);
        self.input = input;
        self.input.drain(..consumed);
        let is_long = self.input.len() as u64 > shared.engine.borrow().config.client_query_buffer_limit_bytes;
        (is_fine && !is_long).then_some(())
    }

    fn run_requests(&mut self, engine: &mut Engine, scratch: &mut Scratch, input: &[u8]) -> (usize, bool) {
        let bulk_bytes_max = engine.config.proto_max_bulk_len_bytes as usize;
        let limits = Limits { bulk_bytes_max, authenticated: true };
        let mut consumed = 0;
        let Scratch { batch, output, .. } = scratch;
        loop {
            let rest = &input[consumed..];
            let parsed = self.parser.parse(rest, &limits, batch_max(), batch);
            for request in batch.iter(rest) {
                let (at, prepared) = (now::<R>(), engine.prepare(0, request));
                let flow = engine.run(self.client, request, prepared, output, at);
                engine.finish(self.client, request, prepared, R::now() - at.mono, at);
                let is_answered = !output.is_empty();
                output.clear();
                if flow != Flow::Continue || is_answered {
                    warn!(
                        "Replica {} sent a command that is not allowed on a replication link",
                        name(engine, self.client)
                    );
                    return (consumed, false);
                }
            }
            consumed += parsed.consumed;
            if parsed.error.is_some() || batch.len() < batch_max() {
                return (consumed, parsed.error.is_none());
            }
        }
    }

    fn count_received(&self, bytes: u64) {
        let mut engine = self.shared.engine.borrow_mut();
        let traffic = Traffic {
            query_bytes: self.input.len(),
            query_free_bytes: self.input.capacity() - self.input.len(),
            received_bytes: self.received_bytes,
            ..engine.sessions[self.client].traffic
        };
        engine.sessions.set_traffic(self.client, traffic);
        engine.count_read(self.client, bytes as usize, 0);
        engine.stats.total_net_input_bytes += bytes;
        engine.stats.total_reads_processed += 1;
        self.outlet.borrow().count_sent(&mut engine, self.client, 0);
    }
}
