//! Each limit on a made-up scene: once just within its bound, and once beyond it.

use std::time::Duration;

use seawall_ha::cluster::NodeId;
use seawall_ha::replication::ReplicationId;

use super::{Limits, Victory, millis};
use crate::deployment::Number;
use crate::invariant::rule::{Checked, Rule};
use crate::invariant::scene::{
    Ack, LinkState, Machine, MachineState, Parameters, Phase, Role, Scene, Sentinel, SentinelState, Shard,
};

/// A made-up run. It keeps the first rule that is broken.
struct Stage {
    scene: Scene,
    limits: Limits,
    broken: Option<Rule>,
}

fn stream(number: u64) -> ReplicationId {
    ReplicationId::from_random([number; 3])
}

fn name(node: Number) -> NodeId {
    NodeId::parse(format!("{node:040}").as_bytes()).unwrap()
}

fn role(upstream: Option<Number>, shard: Option<Shard>) -> Role {
    let parameters = Parameters {
        repl_timeout_seconds: 600,
        ping_period_seconds: 1,
        shutdown_timeout_seconds: 10,
        priority: 100,
        is_read_only: true,
        node_timeout_ms: 4000,
        validity_factor: 1,
        ..Parameters::default()
    };
    Role {
        life: 0,
        id: stream(0),
        second: None,
        upstream,
        is_linked: upstream.is_some(),
        is_settled: true,
        is_refusing: false,
        is_unwatched: false,
        has_keys: true,
        has_loaded: false,
        is_paused: false,
        is_stopping: false,
        saving: None,
        saving_since: None,
        has_failed_save: false,
        has_disk_failure: false,
        fsync: None,
        shard,
        parameters,
    }
}

impl Stage {
    fn of(roles: &[Role]) -> Stage {
        let mut scene = Scene::new(roles.len());
        for (server, role) in scene.servers.iter_mut().zip(roles) {
            server.set_role(*role, Duration::ZERO);
            server.set_offset(10, Duration::ZERO);
        }
        let mut stage = Stage { scene, limits: Limits::default(), broken: None };
        (0..roles.len()).for_each(|node| stage.change(node, |_| ()));
        stage
    }

    /// Node 0 with two replicas, a minute after the start.
    fn replicated() -> Stage {
        let mut stage = Stage::of(&[role(None, None), role(Some(0), None), role(Some(0), None)]);
        stage.pass(60_000);
        stage
    }

    /// The same with three sentinels, which are machines 3 to 5.
    fn watched() -> Stage {
        let mut stage = Stage::replicated();
        stage.scene.conditions.resize(6);
        for name in 0..3 {
            let (down_after, failover_timeout) = (millis(6000), millis(60_000));
            let settings = SentinelState {
                quorum: 2,
                parallel_syncs: 1,
                has_fence: true,
                down_after,
                failover_timeout,
                ..Default::default()
            };
            let mut sentinel = Sentinel::default();
            sentinel.set_state(
                SentinelState { name, primary: Some(0), sentinels: 3, servers: 3, ..settings },
                Duration::ZERO,
            );
            stage.scene.sentinels.push(sentinel);
        }
        stage
    }

    /// Three primaries. Nodes 3 and 4 follow node 0.
    fn cluster() -> Stage {
        let shard = |node| Shard { name: name(node), epoch: 1, has_slots: node < 3, elected: None };
        let of = |node: Number| Role {
            id: stream(node as u64 % 3 * u64::from(node < 3)),
            ..role((node > 2).then_some(0), Some(shard(node)))
        };
        let mut stage = Stage::of(&[0, 1, 2, 3, 4].map(of));
        stage.scene.servers.iter_mut().for_each(|server| server.voters.0 = (0..3).map(name).collect());
        stage.pass(60_000);
        stage
    }

    fn note(&mut self, checked: Checked) {
        self.broken = self.broken.or(checked.err().map(|broken| broken.rule));
    }

    fn pass(&mut self, time_ms: u64) {
        for _ in 0..time_ms / 100 {
            self.scene.now += millis(100);
            let checked = self.limits.on_tick(&self.scene);
            self.note(checked);
        }
    }

    fn change(&mut self, node: Number, change: impl FnOnce(&mut Role)) {
        let server = &mut self.scene.servers[node];
        let before = server.role.unwrap();
        let mut role = before;
        change(&mut role);
        server.set_role(role, self.scene.now);
        let checked = self.limits.on_role(&self.scene, node, &before, &role);
        self.note(checked);
    }

