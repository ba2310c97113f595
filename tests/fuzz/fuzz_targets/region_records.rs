//! Any bytes from another region are refused, or leave values that agree with their cells.
#![no_main]

#[path = "../../../src/regions/tests/server/mod.rs"]
mod server;

use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    server::receive_any(bytes);
});
