//! PUBLISH and SPUBLISH.

use super::shards::{cluster, expect, shown, text};
use crate::process::{Client, Server};

fn subscriber(member: &Server, request: &str) -> Client {
    let mut client = member.client();
    client.run(&[request]);
    client
}

fn next(subscriber: &mut Client) -> String {
    shown(&subscriber.receive().as_values().expect("a message")[2])
}

#[test]
fn a_message_from_any_member_reaches_each_member_once_and_in_order() {
    let shards = cluster("strong-publish", 3);
    let members = || shards.iter().flat_map(|shard| &shard.members);
    let mut subscribers = Vec::from_iter(members().map(|member| subscriber(member, "SUBSCRIBE news")));
    for (round, member) in members().chain(members()).enumerate() {
        let texts = Vec::from_iter((0..20).map(|number| format!("{round}.{number}")));
        member.client().run_together(&Vec::from_iter(texts.iter().map(|it| format!("PUBLISH news {it}"))));
        for subscriber in &mut subscribers {
            texts.iter().for_each(|text| assert_eq!(next(subscriber), *text));
        }
    }
    let mut at_follower = subscriber(&shards[0].members[1], "SSUBSCRIBE news");
    expect(&mut shards[1].client(), "SPUBLISH news first", "MOVED");
    shards[0].client().run(&["SPUBLISH news second"]);
    assert_eq!(next(&mut at_follower), "second");
}

#[test]
fn a_primary_without_a_majority_spreads_no_message_and_no_index() {
    let [mut first, second] = cluster("strong-uncommitted", 3);
    first.begin_move("0 7999", &second);
    first.wait_for_move();
    let mut subscriber = subscriber(&second.members[0], "SUBSCRIBE news");
    let mut client = first.client();
    first.members.drain(1..).for_each(Server::kill);
    client.send_all(&[vec!["PUBLISH", "news", "lost"], vec!["FT.CREATE", "lost", "SCHEMA", "t", "TEXT"]]);
    assert!(client.receive().as_error().is_some(), "it is deposed");
    second.client().run(&["PUBLISH news later"]);
    assert_eq!(
        (next(&mut subscriber), text(&mut second.client(), "FT._LIST")),
        ("later".into(), "[]".into())
    );
}
