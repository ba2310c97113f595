//! What a forwarded session has beside the state of any session.

use std::time::Duration;

use seawall_base::address::Address;
use seawall_ha::group::Epoch;
use seawall_ha::proxy::{self, Change, LinkName, PART_BYTES_MAX, Unlogged};

use super::cursors::CursorTag;
use crate::clients::client::User;
use crate::clients::pubsub::Space;
use crate::request::prepared::CommandId;

/// The IDs of clients of proxies have this bit. They stay below 2^53, which JavaScript can count.
const ID_BIT: u64 = 1 << 52;
/// The numbers of proxies have so many bits, which leaves 32 bits of an ID for the connection.
pub(super) const PROXY_BITS: u32 = 20;
/// The rest of a frame's room for changes is for the settings.
const CHANGE_BYTES_MAX: usize = PART_BYTES_MAX / 2;

/// A session's link to its proxy.
#[derive(Debug)]
pub(crate) struct Forwarded {
    pub(super) name: LinkName,
    /// The number that its proxy had when the client connected.
    pub(super) first_proxy: u64,
    /// The address of the proxy's end of the link.
    pub link: Address,
    /// The epoch in which it was attached.
    pub(super) epoch: Epoch,
    pub(super) cursor_tag: CursorTag,
    pub(super) stage: Stage,
    pub(super) unlogged: Unlogged,
    /// The encoded settings, and the count of messages, that the proxy has been sent last.
    pub(super) settings: Vec<u8>,
    pub(super) messages: Option<u64>,
    /// The changes for the next frame.
    pub(super) changes: Vec<u8>,
    /// Frames that were made while another client was served. The connection has not taken them yet.
    pub(super) frames: Vec<u8>,
    /// The request that has begun, and has no reply yet.
    pub(super) pending: Option<Pending>,
    /// How long the next request has blocked at earlier sessions.
    pub(super) has_blocked_for: Duration,
    /// A batch is open for several of its writes.
    pub(super) is_joining: bool,
    /// The running request has given a right password.
    pub(super) has_logged_in: bool,
    /// The session has state that no new link can restore.
    pub(super) is_bound: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Stage {
    /// The proxy has not sent its first frame yet, so it must get none.
    Attached,
    /// So many requests still have to run that restore the session. Nothing is sent meanwhile.
    Restoring(u64),
    Serving,
    /// It has got its last frame, or another link takes its place. A request that is under way is still logged.
    Replaced,
    /// The proxy has ended the connection, and needs no reply.
    Left,
}

/// What is known of a request when it begins.
#[derive(Clone, Copy, Debug)]
pub(super) struct Begun {
    pub command: Option<CommandId>,
    pub user: Option<User>,
    /// The length of the open transaction.
    pub queued: Option<usize>,
}

#[derive(Debug)]
pub(super) struct Pending {
    pub begun: Begun,
    pub wait: Awaited,
    /// The beginning of its reply.
    pub reply: Vec<u8>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Awaited {
    /// The reply comes to the outbox.
    Unblocking,
    Script,
    Job,
}

impl Forwarded {
    pub(super) fn new(
        name: LinkName,
        link: Address,
        (epoch, cursor_tag): (Epoch, CursorTag),
        unlogged: Unlogged,
    ) -> Forwarded {
        Forwarded {
            name,
            first_proxy: name.proxy,
            link,
            epoch,
            cursor_tag,
            stage: Stage::Attached,
            unlogged,
            settings: Vec::new(),
            messages: None,
            changes: Vec::new(),
            frames: Vec::new(),
            pending: None,
            has_blocked_for: Duration::ZERO,
            is_joining: false,
            has_logged_in: false,
            is_bound: false,
        }
    }

    /// What CLIENT ID answers. It is the same at each primary.
    pub fn client_id(&self) -> u64 {
        ID_BIT | self.first_proxy << u32::BITS | u64::from(self.name.connection as u32)
    }

    pub fn on_subscription(&mut self, space: Space, name: &[u8], is_added: bool) {
        let change = if is_added { Change::Subscribed } else { Change::Unsubscribed };
        if self.stage == Stage::Serving && self.has_room_for(name) {
            change(space_in_frames(space), name).write(&mut self.changes);
        }
    }

    /// A session whose change does not fit into a frame cannot be restored.
    pub(super) fn has_room_for(&mut self, change: &[u8]) -> bool {
        let has_room = self.changes.len() + change.len() <= CHANGE_BYTES_MAX;
        self.is_bound |= !has_room;
        has_room
    }

    /// The session is about to be closed, but its proxy may continue the connection on another link.
    pub fn allow_next_link(&mut self) {
        self.stage = if self.stage == Stage::Left { Stage::Left } else { Stage::Replaced };
    }

    /// A login within a transaction cannot be repeated by itself.
    pub fn on_login(&mut self, is_nested: bool) {
        (self.has_logged_in, self.is_bound) = (!is_nested, self.is_bound || is_nested);
    }

    pub(super) fn awaits(&self, wait: Awaited) -> bool {
        self.pending.as_ref().is_some_and(|pending| pending.wait == wait)
    }
}

pub(super) fn space_in_frames(space: Space) -> proxy::Space {
    match space {
        Space::Channels => proxy::Space::Channels,
        Space::Patterns => proxy::Space::Patterns,
        Space::Shards => proxy::Space::Shards,
    }
}
