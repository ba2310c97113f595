//! The old machine of a shard returns after the shard has moved.

use std::process::Command;

use super::shards::{Shard, cluster, expect, text};
use crate::process::{OURS, TestDir};

/// The message of a backup that fails.
fn failure_of_backup(shard: &Shard) -> Option<String> {
    let (test_dir, address) = (TestDir::new("strong-backup"), format!("127.0.0.1:{}", shard.members[0].port));
    let output =
        Command::new(OURS).args(["backup", &address]).arg(test_dir.0.join("backup")).output().unwrap();
    (!output.status.success()).then(|| String::from_utf8_lossy(&output.stderr).into())
}

#[test]
#[ignore = "takes 20 s"]
fn an_old_copy_takes_no_write_and_gives_no_backup() {
    let [first, mut old] = cluster("strong-copies", 1);
    first.begin_move("0 7999", &old);
    first.wait_for_move();
    let new = old.relocate("strong-copies-new");
    new.members[0].wait_until("it is confirmed", |it| text(it, "SHARD INFO").contains("shard_state:ok"));
    new.client().run(&["SET b new"]);
    old.restart("yes");
    expect(&mut old.client(), "SET b lost", "superseded");
    expect(&mut first.client(), "GET b", &format!("MOVED 3300 127.0.0.1:{}", new.members[0].port));
    assert!(failure_of_backup(&old).unwrap().contains("superseded"));
    assert_eq!(failure_of_backup(&new), None);
}
