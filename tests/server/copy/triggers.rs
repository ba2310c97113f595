//! No copied key may fire a trigger.

use super::{EQUAL, copy, digest, follow, load_library, server, text, wait_until_equal};
use crate::backup::triggers::{entries_around_order, library_count, with_orders};

#[test]
fn triggers_are_loaded_at_the_end_also_after_an_interruption() {
    let (source, target) = (with_orders(&[]), server(&[]));
    load_library(&source, 1);
    let mut tool = follow(&source, &target, &[]);
    target.client().run(&["CLIENT KILL TYPE normal"]);
    tool.wait_for("Trying again");
    source.client().run(&["DEL {a}order:1", "SET {a}order:2 2"]);
    wait_until_equal(&source, &target);
    assert_eq!(library_count(&target), 1);
    tool.finish();
    copy(&source, &target, &["--compare"]).expect(0, "2 function libraries");
    assert!(text(&target, "INFO safety").contains("trigger_calls_total:0\r"));
    assert_eq!(entries_around_order(&target), [22, 23]);
}

#[test]
fn a_target_with_triggers_is_refused_until_they_are_deleted() {
    let (source, target) = (with_orders(&[]), with_orders(&[]));
    source.client().run(&["SET other 1"]);
    let before = digest(&target);
    for options in [&["--mirror"][..], &["--replace", "--no-functions"]] {
        copy(&source, &target, options).expect(1, "would fire the triggers of the library 'orders'");
    }
    assert_eq!(digest(&target), before);
    target.client().run(&["FUNCTION DELETE orders"]);
    copy(&source, &target, &["--mirror"]).expect(0, EQUAL);
    assert_eq!(entries_around_order(&target), [20, 21]);
}

#[test]
fn no_triggers_leaves_out_only_their_libraries() {
    let (source, target) = (with_orders(&[]), server(&[]));
    load_library(&source, 1);
    copy(&source, &target, &["--no-triggers"]).expect(0, "Left out: the function library 'orders'");
    copy(&source, &target, &["--compare"]).expect(1, "'orders' is missing");
    assert_eq!((library_count(&target), entries_around_order(&target)), (1, [20, 20]));
}
