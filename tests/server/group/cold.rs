//! Members that compare cold values.

use super::Members;
use crate::process::Client;

fn comparisons(client: &mut Client) -> u64 {
    let reply = client.ask(&["GROUP", "INFO"]);
    let text = String::from_utf8_lossy(reply.as_bytes().unwrap());
    text.lines().find_map(|line| line.strip_prefix("group_comparisons:")).unwrap().parse().unwrap()
}

/// Returns the members, and the number of the primary, whose only value is damaged. So a read of it shows.
fn with_damaged_value(bytes: usize) -> (Members, usize) {
    let members = Members::with(
        &format!("group-cold-{bytes}"),
        3,
        &["--enable-flex", "yes", "--flex-all-cold", "yes", "--group-timeout", "5000"],
    );
    let primary = members.primary_by(0);
    members.server(primary).client().run(&[&format!("SET key {}", "x".repeat(bytes)), "EXISTS key"]);
    let file = std::fs::File::options()
        .write(true)
        .open(members.directories[primary].0.join("values.flex"))
        .unwrap();
    std::os::unix::fs::FileExt::write_all_at(&file, b"?", 1000).unwrap();
    file.sync_all().unwrap();
    (members, primary)
}

#[test]
fn a_cold_value_below_32_kb_is_read() {
    let (mut members, primary) = with_damaged_value(31 << 10);
    assert_eq!(members.servers[primary].as_mut().unwrap().ended().code(), Some(1));
}

#[test]
fn a_larger_cold_value_is_not_read() {
    let (members, primary) = with_damaged_value(33 << 10);
    let passes = comparisons(&mut members.server(primary).client());
    members.server(primary).wait_until("a whole pass has ended", |client| comparisons(client) >= passes + 2);
    assert_eq!(members.server(primary).client().info("flex_errors"), "0");
}
