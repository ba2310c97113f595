//! The messages that wait to be sent on one link.

use std::collections::VecDeque;

use bytes::{Buf, Bytes};

/// The messages that wait to be sent on one link. It has no limit: its owner compares [`SendQueue::len`] with
/// that of its protocol.
#[derive(Debug, Default)]
pub struct SendQueue {
    /// The first one may have been sent in part, so nothing is ever put before it.
    messages: VecDeque<Bytes>,
    /// They move to `messages` one at a time, whenever that is empty.
    deferred: VecDeque<Bytes>,
    unsent_bytes: usize,
}

impl SendQueue {
    /// Adds a message.
    pub fn push(&mut self, message: Bytes) {
        self.unsent_bytes += message.len();
        self.messages.push_back(message);
    }

    /// Adds a message that later ones of [`SendQueue::push`] may overtake.
    pub fn push_deferred(&mut self, message: Bytes) {
        self.unsent_bytes += message.len();
        self.deferred.push_back(message);
        self.refill();
    }

    /// The next bytes to send: what is left of the first message.
    pub fn unsent(&self) -> Option<&[u8]> {
        self.messages.front().map(Bytes::as_ref)
    }

    /// Notes that the socket has taken a part of [`SendQueue::unsent`].
    pub fn note_sent(&mut self, bytes: usize) {
        let Some(first) = self.messages.front_mut() else { return };
        self.unsent_bytes -= bytes;
        first.advance(bytes);
        if first.is_empty() {
            self.messages.pop_front();
            self.refill();
        }
    }

    /// The number of all bytes that wait.
    pub fn len(&self) -> usize {
        self.unsent_bytes
    }

    /// Whether no byte waits.
    pub fn is_empty(&self) -> bool {
        self.unsent_bytes == 0
    }

    fn refill(&mut self) {
        if self.messages.is_empty() {
            self.messages.extend(self.deferred.pop_front());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_overtakes_deferred_ones_but_none_that_has_begun() {
        let mut queue = SendQueue::default();
        queue.push_deferred("first ".into());
        queue.push_deferred("second".into());
        queue.note_sent(2);
        queue.push("ping ".into());
        assert_eq!(queue.len(), 15);
        let mut sent = Vec::new();
        while let Some(bytes) = queue.unsent() {
            sent.push(bytes[0]);
            queue.note_sent(1);
        }
        assert_eq!(sent, b"rst ping second");
        assert!(queue.is_empty());
    }
}
