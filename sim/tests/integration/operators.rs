//! Tests that the faults of operators are played. `ci/sweep` shows that their invariants find injected bugs.

use std::sync::Arc;

use clap::Parser;
use seawall_scenario::{Scenario, recipes};
use seawall_sim::scenario::{Judgement, written};

#[derive(Parser)]
struct Words {
    #[command(flatten)]
    scenario: Scenario,
}

/// The scenario of a file with this text.
fn file(text: &str) -> Arc<Scenario> {
    let words = recipes::expand(vec!["file".into()], |_| Some(text.into()));
    Arc::new(Words::parse_from(["play".to_owned()].into_iter().chain(words)).scenario)
}

/// Plays a file, which has to pass with all its faults carried out.
fn play(text: &str) -> written::Played {
    let scenario = file(text);
    assert_eq!(written::check(&scenario), Ok(()), "{text}");
    let played = written::play(&scenario, 1);
    assert_eq!(played.judgement, Judgement::Passed, "{text}\n{played}");
    assert_eq!(played.faults.len(), scenario.faults.len(), "{text}\n{played}");
    assert!(played.faults.iter().all(|line| !line.contains("given up")), "{text}\n{played}");
    played
}

#[test]
fn the_recipes_of_operators_lose_only_what_a_restore_drops() {
    for recipe in recipes::RECIPES.iter().filter(|recipe| recipes::OPERATORS.contains(&recipe.name)) {
        // A fifth of the writes in the same time.
        let fewer = |line: &str| match line.split_once(' ') {
            Some((name @ ("rate" | "operations"), number)) => {
                format!("{name} {}\n", number.parse::<u64>().unwrap() / 5)
            }
            _ => format!("{line}\n"),
        };
        let played = play(&recipe.text.lines().map(fewer).collect::<String>());
        let lost = played.loss.total().lost;
        // A write may come between the two commands of a swap.
        assert!(if recipe.name == "restore" { lost > 10 } else { lost <= 1 }, "{}\n{played}", recipe.name);
    }
}

#[test]
fn a_replica_leaves_and_a_damaged_file_is_refused_in_each_topology() {
    for topology in ["replicated", "sentinel", "cluster"] {
        let played = play(&format!(
            "topology {topology}\nnodes 3\nquorum 2\npersistence always\nrate 10\noperations 120\n\
             fault leave replica at 1 for 1\nfault rot 1 at 6 for 0"
        ));
        assert!(played.faults.iter().any(|line| line.ends_with("was refused")), "{played}");
        assert_eq!(played.loss.total().lost, 0, "{played}");
    }
}

#[test]
fn a_deployment_whose_sentinels_are_mostly_gone_does_not_serve() {
    let text = "nodes 3\nquorum 2\nrate 10\noperations 80\nfault scale-down 3 at 6 for 0\nfault scale-down 1 at 7 for 0";
    let played = written::play(&file(text), 1);
    assert!(
        matches!(&played.judgement, Judgement::Failed(why) if why.contains("there is no primary")),
        "{played}"
    );
}

#[test]
fn pods_that_end_behind_a_partition_leave_no_fence_once_they_are_forgotten() {
    let played = play(
        "nodes 5\nquorum 2\ndown-after-ms 3000\nrate 8\noperations 128\nfault partition primary at 2.6 for 1.6\n\
         fault scale-down 5 at 3 for 0\nfault scale-down 3 at 3.3 for 0\nfault scale-down 2 at 3.6 for 0",
    );
    assert_eq!(played.faults.iter().filter(|line| line.ends_with("forgotten")).count(), 3, "{played}");
}

#[test]
fn a_procedure_of_another_topology_is_refused() {
    for (topology, fault, needed) in
        [("cluster", "swap-roles", "sentinel"), ("sentinel", "restart-in-move", "cluster")]
    {
        let refusal = written::check(&file(&format!("topology {topology}\nfault {fault} any at 1 for 1")));
        assert_eq!(refusal, Err(format!("{fault} needs --topology {needed}")));
    }
}

#[test]
fn every_drawn_file_is_valid() {
    for name in ["operator-sentinel", "operator-cluster"] {
        for text in (0..500).map(|seed| written::drawn_file(name, seed).unwrap()) {
            assert_eq!(file(&text).check(0), Ok(()), "{text}");
        }
    }
}

#[test]
fn a_wiped_server_counts_as_empty_whichever_fault_starts_it() {
    let played = play(
        "topology single\npersistence always\nclients 1\nrate 100\noperations 600\n\
         fault slow-disk primary at 0.5 for 1\nfault wipe primary at 1 for 2",
    );
    assert!(played.loss.total().lost > 0, "{played}");
}

#[test]
fn slots_move_in_a_cluster_with_the_bus_without_a_loss() {
    let played = play("topology cluster\nkeys 6\nrate 100\noperations 300\nfault move-slots any at 0 for 2");
    assert!(!played.faults[0].ends_with(" 0 jobs") && played.loss.total().lost == 0, "{played}");
}
