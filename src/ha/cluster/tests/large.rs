//! One node among 20 primaries with a replica each. Node 20 follows node 0, and so on.

use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use seawall_base::time::Now;
use seawall_config::Config;

use crate::cluster::message::{Body, Gossip, GossipEntry, RawAddress, Status, node_flag};
use crate::cluster::{Address, Cluster, Effect, Health, Local, Member, NodeId, Role, TICK};

const SHARDS: usize = 20;
const HOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

fn id(node: usize) -> NodeId {
    NodeId::parse(format!("{node:040}").as_bytes()).unwrap()
}

fn load(myself: usize) -> Cluster {
    let line = |node: usize| {
        let (place, flag) =
            (format!("{} 127.0.0.1:{}", id(node), 7000 + node), if node == myself { "myself," } else { "" });
        match node.checked_sub(SHARDS) {
            None => format!("{place} {flag}master - 0 0 {node} connected {node}\n"),
            Some(shard) => format!("{place} {flag}slave {} 0 0 {shard} connected\n", id(shard)),
        }
    };
    Cluster::load((0..2 * SHARDS).map(line).collect::<String>().as_bytes(), 1, Now::default()).unwrap()
}

/// It has run for longer than the node timeout, and no node has answered.
fn suspecting_all(node: usize) -> Cluster {
    let mut cluster = load(node);
    run(&mut cluster, 8);
    cluster
}

fn run(cluster: &mut Cluster, ticks: usize) {
    let (mut config, mut now) = (Config::default(), cluster.now);
    config.cluster.node_timeout_ms = 500;
    for _ in 0..ticks {
        now.mono = now.mono + TICK;
        cluster.observe(&config, Local::default(), now);
        cluster.tick();
        cluster.conclude();
    }
}

fn suspecting_first_voter(node: usize) -> Cluster {
    let mut cluster = suspecting_all(node);
    for voter in 1..SHARDS {
        cluster.members.edit(id(voter), |it| (it.health, it.contact.awaited_since) = (Health::Up, None));
    }
    cluster
}

fn sent_fails(cluster: &Cluster) -> u64 {
    cluster.report.sent[usize::from(Body::Fail(id(0)).kind())]
}

fn report(cluster: &mut Cluster, sender: usize, subject: usize, flags: u16) {
    let (id, address) = (id(subject), RawAddress::of(&Address::default()));
    let entries = vec![GossipEntry { id, ping_sent_seconds: 0, pong_received_seconds: 0, address, flags }];
    let link = cluster.accepted(HOST, HOST);
    cluster.received(
        link,
        &load(sender).message(Body::Pong(Gossip { entries, ..Gossip::default() })).to_bytes(),
    );
}

fn has_failed(cluster: &Cluster, node: usize) -> bool {
    cluster.member(id(node)).unwrap().has_failed()
}

#[test]
fn a_replica_that_has_missed_the_fail_learns_of_it_from_one_voter() {
    let mut replica = suspecting_all(SHARDS);
    report(&mut replica, SHARDS + 1, 0, node_flag::FAILED);
    report(&mut replica, 1, 0, node_flag::SUSPECTED);
    assert!(!has_failed(&replica, 0));
    report(&mut replica, 1, 0, node_flag::FAILED);
    assert!(has_failed(&replica, 0));
}

#[test]
fn gossip_alone_fails_no_node_that_is_not_suspected() {
    let mut voter = load(1);
    (2..SHARDS).for_each(|sender| report(&mut voter, sender, 0, node_flag::FAILED));
    assert!(!has_failed(&voter, 0));
}

#[test]
fn only_collectors_send_fail_to_all_and_other_voters_to_the_replica() {
    for (node, receivers) in [(1, 39), (2, 39), (3, 1), (SHARDS + 5, 0)] {
        let mut cluster = suspecting_first_voter(node);
        report(&mut cluster, SHARDS, 0, node_flag::SUSPECTED);
        (9..SHARDS).for_each(|sender| report(&mut cluster, sender, 0, node_flag::SUSPECTED));
        assert!(has_failed(&cluster, 0));
        assert_eq!(sent_fails(&cluster), receivers, "node {node}");
    }
}

#[test]
fn no_fail_is_sent_on_the_word_of_one_voter() {
    for (node, is_collector) in [(1, true), (3, false)] {
        let mut cluster = suspecting_first_voter(node);
        report(&mut cluster, 9, 0, node_flag::FAILED);
        assert_eq!((has_failed(&cluster, 0), sent_fails(&cluster)), (!is_collector, 0), "node {node}");
    }
}

