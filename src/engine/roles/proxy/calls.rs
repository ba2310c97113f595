//! What the handlers of SCAN and PUBLISH do for clients of proxies.

use seawall_ha::proxy::Message;

use super::cursors::CursorTag;
use super::forwarded::space_in_frames;
use crate::Call;
use crate::clients::pubsub::Space;

#[doc(hidden)]
impl Call<'_> {
    /// Keeps a published message for subscribers that may miss it. All members must count the same messages, so only those
    /// count that are commands of the log. A module may replicate its own command instead.
    #[inline]
    pub fn keep_message_for_proxies(&mut self, space: Space, channel: &[u8], text: &[u8]) {
        let engine = &mut *self.engine;
        let is_in_log =
            || engine.hosting.audience_of_call().is_none_or(|it| it.replicas && !engine.is_applying());
        if !engine.proxies.table.is_empty() && is_in_log() {
            engine.keep_message_for_proxies(space, channel, text);
        }
    }

    /// The tag of the client's cursors.
    #[inline]
    pub fn cursor_tag(&self) -> CursorTag {
        self.engine.sessions[self.client].forwarded.as_ref().map(|link| link.cursor_tag).unwrap_or_default()
    }

    /// Whether SCAN walks the slots of a whole cluster, since a proxy sends each cursor to the owner of its slot.
    pub fn scans_cluster(&self) -> bool {
        self.engine.strong.is_enabled
            && self.engine.nesting == 0
            && self.engine.sessions[self.client].is_forwarded()
    }
}

impl crate::Engine {
    /// Keeps a message that replicas get too for the subscribers of proxies.
    pub(crate) fn keep_message_for_proxies(&mut self, space: Space, channel: &[u8], text: &[u8]) {
        if !self.proxies.table.is_empty() {
            self.proxies.table.keep_message(Message { space: space_in_frames(space), channel, text });
        }
    }
}
