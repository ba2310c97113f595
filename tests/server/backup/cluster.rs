//! A cluster of three shards is backed up under load, and restored into other deployments.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering::SeqCst};

use seawall::protocol::client::Value;
use seawall_base::hash_slot::hash_slot;

use super::{PROMPT, address, back_up_while, refuse, restored, succeed};
use crate::ports::free_port;
use crate::process::{Client, Server, TestDir};

const KEYS: usize = 600;
/// The writer stops after this many rounds, even if the backup has not ended.
const ROUNDS_MAX: i64 = 100_000;
const LIBRARY: &str = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
const EXPIRY_MS: i64 = 4_000_000_000_000;

fn owner(key: &str, shards: usize) -> usize {
    usize::from(hash_slot(key.as_bytes())) / 16384_usize.div_ceil(shards)
}

pub fn cluster(shards: usize) -> Vec<Server> {
    cluster_with(shards, Vec::new)
}

/// `options` gives further options for each node.
pub fn cluster_with(shards: usize, options: impl Fn() -> Vec<String>) -> Vec<Server> {
    let buses: Vec<String> = (0..shards).map(|_| free_port().to_string()).collect();
    let start = |bus: &String| {
        let own = options();
        let own = Vec::from_iter(own.iter().map(String::as_str));
        Server::ours(&[&PROMPT[..], &["--cluster-enabled", "yes", "--cluster-port", bus], &own].concat())
    };
    let (nodes, size): (Vec<Server>, _) = (buses.iter().map(start).collect(), 16384_usize.div_ceil(shards));
    for (number, node) in nodes.iter().enumerate() {
        let slots =
            format!("CLUSTER ADDSLOTSRANGE {} {}", number * size, (number * size + size - 1).min(16383));
        node.client().run(&[&format!("CLUSTER SET-CONFIG-EPOCH {}", number + 1), &slots]);
        let meet = |other: usize| format!("CLUSTER MEET 127.0.0.1 {} {}", nodes[other].port, buses[other]);
        node.client().run_together(&(0..number).map(meet).collect::<Vec<_>>());
    }
    let is_up = |client: &mut Client| text(&client.ask(&["CLUSTER", "INFO"])).contains("cluster_state:ok");
    nodes.iter().for_each(|node| node.wait_until("the cluster is up", is_up));
    nodes
}

fn text(reply: &Value) -> String {
    String::from_utf8_lossy(reply.as_bytes().unwrap_or_default()).into_owned()
}

/// The value and the expiry of each key of these servers, which must all have the library.
fn contents(nodes: &[Server]) -> BTreeMap<String, (String, Value)> {
    let mut all = BTreeMap::new();
    for mut client in nodes.iter().map(Server::client) {
        assert_eq!(client.ask(&["FCALL", "one", "0"]), Value::Integer(1));
        let keys: Vec<String> = client.ask(&["KEYS", "*"]).as_values().unwrap().iter().map(text).collect();
        client.send_all(
            &keys.iter().flat_map(|key| [vec!["GET", key], vec!["PEXPIRETIME", key]]).collect::<Vec<_>>(),
        );
        all.extend(keys.into_iter().map(|key| (key, (text(&client.receive()), client.receive()))));
    }
    all
}

pub fn fill(nodes: &[Server]) {
    for (number, mut client) in nodes.iter().map(Server::client).enumerate() {
        let keys = (0..KEYS).map(|it| format!("key:{it}")).filter(|key| owner(key, nodes.len()) == number);
        client.run_together(&keys.map(|key| format!("SET {key} {key} PXAT {EXPIRY_MS}")).collect::<Vec<_>>());
        client.ask(&["FUNCTION", "LOAD", LIBRARY]);
    }
}

/// Counts up two keys in each shard, both in one transaction. The tags `b`, `c` and `a` are in different shards.
fn count(nodes: &[Server], rounds: &AtomicI64, stops: &AtomicBool) {
    let mut clients: Vec<Client> = nodes.iter().map(Server::client).collect();
    while !stops.load(SeqCst) && rounds.load(SeqCst) < ROUNDS_MAX {
        for tag in ["a", "b", "c"] {
            let lines =
                ["MULTI".into(), format!("INCR {{{tag}}}1"), format!("INCR {{{tag}}}2"), "EXEC".into()];
            clients[owner(tag, 3)].run_together(&lines);
        }
        rounds.fetch_add(1, SeqCst);
    }
}

