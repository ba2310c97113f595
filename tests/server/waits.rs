//! Long waits and background work show in INFO.

use crate::process::{Client, Server};

fn safety(client: &mut Client, field: &str) -> String {
    let reply = client.ask(&["INFO", "safety"]);
    let text = String::from_utf8_lossy(reply.as_bytes().unwrap()).into_owned();
    text.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':')).unwrap().to_owned()
}

#[test]
fn a_wait_of_more_than_a_second_is_reported_with_its_reason() {
    let server = Server::ours(&[]);
    let (mut writer, mut other) = (server.client(), server.client());
    other.run(&["CLIENT PAUSE 600000 WRITE"]);
    writer.send(&["SET", "key", "value"]);
    server.wait_until("the wait is reported", |client| safety(client, "long_waits_total") == "1");
    assert_eq!(safety(&mut other, "last_long_wait_reason"), "pause");
    assert!(safety(&mut other, "longest_wait_seconds").parse::<f64>().unwrap() > 1.0);
    other.run(&["CLIENT UNPAUSE"]);
    server.wait_until("the wait has ended", |client| safety(client, "longest_wait_seconds") == "0.000");
    assert_eq!(safety(&mut other, "long_waits_total"), "1");
}

#[test]
fn the_time_of_background_work_is_counted() {
    let server = Server::ours(&[]);
    server.client().run(&["DEBUG POPULATE 300000", "FLUSHALL ASYNC"]);
    server.wait_until("all is freed", |client| client.info("lazyfree_pending_objects") == "0");
    assert_ne!(safety(&mut server.client(), "background_seconds_total_freeing"), "0.000");
    assert_eq!(safety(&mut server.client(), "background_seconds_total_expiry"), "0.000");
}
