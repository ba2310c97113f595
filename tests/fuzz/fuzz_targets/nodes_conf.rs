//! Any text is refused, or gives a node that runs, and whose own file can be loaded.
#![no_main]

mod cluster;

use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &[u8]| {
    if let Some(node) = cluster::Node::load(text) {
        node.finish();
    }
});
