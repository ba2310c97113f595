//! Streams whose nodes are out of order, as Redis writes them after XSETID has lowered the last ID.

use seawall::dump::{self, Form, Writer};

use super::back_lengths::listpack;
use super::peers::{Ours, Server as _};
use crate::process::{OURS, Server, TestDir};

/// A stream with a node for each list of times, and a group that has read up to 5-0.
fn payload(nodes: &[&[u8]]) -> Vec<u8> {
    let mut writer = Writer::new(vec![Form::StreamOld.code(), nodes.len() as u8], false);
    for times in nodes {
        let base = times.iter().min().unwrap();
        writer.packed(&(u128::from(*base) << 64).to_be_bytes());
        let entries = String::from_iter(times.iter().map(|time| format!(" 2 {} 0 {time} 4", time - base)));
        writer.packed(&listpack(&format!("{} 0 1 f 0{entries}", times.len()), 0, false));
    }
    writer.raw(&[nodes.concat().len() as u8, 9, 0, 1, 1, b'g', 5, 0, 0, 0]);
    dump::sealed(writer, Form::StreamOld)
}

#[test]
fn entries_are_sorted_and_groups_are_kept() {
    let asked = "XRANGE k - +; XREVRANGE k + -; XRANGE k 4 7; XLEN k; XREADGROUP GROUP g c STREAMS k >";
    let sorted = Ours::new().restore(&payload(&[&[2, 3, 4], &[7, 9]]), asked).unwrap();
    for nodes in [&[&[7, 9][..], &[2, 3, 4]][..], &[&[2, 7], &[3, 4, 9]], &[&[9, 2, 3], &[7], &[4]]] {
        assert_eq!(Ours::new().restore(&payload(nodes), asked).as_ref(), Ok(&sorted), "{nodes:?}");
    }
    assert!(Ours::new().restore(&payload(&[&[2, 7], &[3, 7]]), asked).is_err(), "two entries have one ID");
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn such_a_stream_of_redis_is_loaded_and_replicated() {
    let [directory, other] = [(); 2].map(|()| TestDir::new("unordered"));
    let redis = Server::start("redis88-server", &directory.0, &["--repl-diskless-sync-delay", "0"]);
    let mut client = redis.client();
    client.run(&["XADD s 500 f v", "XADD s 900 f v", "XDEL s 900", "XTRIM s MINID 600"]);
    client.run(&["XSETID s 900 MAXDELETEDID 0-1", "XSETID s 1"]);
    (2..=100).for_each(|time| client.run(&[&format!("XADD s {time} f v")]));
    client.run(&["XGROUP CREATE s g 0", "XREADGROUP GROUP g c COUNT 3 STREAMS s >", "SAVE"]);
    let replica = Server::start(OURS, &other.0, &["--replicaof", "127.0.0.1", &redis.port.to_string()]);
    replica.wait_until("the link is up", |it| it.info("master_link_status") == "up");
    for ours in [Server::start(OURS, &directory.0, &[]), replica] {
        let entries = ours.client().ask(&["XRANGE", "s", "-", "+"]);
        let ids =
            entries.as_values().unwrap().iter().map(|it| it.as_values().unwrap()[0].as_bytes().unwrap());
        assert!(ids.eq((2..=100).map(|time| format!("{time}-0").into_bytes())));
        assert_eq!(ours.client().ask(&["XPENDING", "s", "g"]), client.ask(&["XPENDING", "s", "g"]));
    }
}