/// Returns how many rounds were answered before the backup.
fn back_up_under_load(nodes: &[Server], test_dir: &TestDir) -> i64 {
    let (rounds, stops) = (AtomicI64::new(0), AtomicBool::new(false));
    std::thread::scope(|scope| {
        scope.spawn(|| count(nodes, &rounds, &stops));
        nodes[0].wait_until("the writer runs", |_| rounds.load(SeqCst) > 10);
        let before = rounds.load(SeqCst);
        succeed(test_dir, &["backup", &address(&nodes[1]), "backup"]);
        stops.store(true, SeqCst);
        before
    })
}

/// Takes its slots from the first shard in backup.json, and then gives them to the second.
fn check_keys_outside_the_slots_of_their_shard(test_dir: &TestDir) {
    let description = std::fs::read_to_string(test_dir.0.join("backup/backup.json")).unwrap();
    let unowned = description.split_whitespace().collect::<String>().replace("[[0,5461]]", "[]");
    let check = |text: &str| {
        std::fs::write(test_dir.0.join("backup/edited.json"), text).unwrap();
        succeed(test_dir, &["restore", "backup/edited.json", "--allow-partial"])
    };
    assert!(check(&unowned).contains(&format!("Checked: {} keys", KEYS + 6)));
    let count = (0..KEYS).filter(|it| owner(&format!("key:{it}"), 3) == 0).count() + 2;
    assert!(check(&unowned.replace("[[5462,", "[[0,")).contains(&format!("has their slot: {count}.")));
}

#[test]
fn the_named_node_is_not_needed_after_its_snapshot() {
    let (test_dir, nodes) = (TestDir::new("gone"), cluster(2));
    let refuse_info = || nodes[0].client().run(&["ACL SETUSER default -info"]);
    let (has_succeeded, text) = back_up_while(&test_dir, &nodes[0], refuse_info);
    assert!(has_succeeded, "{text}");
}

#[test]
fn three_shards_under_load_are_restored_into_five_and_into_one_server() {
    let (test_dir, (three, five)) = (
        TestDir::new("shards"),
        std::thread::scope(|it| {
            let five = it.spawn(|| cluster(5));
            (cluster(3), five.join().unwrap())
        }),
    );
    fill(&three);
    let rounds = back_up_under_load(&three, &test_dir);
    succeed(&test_dir, &["restore", "backup", "--into", &address(&five[4])]);
    let found = contents(&five);
    assert_eq!(found.len(), KEYS + 6);
    for key in (0..KEYS).map(|it| format!("key:{it}")) {
        assert_eq!(found[&key], (key.clone(), Value::Integer(EXPIRY_MS)));
    }
    for [one, two] in ["a", "b", "c"].map(|tag| [1, 2].map(|it| &found[&format!("{{{tag}}}{it}")].0)) {
        assert!(one == two && one.parse::<i64>().unwrap() >= rounds, "{one}, {two}, {rounds}");
    }
    let single = Server::ours(&PROMPT);
    succeed(&test_dir, &["restore", "backup", "--into", &address(&single)]);
    assert!(contents(&[single]) == found && contents(&[restored(&test_dir, &["backup"])]) == found);

    check_keys_outside_the_slots_of_their_shard(&test_dir);

    let other = text(&three[1].client().ask(&["CLUSTER", "MYID"]));
    three[0].client().run(&[&format!("CLUSTER SETSLOT 0 MIGRATING {other}")]);
    refuse(&test_dir, &["backup", &address(&three[1]), "later"], "Slot 0 is being moved");
    std::fs::remove_file(test_dir.0.join("backup/shard-2.rdb")).unwrap();
    refuse(&test_dir, &["restore", "backup", "--to", "new"], "shard-2.rdb");
}
