//! The engine together with one forwarded session.

use super::forwarded::Forwarded;
use crate::Engine;
use crate::clients::client::SessionHandle;
use crate::clients::session::Session;

/// The work of the engine for one forwarded session.
pub struct Forwarding<'a> {
    pub(super) engine: &'a mut Engine,
    pub(super) client: SessionHandle,
}

impl<'a> Forwarding<'a> {
    /// `None` if the client has come by itself.
    #[inline]
    pub fn of(engine: &'a mut Engine, client: SessionHandle) -> Option<Forwarding<'a>> {
        engine.sessions.get(client)?.is_forwarded().then_some(Forwarding { engine, client })
    }

    pub(super) fn session(&mut self) -> &mut Session {
        &mut self.engine.sessions[self.client]
    }

    pub(super) fn link(&mut self) -> &mut Forwarded {
        link_of(self.session())
    }
}

pub(super) fn link_of(session: &mut Session) -> &mut Forwarded {
    session.forwarded.as_deref_mut().expect("a session stays forwarded until it ends")
}

/// Whether the proxy knows a subscriber's position from so long ago that the kept messages may soon not reach back to it.
pub(super) fn has_old_position(engine: &Engine, client: SessionHandle) -> bool {
    let session = &engine.sessions[client];
    let told =
        session.forwarded.as_ref().filter(|_| session.subscriptions.is_some()).and_then(|link| link.messages);
    told.is_some_and(|count| !engine.proxies.table.is_recent_message(count))
}
