//! Backups in a real S3-compatible server, also through a relay that cuts, refuses and throttles requests.

mod credentials;
mod mock;
mod policies;
mod relay;
mod replies;
mod settings;
mod store;

use std::process::Command;
use std::sync::mpsc;

use super::{PROMPT, Running, address, command, digest};
use crate::process::{PATIENCE, Server};
use relay::Fault;
use store::{KEY, SECRET, Store};

const IS_COMPLETE: &str = "complete: 9 keys";

struct Setup {
    store: Store,
    /// Its snapshot takes two parts.
    server: Server,
    /// The endpoint without a relay.
    direct: String,
}

impl Setup {
    fn start() -> Setup {
        let (store, server) = (Store::start(), Server::ours(&PROMPT));
        server.client().run(&["CONFIG SET rdbcompression no", "DEBUG POPULATE 9 key 1000000"]);
        Setup { direct: format!("http://127.0.0.1:{}", store.server.port), store, server }
    }

    fn relay(&self, choose: impl FnMut(&str) -> Option<Fault> + Send + 'static) -> String {
        relay::start(self.store.server.port, choose)
    }

    /// The tool sees no variable and no credentials of this machine.
    fn tool(&self, endpoint: &str, words: &[&str]) -> Command {
        let mut command = command(&self.store.home.0, words);
        command.env_clear().env("HOME", &self.store.home.0).env("AWS_ENDPOINT_URL", endpoint);
        command.env("AWS_ACCESS_KEY_ID", KEY).env("AWS_SECRET_ACCESS_KEY", SECRET);
        command
    }

    fn backup(&self, endpoint: &str, prefix: &str) -> Command {
        self.tool(endpoint, &["backup", &address(&self.server), &format!("s3://backups/{prefix}")])
    }

    fn restore(&self, endpoint: &str, prefix: &str) -> Command {
        self.tool(endpoint, &["restore", &format!("s3://backups/{prefix}")])
    }

    fn assert_restored(&self, endpoint: &str, prefix: &str) {
        let target = Server::ours(&PROMPT);
        expect(self.restore(endpoint, prefix).args(["--into", &address(&target)]), true, "Restored");
        assert_eq!(digest(&target), digest(&self.server));
    }

    fn assert_no_backup(&self, prefix: &str) {
        expect(&mut self.restore(&self.direct, prefix), false, "has no complete backup");
    }
}

fn expect(command: &mut Command, succeeds: bool, words: &str) {
    let text = Running::of(command).ends(succeeds, words);
    assert!(!text.contains("HIDDEN") && !text.contains("Signature="), "{text}");
}

#[test]
#[ignore = "needs SeaweedFS: ci/test servers"]
fn a_backup_is_stored_and_restored_with_each_kind_of_setting() {
    let (it, prefix) = (Setup::start(), "a b/ü/2026-03-01T14:05:30+01:00");
    expect(&mut it.backup(&it.direct, prefix), true, IS_COMPLETE);
    expect(&mut it.backup(&it.direct, prefix), false, "is not empty");
    it.assert_restored(&it.direct, &format!("{prefix}/"));
    it.assert_restored(&it.direct, &format!("{prefix}/dump.rdb"));
    for variable in ["AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"] {
        expect(it.backup(&it.direct, "denied").env(variable, "wrongHIDDEN"), false, "the storage answers");
    }
    expect(it.restore(&it.direct, prefix).env_remove("AWS_ACCESS_KEY_ID"), false, "no credentials");
    let text = format!(
        "\u{feff}[own]\r\naws_access_key_id = {KEY}\r\naws_secret_access_key={SECRET}\r\n[b]\r\naws_access_key_id=b"
    );
    std::fs::create_dir(it.store.home.0.join(".aws")).unwrap();
    std::fs::write(it.store.home.0.join(".aws/credentials"), text).unwrap();
    expect(
        it.restore(&it.direct, prefix).env("AWS_ACCESS_KEY_ID", "b").args(["--s3-profile", "own"]),
        true,
        "9 keys",
    );
    let options = ["--sse", "AES256", "--storage-class", "STANDARD_IA"];
    expect(it.backup(&it.direct, "encrypted").args(options), true, IS_COMPLETE);
    it.assert_restored(&it.direct, "encrypted");
    let secured = format!("https://127.0.0.1:{}", it.store.tls_port);
    expect(&mut it.backup(&secured, "tls"), false, "AWS_CA_BUNDLE");
    expect(it.backup(&secured, "tls").env("AWS_CA_BUNDLE", "cert.pem"), true, IS_COMPLETE);
}

#[test]
#[ignore = "needs SeaweedFS: ci/test servers"]
fn each_request_is_repeated_after_a_fault() {
    let it = Setup::start();
    let faults = [
        ("", Fault::CutRequest),
        ("", Fault::CutReply),
        ("", Fault::Refuse(503, "SlowDown")),
        ("POST", Fault::Refuse(200, "InternalError")),
        ("PUT", Fault::Damage),
    ];
    for (number, (method, fault)) in faults.into_iter().enumerate() {
        let mut turns = [Some(fault), None].into_iter().cycle();
        let relay = it.relay(move |line| if line.starts_with(method) { turns.next()? } else { None });
        expect(&mut it.backup(&relay, &number.to_string()), true, "Trying again");
        it.assert_restored(&relay, &number.to_string());
    }
}

#[test]
#[ignore = "needs SeaweedFS: ci/test servers"]
fn an_upload_that_fails_leaves_no_backup() {
    let it = Setup::start();
    // A backup takes nine requests. Each is refused in turn.
    for refused in 0..9 {
        let mut numbers = 0..;
        let relay = it
            .relay(move |_| (numbers.next() == Some(refused)).then_some(Fault::Refuse(403, "AccessDenied")));
        expect(&mut it.backup(&relay, "refused"), false, "403");
        assert!(!it.store.has_entries("refused") && !it.store.has_entries(".uploads"), "request {refused}");
    }
    expect(&mut it.backup(&it.direct, "refused"), true, IS_COMPLETE);
    let relay = it.relay(|line| line.contains("backup.json").then_some(Fault::CutRequest));
    expect(&mut it.backup(&relay, "cut"), false, "Objects may be left");
    assert!(it.store.has_entries("cut"));
    it.assert_no_backup("cut");
}

#[test]
#[ignore = "needs SeaweedFS: ci/test servers"]
fn an_upload_that_is_interrupted_or_overtaken_removes_only_its_own() {
    let it = Setup::start();
    let relay = it.relay(|line| line.contains("partNumber=2").then_some(Fault::Refuse(429, "SlowDown")));
    let mut backup = Running::of(&mut it.backup(&relay, "one"));
    backup.wait_for("Trying again");
    assert!(it.store.has_entries(".uploads"));
    backup.signal("TERM");
    backup.ends(false, "What was uploaded is removed");
    assert!(!it.store.has_entries(".uploads"));
    let (mut other, (sender, ended)) = (it.backup(&it.direct, "one"), mpsc::channel());
    let relay = it.relay(move |line| {
        line.contains("partNumber=2").then(|| sender.send(other.output().unwrap().status).unwrap()).and(None)
    });
    expect(&mut it.backup(&relay, "one"), false, "Another program");
    assert!(ended.recv_timeout(PATIENCE).unwrap().success());
    it.assert_restored(&it.direct, "one");
}
