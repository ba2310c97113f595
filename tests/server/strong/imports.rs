//! CLUSTER MIGRATION. Its errors are those of Redis 8.8.

use super::shards::{Shard, cluster, expect, text};

const RIGHTS: &str = "ACL SETUSER member +cluster|migrateslots +cluster|getslotmigrations";

fn import(target: &Shard, range: &str) -> String {
    text(&mut target.client(), &format!("CLUSTER MIGRATION IMPORT {range}"))
}

fn wait_for_status(target: &Shard, id: &str, part: &str) {
    target.members[0]
        .wait_until(part, |it| text(it, &format!("CLUSTER MIGRATION STATUS ID {id}")).contains(part));
}

#[test]
fn an_import_keeps_its_id_when_the_source_begins_it() {
    let [source, target] = cluster("import", 1);
    wait_for_status(&target, &import(&target, "3300 3300"), "NOPERM");
    source.client().run(&[RIGHTS, "SET b moved"]);
    for id in [import(&target, "3300 3301 7 7"), import(&target, "9 9")] {
        wait_for_status(&target, &id, "completed");
        expect(&mut target.client(), "CLUSTER GETSLOTMIGRATIONS", &id);
    }
    expect(&mut target.client(), "GET b", "moved");
    expect(&mut target.client(), "CLUSTER INFO", "cluster_slot_migration_active_tasks:0");
    for (words, error) in [
        ("IMPORT 1 2 3", "wrong number of arguments for 'cluster|migration'"),
        ("IMPORT 5 1", "start slot number 5 is greater than end slot number 1"),
        ("IMPORT 1 16384", "Invalid or out of range slot"),
        ("IMPORT 1 5 3 8", "Slot 3 specified multiple times"),
        ("IMPORT 7 7", "this node is already the owner of the slot range"),
        ("IMPORT 7 8", "slots belong to different source nodes"),
        ("STATUS ID", "wrong number of arguments"),
        ("CANCEL SOME", "unknown argument"),
    ] {
        expect(&mut target.client(), &format!("CLUSTER MIGRATION {words}"), error);
    }
}

#[test]
fn a_cancelled_import_leaves_the_slots_at_the_source() {
    let [source, target] = cluster("import-cancel", 1);
    source.client().run(&[
        RIGHTS,
        "SET b kept",
        "SETRANGE {b}large 3000000 x",
        "CONFIG SET slot-migration-max-bytes-per-second 1000",
    ]);
    let (running, queued) = (import(&target, "3300 3300"), import(&target, "1 1"));
    wait_for_status(&target, &running, "accumulate-buffer");
    expect(
        &mut target.client(),
        "CLUSTER MIGRATION IMPORT 3299 3300",
        "overlapping import exists for slot range: 3299-3300",
    );
    assert_eq!(target.client().ask(&["CLUSTER", "MIGRATION", "CANCEL", "ALL"]).as_integer(), Some(2));
    [running, queued].iter().for_each(|id| wait_for_status(&target, id, "canceled"));
    expect(&mut source.client(), "GET b", "kept");
}
