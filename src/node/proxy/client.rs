//! A client of the proxy: reads its requests, serves its links, and sends its output.
//!
//! Links are always read, since many clients send a whole pipeline before they read a reply.

use std::future::poll_fn;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;

use seawall_base::protocol::error::ProtocolError;
use seawall_base::protocol::request::{Limits, Parser};
use seawall_base::tuned;
use seawall_config::ClientClass;
use seawall_engine::observation::waits::GIVES_UP_AFTER;
use seawall_engine::proxy::route;
use seawall_ha::proxy::{ByteQueue, Frame, Malformed, Router};
use seawall_runtime::{Monotonic, Runtime};
use tokio::io::{AsyncRead, ReadBuf};
use tracing::info;

use super::attaching::Origin;
use super::link::{End, Link, Turn};
use super::socket::Socket;
use super::state::{Handle, Proxy};
use super::timer::Timer;
use crate::wire::Wire;

pub(super) const NO_PRIMARY: &[u8] = b"-CLUSTERDOWN The proxy has found no primary for proxy-timeout\r\n";

/// A client is not read while it has this much of unanswered requests.
const UNANSWERED_BYTES_MAX: usize = 1 << 20;
/// The limits on input and output before a client has authenticated. They are those of a server.
const STRANGER_INPUT_BYTES_MAX: usize = 1 << 20;
const STRANGER_OUTPUT_BYTES_MAX: usize = 256 << 10;
/// After so many turns in a row, other tasks run.
const TURNS_MAX: usize = 8;
/// How often a client looks whether the proxy has found its first primary.
const START_POLL: Duration = Duration::from_millis(5);
/// A client that has given up may have closed only its own direction, and still read replies. Each may take this time.
const GRACE: Duration = Duration::from_millis(500);
/// A client that has given up waits this long for a shard that serves its slot.
const REDIRECTED_GRACE: Duration = Duration::from_millis(100);

/// Serves a client until its connection ends.
pub(super) async fn serve<R: Runtime>(
    proxy: Rc<Proxy<R>>,
    handle: Rc<Handle>,
    wire: Wire<R::Stream>,
    origin: Rc<Origin>,
) {
    let mut socket = Socket { wire, output: ByteQueue::default(), has_failed: false };
    match first_router(&proxy, handle.number).await {
        Some(router) => {
            let mut client = Box::new(Client::new(&proxy, &handle, origin, router));
            let end = poll_fn(|cx| client.poll(&mut socket, cx)).await;
            client.end(end, &mut socket);
        }
        None if proxy.shared.proxy.is_stopping() => {}
        None => socket.output.end().extend_from_slice(NO_PRIMARY),
    }
    proxy.set_memory(&handle, socket.output.memory_bytes());
    let _ = Box::pin(socket.close(&proxy, &handle)).await;
    proxy.remove_client(&handle);
}

async fn first_router<R: Runtime>(proxy: &Proxy<R>, number: u64) -> Option<Router<Link<R>>> {
    loop {
        let router = proxy.router(number, R::now());
        if router.is_some() || proxy.is_down(R::now()) || proxy.shared.proxy.is_stopping() {
            return router;
        }
        R::sleep(START_POLL).await;
    }
}

struct Client<R: Runtime> {
    proxy: Rc<Proxy<R>>,
    handle: Rc<Handle>,
    origin: Rc<Origin>,
    router: Router<Link<R>>,
    parser: Parser,
    /// An incomplete request.
    input: ByteQueue,
    /// It has closed its side, but still gets the replies to its requests.
    has_left: bool,
    /// It has closed after waiting for a reply, so it may send its requests again elsewhere. The requests of a client that
    /// closes at once, as `nc` does, are treated like those of one that stays.
    has_given_up: bool,
    /// When its last bytes arrived.
    read_at: Monotonic,
    /// Its input cannot be parsed. This error follows the replies to the earlier requests.
    error: Option<ProtocolError>,
    /// One of its links has been open.
    is_admitted: bool,
    /// It has had a user.
    is_trusted: bool,
    /// Since when its output is above the soft limit.
    over_since: Option<Monotonic>,
    /// Wakes it when its redirected requests are to be routed again.
    retry: Timer,
    /// Wakes it when it has left, and has waited long enough.
    grace: Timer,
}

