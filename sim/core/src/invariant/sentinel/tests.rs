//! Tests of the invariants with made-up states of sentinels and servers.

use std::time::Duration;

use seawall_ha::replication::{Link, ReplicationId, ReplicationStream};
use seawall_ha::sentinel::{Failover, ServerId, Stage, Vote};
use seawall_runtime::Monotonic;

use super::{Rules, Saved, View};
use crate::deployment::{Answered, Look, Number};
use crate::sentinels::{Known, Sight};

const DOWN_AFTER: Duration = Duration::from_secs(1);
/// These are the sentinels of a second region.
const FIRST_SENTINEL: usize = 3;

/// A server at this offset of the one replication stream. Node 0 is its primary.
fn server(number: Number, offset: u64) -> Option<Look> {
    let mut stream = ReplicationStream::new(ReplicationId::from_random([1; 3]));
    stream.advance(offset);
    Some(Look {
        life: 1,
        stream,
        offset,
        backlog: Some(0..offset),
        upstream: (number > 0).then_some((0, Link::Connected)),
        is_settled: true,
        is_in_script: false,
        is_refusing: false,
        keys: 1,
        answered: Answered::default(),
        beginning: Vec::new(),
        streaming: Vec::new(),
    })
}

fn sentinel(id: &str, epoch: u64, stage: Option<Stage>) -> Option<Sight> {
    let known = |number: usize| Known {
        id: ServerId(number as u64),
        number: Some(number),
        is_reachable: true,
        said_at: Some(Monotonic(9)),
    };
    let failover = stage.map(|stage| Failover {
        epoch,
        change: 0,
        stage,
        since: Monotonic(5),
        request: None,
        replaced: None,
    });
    Some(Sight {
        life: 1,
        id: id.to_owned(),
        keys: None,
        epoch,
        config_epoch: 0,
        primary: Some(0),
        servers: (0..3).map(known).collect(),
        others: 2,
        vote: Vote::default(),
        votes: Vec::new(),
        failover,
        down: [false; 2],
        is_in_tilt: false,
    })
}

/// What is seen of all servers and sentinels.
type Moment = (Vec<Option<Look>>, Vec<Option<Sight>>);

/// Shows these states one after the other, each 100 ms after the one before.
fn judge(moments: &[Moment], saved: Saved) -> Result<(), String> {
    let mut rules = Rules::new(DOWN_AFTER);
    for (at, (looks, sights)) in (1..).zip(moments) {
        let view = View {
            now: at * Duration::from_millis(100),
            looks,
            sights,
            first_sentinel: FIRST_SENTINEL,
            is_network_sound: true,
            paused: [&[false; 3], &[false; 3]],
            slow_disks: &[],
        };
        rules.check(&view, |_| Some(saved))?;
    }
    Ok(())
}

fn servers() -> Vec<Option<Look>> {
    vec![server(0, 30), server(1, 30), server(2, 20)]
}

#[test]
fn an_epoch_has_one_leader_and_one_promotion() {
    let lead = |one: (u64, Stage), other: (u64, Stage)| {
        let sights = vec![sentinel("a", one.0, Some(one.1)), sentinel("b", other.0, Some(other.1))];
        judge(&[(servers(), sights)], Saved::default())
    };
    let election = Stage::Election { is_asked: true };
    assert!(lead((1, Stage::Selection), (1, election)).is_ok());
    assert!(lead((1, Stage::Selection), (2, Stage::Selection)).is_ok());
    assert!(lead((1, Stage::Selection), (1, Stage::Selection)).unwrap_err().contains("both lead"));
}

#[test]
fn a_configuration_has_one_primary_and_is_never_replaced_by_an_older_one() {
    let names = |epoch: u64, primary: Number| {
        let sight = sentinel("a", epoch, None).unwrap();
        Some(Sight { config_epoch: epoch, primary: Some(primary), ..sight })
    };
    let judge =
        |first, second| judge(&[(servers(), vec![first]), (servers(), vec![second])], Saved::default());
    assert!(judge(names(1, 0), names(2, 1)).is_ok());
    assert!(judge(names(2, 1), names(1, 0)).unwrap_err().contains("goes back"));
    assert!(judge(names(1, 1), names(1, 0)).unwrap_err().contains("both the primary"));
}

