//! The records of the start and the stop of a process.

use memchr::memmem::{find, rfind};
use seawall_base::time::UnixTime;

use super::events::Event;
use super::state::Audit;
use super::text;
use crate::observability::identity::SEAWALL_VERSION;

impl Audit {
    /// `tail` is the end of the file as this process has found it.
    pub fn record_start(&mut self, tail: &[u8], time: UnixTime) {
        let mut fields = Vec::new();
        text::field(&mut fields, "event", "start");
        text::field(&mut fields, "version", SEAWALL_VERSION);
        text::field(&mut fields, "previous_stop", previous_stop(tail));
        self.add(Event::Admin, &fields, time);
    }

    pub fn record_stop(&mut self, time: UnixTime) {
        let mut fields = Vec::new();
        text::field(&mut fields, "event", "stop");
        self.add(Event::Admin, &fields, time);
    }
}

/// Clients are served during the last sync, so a few records may follow that of the stop. The quotes in their texts are
/// escaped, so no text looks like a field.
fn previous_stop(tail: &[u8]) -> &'static str {
    match rfind(tail, b",\"event\":\"stop\"") {
        Some(at) if find(&tail[at..], b"{\"seq\":1,").is_none() => "clean",
        _ if find(tail, b"\"run_id\":").is_some() => "unclean",
        _ => "unknown",
    }
}
