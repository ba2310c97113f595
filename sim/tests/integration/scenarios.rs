//! Runs every scenario with a few seeds, as many as a normal `cargo test` can afford. `ci/sweep` shows that
//! injected bugs are found.

use seawall_sim::scenario::{ALL, Judgement, Report, Scenario, Settings};

const SEEDS: std::ops::Range<u64> = 0..3;
/// Seeds for the scenarios with the `Nemesis`, which has many kinds of faults.
const SEEDS_OF_THE_NEMESIS: std::ops::Range<u64> = 0..8;

fn run(scenario: &Scenario, seed: u64) -> Report {
    (scenario.run)(Settings { seed, plant: None })
}

#[test]
fn every_scenario_passes() {
    for scenario in ALL {
        for seed in SEEDS {
            let report = run(scenario, seed);
            assert_eq!(report.judgement, Judgement::Passed, "{report}");
        }
    }
}

#[test]
fn a_seed_repeats_its_run() {
    for scenario in ALL {
        let (one, other) = (run(scenario, 4711), run(scenario, 4711));
        assert_eq!((one.trace_hash, one.trace_entries), (other.trace_hash, other.trace_entries), "{one}");
        assert_eq!(one.history, other.history, "{one}");
    }
}

#[test]
fn every_fault_of_the_nemesis_is_met() {
    let reports: Vec<Report> = SEEDS_OF_THE_NEMESIS.map(|seed| run(&ALL[0], seed)).collect();
    for fault in seawall_sim::nemesis::Fault::ALL {
        let name = format!("fault {fault:?}").to_lowercase();
        let met: u64 = reports.iter().filter_map(|report| report.coverage.get(&name)).sum();
        assert!(met > 0, "no run met '{name}'");
    }
}
