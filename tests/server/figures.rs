//! Figures of INFO and CLIENT LIST that depend on sockets.

use std::io::Write;

use crate::process::Server;

#[test]
fn unsent_strings_are_shared_until_their_key_is_gone() {
    let server = Server::ours(&[]);
    let (mut reader, mut other) = (server.client(), server.client());
    other.run(&["SETRANGE big 39999999 x"]);
    reader.send(&["GET", "big"]);
    server.wait_until("the reply waits", |client| client.info("mem_clients_normal_shared") == "40000000");
    assert_eq!(other.info("mem_clients_normal_unshared"), "0");
    other.run(&["DEL big"]);
    server
        .wait_until("the value is freed", |client| client.info("mem_clients_normal_unshared") == "40000000");
    let list = other.ask(&["CLIENT", "LIST"]);
    assert!(
        String::from_utf8_lossy(list.as_bytes().unwrap())
            .contains(" omem-shared=40000000 omem-unshared=40000000 ")
    );
    reader.receive();
    assert_eq!(reader.info("mem_clients_normal_shared"), "0");
}

#[test]
fn a_read_without_a_whole_request_is_no_pipeline() {
    let server = Server::ours(&[]);
    let mut socket = server.connect();
    for (bytes, shown) in [
        ("PING\r\nPING\r\n", "tot-cmds=2 read-events=1 avg-pipeline-len-sum=2 avg-pipeline-len-cnt=1"),
        ("PI", "tot-cmds=2 read-events=2 avg-pipeline-len-sum=2 avg-pipeline-len-cnt=1"),
    ] {
        socket.write_all(bytes.as_bytes()).unwrap();
        server.wait_until(shown, |client| {
            String::from_utf8_lossy(client.ask(&["CLIENT", "LIST"]).as_bytes().unwrap()).contains(shown)
        });
    }
}
