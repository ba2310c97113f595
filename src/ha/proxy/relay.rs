//! The proxy's side of a connection to one group. It knows no command, and invents no reply.

use std::collections::VecDeque;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;

use super::frames::{Change, Flags, Frame, Malformed};
use super::queue::ByteQueue;
use super::requests::{BODY_BYTES_MAX, Resume, write_requests};
use super::session::Session;
use super::settings::Settings;
use super::unlogged::acknowledged_bytes;
use crate::group::Epoch;

/// A request that this number of primaries have got without answering or blocking may be what ends them.
const PRIMARIES_MAX: u8 = 3;

/// Why a connection cannot continue on a new link.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Loss {
    /// The client has a part of some output, and the rest is lost.
    WithinOutput,
    /// Its session has state that cannot be restored.
    Bound,
    /// Its request may be the cause of the failovers.
    Suspect,
    /// A request that was split has written at one shard, and has failed at another.
    Partial,
    /// It has subscriptions at two shards.
    Scattered,
}

impl Loss {
    /// The reason in words, for the log.
    pub fn reason(self) -> &'static str {
        match self {
            Loss::WithinOutput => "a reply above 4 MB was under way",
            Loss::Bound => "its session has state that cannot be restored",
            Loss::Suspect => "three primaries have got its request without answering",
            Loss::Partial => "a request has written at one shard, and has failed at another",
            Loss::Scattered => "a transaction has subscribed at a second shard",
        }
    }
}

/// The unanswered requests of a connection, and all that a new link needs.
#[derive(Clone, Debug, Default)]
pub struct Relay {
    requests: ByteQueue,
    lengths: VecDeque<usize>,
    /// The bytes of the requests that have been put into frames for the present link.
    sent_bytes: usize,
    /// The position in the stream of frames, and that which the present link has been told.
    received: u64,
    acknowledged: u64,
    pub(super) session: Session,
    /// Since when the oldest request blocks, and what replaces it.
    blocked: Option<(Monotonic, Vec<u8>)>,
    /// It has blocked on the present link, so it has not made that primary fail. It may do so at the next one.
    has_blocked_on_link: bool,
    is_within_output: bool,
    has_ended: bool,
    /// The primary has ended the session, and has perhaps named the slot that it does not serve.
    pub(super) redirection: Option<Option<u16>>,
    /// The number of primaries that have got the oldest request, and the epoch of the last.
    attempts: (u8, Epoch),
    /// Whether a link has ended that had got some of the unanswered requests.
    is_in_doubt: bool,
    /// The proxy's number when the connection began, once the group has forgotten that registration.
    first_proxy: Option<u64>,
}

/// The client's side.
impl Relay {
    /// A new connection that takes over a session.
    pub(super) fn continuing(session: Session) -> Relay {
        Relay { session, ..Relay::default() }
    }

    /// Adds one whole request.
    #[inline]
    pub fn push(&mut self, request: &[u8]) {
        self.requests.end().extend_from_slice(request);
        self.lengths.push_back(request.len());
    }

    /// The bytes of the unanswered requests.
    pub fn unanswered_bytes(&self) -> usize {
        self.requests.len()
    }

    /// Whether the oldest request waits for other clients.
    pub fn is_blocked(&self) -> bool {
        self.blocked.is_some()
    }

    /// Whether the primary has ended the connection, as after QUIT.
    pub fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// Whether the client has a subscription.
    pub fn is_subscribed(&self) -> bool {
        self.session.is_subscribed()
    }

    /// Whether the client waits for a reply, a message or an invalidation.
    pub fn is_waiting(&self) -> bool {
        !self.requests.is_empty() || self.is_subscribed() || !self.settings().tracking.is_empty()
    }

    /// The latest settings of the session.
    pub fn settings(&self) -> Settings<'_> {
        self.session.settings()
    }

    /// The position in the stream of frames.
    pub fn received(&self) -> u64 {
        self.received
    }

    /// The memory that grows with what the client sends.
    pub fn memory_bytes(&self) -> usize {
        self.requests.memory_bytes()
            + self.lengths.capacity() * size_of::<usize>()
            + self.session.memory_bytes()
    }
}

/// Frames from the primary.
impl Relay {
    /// Takes the next frame, be it from the link or from the reply to ATTACH. Its output belongs to the client.
    pub fn on_frame(&mut self, frame: &Frame<'_>, now: Monotonic) -> Result<(), Malformed> {
        self.received += frame.bytes() as u64;
        self.is_within_output = frame.flags.has(Flags::PARTIAL);
        self.has_ended |= frame.flags.has(Flags::LAST);
        frame.changes().try_for_each(|change| self.on_change(change?, now))?;
        if frame.flags.has(Flags::ANSWERS) { self.on_answer(frame.flags) } else { Ok(()) }
    }

    fn on_change(&mut self, change: Change<'_>, now: Monotonic) -> Result<(), Malformed> {
        match change {
            Change::Settings(bytes) => self.session.on_settings(bytes)?,
            Change::Subscribed(space, name) => self.session.on_subscription(space, name, true),
            Change::Unsubscribed(space, name) => self.session.on_subscription(space, name, false),
            Change::Messages(count) => self.session.messages = count,
            Change::Redirected(slot) => self.redirection = Some(slot),
            Change::Blocked(_) if self.lengths.is_empty() => return Err(Malformed("no request can block")),
            Change::Blocked(request) => {
                self.blocked = Some((self.blocked.as_ref().map_or(now, |it| it.0), request.to_vec()));
                (self.has_blocked_on_link, self.attempts) = (true, (0, 0));
            }
        }
        Ok(())
    }

