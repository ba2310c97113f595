//! Messages and files that were recorded from real servers, as they are and damaged.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use seawall_base::time::Now;

use super::trial::{NODES, Trial, id};
use crate::cluster::message::{Body, Message, length};
use crate::cluster::{Cluster, OpenSlot};

const TRAFFIC: [&[u8]; 3] = [
    include_bytes!("../../../../tests/fuzz/seeds/bus/redis-7.0"),
    include_bytes!("../../../../tests/fuzz/seeds/bus/redis-8.0"),
    include_bytes!("../../../../tests/fuzz/seeds/bus/valkey-9.1"),
];
const FILES: [&[u8]; 3] = [
    include_bytes!("../../../../tests/fuzz/seeds/nodes_conf/redis-7.0"),
    include_bytes!("../../../../tests/fuzz/seeds/nodes_conf/redis-8.0"),
    include_bytes!("../../../../tests/fuzz/seeds/nodes_conf/valkey-9.1"),
];

fn split(mut bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || bytes.split_off(..length(bytes).ok()??))
}

fn load(text: &[u8]) -> Result<Cluster, String> {
    Cluster::load(text, 1, Now::default())
}

fn damaged(samples: &'static [&[u8]]) -> impl Strategy<Value = Vec<u8>> {
    (select(samples), vec(any::<(Index, u8)>(), 1..6)).prop_map(|(sample, changes)| {
        let mut bytes = sample.to_vec();
        changes.into_iter().for_each(|(place, byte)| *place.get_mut(&mut bytes) = byte);
        bytes
    })
}

#[test]
fn messages_are_written_back_byte_for_byte_unless_they_have_extensions() {
    for bytes in TRAFFIC.into_iter().flat_map(split) {
        let message = Message::parse(bytes).unwrap();
        assert_eq!(Message::parse(&message.to_bytes()).as_ref(), Some(&message));
        let has_extensions = message.body.gossip().is_some_and(|gossip| !gossip.hostname.is_empty());
        assert!(has_extensions || message.to_bytes() == bytes, "{message:?}");
    }
}

#[test]
fn extensions_of_all_servers_are_understood() {
    for (traffic, has_shards) in TRAFFIC.into_iter().zip([false, true, true]) {
        let Body::Pong(gossip) = Message::parse(split(traffic).last().unwrap()).unwrap().body else {
            panic!("no PONG")
        };
        assert_eq!((gossip.hostname.as_str(), gossip.shard.is_some()), ("node-2.example", has_shards));
    }
}

#[test]
fn files_of_all_servers_are_read() {
    for file in FILES {
        let cluster = load(load(file).unwrap().nodes_conf().as_bytes()).unwrap();
        let myself = cluster.myself();
        assert_eq!((myself.id, myself.hostname.as_str(), myself.slots.len()), (id(2), "node-2.example", 100));
        assert_eq!((cluster.vote_epoch, cluster.open[&100]), (4, OpenSlot::Migrating(id(3))));
    }
}

#[test]
fn files_of_editors_and_of_redis_3_are_read() {
    let expected = load(NODES.as_bytes()).unwrap().nodes_conf();
    for text in [
        format!("\u{feff}{}", NODES.replace('\n', "\r\n")),
        NODES.replace("@17301", ""),
        NODES.trim_end().into(),
        format!("{NODES}\0\0\0"),
        format!("{}\0\0\n\0", NODES.trim_end()),
        format!("# restored\n{NODES}{NODES}"),
        format!("{} 127.0.0.1:7309@17309 handshake - 0 0 0 disconnected\n{NODES}", id(9)),
    ] {
        assert_eq!(load(text.as_bytes()).unwrap().nodes_conf(), expected);
    }
}

#[test]
fn a_file_that_is_cut_off_within_its_slots_is_refused() {
    assert!(load(&NODES.as_bytes()[..NODES.find("383").unwrap()]).is_err());
    assert!(load(format!("{}\0\0", &NODES[..NODES.find("383").unwrap()]).as_bytes()).is_err());
}

proptest! {
    #[test]
    fn a_damaged_file_is_refused_or_can_be_saved_and_loaded(text in damaged(&FILES)) {
        if let Ok(cluster) = load(&text) {
            load(cluster.nodes_conf().as_bytes()).unwrap();
        }
    }

    #[test]
    #[ignore = "slow: ci/test tests"]
    fn damaged_messages_leave_a_file_that_loads(bytes in damaged(&TRAFFIC)) {
        let mut trial = Trial::new(1);
        split(&bytes).filter_map(Message::parse).for_each(|message| trial.receive(&message));
        load(trial.cluster.nodes_conf().as_bytes()).unwrap();
    }
}