    fn think(&mut self, number: usize, change: impl FnOnce(&mut SentinelState)) {
        let before = self.scene.sentinels[number].state.unwrap();
        let mut state = before;
        change(&mut state);
        self.scene.sentinels[number].set_state(state, self.scene.now);
        let checked = self.limits.on_sentinel(&self.scene, number, [&before, &state], |_| None);
        self.note(checked);
    }

    fn write(&mut self, node: Number) {
        let invoked = self.scene.now + millis(1);
        self.scene.now += millis(2);
        let server = &mut self.scene.servers[node];
        server.set_offset(server.offset().unwrap_or(0) + 10, self.scene.now);
        let checked =
            self.limits.on_ack(&self.scene, Ack { node, invoked, at: self.scene.now, is_change: true });
        self.note(checked);
    }

    fn part(&mut self, near: &[Machine], far: &[Machine]) {
        for (one, other) in near.iter().flat_map(|one| far.iter().map(move |other| (*one, *other))) {
            self.scene.conditions.set_link(one, other, LinkState::Cut, self.scene.now);
            self.scene.conditions.set_link(other, one, LinkState::Cut, self.scene.now);
        }
    }

    fn kill(&mut self, machine: Machine) {
        self.scene.conditions.set_machine(machine, MachineState::Ended, self.scene.now);
    }

    fn restart(&mut self, node: Number, change: impl FnOnce(&mut Role)) {
        self.kill(node);
        self.scene.conditions.set_machine(node, MachineState::Running, self.scene.now);
        self.change(node, |role| {
            (role.life, role.is_linked) = (role.life + 1, false);
            change(role);
        });
    }

    /// Sentinel 0 gets the votes of this many sentinels, and begins to select.
    fn elect(&mut self, votes: usize) {
        (0..votes).for_each(|number| self.think(number, |state| state.vote = (1, Some(0))));
        self.think(0, |state| state.failover = Some((1, Phase::Selection)));
    }

    fn promote(&mut self, node: Number) {
        self.think(0, |state| state.failover = Some((1, Phase::Promotion(Some(node)))));
    }

    /// A replica of node 0 wins an election in the cluster.
    fn win(&mut self, node: Number, voters: &[Number]) {
        let (before, offset) =
            (self.scene.servers[node].role.unwrap(), self.scene.servers[node].offset().unwrap());
        let shard = before.shard.map(|shard| Shard { epoch: 2, elected: Some(2), has_slots: true, ..shard });
        let role = Role {
            upstream: None,
            is_linked: false,
            id: stream(9),
            second: Some((before.id, offset)),
            shard,
            ..before
        };
        self.scene.servers[node].set_role(role, self.scene.now);
        let victory = Victory {
            node,
            before,
            votes: voters.iter().copied().map(name).collect(),
            is_after_failure: true,
        };
        let checked = self.limits.on_victory(&self.scene, &victory).and(self.limits.on_role(
            &self.scene,
            node,
            &before,
            &role,
        ));
        self.note(checked);
    }
}

/// Plays a run with a value that the rule allows, and with one that it does not.
#[track_caller]
fn bound<T>(rule: Rule, start: fn() -> Stage, [allowed, wrong]: [T; 2], play: impl Fn(&mut Stage, T)) {
    let outcomes = [allowed, wrong].map(|value| {
        let mut stage = start();
        play(&mut stage, value);
        stage.broken
    });
    assert_eq!(outcomes, [None, Some(rule)]);
}

#[test]
fn a_replica_acknowledges_no_write() {
    bound(Rule::ReadOnly, Stage::replicated, [0, 1], |stage, node| stage.write(node));
}

#[test]
fn writes_stop_when_replicas_lack_old_data() {
    bound(Rule::MinReplicas, Stage::replicated, [3000, 3400], |stage, time_ms| {
        stage.change(0, |role| (role.parameters.min_replicas, role.parameters.max_lag_seconds) = (1, 2));
        stage.write(0);
        stage.pass(time_ms);
        stage.write(0);
    });
}

#[test]
fn a_silent_link_is_given_up() {
    bound(Rule::ReplTimeout, Stage::replicated, [6900, 7200], |stage, time_ms| {
        stage.change(1, |role| role.parameters.repl_timeout_seconds = 5);
        stage.part(&[0], &[1]);
        stage.pass(time_ms);
    });
}

