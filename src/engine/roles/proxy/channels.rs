//! The channels on which a server publishes by itself. Their messages reach neither the next primary nor other shards.

use seawall_base::protocol::request::Request;

use crate::clients::pubsub::{Space, Subscriptions};

/// How the channels of keyspace notifications begin.
const NOTIFICATIONS: [&[u8]; 3] = [b"__keyspace@", b"__keyevent@", b"__subkey"];
const INVALIDATIONS: &[u8] = b"__redis__:invalidate";

/// Whether a channel, or each that a pattern matches, is one of keyspace notifications.
fn is_notification(name: &[u8]) -> bool {
    NOTIFICATIONS.iter().any(|start| name.starts_with(start))
}

/// Whether a subscriber may get messages that the log does not have.
pub(super) fn has_unlogged_channel(subscriptions: &Subscriptions, has_notifications: bool) -> bool {
    let may_match = |pattern: &[u8]| {
        let literal = pattern.split(|byte| b"*?[\\".contains(byte)).next().unwrap_or_default();
        is_notification(literal)
            || literal.len() < pattern.len() && NOTIFICATIONS.iter().any(|it| it.starts_with(literal))
    };
    let (channels, patterns) =
        (|| subscriptions.names(Space::Channels), || subscriptions.names(Space::Patterns));
    subscriptions.has(Space::Channels, INVALIDATIONS)
        || has_notifications && (channels().any(is_notification) || patterns().any(may_match))
}

pub(super) fn subscribes_to_notifications(name: &str, request: Request<'_>) -> bool {
    matches!(name, "subscribe" | "psubscribe") && request.iter().any(is_notification)
}
