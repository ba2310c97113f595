//! Replies that describe the whole cluster, kept until it changes.

use super::state::{Cluster, KeptReplies};

impl Cluster {
    /// The reply to CLUSTER SLOTS. `write` is called only if there is none of this form since the last change of slots,
    /// roles, health, addresses, names or parameters, or of whether an offset is 0.
    pub fn slots_reply(&mut self, form: u8, write: impl Fn(&Cluster) -> Vec<u8>) -> &[u8] {
        if self.slots_replies.version != self.members.version() {
            self.slots_replies = KeptReplies { version: self.members.version(), by_form: Vec::new() };
        }
        let known = self.slots_replies.by_form.iter().position(|(kept, _)| *kept == form);
        let place = known.unwrap_or_else(|| {
            let reply = write(self);
            self.slots_replies.by_form.push((form, reply));
            self.slots_replies.by_form.len() - 1
        });
        let (_, reply) = &self.slots_replies.by_form[place];
        debug_assert!(self.is_large() || *reply == write(self), "a kept reply is up to date");
        reply
    }
}
