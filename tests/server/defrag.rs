//! Active defragmentation, with the real allocator.

use crate::process::{Client, Server, ok};

const COUNT: usize = 40_000;

fn fragmented_bytes(client: &mut Client) -> u64 {
    client.info("allocator_frag_bytes").parse().unwrap()
}

fn active_bytes(client: &mut Client) -> u64 {
    client.info("allocator_active").parse().unwrap()
}

/// Runs a command for these numbers, each in the place of `#`.
fn run_for(client: &mut Client, command: &str, numbers: impl Iterator<Item = usize>) {
    let lines: Vec<_> = numbers.map(|number| command.replace('#', &number.to_string())).collect();
    lines.chunks(500).for_each(|lines| client.run_together(lines));
}

/// Removes three of four things that it has added. Each must have at least 400 bytes.
fn holes_are_closed(server: &Server, add: &str, remove: &str) {
    holes_of(COUNT, server, add, remove);
}

/// [`holes_are_closed`] for fewer, larger things, whose holes take more than 12 MB.
fn holes_of(count: usize, server: &Server, add: &str, remove: &str) {
    let mut client = server.client();
    run_for(&mut client, add, 0..count);
    run_for(&mut client, remove, (0..count).filter(|number| number % 4 > 0));
    server.wait_until("there are holes", |client| fragmented_bytes(client) > 12 << 20);
    let digest = client.ask(&["DEBUG", "DIGEST"]);
    client.run(&["CONFIG SET active-defrag-ignore-bytes 1mb activedefrag yes"]);
    server.wait_until("the holes are closed", |client| fragmented_bytes(client) < 3 << 20);
    assert_eq!(client.ask(&["DEBUG", "DIGEST"]), digest);
    assert_ne!(client.info("active_defrag_hits"), "0");
}

fn single() -> Server {
    Server::ours(&["--enable-debug-command", "yes"])
}

#[test]
fn small_keys_move_without_the_parameter() {
    let server = single();
    let (client, value) = (&mut server.client(), "x".repeat(400));
    let kept = || (0..COUNT).step_by(4);
    run_for(client, &format!("SET # {value}#"), kept());
    let digest = client.ask(&["DEBUG", "DIGEST"]);
    client.run(&["FLUSHALL"]);
    run_for(client, &format!("SET # {value}#"), 0..COUNT);
    // The save keeps the deleted keys.
    client.run(&["CONFIG SET rdb-key-save-delay 1000000", "BGSAVE"]);
    run_for(client, "DEL #", (0..COUNT).filter(|number| number % 4 > 0));
    server.wait_until("all keys have been counted", |client| active_bytes(client) > 16 << 20);
    client.run(&["CONFIG SET rdb-key-save-delay 0"]);
    server.wait_until("their slabs are freed", |client| active_bytes(client) < 12 << 20);
    assert_eq!(client.ask(&["DEBUG", "DIGEST"]), digest);
    assert_eq!(client.info("active_defrag_hits"), "0");
}

#[test]
fn slabs_are_freed_during_a_long_save() {
    let server = single();
    let client = &mut server.client();
    run_for(client, "SET saved:# value", 0..500);
    client.run(&["CONFIG SET rdb-key-save-delay 1000000", "BGSAVE"]);
    run_for(client, &format!("SET # {}", "x".repeat(600)), 0..COUNT);
    server.wait_until("all keys have been counted", |client| active_bytes(client) > 22 << 20);
    run_for(client, "DEL #", (0..COUNT).filter(|number| number % 4 > 0));
    server.wait_until("their slabs are freed", |client| active_bytes(client) < 16 << 20);
    assert_eq!(client.info("rdb_bgsave_in_progress"), "1");
}

/// SET would put such a string into a slab, which compaction frees without the parameter.
fn string_with_own_allocation() -> String {
    format!("SETRANGE # 0 {}", "x".repeat(600))
}

#[test]
fn strings_move() {
    holes_are_closed(&single(), &string_with_own_allocation(), "DEL #");
}

#[test]
fn listpacks_move() {
    holes_are_closed(&single(), &format!("RPUSH # {}", "x".repeat(600)), "DEL #");
}

#[test]
fn hashes_with_a_long_field_that_expires_move() {
    // The first is still a listpack, and the second is a table.
    for (count, bytes) in [(COUNT, 600), (6000, 4200)] {
        holes_of(
            count,
            &single(),
            &format!("HSETEX # EX 9999 FIELDS 1 field {}", "x".repeat(bytes)),
            "DEL #",
        );
    }
}

#[test]
fn members_of_a_large_set_move() {
    let member = "x".repeat(450);
    holes_are_closed(&single(), &format!("SADD set {member}#"), &format!("SREM set {member}#"));
}

#[test]
fn keys_of_all_slots_move() {
    let bus = crate::ports::free_port().to_string();
    let server =
        Server::ours(&["--enable-debug-command", "yes", "--cluster-enabled", "yes", "--cluster-port", &bus]);
    assert_eq!(server.client().ask(&["CLUSTER", "ADDSLOTSRANGE", "0", "16383"]), ok());
    server.wait_until("it serves", |client| client.ask(&["SET", "a", "1"]) == ok());
    holes_are_closed(&server, &string_with_own_allocation(), "DEL #");
}

/// The arguments that add 140 elements, each of which has 75 bytes and these words before it.
fn elements(before: &str) -> String {
    Vec::from_iter((0..140).map(|number| format!("{before} {number:075}"))).join(" ")
}

#[test]
fn large_sorted_sets_move() {
    holes_of(3000, &single(), &format!("ZADD # {}", elements("1")), "DEL #");
}

#[test]
fn large_lists_move() {
    holes_of(6000, &single(), &format!("RPUSH # {}", elements("x")), "DEL #");
}

#[test]
fn streams_move() {
    holes_are_closed(&single(), &format!("XADD # 1-1 field {}", "x".repeat(600)), "DEL #");
}

#[test]
fn json_documents_move() {
    holes_are_closed(&single(), &format!("JSON.SET # $ [{}0]", "1234567,".repeat(150)), "DEL #");
}

#[test]
fn large_json_documents_move() {
    holes_of(8000, &single(), &format!("JSON.SET # $ [{}0]", "[1234567,1.5],".repeat(2000)), "DEL #");
}

#[test]
fn bloom_filters_move() {
    holes_are_closed(&single(), "BF.INSERT # CAPACITY 500 ITEMS a", "DEL #");
}
