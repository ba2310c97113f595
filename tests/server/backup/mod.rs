//! BACKUP, `seawall backup` and `seawall restore` with real processes and files.

pub mod cluster;
mod command;
pub mod failovers;
pub mod gaps;
pub mod history;
mod indexes;
mod logged;
mod parts;
mod pipes;
mod refusals;
pub mod regions;
mod replicas;
mod room;
mod s3;
mod sources;
pub mod triggers;
pub mod users;
mod whole;

use std::collections::BTreeMap;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};

use seawall::protocol::client::Value;

use crate::process::{Client, OURS, Server, TestDir};

/// A server that gives a snapshot at once.
pub const PROMPT: [&str; 4] = ["--repl-diskless-sync-delay", "0", "--save", ""];

fn command(directory: &Path, words: &[&str]) -> Command {
    let mut command = Command::new(std::env::var("SEAWALL_TEST_PROGRAM").unwrap_or(OURS.into()));
    command.args(words).current_dir(directory).env_remove("REDISCLI_AUTH");
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

/// Whether a tool has succeeded, and all that it has printed.
fn outcome(output: Output) -> (bool, String) {
    (output.status.success(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

fn tool(directory: &Path, words: &[&str]) -> (bool, String) {
    outcome(command(directory, words).output().unwrap())
}

/// A tool beside which the test goes on.
pub struct Running(Child);

impl Running {
    fn of(command: &mut Command) -> Running {
        Running(command.spawn().unwrap())
    }

    pub fn start(directory: &TestDir, words: &[&str]) -> Running {
        Running::of(&mut command(&directory.0, words))
    }

    /// Reads its notes up to these words.
    pub fn wait_for(&mut self, words: &str) {
        let mut notes = Vec::new();
        while !notes.ends_with(words.as_bytes()) {
            let count = self.0.stderr.as_mut().unwrap().take(1).read_to_end(&mut notes).unwrap();
            assert!(count > 0, "it has ended: {}", String::from_utf8_lossy(&notes));
        }
    }

    pub fn signal(&self, name: &str) {
        assert!(
            Command::new("sh")
                .args(["-c", &format!("kill -{name} {}", self.0.id())])
                .status()
                .unwrap()
                .success()
        );
    }

    /// Returns the rest of what it prints, which must have these words.
    pub fn ends(self, succeeds: bool, words: &str) -> String {
        let (has_succeeded, text) = outcome(self.0.wait_with_output().unwrap());
        assert!(
            has_succeeded == succeeds && text.contains(words),
            "expected {succeeds} and '{words}': {text}"
        );
        text
    }
}

fn home_of(server: &Server) -> String {
    let reply = server.client().ask(&["CONFIG", "GET", "dir"]);
    String::from_utf8_lossy(reply.as_values().unwrap()[1].as_bytes().unwrap()).into_owned()
}

pub fn succeed(directory: &TestDir, words: &[&str]) -> String {
    let (has_succeeded, text) = tool(&directory.0, words);
    assert!(has_succeeded, "{words:?}: {text}");
    text
}

/// Backs up into `held`, and calls `meanwhile` while the tool waits for this server's snapshot. It may be a replica.
pub fn back_up_while(directory: &TestDir, server: &Server, meanwhile: impl FnOnce()) -> (bool, String) {
    server.client().run(&["CONFIG SET repl-diskless-sync-delay 100"]);
    let address = address(server);
    let option = (server.client().info("role") == "slave").then_some("--from-replica");
    let words = Vec::from_iter(["backup", &address, "held"].into_iter().chain(option));
    std::thread::scope(|scope| {
        let backup = scope.spawn(|| tool(&directory.0, &words));
        server.wait_until("the tool waits", |client| client.info("connected_slaves") == "1");
        meanwhile();
        server.client().run(&["CONFIG SET repl-diskless-sync-delay 0"]);
        backup.join().unwrap()
    })
}

/// The tool must fail for this reason, and change no file.
fn refuse(directory: &TestDir, words: &[&str], reason: &str) {
    let before = files(&directory.0);
    let (has_succeeded, text) = tool(&directory.0, words);
    assert!(!has_succeeded && text.contains(reason), "{words:?}: {text}");
    assert!(files(&directory.0) == before, "{words:?} has changed files");
}

/// All files and directories below one, with their contents.
fn files(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut all = BTreeMap::new();
    for path in std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            all.extend(files(&path));
        }
        all.insert(path.clone(), std::fs::read(path).unwrap_or_default());
    }
    all
}

pub fn address(server: &Server) -> String {
    format!("127.0.0.1:{}", server.port)
}

fn digest(server: &Server) -> Value {
    let digest = server.client().ask(&["DEBUG", "DIGEST"]);
    assert!(digest.as_error().is_none(), "{digest:?}");
    digest
}

/// Restores into a new directory, and starts a server there.
pub fn restored(directory: &TestDir, words: &[&str]) -> Server {
    let target = TestDir::new("restored");
    succeed(directory, &[&["restore", "--to", target.0.to_str().unwrap()], words].concat());
    Server::start(OURS, &target.0, &["--appendonly", "yes"]).owning(target)
}

/// A field of BACKUP STATUS.
fn status(client: &mut Client, name: &str) -> String {
    let reply = client.ask(&["BACKUP", "STATUS"]);
    let pair = reply.as_values().unwrap().chunks(2).find(|pair| pair[0].as_bytes() == Some(name.as_bytes()));
    String::from_utf8(pair.unwrap()[1].as_bytes().unwrap().to_vec()).unwrap()
}

/// Starts a backup, and waits until its base is complete.
pub fn begin_backup(server: &Server) {
    server.client().run(&["BACKUP START"]);
    server.wait_until("the base is complete", |client| status(client, "state") == "incrementing");
}
