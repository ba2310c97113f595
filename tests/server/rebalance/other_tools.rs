//! Backup, restore and copy, while slots move.

use super::{KEYS, KINDS, Kind, Shard, assert_complete, tool};
use crate::backup::history::{end_second, rewrite};
use crate::backup::{Running, address, back_up_while, restored, succeed};
use crate::process::{Server, TestDir, copy_folder};

#[test]
fn a_backup_in_the_middle_of_a_move_has_each_key_once() {
    for kind in KINDS {
        let (a, b, directory) = (Shard::filled(kind), Shard::start(kind), TestDir::new("moving"));
        a.stall_move(&format!("cluster create {a} {b}"), &b);
        let homes = [&a, &b].map(|it| it.directory.0.to_str().unwrap());
        assert_complete(&[&restored(&directory, &homes)]);
        succeed(&directory, &["backup", &b.address, "during"]);
        let target = Shard::start(Kind::Strong);
        tool(0, &format!("cluster create {target}"), "Done");
        succeed(&directory, &["restore", "during", "--into", &target.address]);
        assert_complete(&[&target.server]);
    }
}

#[test]
fn a_backup_begins_again_if_a_shard_is_drained_between_two_snapshots() {
    for kind in KINDS {
        let (a, b, directory) = (Shard::filled(kind), Shard::start(kind), TestDir::new("drained"));
        tool(0, &format!("cluster create {a} {b}"), "Done");
        let drain = || drop(tool(0, &format!("rebalance {a} --drain {b}"), "Done"));
        let (has_succeeded, printed) = back_up_while(&directory, &b.server, drain);
        assert!(has_succeeded && printed.contains("Trying again."), "{printed}");
        assert_complete(&[&restored(&directory, &["held"])]);
    }
}

#[test]
fn a_time_needs_the_shards_that_had_slots_then() {
    for method in ["", "--key-by-key"] {
        let (a, b) = (Shard::filled(Kind::Bus), Shard::start(Kind::Bus));
        let [first, second] = [&a, &b].map(|it| {
            it.run("CONFIG SET aof-history-seconds 3600 appendfsync always");
            rewrite(&it.server);
            it.directory.0.display()
        });
        let (alone, all_keys) = (end_second(&a.server), format!("Checked: {KEYS} keys"));
        let restore = |status, line: String, words: &str| {
            tool(status, &format!("restore {line} --to {}", TestDir::new("restored").0.display()), words)
        };
        tool(0, &format!("cluster create {a} {b}"), "Done");
        // MIGRATE takes long for thousands of slots.
        b.run(&format!("CLUSTER MIGRATESLOTS SLOTSRANGE 8192 16200 NODE {}", a.text("CLUSTER MYID")));
        [&a, &b].iter().for_each(|it| it.wait_for("CLUSTER NODES", " 0-16200"));
        assert_complete(&[&a.server, &b.server]);
        restore(0, format!("{first} --until {alone}"), &all_keys);
        let shared = end_second(&a.server);
        end_second(&a.server);
        rewrite(&a.server);
        tool(0, &format!("rebalance {a} --drain {b} {method}"), "Done");
        tool(0, &format!("cluster remove {a} {b}"), "");
        rewrite(&a.server);
        restore(1, format!("{first} --until {shared}"), "were migrated in later");
        restore(0, format!("{first} {second} --until {shared}"), &all_keys);
        restore(0, format!("{first} --until {alone}"), &all_keys);
    }
}

/// A copy of a shard's AOF that ends within the first command with this text.
fn cut_at(shard: &Shard, text: Option<&str>) -> TestDir {
    let copy = TestDir::new("cut");
    copy_folder(&shard.directory.0.join("appendonlydir"), &copy.0.join("appendonlydir"));
    let files = copy.0.join("appendonlydir").read_dir().unwrap().map(|it| it.unwrap().path());
    let path = files.filter(|it| it.to_string_lossy().ends_with(".incr.aof")).max().unwrap();
    let bytes = std::fs::read(&path).unwrap();
    let place = |text: &str| bytes.windows(text.len()).position(|it| it == text.as_bytes()).expect(text);
    std::fs::write(path, &bytes[..text.map_or(bytes.len(), place)]).unwrap();
    copy
}

#[test]
fn a_restore_from_any_two_stages_of_a_move_has_all_keys_or_is_refused() {
    let records = [["\"give\"", "\"seal\"", "\"take\""], ["given,", "ready,", "HANDOFF-END"]];
    for (kind, [given, complete, taken]) in KINDS.into_iter().zip(records) {
        let (a, b) = (Shard::filled(kind), Shard::start(kind));
        [0, 1].iter().for_each(|_| drop(tool(0, &format!("cluster create {a} {b}"), "Done")));
        let mut sources = vec![Some("TRIMSLOTS"), None];
        // With the bus, nothing in the files says that a source from before the handoff is outdated.
        sources.extend((kind == Kind::Strong).then_some(Some(given)));
        for (source, target) in
            sources.into_iter().flat_map(|it| [Some(complete), Some(taken), None].map(|to| (it, to)))
        {
            let copies = [cut_at(&a, source), cut_at(&b, target)];
            let line = format!("restore {} {}", copies[0].0.display(), copies[1].0.display());
            match (source, target) == (None, Some(complete)) {
                true => tool(1, &line, "were moving, and no source has all their keys"),
                false => tool(0, &line, &format!("Checked: {KEYS} keys")),
            };
        }
    }
}

#[test]
fn a_copy_follows_a_source_whose_slots_move() {
    for kind in KINDS {
        let (a, b, target) = (Shard::filled(kind), Shard::start(kind), Server::ours(&[]));
        a.stall_move(&format!("cluster create {a} {b}"), &b);
        let mut copy = Running::start(&a.directory, &["copy", &a.address, &address(&target), "--follow"]);
        copy.wait_for("Following changes");
        a.resume_move();
        tool(0, &format!("rebalance {a} --drain {a}"), "Done");
        b.run("SET later value");
        target.wait_until("the last write arrives", |client| super::ask_text(client, "GET later") == "value");
        copy.signal("INT");
        copy.ends(true, "");
        assert!(!super::ask_text(&mut target.client(), "INFO commandstats").contains("unlink"));
        assert_complete(&[&target]);
    }
}
