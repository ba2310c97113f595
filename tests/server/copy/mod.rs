//! `seawall copy` between real servers.

mod caches;
mod existing;
mod faults;
mod following;
mod future;
mod indexes;
mod live;
mod plain;
mod regions;
pub mod relay;
mod routes;
mod scans;
mod strangers;
mod triggers;
mod users;
mod values;

use std::process::Command;
use std::time::{Duration, Instant};

use seawall::protocol::client::Value;

use crate::backup::{PROMPT, address};
use crate::process::{OURS, PATIENCE, Server};

const EQUAL: &str = "both sides are equal";

/// The tool while it runs.
struct Copying(Server);

impl Copying {
    fn of(words: &[&str], variables: &[(&str, &str)]) -> Copying {
        let mut command = Command::new(std::env::var("SEAWALL_TEST_PROGRAM").unwrap_or(OURS.into()));
        command.arg("copy").args(words).env_remove("REDISCLI_AUTH").envs(variables.iter().copied());
        Copying(Server::of(&mut command, 0).unwrap())
    }

    fn wait_for(&mut self, words: &str) {
        let deadline = Instant::now() + PATIENCE;
        while !self.0.log().contains(words) {
            assert!(!self.0.has_ended() && Instant::now() < deadline, "the tool has not said: {words}");
            std::thread::sleep(Duration::from_millis(10));
        }
    }

    /// The tool sees only the result of these steps.
    fn pause_for<T>(&self, steps: impl FnOnce() -> T) -> T {
        self.0.signal("STOP");
        let result = steps();
        self.0.signal("CONT");
        result
    }

    /// Returns all that it has printed.
    fn expect(mut self, status: i32, words: &str) -> String {
        assert_eq!(self.0.ended().code(), Some(status));
        assert!(self.0.log().contains(words), "the tool has not said: {words}");
        self.0.log()
    }

    fn finish(self) -> String {
        self.0.signal("INT");
        self.expect(0, EQUAL)
    }
}

fn copy(source: &Server, target: &Server, options: &[&str]) -> Copying {
    Copying::of(&[&[&*address(source), &address(target)], options].concat(), &[])
}

/// Returns when the first pass is done.
fn follow(source: &Server, target: &Server, options: &[&str]) -> Copying {
    let mut tool = copy(source, target, &[&["--follow"], options].concat());
    tool.wait_for("Following changes");
    tool
}

fn server(lines: &[&str]) -> Server {
    let server = Server::ours(&PROMPT);
    server.client().run(lines);
    server
}

fn ask(server: &Server, line: &str) -> Value {
    server.client().ask(&Vec::from_iter(line.split(' ')))
}

fn text(server: &Server, line: &str) -> String {
    String::from_utf8_lossy(ask(server, line).as_bytes().unwrap_or_default()).into_owned()
}

fn digest(server: &Server) -> String {
    Some(text(server, "DEBUG DIGEST")).filter(|it| it.len() == 40).expect("a digest")
}

fn wait_until_equal(source: &Server, target: &Server) {
    target.wait_until("the target has the changes", |_| digest(source) == digest(target));
}

fn load_library(server: &Server, result: u32) {
    let code = format!("#!lua name=lib\nredis.register_function('one', function() return {result} end)");
    assert!(server.client().ask(&["FUNCTION", "LOAD", "REPLACE", &code]).as_error().is_none());
}

fn replica_of(primary: &Server) -> Server {
    let replica = server(&[&format!("REPLICAOF 127.0.0.1 {}", primary.port)]);
    replica.wait_until("the link is up", |client| client.info("master_link_status") == "up");
    replica
}
