//! Which events a trigger wants. It names them as a subscriber to keyspace notifications would.

use seawall_base::text::parse_u64;
use seawall_base::text::pattern::{Case, matches};

use seawall_config::key_events;

/// The pattern of a trigger's `event`.
#[derive(Debug)]
pub struct EventFilter {
    /// `None` stands for all databases.
    db: Option<usize>,
    /// Whether the pattern is for the key. Otherwise it is for the event's name.
    is_for_key: bool,
    /// The pattern up to its first special character. It decides about most keys.
    prefix: Vec<u8>,
    rest: Vec<u8>,
}

impl EventFilter {
    /// Reads `__keyspace@DB__:PATTERN` or `__keyevent@DB__:PATTERN`.
    pub fn parse(channel: &[u8]) -> Option<EventFilter> {
        let of_key = channel.strip_prefix(b"__keyspace@");
        let text = of_key.or_else(|| channel.strip_prefix(b"__keyevent@"))?;
        let (db, pattern) = text.split_at(memchr::memchr(b'_', text)?);
        let db = if db == b"*" { None } else { Some(parse_u64(db)?.try_into().ok()?) };
        let pattern = pattern.strip_prefix(b"__:")?;
        let (prefix, rest) = pattern.split_at(pattern.iter().take_while(|it| !b"*?[\\".contains(it)).count());
        Some(EventFilter { db, is_for_key: of_key.is_some(), prefix: prefix.to_vec(), rest: rest.to_vec() })
    }

    /// Whether some event can match it.
    pub(super) fn names_known_event(&self) -> bool {
        self.is_for_key || key_events().any(|event| self.wants(self.db.unwrap_or(0), event, b""))
    }

    /// Whether it has no name in lower case, or names an event that fires no trigger.
    pub(super) fn is_futile(&self) -> bool {
        const SILENT: [&[u8]; 5] = [b"evicted", b"keymiss", b"new", b"overwritten", b"type_changed"];
        let is_no_name = self.prefix.iter().any(|it| it.is_ascii_uppercase() || b", |".contains(it));
        !self.is_for_key && (is_no_name || self.rest.is_empty() && SILENT.contains(&&self.prefix[..]))
    }

    #[inline]
    pub fn wants(&self, db: usize, event: &str, key: &[u8]) -> bool {
        let subject = if self.is_for_key { key } else { event.as_bytes() };
        let fits = |rest| self.rest == b"*" || matches(&self.rest, rest, Case::Matters);
        self.db.is_none_or(|wanted| wanted == db) && subject.strip_prefix(&self.prefix[..]).is_some_and(fits)
    }
}
