//! Tests of the server's named points, of faults that are aimed at them, and of the time that code takes.

use std::time::Duration;

use seawall_config::Config;
use seawall_runtime::{Runtime, Stream};
use seawall_sim::client::Client;
use seawall_sim::deployment::{Deployment, address};
use seawall_sim::events::{self, Request};
use seawall_sim::scenario::{self, Settings};
use seawall_sim::{Options, Outcome, RunReport, Simulation, probe, server};

use crate::common::{R, SERVER, millis, pair, run, run_with, seconds, timed};

fn primary_and_replica(sim: &Simulation) -> Deployment {
    let config = "repl-diskless-sync-delay 0".to_owned();
    Deployment::start(sim, None, &[(config.clone(), None), (config, Some(0))])
}

fn resync(seed: u64, is_stressed: bool) -> RunReport<()> {
    run_with(seed, Options::default(), move |sim| async move {
        if is_stressed {
            sim.stress();
        }
        let _deployment = primary_and_replica(&sim);
        sim.next_event(|met| met.name == "replica: full resync done").await;
    })
}

/// How far the clock of a server's process advances in one poll with this number of readings.
fn time_of_readings(is_stressed: bool, readings: usize) -> Outcome<Option<Duration>> {
    let scenario = move |sim: Simulation| async move {
        if is_stressed {
            sim.stress();
        }
        let node = sim.add_node("server", SERVER, std::future::pending);
        let read = async move {
            let _server = server::start(None, Config::default()).expect("it starts");
            let first = R::now();
            (0..readings).map(|_| R::now()).max().unwrap_or(first) - first
        };
        sim.run_on(node, read).await
    };
    Simulation::run(1, Options::default(), scenario).outcome
}

#[test]
fn coverage_has_the_points_that_were_met_and_the_sources_have_their_names() {
    let report = resync(1, false);
    assert_eq!(report.met("point primary: full resync"), 1);
    assert_eq!(report.met("point primary: snapshot begins"), 1);
    assert_eq!(report.met("point primary: partial resync"), 0);
    for name in report.coverage.keys().filter_map(|name| name.strip_prefix(probe::PREFIX)) {
        assert!(probe::names().any(|known| known == name), "{name}");
    }
    assert!(!probe::summary(&report.coverage).contains("resync"));
}

#[test]
fn limits_are_small_only_in_some_stressed_runs() {
    let is_tuned = |report: RunReport<()>| report.coverage.keys().any(|name| name.starts_with("tuned "));
    let tuned: Vec<u64> = (0..24).filter(|seed| is_tuned(resync(*seed, true))).collect();
    assert!((2..=12).contains(&tuned.len()), "{tuned:?}");
    assert!(!tuned.iter().any(|seed| is_tuned(resync(*seed, false))));
}

#[test]
fn a_fault_at_a_point_comes_before_the_next_step_of_the_server() {
    for seed in 0..8 {
        let report = run_with(seed, Options::default(), |sim| async move {
            let deployment = primary_and_replica(&sim);
            // In this poll the primary starts the task that makes the snapshot.
            let met = sim.next_event(|met| met.name == "primary: full resync").await;
            assert_eq!(met.node, deployment.id(0));
            sim.crash(met.node);
            R::sleep(seconds(1)).await;
        });
        assert_eq!(report.met("point primary: snapshot begins"), 0);
    }
}

#[test]
fn readings_of_the_clock_take_time_only_under_stress() {
    assert_eq!(time_of_readings(false, 1000), Outcome::Finished(Some(Duration::ZERO)));
    let Outcome::Finished(Some(time)) = time_of_readings(true, 1000) else { panic!("it did not end") };
    assert!(time > Duration::from_micros(200) && time < millis(60), "{time:?}");
}

#[test]
fn a_poll_that_never_ends_fails_the_run() {
    let Outcome::Panicked(why) = time_of_readings(true, usize::MAX) else { panic!("it has ended") };
    assert!(why.contains("a task of server has worked for more than 20 ms"), "{why}");
}

#[test]
fn a_slow_processor_delays_replies_until_it_is_mended() {
    let report = run(|sim| async move {
        let deployment = Deployment::start(&sim, None, &[(String::new(), None)]);
        let node = deployment.id(0);
        R::sleep(millis(10)).await;
        let mut client = Client::connect(address(0), seconds(5)).await.expect("the server listens");
        let mut times = Vec::new();
        for factor in [Some(10_000), None] {
            sim.set_cpu_slowdown(node, factor);
            R::sleep(seconds(5)).await;
            times.push(timed(client.call(&["PING"])).await.0);
        }
        times
    });
    let times = report.finished();
    assert!(times[0] > millis(20) && times[1] < millis(20), "{times:?}");
}

#[test]
fn a_delay_affects_one_direction_of_a_connection() {
    run(|sim| async move {
        let (node, ours, theirs) = pair(&sim).await;
        assert!(sim.delay_one_connection(&[(seawall_sim::NodeId::SCENARIO, node)], 0, seconds(1)));
        assert_eq!([&ours, &theirs].map(|end| end.try_write(b"x").ok()), [Some(1); 2]);
        R::sleep(millis(900)).await;
        assert_eq!([&ours, &theirs].map(|end| end.try_read(&mut [0]).ok()), [Some(1), None]);
        R::sleep(millis(200)).await;
        assert_eq!(theirs.try_read(&mut [0]).ok(), Some(1));
    });
}

/// The arguments of a log line are computed only if it is wanted, so they must not read the clock.
#[test]
fn logging_saves_and_loads_does_not_change_a_run_in_which_code_takes_time() {
    let scenario = scenario::find("durability-flush").expect("it exists");
    for seed in 0..4 {
        let play = || (scenario.run)(Settings { seed, plant: None }).trace_hash;
        assert_eq!(events::record(Request::everything(), play).0, play(), "seed {seed}");
    }
}