#[test]
fn a_replica_keeps_its_data_from_an_empty_primary() {
    let cases = [(false, true, [7600, 7400]), (true, false, [9600, 9400]), (true, true, [60_000, 58_000])];
    for (is_in_cluster, is_refusing, times) in cases {
        bound(Rule::EmptyPrimary, Stage::replicated, times, |stage, time_ms| {
            let shard = Stage::cluster().scene.role(0).and_then(|role| role.shard).filter(|_| is_in_cluster);
            stage.change(1, |role| role.shard = shard.map(|shard| Shard { has_slots: false, ..shard }));
            stage.restart(0, |role| (role.id, role.has_keys) = (stream(7), false));
            stage.change(1, |role| (role.is_linked, role.is_refusing) = (false, is_refusing));
            stage.pass(time_ms);
            stage.change(1, |role| (role.id, role.has_keys, role.is_refusing) = (stream(7), false, false));
        });
    }
}

#[test]
fn a_save_point_begins_a_save() {
    bound(Rule::SavePoints, Stage::replicated, [4, 5], |stage, changes| {
        stage.change(0, |role| role.parameters.save_point = Some((2, 5)));
        stage.pass(100);
        stage.scene.servers[0].changes += changes;
        stage.pass(5000);
    });
}

#[test]
fn a_save_point_waits_for_one_script() {
    bound(Rule::SavePoints, Stage::replicated, [1, 2], |stage, scripts| {
        stage.change(0, |role| role.parameters.save_point = Some((2, 5)));
        stage.pass(100);
        stage.scene.servers[0].changes += 5;
        for number in 0..scripts {
            stage.scene.servers[0].script = Some(seawall_runtime::Monotonic::default() + millis(number));
            stage.pass(8000);
        }
    });
}

#[test]
fn a_shutdown_ends_in_time() {
    bound(Rule::ShutdownTimeout, Stage::replicated, [11_900, 12_200], |stage, time_ms| {
        stage.change(0, |role| role.is_stopping = true);
        stage.pass(time_ms);
    });
}

#[test]
fn the_fence_of_sentinels_begins_in_time() {
    bound(Rule::SentinelFence, Stage::watched, [5500, 5700], |stage, time_ms| {
        stage.part(&[0, 3], &[1, 2, 4, 5]);
        stage.pass(time_ms);
        stage.write(0);
    });
}

#[test]
fn processes_that_die_cause_no_fence() {
    bound(Rule::NeedlessFence, Stage::watched, [MachineState::Off, MachineState::Ended], |stage, state| {
        [1, 2, 4, 5]
            .into_iter()
            .for_each(|machine| _ = stage.scene.conditions.set_machine(machine, state, stage.scene.now));
        stage.change(0, |role| role.is_paused = true);
        stage.pass(5000);
    });
}

#[test]
fn a_primary_is_down_only_after_its_time() {
    bound(Rule::DownAfter, Stage::watched, [5000, 4500], |stage, time_ms| {
        stage.part(&[0], &[3]);
        stage.pass(time_ms);
        stage.think(0, |state| state.is_down = true);
    });
}

#[test]
fn a_failed_disk_is_a_reason_to_be_down_only_for_a_while() {
    bound(Rule::DownAfter, Stage::watched, [14_500, 15_500], |stage, time_ms| {
        stage.change(0, |role| role.has_disk_failure = true);
        stage.pass(1000);
        stage.change(0, |role| role.has_disk_failure = false);
        stage.pass(time_ms);
        stage.think(0, |state| state.is_down = true);
    });
}

#[test]
fn a_failure_needs_a_quorum() {
    bound(Rule::Quorum, Stage::watched, [2, 1], |stage, agreeing| {
        stage.kill(0);
        stage.pass(6000);
        (0..agreeing).for_each(|number| stage.think(number, |state| state.is_down = true));
        stage.think(0, |state| state.is_agreed = true);
    });
}

#[test]
fn a_leader_needs_a_majority() {
    bound(Rule::SentinelMajority, Stage::watched, [2, 1], |stage, votes| {
        stage.think(0, |state| state.quorum = 1);
        stage.elect(votes);
    });
}

#[test]
fn priorities_decide() {
    for (priority, chosen) in [(10, [1, 2]), (0, [2, 1])] {
        bound(Rule::Priority, Stage::watched, chosen, |stage, chosen| {
            stage.change(1, |role| role.parameters.priority = priority);
            stage.kill(0);
            stage.pass(7000);
            stage.elect(2);
            stage.promote(chosen);
        });
    }
}

#[test]
fn a_restarted_replica_waits_for_a_better_one() {
    bound(Rule::SentinelPatience, Stage::watched, [10_000, 9000], |stage, time_ms| {
        [0, 2].into_iter().for_each(|node| stage.kill(node));
        stage.pass(1000);
        stage.restart(1, |_| ());
        stage.pass(7000);
        stage.elect(2);
        stage.pass(time_ms);
        stage.promote(1);
    });
}

