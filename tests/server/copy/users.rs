//! `--users`. The refusals are tested together with those of `seawall restore`.

use super::{EQUAL, copy, follow, server};
use crate::backup::users::{APP, assert_same_users, logs_in, sharing, sharing_cluster};

#[test]
fn shared_users_are_copied_only_on_request_and_local_ones_never() {
    let (source, nodes) = (sharing("--user ops on >pw", &[APP, "SET a 1"]), sharing_cluster());
    copy(&source, &nodes[0], &[]).expect(0, "Left out: 1 shared user");
    copy(&source, &nodes[0], &["--compare", "--users"]).expect(1, "the shared user 'app' is missing");
    assert!(!copy(&source, &nodes[0], &["--users"]).expect(0, "1 key, 1 shared user").contains('#'));
    assert!(nodes.iter().all(|it| logs_in(it, "app", "old") && !logs_in(it, "ops", "pw")));
    copy(&nodes[0], &source, &["--compare", "--users"]).expect(0, "sides are equal");
}

#[test]
fn revocations_arrive_and_only_a_mirror_deletes_the_targets_own_users() {
    let (source, target) =
        (sharing("", &[APP, "ACL SETUSER job on >pw", "SET a 1"]), sharing("", &["ACL SETUSER own on >pw"]));
    let tool = follow(&source, &target, &["--users"]);
    source.client().run(&["ACL DELUSER job", "ACL SETUSER app <old >new"]);
    tool.finish();
    copy(&server(&["SET a 1"]), &target, &["--users", "--mirror"]).expect(1, "acl-shared yes");
    let logins = [("job", "pw"), ("app", "old"), ("app", "new"), ("own", "pw")];
    assert_eq!(logins.map(|it| logs_in(&target, it.0, it.1)), [false, false, true, true]);
    copy(&source, &target, &["--users", "--mirror"]).expect(0, EQUAL);
    assert_same_users(&source, &target);
}
