//! Tests that written scenarios, which are made for real servers, also run in the simulator.

use std::sync::Arc;

use clap::Parser;
use seawall_checker::loss::Durability;
use seawall_scenario::{Scenario, recipes};
use seawall_sim::scenario::{Judgement, written};

#[derive(Parser)]
struct Words {
    #[command(flatten)]
    scenario: Scenario,
}

fn scenario(words: &str) -> Arc<Scenario> {
    let words = recipes::expand(words.split_whitespace().map(str::to_owned).collect(), |_| None);
    Arc::new(Words::parse_from(["play".to_owned()].into_iter().chain(words)).scenario)
}

#[test]
fn a_seed_is_one_run_and_its_promise_is_kept() {
    let words = "replicated --operations 4000 --every 1 \
        --nemesis partition,slow,lossy,thin,pause,kill,restart,wipe,power-loss,clock,slow-disk,full-disk,sync-errors,failover";
    let scenario = scenario(words);
    assert_eq!(written::check(&scenario), Ok(()));
    let [one, other] = [5, 5].map(|seed| written::play(&scenario, seed));
    assert_eq!(one.judgement, Judgement::Passed, "{one}");
    assert_eq!(one.trace_hash, other.trace_hash);
    assert!(one.faults.len() > 50, "{one}");
}

#[test]
fn wait_leaves_little_to_lose() {
    let cut = "replicated --nemesis partition --every 4 --operations 6000";
    let lost = |words: &str| {
        let scenario = scenario(words);
        let runs = (1..6).map(|seed| written::play(&scenario, seed)).collect::<Vec<_>>();
        runs.iter().for_each(|run| assert_eq!(run.judgement, Judgement::Passed, "{run}"));
        runs.iter().map(|run| run.loss.total().lost).sum::<usize>()
    };
    // A replica may still acknowledge writes of the deposed primary after it has told the operator its
    // offset.
    let (without, with) = (lost(cut), lost(&format!("{cut} --wait 1,500")));
    assert!(without > 100 && with < without / 50, "{without} without, {with} with");
}

#[test]
fn what_cannot_be_simulated_is_refused() {
    for words in ["replicated --workload queue", "single --set apendonly", "single --nemesis kill --every 0"]
    {
        assert!(written::check(&scenario(words)).is_err(), "{words}");
    }
    assert_eq!(scenario("sentinel-wait").copies().map(|copies| copies.enough), Some(Durability::Wait(2)));
}
