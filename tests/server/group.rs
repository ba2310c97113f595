//! Groups of real processes. The simulator has the faults; these tests have what it lacks: the program's own start,
//! real files, and other servers.
//!
//! The numbers of RedisRaft's bugs are those in <https://jepsen.io/analyses/redis-raft-1b3fbf6>.

mod backup;
mod cold;
mod faults;
mod files;
mod membership;
mod steps;

use std::process::Command;

use seawall::protocol::client::Value;

use crate::ports::free_port;
use crate::process::{Client, OURS, Server, TestDir, ok};

/// Three members, with a user for their links. Their timeout is long, so that a busy machine causes no election.
struct Members {
    directories: Vec<TestDir>,
    ports: Vec<(u16, u16)>,
    servers: Vec<Option<Server>>,
    /// The `group-timeout` of those that are launched from now on.
    timeout_ms: u32,
    options: &'static [&'static str],
}

impl Members {
    fn start(name: &str) -> Members {
        Members::of(name, 3)
    }

    fn of(name: &str, count: usize) -> Members {
        Members::with(name, count, &[])
    }

    fn with(name: &str, count: usize, options: &'static [&'static str]) -> Members {
        let directories = (0..count).map(|number| TestDir::new(&format!("{name}-{number}"))).collect();
        let ports = (0..count).map(|_| (free_port(), free_port())).collect();
        let mut members = Members {
            directories,
            ports,
            servers: (0..count).map(|_| None).collect(),
            timeout_ms: 20_000,
            options,
        };
        (0..count).for_each(|number| members.launch(number));
        members
    }

    fn launch(&mut self, number: usize) {
        let list = self.ports.iter().map(|(port, _)| format!("127.0.0.1:{port}"));
        let (port, sentinel_port) = self.ports[number];
        let mut command = Command::new(OURS);
        command.current_dir(&self.directories[number].0);
        command.args([
            "--bind",
            "127.0.0.1",
            "--appendonly",
            "yes",
            "--logfile",
            "log",
            "--group-timeout",
            &self.timeout_ms.to_string(),
        ]);
        command.args(["--port", &port.to_string(), "--group-sentinel-port", &sentinel_port.to_string()]);
        command.args(["--masterauth", "secret", "--user", "default", "on", "nopass", "~*", "&*", "+@all"]);
        command.args(["--masteruser", "member", "--user", "member", "on", ">secret", "+group"]);
        command.args(["--group", "main"]).args(list).args(self.options);
        self.servers[number] = Some(Server::of(&mut command, port).unwrap());
    }

    fn kill(&mut self, number: usize) {
        self.servers[number].take().unwrap().kill();
    }

    fn server(&self, number: usize) -> &Server {
        self.servers[number].as_ref().unwrap()
    }

    /// Waits until this member names a primary that runs, as a sentinel. Returns the primary's number.
    fn primary_by(&self, number: usize) -> usize {
        let mut found = None;
        self.server(number).wait_until("a primary is named", |_| {
            let reply = Client::open(self.ports[number].1)
                .map(|mut it| it.ask(&["SENTINEL", "GET-MASTER-ADDR-BY-NAME", "main"]));
            let port = reply
                .and_then(|reply| str::from_utf8(reply.as_values()?.get(1)?.as_bytes()?).ok()?.parse().ok());
            found = (0..self.ports.len())
                .find(|other| Some(self.ports[*other].0) == port && self.servers[*other].is_some());
            found.is_some()
        });
        found.unwrap()
    }

    fn wait_for_problem(&self, number: usize, words: &str) {
        self.server(number).wait_until(words, |client| reports(client, words));
    }

    /// Waits until a member has its vote, and has applied a write.
    fn wait_for_follower(&self, number: usize, key: &str) {
        self.server(number).wait_until("it follows", |client| {
            client.ask(&["READONLY"]);
            reports(client, "group_state:follower") && client.ask(&["EXISTS", key]) == Value::Integer(1)
        });
    }
}

/// A member closes its connections when it drops its data, so there may be no reply.
fn reports(client: &mut Client, words: &str) -> bool {
    String::from_utf8_lossy(client.ask(&["GROUP", "INFO"]).as_bytes().unwrap_or_default()).contains(words)
}

fn error_of(reply: &Value) -> String {
    String::from_utf8_lossy(reply.as_error().unwrap_or_default()).into_owned()
}

