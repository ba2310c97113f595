//! A file that is full or damaged.

use seawall::protocol::client::Value;

use super::{ALL_COLD, SMALL, assert_values, figure, value};
use crate::process::{OURS, Server, TestDir, ok};

#[test]
fn a_full_file_refuses_writes_until_its_limit_is_raised() {
    let server = Server::ours(&[SMALL, &["--flex-max-storage", "128mb"]].concat());
    let client = &mut server.client();
    let mut replies = (0..20_000).map(|it| (it, client.ask(&["SET", &it.to_string(), &value(it)])));
    let (keys, Value::Error(error)) = replies.find(|(_, reply)| *reply != ok()).unwrap() else {
        panic!("no error")
    };
    assert!(error.starts_with(b"OOM") && String::from_utf8_lossy(&error).contains("flex-max-storage"));
    assert!(keys > 12_800, "{keys} keys");
    assert_eq!(client.info("flex_status"), "full");
    assert_values(client, (0..keys).step_by(50));
    client.run(&["CONFIG SET flex-max-storage 256mb"]);
    assert_eq!(client.ask(&["SET", "more", &value(0)]), ok());
}

fn with_damaged_value(test_dir: &TestDir, options: &[&str]) -> Server {
    let server = Server::start(OURS, &test_dir.0, &[ALL_COLD, options].concat());
    server.client().run(&["SET key some-value-in-the-first-record", "EXISTS key"]);
    let file = std::fs::File::options().write(true).open(test_dir.0.join("values.flex")).unwrap();
    std::os::unix::fs::FileExt::write_all_at(&file, b"?", 30).unwrap();
    file.sync_all().unwrap();
    server
}

#[test]
fn a_damaged_value_ends_the_process_and_comes_back_from_the_aof() {
    let test_dir = TestDir::new("flex-damaged");
    let mut server = with_damaged_value(&test_dir, &["--appendonly", "yes"]);
    assert!(matches!(server.client().ask(&["APPEND", "key", "x"]), Value::Error(_)));
    assert_eq!(server.ended().code(), Some(1));
    assert!(server.log().contains("values.flex: wrong checksum"), "{}", server.log());
    let server = Server::start(OURS, &test_dir.0, &[ALL_COLD, &["--appendonly", "yes"]].concat());
    assert_eq!(server.client().ask(&["GET", "key"]), Value::Bulk(b"some-value-in-the-first-record".to_vec()));
}

#[test]
fn a_cache_evicts_a_damaged_value_and_saves_again() {
    let test_dir = TestDir::new("flex-cache");
    let server = with_damaged_value(&test_dir, &["--maxmemory-policy", "allkeys-lru"]);
    server.client().run(&["BGSAVE"]);
    server.wait_until("a save has succeeded", |it| it.info("rdb_saves") == "1");
    assert_eq!(server.client().ask(&["DBSIZE"]), Value::Integer(0));
    assert_eq!(figure(&mut server.client(), "evicted_keys"), 1);
}

#[test]
fn the_buffers_of_a_client_cost_no_key() {
    let server = Server::ours(&[SMALL, &["--maxmemory-policy", "allkeys-lru"]].concat());
    let (client, hoarder) = (&mut server.client(), &mut server.client());
    super::fill(client, 3000);
    hoarder.run(&["MULTI"]);
    super::fill(hoarder, 3000);
    client.run(&["SET another 1"]);
    assert!(figure(client, "used_memory") > 16 << 20);
    assert_eq!(figure(client, "evicted_keys"), 0);
}
