//! The time when a consumer of a stream last got an entry, for files that Redis 7.0 can read.
//!
//! Its encoding of streams has no field for this time. A newer encoding would make the whole file unreadable
//! for Redis 7.0. So the time is written in an AUX field after the stream, which other servers ignore.

use seawall_base::text::number::parse_i64;
use seawall_base::text::quote::{split_args, write_quoted};

use crate::types::stream::Consumer;

/// The name of the AUX field.
pub const ACTIVITY: &[u8] = b"stream-consumer-active";

/// The contents of the AUX field. It refers to the database of the entry before it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Activity {
    /// The stream's key.
    pub key: Vec<u8>,
    /// The name of the group.
    pub group: Vec<u8>,
    /// The name of the consumer.
    pub consumer: Vec<u8>,
    /// Unix milliseconds; `None` if the consumer has never got an entry.
    pub active_ms: Option<i64>,
}

impl Activity {
    /// The value of the field for a consumer. `None` if the consumer got an entry when it last asked: readers
    /// assume that without a field.
    pub(super) fn text(key: &[u8], group: &[u8], consumer: &Consumer) -> Option<Vec<u8>> {
        if consumer.active_ms == Some(consumer.seen_ms) {
            return None;
        }
        let mut text = Vec::new();
        for word in [key, group, consumer.name()] {
            write_quoted(&mut text, word);
            text.push(b' ');
        }
        text.extend_from_slice(itoa::Buffer::new().format(consumer.active_ms.unwrap_or(-1)).as_bytes());
        Some(text)
    }

    /// Parses the value of the field; `None` if it is not valid.
    pub fn parse(text: &[u8]) -> Option<Activity> {
        let [key, group, consumer, active] = <[Vec<u8>; 4]>::try_from(split_args(text).ok()?).ok()?;
        let active_ms = Some(parse_i64(&active)?).filter(|at_ms| *at_ms != -1);
        Some(Activity { key, group, consumer, active_ms })
    }
}
