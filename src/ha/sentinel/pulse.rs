//! PINGs to one instance: how long it has been silent, and whether a script keeps it from answering.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_base::time::Monotonic;

/// When an instance was pinged, and when it answered.
#[derive(Clone, Debug)]
pub struct Pulse {
    /// When the oldest PING was sent that has had no valid reply since.
    unanswered_since: Option<Monotonic>,
    /// When the last PING was sent.
    pub(super) pinged_at: Option<Monotonic>,
    /// When the last reply to a PING arrived, valid or not.
    pub(super) answered_at: Monotonic,
    /// When the last valid reply to a PING arrived.
    pub(super) valid_at: Monotonic,
    /// When the last PING was sent that has been answered. All that the instance had sent before is read.
    pub(super) read_until: Option<Monotonic>,
}

impl Pulse {
    /// An instance that has not been asked yet. If it can never be reached, it counts as silent from now on.
    pub(super) fn new(now: Monotonic) -> Pulse {
        Pulse {
            unanswered_since: Some(now),
            pinged_at: None,
            answered_at: now,
            valid_at: now,
            read_until: None,
        }
    }

    /// Whether it is time for the next PING.
    pub(super) fn is_due(&self, period: Duration, now: Monotonic) -> bool {
        self.pinged_at.is_none_or(|pinged| now - self.answered_at >= period && now - pinged >= period / 2)
    }

    /// A PING was sent.
    pub(super) fn pinged(&mut self, now: Monotonic) {
        self.pinged_at = Some(now);
        self.unanswered_since.get_or_insert(now);
    }

    /// A reply has arrived to the PING that was sent at that time.
    pub(super) fn answered(&mut self, sent: Monotonic, is_valid: bool, now: Monotonic) {
        self.answered_at = now;
        self.read_until = Some(sent);
        if is_valid {
            self.valid_at = now;
            self.unanswered_since = None;
        }
    }

    /// The connection has ended. Until there is a valid reply on another one, the instance is silent.
    pub(super) fn disconnected(&mut self, now: Monotonic) {
        self.unanswered_since.get_or_insert(now);
    }

    /// An earlier silence does not count.
    pub(super) fn count_silence_from(&mut self, now: Monotonic) {
        self.unanswered_since = self.unanswered_since.map(|_| now);
    }

    /// Since when there has been no valid reply although there should have been one.
    pub(super) fn silent_since(&self) -> Option<Monotonic> {
        self.unanswered_since
    }

    /// Whether no PING has been waiting for a valid reply for two seconds or more.
    pub(super) fn is_answering(&self) -> bool {
        let waited = self.unanswered_since.zip(self.pinged_at).map(|(first, last)| last - first);
        waited.is_none_or(|waited| waited < Duration::from_secs(2))
    }

    /// Whether the connection itself seems dead: a PING is unanswered, and no reply at all has come for this
    /// long.
    pub(super) fn is_stuck(&self, limit: Duration, now: Monotonic) -> bool {
        self.unanswered_since.is_some_and(|since| now - since > limit) && now - self.answered_at > limit
    }
}

/// Whether a reply to PING shows that the instance works.
pub fn is_valid(reply: &Value) -> bool {
    match reply {
        Value::Simple(text) => text == b"PONG",
        Value::Error(text) => text.starts_with(b"LOADING") || text.starts_with(b"MASTERDOWN"),
        _ => false,
    }
}

/// What a server runs instead of answering.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Busy {
    /// It answers.
    #[default]
    No,
    /// A script. This command ends it, together with KILL.
    Running(&'static str),
    /// A script that it was told to end.
    Told,
}

impl Busy {
    /// The state after this reply to PING.
    pub fn after(self, reply: &Value) -> Busy {
        match reply.as_error() {
            Some(error) if !error.starts_with(b"BUSY") => self,
            Some(_) if self != Busy::No => self,
            Some(error) if error.windows(8).any(|part| part == b"FUNCTION") => Busy::Running("FUNCTION"),
            Some(_) => Busy::Running("SCRIPT"),
            None => Busy::No,
        }
    }
}
