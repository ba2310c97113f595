//! Logins, TLS, streams, lost connections and redirects.

use super::running::Running;
use super::{cli, client, fails, run, succeeds};
use crate::addresses::{CERTIFICATES, program, server_with_tls};
use crate::ports::free_port;
use crate::process::{Server, TestDir};

#[test]
fn links_with_the_names_of_clients_serve_as_health_checks() {
    let test_dir = TestDir::new("links");
    let socket = test_dir.0.join("socket").display().to_string();
    let mut server = Server::ours(&["--unixsocket", &socket]);
    server.client().run(&["CONFIG SET requirepass hunter2"]);
    for (name, variable) in
        [("redis-cli", "REDISCLI_AUTH"), ("valkey-cli", "VALKEYCLI_AUTH"), ("seawall-cli", "REDISCLI_AUTH")]
    {
        let link = test_dir.0.join(name).display().to_string();
        std::os::unix::fs::symlink(program(), &link).unwrap();
        succeeds(client(&link, &format!("-s {socket} ping")).env(variable, "hunter2"), "", "PONG\n");
    }
    fails(&mut cli(server.port, "-e -a hunter22 PING"), "", "WRONGPASS");
    succeeds(&mut cli(server.port, "--askpass SHUTDOWN NOSAVE"), "hunter2\r\n", "");
    server.ended();
    for (arguments, input) in [("PING", ""), ("", "PING\n"), ("--scan", ""), ("--pipe", "")] {
        fails(&mut cli(server.port, &format!("-s {socket} {arguments}")), input, "Could not connect");
    }
}

#[test]
fn a_pipe_with_more_replies_than_a_socket_holds_passes_through_tls() {
    let (_server, port) = server_with_tls();
    let options = format!("-u rediss://127.0.0.1:{port}/2 --cacert {CERTIFICATES}/authority.pem");
    let input = format!("SET a {} GET\r\n", "x".repeat(8000)).repeat(1000);
    let (output, _, status) = run(&mut cli(port, &format!("{options} --pipe")), input);
    assert!(status == 0 && output.ends_with("errors: 0, replies: 1000\n"), "{output}");
    succeeds(&mut cli(port, &options), "STRLEN a\nSELECT 0\nDBSIZE", "8000\nOK\n0\n");
}

#[test]
fn messages_and_monitored_commands_are_printed_as_they_come() {
    let (server, long) = (Server::ours(&[]), "x".repeat(100_000));
    let mut subscriber = Running::with_pipes(cli(server.port, "--json SUBSCRIBE a b"));
    let mut monitor = Running::with_pipes(cli(server.port, "MONITOR"));
    subscriber.expect("[\"subscribe\",\"a\",1]\n[\"subscribe\",\"b\",2]\n");
    monitor.expect("OK\n");
    server.client().run(&["PUBLISH b hello", &format!("SET a {long}")]);
    subscriber.expect("[\"message\",\"b\",\"hello\"]\n");
    monitor.expect(&format!("\"SET\" \"a\" \"{long}\"\n"));
    server.kill();
    assert_eq!([subscriber.status_after(""), monitor.status_after("")], [Some(1); 2]);
}

#[test]
fn a_new_connection_has_the_state_of_the_old_and_continues_no_transaction() {
    let server = Server::ours(&[]);
    let (mut other, mut script) = (server.client(), Running::with_pipes(cli(server.port, "")));
    other.run(&["ACL SETUSER ann on >pw ~* +@all", "SELECT 4"]);
    script.exchange("AUTH ann pw\nHELLO 3\nSELECT 4\nPING\n", &["PONG"]);
    // The PING lets the server close the socket first.
    other.run(&["CLIENT KILL USER ann", "PING"]);
    script.exchange("CLIENT INFO\nMULTI\n", &[" db=4 ", "user=ann", "resp=3", "OK"]);
    other.run(&["CLIENT KILL USER ann", "PING"]);
    assert_eq!(script.status_after("SET a b\nSET c d\nEXEC\n"), Some(1));
    assert_eq!(other.ask(&["DBSIZE"]).as_integer(), Some(0));
}

#[test]
fn moved_and_ask_are_followed_outside_of_transactions() {
    let bus = [(); 2].map(|()| free_port().to_string());
    let [owner, empty] =
        [0, 1].map(|at| Server::ours(&["--cluster-enabled", "yes", "--cluster-port", &bus[at]]));
    let id = |node: &Server| run(&mut cli(node.port, "CLUSTER MYID"), "").0.trim().to_owned();
    owner.client().run(&[
        "CLUSTER ADDSLOTSRANGE 0 16383",
        &format!("CLUSTER MEET 127.0.0.1 {} {}", empty.port, bus[1]),
    ]);
    empty.wait_until("both serve", |_| run(&mut cli(empty.port, "-c SET a b"), "").0 == "OK\n");
    let moved = format!("MOVED 15495 127.0.0.1:{}\n\n", owner.port);
    succeeds(&mut cli(empty.port, "GET a"), "", &moved);
    succeeds(&mut cli(empty.port, "-c"), "MULTI\nDEL a\n", &format!("OK\n{moved}"));
    empty.client().run(&[&format!("CLUSTER SETSLOT 15495 IMPORTING {}", id(&owner))]);
    owner.client().run(&[&format!("CLUSTER SETSLOT 15495 MIGRATING {}", id(&empty))]);
    let redirected = format!("b\n-> Redirected to slot [15495] located at 127.0.0.1:{}\nOK\n", empty.port);
    succeeds(&mut cli(owner.port, "-c"), "GET a\nSET {a}2 c\n", &redirected);
}
