//! What a write costs while readers of the change feed wait.

use seawall::config::Config;
use seawall::engine::effects::{Audience, Reader};

use crate::test_engine::TestEngine;

const USERS: usize = 20;

#[test]
fn a_write_serves_only_the_readers_that_may_see_it_and_the_others_follow_later() {
    let mut test = TestEngine::new(Config::default());
    test.run("CONFIG SET change-feed ~*");
    (0..1000).for_each(|_| _ = test.run("SET earlier 1"));
    let writer = test.client;
    let readers = Vec::from_iter((0..USERS).map(|number| {
        test.run(&format!("ACL SETUSER {number} on nopass ~__feed__ %R~{number}:* +@all"));
        test.client = test.connect();
        test.run(&format!("AUTH {number} any"));
        test.run(&format!("XGROUP CREATE __feed__ {number} $"));
        test.ask(&format!("XREADGROUP GROUP {number} one BLOCK 0 STREAMS __feed__ >"));
        std::mem::replace(&mut test.client, writer)
    }));
    test.engine.effects.set_readers(Audience::ALL);
    let write = |test: &mut TestEngine, key: &str| {
        test.run(&format!("SET {key} 1"));
        test.engine.serve_waiting(test.now);
        test.engine.effects.take().for_reader(Reader::Log).len()
    };
    let logged_bytes: usize = (0..1000).map(|_| write(&mut test, "other")).sum();
    assert!(logged_bytes < 1000 * 170, "{logged_bytes} bytes");
    write(&mut test, "7:key");
    let blocked = readers.iter().map(|reader| test.engine.sessions[*reader].outbox.is_empty());
    assert!(blocked.eq((0..USERS).map(|number| number != 7)));
    test.now.mono = test.now.mono + std::time::Duration::from_secs(1);
    test.engine.retry_waiting(test.now);
    test.engine.serve_waiting(test.now);
    assert_eq!(test.run("XINFO GROUPS __feed__").matches("lag\r\n:0\r\n").count(), USERS);
}
