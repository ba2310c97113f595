//! A client's link to the primary of one group. It is opened again whenever it has ended, or another primary is known.

use std::cell::Cell;
use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;

use seawall_base::sometimes;
use seawall_ha::proxy::{ByteQueue, CANNOT_CONTINUE, NOT_PRIMARY, Relay, Shard, UNKNOWN_PROXY};
use seawall_runtime::{Monotonic, Runtime};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::attaching::{Attached, Attempt, Origin};
use super::dialling::Refusal;
use super::renewing::retry_delay;
use super::state::Proxy;
use super::upstream::{Position, Registration, Route, Upstream};
use crate::wire::Wire;

/// No further frame is made for a link that has this much to send.
const UNSENT_BYTES_MAX: usize = 64 << 10;

/// Why a client's connection ends.
pub(super) enum End {
    /// It has got all that it has asked for, or has left.
    Done,
    /// It cannot go on, for this reason.
    Lost(String),
    /// The primary does not admit it, with this error.
    Refused(String),
}

impl End {
    pub fn lost(reason: &str) -> End {
        End::Lost(reason.to_owned())
    }
}

/// What a link needs of its client for one turn.
pub(super) struct Turn<'a, 'b> {
    pub cx: &'a mut Context<'b>,
    pub now: Monotonic,
    /// The client has closed after waiting for a reply. It may have sent its requests again elsewhere.
    pub has_given_up: bool,
    /// A link of the client has been open. An error could then be taken for the reply to a request that has run.
    pub is_admitted: bool,
}

enum State<R: Runtime> {
    Detached,
    Attaching(Rc<Route>, Pin<Box<dyn Future<Output = io::Result<Attached<R>>>>>),
    /// The relay has to take the remembered frames before the session is resumed.
    Attached(Rc<Route>, Wire<R::Stream>),
    Open(Rc<Route>, Wire<R::Stream>),
}

pub(super) struct Link<R: Runtime> {
    proxy: Rc<Proxy<R>>,
    pub upstream: Rc<Upstream>,
    origin: Rc<Origin>,
    number: u64,
    position: Rc<Position>,
    /// That under which it has been attached.
    registration: Option<Rc<Registration>>,
    state: State<R>,
    /// The frames that have arrived, and those that the socket has not taken.
    pub input: ByteQueue,
    output: ByteQueue,
    is_urgent: Rc<Cell<bool>>,
    has_tried: bool,
    /// The pause before the next attempt.
    delay: Duration,
    /// Since when it is not open.
    detached_at: Monotonic,
    /// When it last got a frame, or a request while it had none.
    active_at: Monotonic,
    has_requests: bool,
    /// It is attached again only to learn whether its blocked request has been served.
    is_last: bool,
}

impl<R: Runtime> Link<R> {
    pub fn new(proxy: &Rc<Proxy<R>>, shard: Shard, origin: &Rc<Origin>, now: Monotonic) -> Link<R> {
        let (upstream, number) = (proxy.upstream(shard), proxy.next_number());
        Link {
            proxy: proxy.clone(),
            position: upstream.add_connection(number),
            upstream,
            origin: origin.clone(),
            number,
            registration: None,
            state: State::Detached,
            input: ByteQueue::default(),
            output: ByteQueue::default(),
            is_urgent: Rc::default(),
            has_tried: false,
            delay: Duration::ZERO,
            detached_at: now,
            active_at: now,
            has_requests: false,
            is_last: false,
        }
    }

    /// When it has last made progress, if the primary has its requests.
    pub fn quiet_since(&self) -> Option<Monotonic> {
        (self.has_requests && matches!(self.state, State::Open(..))).then_some(self.active_at)
    }

    pub fn memory_bytes(&self) -> usize {
        self.input.memory_bytes() + self.output.memory_bytes()
    }

