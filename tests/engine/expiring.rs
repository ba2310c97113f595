//! The work of active expiry follows what expires, and not what stays.

use seawall::config::Config;
use seawall::engine::background::{self, Kind};

use crate::test_engine::TestEngine;

fn write(server: &mut TestEngine, command: &str, count: usize) {
    (0..count).for_each(|number| _ = server.run(&command.replace('#', &number.to_string())));
}

/// Lets two seconds pass, and gives expiry a tick with up to so many steps. Returns the steps that it has taken.
fn tick(server: &mut TestEngine, steps_max: usize) -> usize {
    server.now.wall.0 += 2_000_000;
    let has_work = background::tick(&mut server.engine, Kind::Expiry, server.now);
    let steps =
        (1..=steps_max).take_while(|_| has_work && (Kind::Expiry.row().step)(&mut server.engine, server.now));
    steps.count() + usize::from(has_work)
}

#[test]
fn keys_that_live_long_cost_no_steps() {
    let mut server = TestEngine::new(Config::default());
    write(&mut server, "SET long:# value EX 100000", 50_000);
    assert_eq!(tick(&mut server, 10_000), 0);
    write(&mut server, "SET short:# value EX 1", 100);
    assert!(tick(&mut server, 10_000) <= 30);
    assert_eq!(server.run("DBSIZE"), ":50000\r\n");
    assert_eq!(tick(&mut server, 10_000), 0);
}

#[test]
fn many_expired_keys_keep_neither_fields_nor_other_databases_waiting() {
    let mut server = TestEngine::new(Config::default());
    write(&mut server, "SET many:# value EX 1", 50_000);
    write(&mut server, "HSETEX hash:# EX 1 FIELDS 1 field value", 100);
    server.run("SELECT 9");
    write(&mut server, "SET few:# value EX 1", 100);
    tick(&mut server, 30);
    assert_eq!(server.run("DBSIZE"), ":0\r\n");
    assert_eq!(server.engine.stats.expired_fields, 100);
    assert!(server.engine.stats.expired_keys < 5000, "the first database still has most of its keys");
}
