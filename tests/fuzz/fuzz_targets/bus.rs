//! Any messages from nodes of the cluster leave a node that runs, and whose file can be loaded.
#![no_main]

mod cluster;

use libfuzzer_sys::fuzz_target;
use seawall::cluster::message::{self, Message};

/// Three primaries and a replica. The seeds are messages between nodes with these IDs.
const NODES: &str = include_str!("../seeds/nodes_conf/four-nodes");

fuzz_target!(|bytes: &[u8]| {
    let as_replica = NODES.replace("myself,", "").replace("slave", "myself,slave");
    for text in [NODES, &as_replica] {
        let (mut node, mut rest) = (cluster::Node::load(text.as_bytes()).expect("the file is valid"), bytes);
        while let Some(bytes) =
            message::length(rest).ok().flatten().and_then(|length| rest.split_off(..length))
        {
            if let Some(message) = Message::parse(bytes) {
                assert_eq!(Message::parse(&message.to_bytes()), Some(message));
            }
            node.receive(bytes);
        }
        node.finish();
    }
});
