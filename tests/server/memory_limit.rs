//! A limit on the memory of the process can change while the server runs.

use std::process::Command;

use crate::process::Server;

/// Changes the soft limit on the address space, which needs no privilege, as the limit of a cgroup would.
fn limit_to(server: &Server, bytes: u64) {
    let process = server.process_id().to_string();
    assert!(
        Command::new("prlimit")
            .args(["--pid", &process, &format!("--as={bytes}:")])
            .status()
            .unwrap()
            .success()
    );
}

#[test]
fn the_budget_of_requests_follows_the_limit_of_the_process() {
    let server = Server::ours(&[]);
    let usable_bytes: u64 = server.client().info("usable_memory").parse().unwrap();
    for limit_bytes in [usable_bytes / 2, usable_bytes / 4 * 3] {
        limit_to(&server, limit_bytes);
        let budget = (limit_bytes / 4).to_string();
        server.wait_until("the budget has changed", |client| client.info("request_budget_bytes") == budget);
        assert_eq!(server.client().info("usable_memory"), limit_bytes.to_string());
    }
}
