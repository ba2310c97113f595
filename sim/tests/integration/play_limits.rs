//! `play --max-lost` and the other limits set the exit status.

use serde_json::Value;

use crate::home::{Home, assert_says};

/// The primary and one client are cut off for longer than a failover takes.
const SPLIT: &str = "topology sentinel\nnodes 3\nquorum 2\ndown-after-ms 1000\nclients 3\noperations 400\n\
    fault partition 1 at 1 for 6\n";

fn home(name: &str) -> Home {
    Home::new(name)
        .with("split.txt", SPLIT)
        .with("sentinel.conf", "sentinel monitor m db 6379 2\nsentinel fence m no\n")
}

#[test]
fn a_run_passes_at_its_limit_and_fails_above_it() {
    let home = home("limit-each");
    for (workload, figure, option, check) in [
        ("set", "writes lost", "--max-lost", "lost"),
        ("jobs", "jobs lost", "--max-lost", "lost"),
        ("jobs", "jobs done twice", "--max-duplicates", "duplicate"),
        ("lock", "grants to a second holder", "--max-second-holders", "second-holder"),
    ] {
        let words = format!("split.txt --sentinel-conf sentinel.conf --runs 3 --workload {workload}");
        assert_says(&home.play(&format!("{words} --json all.json")), 0, &[]);
        let results: Value = serde_json::from_str(&home.read("all.json")).unwrap();
        let worst = results["scenarios"][0]["figures"][figure].as_f64().unwrap();
        assert!(worst > 0.0, "{figure}");
        assert_says(&home.play(&format!("{words} {option} {worst}")), 0, &[]);
        let said = home.play(&format!("{words} {option} {} --junit over.xml", worst - 1.0));
        assert_says(&said, 1, &[&format!("OVER LIMIT    {figure}: {worst}, and {option} is")]);
        assert!(home.read("over.xml").contains(&format!("type=\"{check}\"")));
    }
}

#[test]
fn a_table_names_the_cell_that_is_over_a_limit() {
    let home = Home::new("limit-table").with("redis.conf", "appendonly yes\nappendfsync always\n");
    let said = home.play("--redis-conf redis.conf --case killed --versus appendonly_no --runs 1 --max-lost 0 --json all.json --history h");
    assert_says(&said, 1, &["OVER LIMIT    killed, with appendonly no: writes lost: "]);
    let results: Value = serde_json::from_str(&home.read("all.json")).unwrap();
    assert_eq!([0, 1].map(|cell: usize| results["scenarios"][cell]["failed"].as_u64()), [Some(0), Some(1)]);
    assert_ne!(home.read("h/killed-1.edn"), home.read("h/killed-versus1-1.edn"));
}

#[test]
fn a_limit_that_nothing_measures_is_refused() {
    let home = home("limit-refused");
    for words in [
        "split.txt --max-duplicates 0",
        "split.txt --workload lock --max-lost 5",
        "split.txt --workload jobs --max-second-holders 0",
        "--topology single --request 1_at_0:_GET_a --max-lost 0",
    ] {
        assert_says(&home.play(words), 2, &["this workload does not measure that"]);
    }
    assert_says(&home.play("split.txt --max-lost few"), 2, &["or `any`"]);
    assert_says(&home.play("split.txt --max-lost any --max-duplicates any"), 0, &[]);
}