#[test]
fn a_replica_within_reach_keeps_what_only_it_has() {
    bound(Rule::MostData, Stage::watched, [2, 1], |stage, chosen| {
        stage.scene.servers[2].set_offset(20, stage.scene.now);
        stage.kill(0);
        stage.pass(7000);
        stage.elect(2);
        stage.promote(chosen);
    });
}

#[test]
fn replicas_change_one_after_the_other() {
    bound(Rule::ParallelSyncs, Stage::watched, [true, false], |stage, is_first_done| {
        stage.change(0, |role| role.upstream = Some(0));
        stage.elect(2);
        stage.change(1, |role| role.upstream = None);
        stage.think(0, |state| (state.primary, state.failover) = (Some(1), Some((1, Phase::Reconfiguring))));
        stage.change(0, |role| role.upstream = Some(1));
        stage.change(0, |role| role.is_linked = is_first_done);
        stage.change(2, |role| (role.upstream, role.is_linked) = (Some(1), false));
    });
}

#[test]
fn a_primary_that_returns_steps_down() {
    bound(Rule::StepDown, Stage::watched, [4900, 5200], |stage, time_ms| {
        stage.change(1, |role| role.upstream = None);
        (0..3).for_each(|number| stage.think(number, |state| state.primary = Some(1)));
        stage.pass(1000);
        stage.restart(0, |_| ());
        stage.pass(time_ms);
    });
}

#[test]
fn a_lease_ends() {
    bound(Rule::Lease, Stage::cluster, [3700, 3900], |stage, time_ms| {
        stage.part(&[0], &[1, 2]);
        stage.pass(time_ms);
        stage.write(0);
    });
}

#[test]
fn a_replaced_primary_accepts_nothing_after_its_successor() {
    bound(Rule::Successor, Stage::cluster, [[0, 3], [3, 0]], |stage, writers| {
        stage.part(&[0], &[1]);
        stage.part(&[0], &[2]);
        stage.pass(3000);
        stage.win(3, &[1, 2]);
        writers.into_iter().for_each(|node| stage.write(node));
    });
}

#[test]
fn the_fence_of_a_cluster_begins_in_time() {
    bound(Rule::ClusterFence, Stage::cluster, [700, 900], |stage, time_ms| {
        stage.part(&[0], &[1, 2, 3]);
        stage.write(0);
        stage.pass(time_ms);
        stage.write(0);
    });
}

#[test]
fn an_empty_primary_does_not_serve() {
    bound(Rule::EmptyOwner, Stage::cluster, [true, false], |stage, has_loaded| {
        stage.restart(0, |role| (role.id, role.has_keys, role.has_loaded) = (stream(7), false, has_loaded));
        stage.write(0);
    });
}

/// Node 0 dies, and a replica wins after this time.
fn replace(stage: &mut Stage, time_ms: u64, winner: Number, voters: &[Number]) {
    stage.kill(0);
    stage.pass(time_ms);
    stage.win(winner, voters);
}

#[test]
fn an_election_needs_a_failure_and_a_majority() {
    bound(Rule::NodeTimeout, Stage::cluster, [3000, 2500], |stage, time_ms| {
        replace(stage, time_ms, 3, &[1, 2])
    });
    bound(Rule::ClusterMajority, Stage::cluster, [&[1, 2][..], &[1]], |stage, voters| {
        replace(stage, 4000, 3, voters)
    });
}

#[test]
fn a_failed_primary_is_replaced_in_time() {
    bound(Rule::Replacement, Stage::cluster, [7900, 8200], |stage, time_ms| {
        replace(stage, time_ms, 3, &[1, 2])
    });
}

#[test]
fn the_replica_with_most_data_wins() {
    bound(Rule::Rank, Stage::cluster, [4, 3], |stage, winner| {
        stage.scene.servers[4].set_offset(20, stage.scene.now);
        replace(stage, 4000, winner, &[1, 2]);
    });
}

#[test]
fn a_replica_with_old_data_does_not_win() {
    bound(Rule::Validity, Stage::cluster, [5000, 6000], |stage, time_ms| {
        stage.change(3, |role| role.is_linked = false);
        stage.pass(time_ms);
        replace(stage, 4000, 3, &[1, 2]);
    });
}

#[test]
fn a_replica_that_lacks_writes_waits() {
    bound(Rule::ClusterPatience, Stage::cluster, [10_100, 9000], |stage, time_ms| {
        [3, 4].into_iter().for_each(|node| stage.change(node, |role| role.parameters.validity_factor = 10));
        stage.part(&[0], &[3, 4]);
        stage.write(0);
        stage.pass(1000);
        replace(stage, time_ms, 3, &[1, 2]);
    });
}
