//! A number that travels with the data: to replicas, into snapshots and into the AOF, in the batch of a write.
//!
//! The simulator numbers the writes of a user's program. After any failover or restart, a server's serial names the last write
//! that its data contain. A real server sets no serial, so its files and its replication stream have none.

use seawall_base::text::parse_u64;
use seawall_data::persistence::aof::BaseForm;

use super::contract::{Record, Records};

const NOTE_PREFIX: &str = "write-serial:";

/// 0 stands for data without a serial.
#[derive(Clone, Copy, Default)]
pub(super) struct Serial(pub u64);

impl Serial {
    pub fn of_note(note: &[u8]) -> Option<Serial> {
        parse_u64(note.strip_prefix(NOTE_PREFIX.as_bytes())?).map(Serial)
    }

    pub fn save(self) -> Option<Box<dyn Records>> {
        (self.0 != 0).then(|| Box::new(Some(self)) as _)
    }

    pub fn note(self) -> Vec<u8> {
        format!("{NOTE_PREFIX}{}", self.0).into_bytes()
    }
}

impl Records for Option<Serial> {
    fn next_record(&mut self, _: BaseForm) -> Option<Record> {
        self.take().map(|serial| Record::Note(serial.note()))
    }
}
