//! Reads arbitrary bytes as definitions of indexes. They must be refused, or be saved and loaded without a change.
//!
//! The first byte chooses the form: 0 for the arguments of FT.CREATE as lines, or else the version of the RDB data of
//! indexes or dictionaries.
#![no_main]

use libfuzzer_sys::fuzz_target;
use seawall::dump::Reader;
use seawall_search::definition::{SavedIndex, parse_create, rdb, to_commands};

fn check(index: SavedIndex) {
    let encoded = rdb::encode(&index);
    let loaded = rdb::decode(&encoded).expect("what was saved is loaded");
    assert_eq!(rdb::encode(&loaded), encoded);
    assert_eq!(to_commands(&loaded), to_commands(&index));
}

fuzz_target!(|data: &[u8]| {
    let [version, bytes @ ..] = data else { return };
    if *version == 0
        && let Ok(definition) = parse_create(&Vec::from_iter(bytes.split(|byte| *byte == b'\n')))
    {
        check(SavedIndex { definition: definition.into(), aliases: Vec::new() });
    }
    rdb::load_dictionaries((*version).into(), &mut Reader::new(bytes));
    rdb::load_indexes((*version).into(), &mut Reader::new(bytes))
        .into_iter()
        .flatten()
        .flatten()
        .for_each(check);
});