    /// Adds to `input` what has arrived, or takes a step towards an open link. Returns whether anything has happened.
    #[inline]
    pub fn receive(&mut self, relay: &mut Relay, turn: &mut Turn<'_, '_>) -> Result<bool, End> {
        if !std::mem::replace(&mut self.has_requests, relay.unanswered_bytes() > 0) && self.has_requests {
            self.active_at = turn.now;
        }
        self.check_time(relay, turn.now)?;
        match &self.state {
            State::Open(route, _) if self.upstream.is_current(route) => Ok(self.read(relay, turn)),
            State::Attaching(route, _) if self.upstream.is_current(route) => self.poll_attempt(relay, turn),
            State::Detached => self.begin_attempt(relay, turn),
            _ => {
                self.detach(relay, turn.now);
                self.delay = Duration::ZERO;
                Ok(true)
            }
        }
    }

    /// An error would deny a write that may be committed, so the client is closed instead.
    #[inline]
    fn check_time(&self, relay: &Relay, now: Monotonic) -> Result<(), End> {
        let timeout = self.proxy.timeout;
        let is_cut_off = || {
            self.upstream.silence(now) > timeout
                || !matches!(self.state, State::Open(..)) && now - self.detached_at > timeout
        };
        if now - self.active_at > timeout
            && self.proxy.running(now) > timeout
            && is_cut_off()
            && relay.is_waiting()
        {
            sometimes!("proxy: client waits too long for a primary");
            return Err(End::lost("it has waited for a primary for proxy-timeout"));
        }
        Ok(())
    }

    fn read(&mut self, relay: &mut Relay, turn: &mut Turn<'_, '_>) -> bool {
        let State::Open(_, wire) = &mut self.state else { return false };
        let mut scratch = self.proxy.shared.scratch.borrow_mut();
        let mut buffer = ReadBuf::new(&mut scratch.input);
        let Poll::Ready(result) = Pin::new(wire).poll_read(turn.cx, &mut buffer) else { return false };
        let has_ended = result.is_err() || buffer.filled().is_empty();
        self.input.end().extend_from_slice(buffer.filled());
        drop(scratch);
        if has_ended {
            self.fail(relay, turn.now);
        } else {
            self.active_at = turn.now;
            // Frames prove a primary too, while the connection for renewals may be stuck.
            self.proxy.confirmed_at.set(turn.now);
        }
        true
    }

    fn fail(&mut self, relay: &mut Relay, now: Monotonic) {
        self.upstream.on_failure(now);
        self.detach(relay, now);
    }

    fn detach(&mut self, relay: &mut Relay, now: Monotonic) {
        if let State::Open(route, _) = std::mem::replace(&mut self.state, State::Detached) {
            relay.on_detached(route.primary.epoch);
            self.detached_at = now;
        }
        (self.input, self.output) = Default::default();
    }

    /// Sends the frames that the relay has. It must have got all that has arrived. Returns whether the link has ended.
    #[inline]
    pub fn send(&mut self, relay: &mut Relay, turn: &mut Turn<'_, '_>) -> Result<bool, End> {
        self.position.received.set(relay.received());
        self.has_requests &= relay.unanswered_bytes() > 0;
        if matches!(self.state, State::Attached(..)) {
            self.resume(relay, turn)?;
        }
        let State::Open(_, wire) = &mut self.state else { return Ok(false) };
        if self.proxy.shared.proxy.is_stopping() && relay.is_blocked() {
            self.is_last = true;
            self.detach(relay, turn.now);
            return Ok(true);
        }
        let has_failed = write(wire, &mut self.output, relay, turn.cx).is_err();
        if has_failed {
            self.fail(relay, turn.now);
        }
        Ok(has_failed)
    }
}