    fn on_answer(&mut self, flags: Flags) -> Result<(), Malformed> {
        let length = self.lengths.pop_front().ok_or(Malformed("a frame answers no request"))?;
        self.session.on_answer(flags, &self.requests[..length]);
        self.requests.advance(length);
        self.sent_bytes = self.sent_bytes.saturating_sub(length);
        (self.blocked, self.has_blocked_on_link, self.attempts) = (None, false, (0, 0));
        if self.lengths.is_empty() {
            self.lengths.shrink_to(64);
            self.is_in_doubt = false;
        }
        Ok(())
    }
}

/// Frames for the primary.
impl Relay {
    /// The link to the primary of this epoch has ended.
    pub fn on_detached(&mut self, epoch: Epoch) {
        self.is_in_doubt |= self.sent_bytes > 0;
        let has_blocked = std::mem::take(&mut self.has_blocked_on_link);
        if std::mem::take(&mut self.sent_bytes) > 0 && !has_blocked && self.attempts.1 != epoch {
            self.attempts = (self.attempts.0 + 1, epoch);
        }
    }

    /// Begins a new stream of frames, for a group that has forgotten the proxy of this number. False if the connection
    /// needs something that the group has forgotten too: whether a request has run, or the messages since its last one.
    pub fn start_anew(&mut self, forgotten_proxy: u64) -> bool {
        let is_possible = !self.is_in_doubt && !self.is_subscribed() && self.settings().tracking.is_empty();
        if is_possible {
            sometimes!("proxy: connection outlasts its registration");
            (self.received, self.acknowledged) = (0, 0);
            self.first_proxy.get_or_insert(forgotten_proxy);
        }
        is_possible
    }

    /// Whether a link has ended on which the oldest request was under way.
    pub(super) fn has_been_sent_before(&self) -> bool {
        self.attempts.0 > 0
    }

    /// Appends the first frames of a link. The remembered frames must have been taken before.
    pub fn resume(&mut self, out: &mut Vec<u8>, now: Monotonic) -> Result<(), Loss> {
        self.check_can_continue()?;
        sometimes!("proxy: requests are sent again", self.attempts.0 > 0);
        sometimes!("proxy: transaction is queued again", self.settings().is_in_transaction);
        sometimes!("proxy: blocked request is sent again", self.blocked.is_some());
        self.replace_blocked_request();
        let (restoring, requests) = self.session.restoring_requests();
        let blocked_ms = self.blocked.as_ref().map_or(0, |(since, _)| (now - *since).as_millis() as u64);
        let (settings, messages) = (self.session.encoded_settings().to_vec(), self.session.messages);
        let first_proxy = self.first_proxy;
        Resume { settings, restoring, messages, blocked_ms, first_proxy }.write(out, self.received);
        requests.chunks(BODY_BYTES_MAX).for_each(|part| write_requests(out, self.received, part));
        self.acknowledged = self.received;
        Ok(())
    }

    fn check_can_continue(&self) -> Result<(), Loss> {
        match () {
            () if self.is_within_output => Err(Loss::WithinOutput),
            () if self.settings().is_bound => Err(Loss::Bound),
            () if self.attempts.0 >= PRIMARIES_MAX => Err(Loss::Suspect),
            () => Ok(()),
        }
    }

    fn replace_blocked_request(&mut self) {
        let replacement = self.blocked.as_mut().map(|(_, request)| std::mem::take(request));
        if let (Some(request), Some(length)) =
            (replacement.filter(|it| !it.is_empty()), self.lengths.front_mut())
        {
            let others = std::mem::take(&mut self.requests);
            self.requests.end().extend([&request[..], &others[*length..]].concat());
            *length = request.len();
        }
    }

    /// Appends the next frame for the link. False if there is nothing to send.
    #[inline]
    pub fn write_next(&mut self, out: &mut Vec<u8>) -> bool {
        let unsent = &self.requests[self.sent_bytes..];
        if unsent.is_empty() && self.received - self.acknowledged < acknowledged_bytes() as u64 {
            return false;
        }
        let part = &unsent[..unsent.len().min(BODY_BYTES_MAX)];
        write_requests(out, self.received, part);
        (self.sent_bytes, self.acknowledged) = (self.sent_bytes + part.len(), self.received);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::super::frames::write_frames;
    use super::*;

    /// The number of primaries that get a request and fail, of at most ten. It blocks at those that `blocks_at` names.
    fn primaries_that_get_it(blocks_at: impl Fn(Epoch) -> bool) -> usize {
        let (mut relay, mut change, mut frame) = (Relay::default(), Vec::new(), Vec::new());
        Change::Blocked(&[]).write(&mut change);
        write_frames(&mut frame, Flags::NONE, &[], &change);
        relay.push(b"PING\r\n");
        let gets_it = |epoch: &Epoch| {
            let is_sent =
                relay.resume(&mut Vec::new(), Monotonic(0)).is_ok() && relay.write_next(&mut Vec::new());
            if is_sent && blocks_at(*epoch) {
                relay.on_frame(&Frame::parse(&frame).unwrap().unwrap(), Monotonic(0)).unwrap();
            }
            relay.on_detached(*epoch);
            is_sent
        };
        (1..=10).take_while(gets_it).count()
    }

    #[test]
    fn only_primaries_at_which_a_request_has_not_blocked_make_it_suspect() {
        assert_eq!(primaries_that_get_it(|_| false), 3);
        assert_eq!(primaries_that_get_it(|_| true), 10);
        assert_eq!(primaries_that_get_it(|epoch| epoch == 1), 4, "it has waited for a pause at the first");
    }
}
