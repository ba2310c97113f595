//! An idle connection takes little memory, and `used_memory` counts it.

use crate::process::{Client, Server};

/// A test may have only 1,024 descriptors.
const CLIENTS: u64 = 500;

#[test]
fn used_memory_counts_what_idle_connections_take() {
    let server = Server::ours(&[]);
    let mut observer = server.client();
    let mut figures = || {
        observer.run(&["MEMORY PURGE"]);
        (server.kilobytes("RssAnon:") << 10, observer.info("used_memory").parse::<u64>().unwrap())
    };
    figures();
    let before = figures();
    let mut clients: Vec<Client> = (0..CLIENTS).map(|_| server.client()).collect();
    clients.iter_mut().for_each(|client| client.run(&["PING"]));
    let after = figures();
    let (taken_bytes, counted_bytes) = ((after.0 - before.0) / CLIENTS, (after.1 - before.1) / CLIENTS);
    assert!(taken_bytes < 5000, "each takes {taken_bytes} bytes");
    assert!(counted_bytes > taken_bytes / 2, "{counted_bytes} of {taken_bytes} bytes are counted");
}
