//! The fence: when writes wait at a primary that is cut off, and when they continue.

use super::trial::Trial;

/// Three sentinels, a primary and two replicas. The partition leaves this sentinel alone with the primary.
fn cut_off(directives: &str) -> Trial {
    let mut trial = Trial::new(2, directives);
    trial.cut_off.extend([26001, 26002, 7001, 7002]);
    trial
}

#[test]
fn writes_wait_during_a_partition_and_continue_at_its_end() {
    let mut trial = cut_off("");
    trial.pass(1);
    assert!(!trial.servers[&7000].is_paused);
    trial.pass(3);
    assert!(trial.servers[&7000].is_paused);
    assert!(trial.has_seen("+fence master main 127.0.0.1 7000"));
    trial.heal();
    trial.pass(1);
    assert!(!trial.servers[&7000].is_paused);
    assert!(trial.has_seen("-fence master main 127.0.0.1 7000"));
}

#[test]
fn a_primary_that_was_replaced_takes_no_write_before_it_follows_the_new_one() {
    let mut trial = cut_off("");
    trial.pass(5);
    trial.servers.get_mut(&7001).unwrap().follows = None;
    trial.named_elsewhere = Some((7001, 1));
    trial.heal();
    for _ in 0..8 {
        let old = &trial.servers[&7000];
        assert!(old.is_paused || old.follows == Some(7001), "{:#?}", trial.events);
        trial.pass(1);
    }
    let old = &trial.servers[&7000];
    assert_eq!((old.follows, old.is_paused), (Some(7001), false));
}

#[test]
fn writes_do_not_wait_without_a_partition() {
    let reachable_replicas = |trial: &mut Trial| trial.cut_off.extend([26001, 26002]);
    let reachable_sentinel = |trial: &mut Trial| trial.cut_off.extend([26001, 7001, 7002]);
    let dead_processes = |trial: &mut Trial| {
        trial.others.clear();
        trial.drop_connections(26001);
        trial.drop_connections(26002);
        trial.kill(7001);
        trial.kill(7002);
    };
    let cases: [fn(&mut Trial); 3] = [reachable_replicas, reachable_sentinel, dead_processes];
    for (number, case) in cases.into_iter().enumerate() {
        let mut trial = Trial::new(2, "");
        case(&mut trial);
        trial.pass(6);
        assert!(!trial.has_seen("+fence"), "case {number}: {:#?}", trial.events);
    }
}

#[test]
fn the_fence_can_be_turned_off() {
    let mut trial = Trial::new(2, "");
    trial.sentinel.groups.get_mut("main").unwrap().options.fence = false;
    trial.cut_off.extend([26001, 26002, 7001, 7002]);
    trial.pass(6);
    assert!(!trial.servers[&7000].is_paused);
}

#[test]
fn a_server_that_forbids_client_pause_is_reported_once() {
    let mut trial = cut_off("");
    trial.servers.get_mut(&7000).unwrap().forbidden.push("CLIENT");
    trial.pass(9);
    let reports = trial.events.iter().filter(|event| event.starts_with("-fence-refused"));
    assert_eq!(reports.count(), 1);
}

#[test]
fn the_log_names_the_silent_members_and_what_ends_the_fence() {
    let mut trial = cut_off("");
    trial.pass(4);
    let event = trial.events.iter().find(|event| event.starts_with("+fence")).unwrap();
    for part in [":26001", ":26002", ":7001", ":7002", "SENTINEL RESET main"] {
        assert!(event.contains(part), "{event}");
    }
    trial.change(|sentinel, now| sentinel.reset(b"main", now));
    trial.pass(1);
    assert!(trial.has_seen("-fence"));
}

#[test]
fn entries_of_a_file_alone_cause_no_fence() {
    let entry = |port: u16| format!("sentinel known-sentinel main 127.0.0.1 {port} {port:040}\n");
    let entries: String = (26003..26008).map(entry).collect();
    let mut trial = Trial::starting(1, &format!("{entries}sentinel known-replica main 127.0.0.1 7009"));
    trial.cut_off.extend((26003..26008).chain([7009]));
    trial.pass(30);
    assert!(!trial.has_seen("+fence"), "{:#?}", trial.events);
}

#[test]
fn pods_that_are_replaced_one_by_one_cause_no_fence() {
    for seconds in [1, 12] {
        let mut trial = Trial::new(2, "");
        for pod in 1..7 {
            trial.cut_off.extend([26000 + pod, 7000 + pod]);
            trial.others.push(26002 + pod);
            trial.servers.insert(7002 + pod, trial.servers[&7001].clone());
            trial.pass(seconds);
        }
        trial.pass(20);
        assert!(!trial.has_seen("+fence"), "{:#?}", trial.events);
    }
}

#[test]
fn a_machine_that_is_switched_off_in_order_causes_no_fence() {
    let mut trial = cut_off("");
    [26001, 26002, 7001, 7002].into_iter().for_each(|port| trial.drop_connections(port));
    trial.pass(30);
    assert!(!trial.has_seen("+fence"), "{:#?}", trial.events);
}

#[test]
fn sentinels_that_were_lost_long_ago_do_not_count_when_the_replica_falls_silent() {
    let mut trial = Trial::new(1, "");
    trial.cut_off.extend([26001, 26002]);
    trial.pass(60);
    trial.cut_off.insert(7001);
    trial.pass(30);
    assert!(!trial.has_seen("+fence"), "{:#?}", trial.events);
}
