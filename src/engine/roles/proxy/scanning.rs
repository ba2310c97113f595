//! What the handlers of SCAN and the like ask about their client.

use super::cursors::CursorTag;
use crate::Call;

#[doc(hidden)]
impl Call<'_> {
    /// That of the client.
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