/// RedisRaft's bug 14: each failover lost all data.
#[test]
fn writes_survive_a_killed_primary_and_a_lost_disk() {
    let mut members = Members::start("group-kill");
    let first = members.primary_by(0);
    members.server(first).client().run(&["SELECT 3", "RPUSH list a b", "SELECT 0", "SET before 1"]);
    (0..3).filter(|number| *number != first).for_each(|number| members.wait_for_follower(number, "before"));
    members.kill(first);
    let second = members.primary_by((first + 1) % 3);
    let mut client = members.server(second).client();
    client.run(&["SET after 1", "SELECT 3"]);
    assert_eq!(client.ask(&["LLEN", "list"]), Value::Integer(2));
    members.directories[first] = TestDir::new("group-kill-new");
    members.launch(first);
    members.wait_for_follower(first, "after");
}

/// RedisRaft's bug 21: heartbeats waited behind forwarded commands. Seawall forwards none.
#[test]
fn a_follower_refuses_requests_and_names_the_primary() {
    let members = Members::start("group-follower");
    let primary = members.primary_by(0);
    members.server(primary).client().run(&["SET key 1"]);
    members.wait_for_follower((primary + 1) % 3, "key");
    let mut client = members.server((primary + 1) % 3).client();
    let address = format!("127.0.0.1:{}", members.ports[primary].0);
    assert!(error_of(&client.ask(&["GET", "key"])).contains(&address));
    assert!(error_of(&client.ask(&["SET", "key", "2"])).starts_with("READONLY"));
    assert!(error_of(&client.ask(&["REPLICAOF", "NO", "ONE"])).contains("not allowed in a group"));
    assert_ne!(client.ask(&["CONFIG", "SET", "appendonly", "no"]), ok());
}

#[test]
fn the_files_of_a_member_open_without_the_group_once_its_state_is_removed() {
    let mut members = Members::start("group-back");
    let primary = members.primary_by(0);
    members.server(primary).client().run(&["SELECT 2", "SET key value"]);
    members.kill(primary);
    let (directory, options) = (&members.directories[primary].0, ["--appendonly", "yes"]);
    assert!(
        !Server::spawn(OURS, directory, &options).ended().success(),
        "it must not append to a group's log"
    );
    std::fs::remove_file(directory.join("group.state")).unwrap();
    let server = Server::start(OURS, directory, &options);
    let mut client = server.client();
    client.run(&["SELECT 2"]);
    assert_eq!(client.ask(&["GET", "key"]), Value::Bulk(b"value".to_vec()));
}

#[test]
fn a_group_without_an_aof_does_not_start() {
    let directory = TestDir::new("group-no-aof");
    let options = ["--logfile", "log", "--group", "main", "127.0.0.1"];
    assert!(!Server::spawn(OURS, &directory.0, &options).ended().success());
    let log = std::fs::read_to_string(directory.0.join("log")).unwrap();
    assert!(log.contains("Set 'appendonly yes'"), "{log}");
}

#[test]
fn the_directory_of_another_group_does_not_serve_at_the_address_of_a_member() {
    let mut members = Members::start("group-stranger");
    let primary = members.primary_by(0);
    members.server(primary).client().run(&["SET key 1"]);
    let mut stranger = Members::of("group-stranger-alone", 1);
    stranger.primary_by(0);
    stranger.kill(0);
    let other = (primary + 1) % 3;
    members.kill(other);
    members.directories[other] = stranger.directories.remove(0);
    members.launch(other);
    members.wait_for_problem(other, "the directory of another group");
    assert_eq!(members.server(other).client().info("role"), "slave");
    assert!(error_of(&members.server(other).client().ask(&["GROUP", "JOIN"])).contains("another group"));
}

#[test]
fn two_servers_form_no_group() {
    Members::of("group-two", 2).wait_for_problem(0, "and two servers");
}

#[test]
fn a_planned_failover_disconnects_a_blocked_client_without_an_error() {
    let members = Members::start("group-handover");
    let primary = members.primary_by(0);
    members.server(primary).client().run(&["SET key 1"]);
    members.wait_for_follower((primary + 1) % 3, "key");
    let mut blocked = members.server(primary).client();
    blocked.send(&["BRPOP", "queue", "0"]);
    members.server(primary).wait_until("it is blocked", |client| client.info("blocked_clients") == "1");
    members.server(primary).wait_until("FAILOVER begins", |client| client.ask(&["FAILOVER"]) == ok());
    assert!(error_of(&blocked.receive()).starts_with("the connection has ended"));
}
