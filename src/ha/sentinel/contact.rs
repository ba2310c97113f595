//! The command connection to a server or a sentinel, and the PINGs on it.

use std::io;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_base::time::Monotonic;

use super::address::Address;
use super::link::{Link, Outbox, Owner, Question};
use super::periods::Periods;
use super::pulse::{Pulse, is_valid};

/// No further periodic request is sent while this many have no reply.
pub const PENDING_MAX: usize = 100;

/// After a stop of the sentinel, it waits this long for each instance to answer a new PING.
const ANSWER_MAX: Duration = Duration::from_secs(1);
/// How errors about a wrong or missing name or password begin. The last one is from before Redis 6.
const LOGIN_ERRORS: [&str; 4] = ["WRONGPASS", "NOAUTH", "NOPERM", "ERR invalid password"];

/// The instance at the other end of a [`Contact`].
pub(super) struct Target<'a> {
    /// Where it can be reached.
    pub address: &'a Address,
    /// What the connection is for.
    pub owner: Owner,
    /// Its name for the command PING.
    pub ping: &'a [u8],
    /// The silence after which it is considered down.
    pub down_after: Duration,
}

/// The command connection to an instance, and how long the instance has been silent.
#[derive(Debug)]
pub struct Contact {
    /// The connection.
    pub(super) link: Link,
    /// PINGs and their replies.
    pub(super) pulse: Pulse,
    /// Whether the instance has refused this sentinel's name or password, and has accepted none since.
    is_locked_out: bool,
    /// Whether its machine has closed or refused a connection since its last reply to PING.
    has_stopped: bool,
}

impl Contact {
    /// An instance to which there is no connection yet.
    pub(super) fn new(now: Monotonic) -> Contact {
        Contact { link: Link::default(), pulse: Pulse::new(now), is_locked_out: false, has_stopped: false }
    }

    /// The connection has ended by itself, or could not be opened.
    pub(super) fn ended(&mut self, out: &mut Outbox, reason: &io::Error, now: Monotonic) {
        use io::ErrorKind::{BrokenPipe, ConnectionRefused, ConnectionReset, UnexpectedEof};
        self.has_stopped |=
            matches!(reason.kind(), ConnectionRefused | ConnectionReset | UnexpectedEof | BrokenPipe);
        self.link.ended(out, reason);
        self.pulse.disconnected(now);
    }

    /// A reply has arrived to the PING that was sent at that time.
    pub(super) fn on_pong(&mut self, sent: Monotonic, reply: &Value, now: Monotonic) {
        self.pulse.answered(sent, is_valid(reply), now);
        self.has_stopped = false;
    }

    /// Whether the instance, if it is silent, may be running behind a partition: it has answered since this
    /// sentinel started, and was not seen to stop.
    pub(super) fn may_run(&self) -> bool {
        self.pulse.read_until.is_some() && !self.has_stopped
    }

    /// Replaces the connection, because the way to log in has changed, or it may lead to another server.
    pub(super) fn restart(&mut self, out: &mut Outbox, now: Monotonic) {
        self.link.restart(out);
        self.pulse.disconnected(now);
    }

    /// Whether all that the instance had sent before this time is read. If there is no connection, or the
    /// instance has not answered for some time, there is nothing to wait for.
    pub(super) fn is_read_until(&self, time: Monotonic, now: Monotonic) -> bool {
        !self.link.is_open()
            || self.pulse.read_until.is_some_and(|read| read >= time)
            || now - time > ANSWER_MAX
    }

    /// Whether there is a connection on which the instance accepts commands.
    pub(super) fn is_usable(&self) -> bool {
        self.link.is_open() && !self.is_locked_out
    }

    /// Looks whether a reply to AUTH or PING refuses this sentinel's name or password. Returns the error, but
    /// only once until the instance has answered normally.
    pub(super) fn new_refusal(&mut self, reply: &Value) -> Option<String> {
        if is_valid(reply) {
            self.is_locked_out = false;
            self.link.trouble.clear();
        }
        let text = String::from_utf8_lossy(reply.as_error()?).into_owned();
        let is_refusal = LOGIN_ERRORS.iter().any(|error| text.starts_with(error));
        // The reply to AUTH says more than those to what follows.
        if is_refusal && self.link.trouble.is_empty() {
            self.link.trouble.clone_from(&text);
        }
        (is_refusal && !std::mem::replace(&mut self.is_locked_out, true)).then_some(text)
    }

    /// Opens the connection if there is none, replaces one that seems dead, and sends a PING if it is time.
    pub(super) fn keep_alive(
        &mut self,
        out: &mut Outbox,
        target: Target<'_>,
        periods: &Periods,
        now: Monotonic,
    ) {
        let Target { address, owner, ping, down_after } = target;
        // After a partition, TCP may take as long again to notice that packets pass.
        let old_after = periods.min_link_reconnect.min(down_after);
        let is_old = self.link.age(now).is_some_and(|age| age > old_after);
        if is_old && self.pulse.is_stuck(down_after / 2, now) {
            self.link.close(out);
            self.pulse.disconnected(now);
        }
        self.link.keep(out, address, owner, periods.ping, now);
        let period = periods.ping.min(down_after);
        if self.link.pending() < PENDING_MAX
            && self.pulse.is_due(period, now)
            && self.link.ask(out, &[ping], Question::Ping(now))
        {
            self.pulse.pinged(now);
        }
    }
}
