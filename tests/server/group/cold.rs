//! Members that compare cold values.

use super::Members;
use crate::process::{Client, Server};

fn comparisons(client: &mut Client) -> u64 {
    let reply = client.ask(&["GROUP", "INFO"]);
    let text = String::from_utf8_lossy(reply.as_bytes().unwrap());
    text.lines().find_map(|line| line.strip_prefix("group_comparisons:")).unwrap().parse().unwrap()
}

/// Whether a whole pass over the keys reads a cold value of this size.
fn is_read(server: &Server, bytes: usize) -> bool {
    let mut client = server.client();
    client.run(&[&format!("SET key {}", "x".repeat(bytes))]);
    server.wait_until("the value is cold", |client| client.info("flex_cold_keys") == "1");
    let (reads, passes) = (client.info("flex_reads"), comparisons(&mut client));
    server.wait_until("a whole pass has ended", |client| comparisons(client) >= passes + 2);
    client.info("flex_reads") != reads
}

#[test]
fn only_cold_values_up_to_32_kb_are_read() {
    let members = Members::with("group-cold", 3, &["--enable-flex", "yes", "--flex-all-cold", "yes"]);
    let primary = members.server(members.primary_by(0));
    assert_eq!([33 << 10, 31 << 10].map(|bytes| is_read(primary, bytes)), [false, true]);
}