/// Opening it.
impl<R: Runtime> Link<R> {
    fn begin_attempt(&mut self, relay: &mut Relay, turn: &Turn<'_, '_>) -> Result<bool, End> {
        let route = self.upstream.route();
        // No request of a client that has given up waits for a primary.
        if turn.has_given_up && (self.has_tried || route.is_none()) {
            return if self.has_requests { Err(End::Done) } else { Ok(false) };
        }
        let Some(route) = route else { return Ok(false) };
        let forgotten = self.registration.take_if(|own| !Rc::ptr_eq(own, &route.registration));
        let mut can_go_on = |own: &Registration| {
            own.group == route.registration.group && own.number.parse().is_ok_and(|it| relay.start_anew(it))
        };
        if forgotten.is_some_and(|own| !can_go_on(&own)) {
            return Err(End::lost("the group has forgotten this proxy"));
        }
        let attempt = Attempt {
            proxy: self.proxy.clone(),
            upstream: self.upstream.clone(),
            route: route.clone(),
            origin: self.origin.clone(),
            connection: self.number,
            received: relay.received(),
            delay: std::mem::take(&mut self.delay),
            is_urgent: self.is_urgent.clone(),
        };
        (self.state, self.has_tried) = (State::Attaching(route, Box::pin(attempt.run())), true);
        Ok(true)
    }

    fn poll_attempt(&mut self, relay: &Relay, turn: &mut Turn<'_, '_>) -> Result<bool, End> {
        let State::Attaching(route, attempt) = &mut self.state else { return Ok(false) };
        self.is_urgent.set(relay.is_waiting() || self.registration.is_none());
        let (Poll::Ready(result), route) = (attempt.as_mut().poll(turn.cx), route.clone()) else {
            return Ok(false);
        };
        self.state = State::Detached;
        match result {
            Ok((wire, frames)) => {
                *self.input.end() = frames;
                self.state = State::Attached(route, wire);
            }
            Err(error) => self.on_refusal(&error, turn)?,
        }
        Ok(true)
    }

    fn on_refusal(
        &mut self,
        error: &io::Error,
        &Turn { now, is_admitted, .. }: &Turn<'_, '_>,
    ) -> Result<(), End> {
        let is_for_client = |text: &str| text.starts_with("DENIED") || text.starts_with("ERR max number");
        match Refusal::of(error) {
            Some(refusal) if refusal.code() == CANNOT_CONTINUE => {
                Err(End::lost(refusal.0[CANNOT_CONTINUE.len()..].trim()))
            }
            Some(Refusal(text)) if is_for_client(text) && !is_admitted => Err(End::Refused(text.clone())),
            refusal => {
                if let Some(refusal) = refusal.filter(|it| ![NOT_PRIMARY, UNKNOWN_PROXY].contains(&it.code()))
                {
                    self.proxy.warn(format_args!("The primary refuses a link of the proxy: {refusal}"));
                }
                self.upstream.on_failure(now);
                self.delay = retry_delay(now - self.detached_at, error);
                Ok(())
            }
        }
    }

    fn resume(&mut self, relay: &mut Relay, turn: &mut Turn<'_, '_>) -> Result<(), End> {
        let State::Attached(route, wire) = std::mem::replace(&mut self.state, State::Detached) else {
            return Ok(());
        };
        let is_again = self.registration.replace(route.registration.clone()).is_some();
        let is_given_up = std::mem::take(&mut self.is_last) && relay.is_blocked();
        if is_given_up || turn.has_given_up && is_again && relay.unanswered_bytes() > 0 {
            return Err(End::Done);
        }
        relay.resume(self.output.end(), turn.now).map_err(|loss| End::lost(loss.reason()))?;
        self.proxy.count(|figures| figures.resumed += u64::from(is_again));
        (self.state, self.active_at, turn.is_admitted) = (State::Open(route, wire), turn.now, true);
        Ok(())
    }
}

impl<R: Runtime> Drop for Link<R> {
    fn drop(&mut self) {
        self.upstream.end_connection(self.number, self.has_tried);
    }
}

/// Writes until the relay has nothing more, or the socket takes nothing more.
#[inline]
fn write(
    wire: &mut (impl AsyncWrite + Unpin),
    output: &mut ByteQueue,
    relay: &mut Relay,
    cx: &mut Context<'_>,
) -> io::Result<()> {
    loop {
        while output.len() < UNSENT_BYTES_MAX && relay.write_next(output.end()) {}
        if output.is_empty() {
            return Ok(());
        }
        let Poll::Ready(written) = Pin::new(&mut *wire).poll_write(cx, output) else { return Ok(()) };
        output.advance(written?);
    }
}
