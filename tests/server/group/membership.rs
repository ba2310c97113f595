//! Members that are removed.

use super::{Members, error_of, reports};
use crate::ports::free_port;
use crate::process::{TestDir, ok};

/// RedisRaft's bug 28: removed nodes came back, and there were two clusters.
#[test]
fn a_majority_of_removed_members_returns_and_does_not_serve() {
    let mut members = Members::start("group-removed");
    let (primary, removed) = members.settle();
    let epoch = members.field(primary, "group_epoch");
    // Each is stopped first, so its own log still names it as a voter.
    for number in &removed {
        members.signal(&[*number], "STOP");
        members.remove(primary, *number);
        members.server(primary).client().run(&["INCR count"]);
        members.kill(*number);
    }
    removed.iter().for_each(|number| members.launch(*number));
    for number in removed {
        members.wait_for_problem(number, "group_state:outside");
        assert!(error_of(&members.server(number).client().ask(&["INCR", "count"])).starts_with("READONLY"));
    }
    assert_eq!((members.listed_by(primary).len(), members.field(primary, "group_epoch")), (1, epoch));
}

/// Starts a fourth server, which joins and stays a learner: the primary does not let it copy the data.
fn add_learner(members: &mut Members, primary: usize) -> usize {
    members.server(primary).client().run(&["ACL SETUSER member -group|base"]);
    members.directories.push(TestDir::new("group-learner-new"));
    members.ports.push((free_port(), free_port()));
    members.servers.push(None);
    members.launch(3);
    assert_eq!(members.first_reply(&[3], &["GROUP", "JOIN"]), ok());
    members.server(primary).wait_until("it is a learner", |client| reports(client, "voter=no,link=up"));
    3
}

/// RedisRaft's bugs 48 and 50: removing a member without a vote, or connecting to a removed one, crashed.
#[test]
fn a_learner_is_removed_while_the_others_try_to_connect_to_it() {
    let mut members = Members::start("group-learner");
    let (primary, followers) = members.settle();
    let before = members.listed_by(primary);
    let learner = add_learner(&mut members, primary);
    members.kill(learner);
    members.wait_for_problem(primary, "Connection refused");
    members.remove(primary, learner);
    members.server(primary).client().run(&["SET later 1"]);
    followers.iter().for_each(|number| members.wait_for_follower(*number, "later"));
    // A follower lists the members by the primary's hello, which may come after the entries.
    (0..3).for_each(|it| {
        members.server(it).wait_until("it is not listed", |_| members.listed_by(it) == before)
    });
}
