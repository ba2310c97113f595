//! Any bytes on a link between members are refused or understood, and what is understood is written back alike.
#![no_main]

use libfuzzer_sys::fuzz_target;
use seawall::group::reencode;

fuzz_target!(|bytes: &[u8]| {
    // A fuzzer seldom finds a length that fits.
    let framed = bytes
        .split_first()
        .map(|(kind, rest)| [&[*kind][..], &(rest.len() as u64).to_le_bytes(), rest].concat());
    for input in [bytes, &framed.unwrap_or_default()] {
        let known = reencode(input);
        assert_eq!(reencode(&known), known);
    }
});