#[test]
fn another_voter_sends_fail_once_if_the_collectors_do_not() {
    for (has_heard, later) in [(false, 39), (true, 0)] {
        let mut voter = suspecting_first_voter(3);
        (9..SHARDS).for_each(|sender| report(&mut voter, sender, 0, node_flag::SUSPECTED));
        assert!(has_failed(&voter, 0));
        if has_heard {
            voter.on_fail(id(1), id(0));
        }
        for (ticks, sent) in [(1, 0), (4, later), (4, later)] {
            run(&mut voter, ticks);
            assert_eq!(sent_fails(&voter), sent, "after {ticks} more ticks");
        }
    }
}

#[test]
fn a_shard_keeps_its_place_in_the_order_while_its_primary_is_up() {
    for (last, has_turn) in [(None, false), (Some(2), true), (Some(5), false), (Some(7), false)] {
        let mut replica = load(SHARDS + 5);
        let now = replica.now.mono;
        for voter in [1, 8, 9] {
            replica.members.edit(id(voter), |it| it.health = Health::Failed(now));
        }
        replica.last_replaced = last.map(|node| (id(node), now));
        replica.due.is_tick = true;
        assert_eq!(replica.has_turn(now, Duration::ZERO), has_turn, "after {last:?}");
    }
}

#[test]
fn a_node_has_collectors_however_many_replicas_come_between() {
    let mut cluster = load(0);
    let now = cluster.now.mono;
    for node in 2 * SHARDS..200 {
        let role = Role::Replica(Some(id(1)));
        cluster.members.insert(Member { role, ..Member::new(id(node), Address::default(), now) });
    }
    cluster.members.edit(id(SHARDS - 1), |it| it.health = Health::Suspected);
    assert!(cluster.collects_for(id(SHARDS - 1)));
}

/// Opens the links and ends the saves that a node has asked for. Returns the number of saves.
fn carry_out(cluster: &mut Cluster) -> usize {
    let mut saves = 0;
    for effect in cluster.take_effects() {
        match effect {
            Effect::Open(link, ..) => cluster.opened(link, HOST, HOST),
            Effect::Save(_) => {
                cluster.saved(Ok(()));
                saves += 1;
            }
            Effect::Attend(_) => {}
        }
    }
    saves
}

/// It has pinged all nodes, and has nothing to tell. Its clock stands still from then on.
fn linked(node: usize) -> Cluster {
    let mut cluster = load(node);
    run(&mut cluster, 1);
    work_of_a_second(&mut cluster);
    cluster
}

/// The PINGs, PONGs and saves of ten ticks.
fn work_of_a_second(cluster: &mut Cluster) -> (u64, u64, usize) {
    cluster.report.sent.fill(0);
    let tick = |_| {
        cluster.tick();
        carry_out(cluster)
    };
    let saves = (0..10).map(tick).sum();
    (cluster.report.sent[0], cluster.report.sent[1], saves)
}

fn hear_of_epoch(cluster: &mut Cluster, sender: usize, epoch: u64) {
    let mut message = load(sender).message(Body::Pong(Gossip::default()));
    message.header.claim.epoch = epoch;
    let link = cluster.accepted(HOST, HOST);
    cluster.received(link, &message.to_bytes());
}

#[test]
fn only_the_shard_is_told_of_the_lease() {
    let mut voter = linked(0);
    let lacks_lease = voter.status().flags & Status::LACKS_LEASE != 0;
    voter.service.lease_until = (!lacks_lease).then_some(voter.now.mono);
    assert_eq!(work_of_a_second(&mut voter), (1, 0, 0));
}

#[test]
fn a_new_replica_tells_each_node_once_and_only_its_shard_answers() {
    let mut replica = linked(SHARDS);
    replica.follow(id(1), false);
    assert_eq!(work_of_a_second(&mut replica), (2, 37, 1));
}

#[test]
fn changes_of_other_shards_share_a_save_but_the_own_claim_does_not_wait() {
    let mut voter = linked(1);
    for sender in 2..SHARDS {
        hear_of_epoch(&mut voter, sender, 100 + sender as u64);
        assert_eq!(carry_out(&mut voter), 0);
    }
    assert_eq!(work_of_a_second(&mut voter).2, 1);
    let mut taker = load(2).message(Body::Pong(Gossip::default()));
    (taker.header.claim.epoch, taker.header.claim.slots) = (200, [1, 2].into_iter().collect());
    let link = voter.accepted(HOST, HOST);
    voter.received(link, &taker.to_bytes());
    assert_eq!(carry_out(&mut voter), 1);
}
