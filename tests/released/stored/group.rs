//! The directories of a group's members, and a backup of that group. `group.json` has requests and their replies.
//!
//! Each type of `src/modules/` is there twice: in the base of the AOF, and in its increment.

use std::fs;
use std::path::Path;
use std::process::Command;

use seawall::persistence::aof::log::Sums;

use super::json::{Answers, ask, lines, read};
use crate::ports::free_port;
use crate::process::{Client, OURS, Server, TestDir, copy_folder};
use crate::{assert_same, versions_with};

/// The ports that the members had, which are also the names of their directories.
const RECORDED_PORTS: [&str; 3] = ["17031", "17032", "17033"];

fn answers(client: &mut Client, expected: &Answers) -> Answers {
    expected.keys().map(|request| (request.clone(), ask(client, request))).collect()
}

/// A member connects to the addresses in its log, so the copy gets free ports, which have as many digits.
/// The addresses stand in the header. Only its checksum is written again.
fn replace_ports(increment: &Path, ports: [u16; 3]) {
    let text = fs::read_to_string(increment).unwrap();
    let (header, rest) = text.split_once("#SUM:").unwrap();
    let (_, entries) = rest.split_once("\r\n").unwrap();
    let mut header = header.to_owned();
    for (recorded, port) in RECORDED_PORTS.into_iter().zip(ports) {
        let recorded = format!("127.0.0.1:{recorded}");
        assert!(header.contains(&recorded) && !entries.contains(&recorded), "only the header has {recorded}");
        header = header.replace(&recorded, &format!("127.0.0.1:{port}"));
    }
    let (mut bytes, mut sums) = (header.into_bytes(), Sums::default());
    sums.add(&bytes);
    sums.write(&mut bytes);
    fs::write(increment, [&bytes, entries.as_bytes()].concat()).unwrap();
}

fn start_member(folder: &Path, port: u16, ports: [u16; 3]) -> Server {
    let files = fs::read_dir(folder.join("appendonlydir")).unwrap().map(|entry| entry.unwrap().path());
    files
        .filter(|file| file.to_string_lossy().ends_with(".incr.aof"))
        .for_each(|file| replace_ports(&file, ports));
    let list = ports.map(|port| format!("127.0.0.1:{port}")).join(" ");
    let options = format!("--appendonly yes --group-sentinel-port {} --group main {list}", free_port());
    Server::start_at(OURS, folder, port, &options.split(' ').collect::<Vec<_>>())
}

/// What a member replies once it has applied the write of the key `later`, and with it the whole stored log.
fn answers_of_member(member: &Server, expected: &Answers) -> Answers {
    let mut found = Answers::new();
    member.wait_until("the member has applied the log, and replies without errors", |client| {
        let [_, _, later, _] =
            ["READONLY", "SELECT 1", "GET later", "SELECT 0"].map(|line| ask(client, line));
        found = answers(client, expected);
        // An election may come at any time on a busy machine.
        later == "yes" && found.values().all(|reply| reply.get("error").is_none())
    });
    found
}

fn accepts_write(member: &Server) -> bool {
    let client = &mut member.client();
    ask(client, "SELECT 1") == "OK" && ask(client, "SET later yes") == "OK"
}

/// A member that cannot read its files gets another ID, and copies the data from the others.
fn disk_id(folder: &Path) -> String {
    let state = fs::read_to_string(folder.join("group.state")).unwrap();
    state.split(' ').find_map(|field| field.strip_prefix("disk=")).unwrap().into()
}

#[test]
fn stored_group_keeps_members_and_data() {
    for version in versions_with("group") {
        let (expected, stored) = (read(&version.join("group.json")), version.join("group"));
        let test_dir = TestDir::new("released-group");
        copy_folder(&stored, &test_dir.0);
        let ports = RECORDED_PORTS.map(|_| free_port());
        let members =
            [0, 1, 2].map(|at| start_member(&test_dir.0.join(RECORDED_PORTS[at]), ports[at], ports));
        members[0].wait_until("the group accepts a write", |_| members.iter().any(accepts_write));
        for (member, name) in members.iter().zip(RECORDED_PORTS) {
            let of = format!("{}/{name}", stored.display());
            assert_same(&lines(&expected), &lines(&answers_of_member(member, &expected)), &of);
            assert_eq!(disk_id(&test_dir.0.join(name)), disk_id(&stored.join(name)), "{of}");
        }
    }
}

#[test]
fn stored_backup_is_restored_whole() {
    for version in versions_with("backup") {
        let (expected, backup) = (read(&version.join("group.json")), version.join("backup"));
        let test_dir = TestDir::new("released-backup");
        let restored = test_dir.0.join("restored");
        let output =
            Command::new(OURS).arg("restore").arg(&backup).arg("--to").arg(&restored).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        let server = Server::start(OURS, &restored, &["--save", ""]);
        let found = answers(&mut server.client(), &expected);
        assert_same(&lines(&expected), &lines(&found), &backup.display().to_string());
    }
}
