//! The memory of hashes hardly depends on what a process has seen before, or on their order.

use crate::process::{Client, OURS, Server, TestDir};

fn figure(client: &mut Client, name: &str) -> usize {
    client.info(name).parse().unwrap()
}

/// Each form has thirty names of its own.
fn write_form(client: &mut Client, form: usize, keys: usize) {
    let fields = String::from_iter((0..30).map(|it| format!(" form_{form}_question_{it} 1")));
    client.run_together(&Vec::from_iter((0..keys).map(|key| format!("HSET {form}:{key}{fields}"))));
}

#[test]
fn a_restart_needs_no_more_memory_although_the_file_mixes_the_forms() {
    let test_dir = TestDir::new("shared-names");
    let server = Server::start(OURS, &test_dir.0, &[]);
    (0..400).for_each(|form| write_form(&mut server.client(), form, 150));
    let before = figure(&mut server.client(), "used_memory_dataset");
    server.client().run(&["SAVE"]);
    server.kill();
    let server = Server::start(OURS, &test_dir.0, &[]);
    let client = &mut server.client();
    let after = figure(client, "used_memory_dataset");
    assert!(after <= before * 103 / 100, "{before} and {after}");
    // Names that compete for one set of counters need more uses.
    assert!((11_950..=12_000).contains(&figure(client, "shared_field_names")));
}

#[test]
fn names_that_have_come_and_gone_leave_numbers_for_frequent_ones() {
    let server = Server::ours(&[]);
    let client = &mut server.client();
    assert!(figure(client, "used_memory_rss") > 0, "it is known from the start");
    (0..700).for_each(|form| write_form(client, form, 40));
    client.run(&["FLUSHALL"]);
    write_form(client, 700, 3000);
    let [first, last] =
        ["700:0", "700:2999"].map(|key| client.ask(&["MEMORY", "USAGE", key]).as_integer().unwrap());
    assert!(last < first / 3, "{first} and {last}");
}