impl<R: Runtime> Client<R> {
    fn new(
        proxy: &Rc<Proxy<R>>,
        handle: &Rc<Handle>,
        origin: Rc<Origin>,
        router: Router<Link<R>>,
    ) -> Client<R> {
        Client {
            proxy: proxy.clone(),
            handle: handle.clone(),
            origin,
            router,
            parser: Parser::default(),
            input: ByteQueue::default(),
            has_left: false,
            has_given_up: false,
            read_at: R::now(),
            error: None,
            is_admitted: false,
            is_trusted: false,
            over_since: None,
            retry: Timer::default(),
            grace: Timer::default(),
        }
    }

    fn poll(&mut self, socket: &mut Socket<R>, cx: &mut Context<'_>) -> Poll<End> {
        self.handle.set_waker(cx.waker());
        let mut turn =
            Turn { cx, now: R::now(), has_given_up: self.has_given_up, is_admitted: self.is_admitted };
        for _ in 0..TURNS_MAX {
            match self.take_turn(socket, &mut turn) {
                Ok(true) => {}
                Ok(false) => return Poll::Pending,
                Err(end) => return Poll::Ready(end),
            }
        }
        R::come_back(cx);
        Poll::Pending
    }

    /// Returns whether anything has happened. Otherwise the task is woken when something does.
    fn take_turn(&mut self, socket: &mut Socket<R>, turn: &mut Turn<'_, '_>) -> Result<bool, End> {
        let mut is_busy = self.may_read() && self.read(socket, turn)?;
        turn.has_given_up = self.has_given_up;
        for index in 0..self.router.branches().len() {
            is_busy |= self.receive(index, socket, turn)?;
        }
        let map = || self.proxy.map().unwrap_or_default();
        self.router.advance(map, turn.now).map_err(|loss| End::lost(loss.reason()))?;
        for branch in self.router.branches_mut().iter_mut().filter(|branch| !branch.has_ended()) {
            is_busy |= branch.link.as_mut().map_or(Ok(true), |link| link.send(&mut branch.relay, turn))?;
        }
        let unsent = socket.output.len();
        socket.flush(turn.cx);
        self.is_admitted = turn.is_admitted;
        if socket.has_failed && !self.has_left {
            self.note_left(turn.now);
        }
        self.check_idle(is_busy || socket.output.len() < unsent, turn.now)?;
        self.check_limits(socket, turn.now)?;
        self.check_end(socket)?;
        self.check_grace(turn)?;
        Ok(self.poll_retry(turn)? || is_busy)
    }

    fn note_left(&mut self, now: Monotonic) {
        (self.has_left, self.has_given_up) = (true, now - self.read_at > GIVES_UP_AFTER);
    }

    fn check_end(&self, socket: &mut Socket<R>) -> Result<(), End> {
        let reads_on = !self.has_left && self.error.is_none() && !self.proxy.shared.proxy.is_stopping();
        if self.router.has_ended() || self.has_left && self.is_blocked() {
            return Err(End::Done);
        } else if reads_on || self.router.unanswered_bytes() > 0 {
            return Ok(());
        }
        self.error.into_iter().for_each(|error| error.write(socket.output.end()));
        Err(End::Done)
    }

    /// If a client has given up, its request that waits at the primary is dropped with its link.
    fn check_grace(&mut self, turn: &mut Turn<'_, '_>) -> Result<(), End> {
        let links =
            self.router.branches().iter().filter(|_| self.has_given_up).flat_map(|branch| &branch.link);
        let Some(since) = links.filter_map(Link::quiet_since).max() else { return Ok(()) };
        if self.grace.poll::<R>(since + GRACE, turn.cx).is_ready() { Err(End::Done) } else { Ok(()) }
    }

    /// `timeout`. No primary can judge that, since a client of a cluster may be busy at another shard.
    fn check_idle(&self, is_active: bool, now: Monotonic) -> Result<(), End> {
        if is_active || self.router.unanswered_bytes() > 0 || self.is_subscribed() {
            self.handle.active_at.set(now);
        } else if self.proxy.is_idle(&self.handle, now) {
            info!("Closing idle client {}", self.origin.peer);
            return Err(End::Done);
        }
        Ok(())
    }

