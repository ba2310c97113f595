//! How a replica connects to its primary and logs in.

use super::primary::{Primary, replica, wait_for_role};
use crate::process::{TestDir, ok};

#[test]
fn a_replica_logs_in_before_anything_else() {
    let (test_dir, primary) = (TestDir::new("login"), Primary::new());
    let server = replica(&test_dir.0, &primary, &["--masteruser", "replica", "--masterauth", "secret"]);
    let mut refused = primary.accept();
    assert_eq!(refused.request(), ["PING"]);
    refused.send_text("-NOAUTH Authentication required.\r\n");
    assert_eq!(refused.request(), ["AUTH", "replica", "secret"]);
    assert_eq!(server.client().ask(&["CONFIG", "SET", "masteruser", ""]), ok());
    refused.send_text("-WRONGPASS invalid username-password pair or user is disabled.\r\n");
    while refused.next().is_some() {}
    let mut link = primary.accept();
    assert_eq!(link.request(), ["PING"]);
    link.send_text("+PONG\r\n");
    assert_eq!(link.request(), ["AUTH", "secret"]);
    link.send_text("+OK\r\n");
    assert_eq!(link.request()[..2], ["REPLCONF", "listening-port"]);
    wait_for_role(&server, "handshake");
}