/// The primary fails, and one of these two replicas is promoted.
fn promote(to: Number, replicas: [Option<Look>; 2]) -> Result<(), String> {
    let stages = [
        None,
        None,
        Some(Stage::Election { is_asked: true }),
        Some(Stage::Selection),
        Some(Stage::Promotion { to: ServerId(to as u64), is_told: false }),
    ];
    let moments = stages.map(|stage| {
        let primary = server(0, 30).filter(|_| stage.is_none());
        ([primary].into_iter().chain(replicas.clone()).collect(), vec![sentinel("a", 1, stage)])
    });
    judge(&moments, Saved::default())
}

#[test]
fn the_replica_with_most_data_is_promoted() {
    assert!(promote(1, [server(1, 30), server(2, 20)]).is_ok());
    assert!(promote(2, [server(1, 30), server(2, 20)]).unwrap_err().contains("is promoted with"));
}

#[test]
fn older_data_count_more_than_none() {
    let stream = ReplicationStream::new(ReplicationId::from_random([2; 3]));
    let older = server(1, 0).map(|look| Look { stream, ..look });
    assert!(promote(1, [older.clone(), server(2, 0).map(|look| Look { keys: 0, ..look })]).is_ok());
    assert!(promote(1, [older, server(2, 20)]).is_err());
}

#[test]
fn a_refusing_replica_is_promoted_and_of_several_the_one_that_has_come_furthest() {
    let refusing = |number: Number, offset| {
        let stream = ReplicationStream::new(ReplicationId::from_random([1 + number as u64; 3]));
        server(number, offset).map(|look| Look { stream, is_refusing: true, ..look })
    };
    for (best, replicas) in [(1, [refusing(1, 10), server(2, 30)]), (2, [refusing(1, 10), refusing(2, 20)])] {
        assert_eq!(promote(best, replicas.clone()), Ok(()));
        assert!(promote(3 - best, replicas).unwrap_err().contains("is promoted with"));
    }
}

#[test]
fn a_verdict_names_a_sentinel_by_its_number_in_the_deployment() {
    let stray = sentinel("a", 1, None).map(|sight| Sight { primary: None, ..sight });
    let verdict = judge(&[(servers(), vec![stray])], Saved::default()).unwrap_err();
    assert!(verdict.starts_with(&format!("sentinel {FIRST_SENTINEL} ")), "{verdict}");
}

#[test]
fn a_vote_is_on_disk_before_it_is_known() {
    let hears = |saved: Saved| {
        let sight = sentinel("a", 3, None).unwrap();
        let sight = Sight { votes: vec![("b".to_owned(), 3)], ..sight };
        let vote = Vote { epoch: 3, leader: Some("a".to_owned()) };
        let voter = Sight { vote, ..sentinel("b", 3, None).unwrap() };
        judge(&[(servers(), vec![Some(sight), Some(voter)])], saved)
    };
    assert!(hears(Saved { epoch: 3, vote: 3 }).is_ok());
    assert!(hears(Saved { epoch: 3, vote: 2 }).unwrap_err().contains("on disk"));
}

#[test]
fn a_failed_primary_is_replaced_in_time() {
    let without = |millis: u64| {
        let sights = || vec![sentinel("a", 0, None), sentinel("b", 0, None)];
        let before = (0..160).map(|_| (vec![server(0, 30), server(1, 30)], sights()));
        let after = (0..millis / 100).map(|_| (vec![None, server(1, 30)], sights()));
        judge(&before.chain(after).collect::<Vec<_>>(), Saved::default())
    };
    assert!(without(3900).is_ok());
    assert!(without(4500).unwrap_err().contains("writable primary"));
}