    fn is_subscribed(&self) -> bool {
        self.router.branches().iter().any(|branch| branch.relay.is_subscribed())
    }

    fn is_blocked(&self) -> bool {
        self.router.branches().iter().any(|branch| branch.relay.is_blocked())
    }

    /// Closes the links.
    fn end(self, end: End, socket: &mut Socket<R>) {
        match end {
            End::Done => {}
            End::Lost(reason) => self.proxy.note_closed(&self.origin.peer.to_string(), &reason),
            End::Refused(error) => socket.output.end().extend_from_slice(format!("-{error}\r\n").as_bytes()),
        }
    }
}

/// Requests.
impl<R: Runtime> Client<R> {
    /// A blocked client is read on, since only that shows whether it has left.
    fn may_read(&self) -> bool {
        !self.has_left
            && self.error.is_none()
            && !self.proxy.shared.proxy.is_stopping()
            && (self.is_trusted || self.input.len() <= STRANGER_INPUT_BYTES_MAX)
            && (self.router.unanswered_bytes() < tuned!(UNANSWERED_BYTES_MAX, 1..=500) || self.is_blocked())
    }

    fn read(&mut self, socket: &mut Socket<R>, turn: &mut Turn<'_, '_>) -> Result<bool, End> {
        let mut scratch = self.proxy.shared.scratch.borrow_mut();
        let mut buffer = ReadBuf::new(&mut scratch.input);
        let Poll::Ready(result) = Pin::new(&mut socket.wire).poll_read(turn.cx, &mut buffer) else {
            return Ok(false);
        };
        let read = buffer.filled();
        let has_ended = result.is_err() || read.is_empty();
        self.input
            .end()
            .try_reserve(read.len())
            .map_err(|_| End::lost("its request does not fit into the memory"))?;
        self.input.end().extend_from_slice(read);
        drop(scratch);
        if has_ended {
            self.note_left(turn.now);
        }
        self.read_at = turn.now;
        while self.parse() {}
        Ok(true)
    }

    /// Gives whole requests to the router. Returns whether more may follow.
    fn parse(&mut self) -> bool {
        let authenticated = !self.is_stranger();
        let (engine, batch) =
            (self.proxy.shared.engine.borrow(), &mut self.proxy.shared.scratch.borrow_mut().batch);
        let limits =
            Limits { bulk_bytes_max: engine.config.proto_max_bulk_len_bytes as usize, authenticated };
        let parsed =
            self.parser.parse(&self.input, &limits, if authenticated { usize::MAX } else { 1 }, batch);
        for index in 0..batch.len() {
            let request = &self.input[batch.start(index)..batch.end(index)];
            self.router.push(request, || route(engine.table(), batch.request(index, &self.input)));
        }
        self.input.advance(parsed.consumed);
        self.error = parsed.error;
        !authenticated && !batch.is_empty() && self.error.is_none()
    }

    /// Whether the client is known to have no user. An unanswered request may be its login.
    fn is_stranger(&self) -> bool {
        !self.is_trusted
            && self.router.unanswered_bytes() == 0
            && self.router.branches().iter().all(|it| it.relay.received() > 0)
    }
}

/// Frames.
impl<R: Runtime> Client<R> {
    fn receive(
        &mut self,
        index: usize,
        socket: &mut Socket<R>,
        turn: &mut Turn<'_, '_>,
    ) -> Result<bool, End> {
        let branch = &mut self.router.branches_mut()[index];
        if branch.has_ended() {
            return Ok(false);
        }
        let link =
            branch.link.get_or_insert_with(|| Link::new(&self.proxy, branch.shard, &self.origin, turn.now));
        if !link.receive(&mut branch.relay, turn)? {
            return Ok(false);
        }
        let mut input = std::mem::take(&mut link.input);
        let taken = self.take_frames(index, &input, socket, turn.now);
        input
            .advance(taken.map_err(|Malformed(why)| {
                End::Lost(format!("the primary has broken the protocol: {why}"))
            })?);
        let branch = &mut self.router.branches_mut()[index];
        self.is_trusted = self.is_trusted || branch.relay.settings().is_authenticated;
        if let Some(link) = &mut branch.link {
            link.input = input;
        }
        Ok(true)
    }

