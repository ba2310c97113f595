//! The least server that takes records. The fuzz target `region_records` shares it.

use seawall_data::dump::Limits;
use seawall_data::keyspace::{Growth, Hasher, Keyspace};
use seawall_data::types::{list, set, sorted_set};
use seawall_regions::Kind;
use seawall_regions::links::{FRAME_BYTES_MAX, Message};
use seawall_regions::store::{Data, Record, Store};

/// Small limits, so that a few elements reach each encoding.
fn limits(hasher: &Hasher) -> Limits {
    let hash_key = hasher.hash_key();
    Limits {
        list: list::Limits::new(2, 0),
        set: set::Limits { ints: 2, small: 3, small_bytes: 8 },
        sorted_set: sorted_set::Limits { entries: 2, value_bytes: 8, hash_key },
        hash: Growth { fields_max: 2, text_bytes_max: 8, hash_key },
        types: Default::default(),
    }
}

/// Reads the bytes as a frame, a message and a record, and applies them as the sections of a batch. False if it is refused.
pub fn receive_any(bytes: &[u8]) -> bool {
    drop((Message::parse(bytes, FRAME_BYTES_MAX), Message::parse_body(bytes), Record::parse(bytes)));
    let bytes = [&[1, 0], &9_u64.to_le_bytes()[..], &7_u64.to_le_bytes(), b"\x09\x02eu", bytes].concat();
    let Some(Record::Batch(batch)) = Record::parse(&bytes) else { panic!("the header is that of a batch") };
    let mut keyspace = Keyspace::new(2, Hasher::new(1, 2, false));
    let (mut store, limits) = (Store::new(&keyspace), &limits(keyspace.hasher()));
    let is_accepted = store.check(&Record::Batch(batch), limits).is_ok();
    for section in batch.sections().filter(|_| is_accepted) {
        let key = keyspace.hasher().key(section.key);
        let changes = store.apply(&mut Data { keyspace: &mut keyspace, limits, clock: 0 }, &key, section);
        assert_eq!(
            changes.kind,
            keyspace.databases[section.db].get(&key).and_then(|it| Kind::of(it.value()))
        );
    }
    assert!(keyspace.is_empty() || store.fingerprint(&keyspace) != 0, "keys have no cells");
    is_accepted
}