    /// Returns the length of the whole frames.
    fn take_frames(
        &mut self,
        index: usize,
        input: &[u8],
        socket: &mut Socket<R>,
        now: Monotonic,
    ) -> Result<usize, Malformed> {
        let mut taken = 0;
        while let Some(frame) =
            Frame::parse(&input[taken..])?.filter(|_| !self.router.branches()[index].has_ended())
        {
            self.router.on_frame(index, &frame, now, socket.output.end())?;
            taken += frame.bytes();
        }
        Ok(taken)
    }

    /// Returns whether it is time to route redirected requests again. The shards that have redirected them know where to.
    fn poll_retry(&mut self, turn: &mut Turn<'_, '_>) -> Result<bool, End> {
        let Some((since, at)) = self.router.retry_at().filter(|(_, at)| *at > turn.now) else {
            return Ok(false);
        };
        if turn.now - since > self.proxy.timeout {
            return Err(End::lost("no shard has served its slot for proxy-timeout"));
        } else if turn.has_given_up && at - since > REDIRECTED_GRACE {
            return Err(End::Done);
        } else if !self.retry.is_set_to(at) {
            let redirected = self.router.branches().iter().filter(|branch| branch.has_ended());
            redirected.flat_map(|branch| &branch.link).for_each(|link| link.upstream.redirected.notify_one());
        }
        let is_due = self.retry.poll::<R>(at, turn.cx).is_ready();
        turn.now = if is_due { R::now().max(at) } else { turn.now };
        Ok(is_due)
    }
}

/// Limits.
impl<R: Runtime> Client<R> {
    fn check_limits(&mut self, socket: &mut Socket<R>, now: Monotonic) -> Result<(), End> {
        let links = self.router.branches().iter().flat_map(|branch| &branch.link).map(Link::memory_bytes);
        let of_input = self.input.memory_bytes() + self.parser.memory_bytes() + self.router.memory_bytes();
        self.proxy.set_memory(&self.handle, of_input + socket.output.memory_bytes() + links.sum::<usize>());
        let reason = match () {
            () if self.handle.is_evicted.get() => {
                "the buffers of all clients take a quarter of the memory, and its are the largest"
            }
            () if self.has_too_much_input() => "it has reached max query buffer length",
            () if self.has_too_much_output(socket.output.len(), now) => {
                "it has exceeded its output buffer limit"
            }
            () => return Ok(()),
        };
        (socket.has_failed, socket.output) = (true, ByteQueue::default());
        Err(End::lost(reason))
    }

    fn has_too_much_input(&self) -> bool {
        // As in Redis, the complete arguments of a request do not count, and neither does what can run.
        let waiting = if self.is_blocked() { self.router.unanswered_bytes() } else { 0 };
        let bytes = self.input.len() - self.parser.finished_bytes() + waiting;
        bytes > 0 && bytes as u64 > self.proxy.shared.engine.borrow().config.client_query_buffer_limit_bytes
            || self.input.len() > STRANGER_INPUT_BYTES_MAX && self.is_stranger()
    }

    fn has_too_much_output(&mut self, unsent: usize, now: Monotonic) -> bool {
        if unsent == 0 {
            self.over_since = None;
            return false;
        }
        let class = if self.is_subscribed() { ClientClass::PubSub } else { ClientClass::Normal };
        let limit = *self.proxy.shared.engine.borrow().config.client_output_buffer_limits.of(class);
        let exceeds = |bytes: u64| bytes != 0 && unsent as u64 > bytes;
        self.over_since = exceeds(limit.soft_bytes).then(|| self.over_since.unwrap_or(now));
        exceeds(limit.hard_bytes)
            || self
                .over_since
                .is_some_and(|since| now > since && (now - since).as_secs() >= limit.soft_seconds)
            || !self.is_trusted && unsent > STRANGER_OUTPUT_BYTES_MAX
    }
}
