//! Results as JSON. docs/testing/verdicts.md describes the fields.

use serde_json::{Value, json};

use crate::results::{Case, Failure, Problem, Results, Status, Suite};

pub(crate) fn write(results: &Results) -> String {
    let scenarios: Vec<Value> = results.suites.iter().map(suite).collect();
    format!("{:#}\n", json!({ "program": results.program, "commit": results.commit, "scenarios": scenarios }))
}

fn suite(suite: &Suite) -> Value {
    let [failed, inconclusive] = suite.problem_counts();
    json!({
        "name": suite.name,
        "passed": suite.passed,
        "failed": failed,
        "inconclusive": inconclusive,
        "seconds": suite.took.as_secs_f64(),
        "figures": suite.figures.iter().cloned().collect::<Value>(),
        "cases": suite.cases().iter().map(case).collect::<Vec<_>>(),
    })
}

fn case(case: &Case<'_>) -> Value {
    let status = match case.status {
        Status::Passed => "passed",
        Status::Failed => "failed",
        Status::Inconclusive => "inconclusive",
        Status::Skipped => "skipped",
    };
    let runs: Vec<Value> = case.problems.iter().map(|one| problem(one)).collect();
    json!({ "name": case.name, "status": status, "runs": runs })
}

fn problem(problem: &Problem) -> Value {
    let failure = problem.failure.as_ref().map(failure);
    json!({ "seed": problem.seed, "verdict": problem.text, "replay": problem.replay, "failure": failure })
}

fn failure(failure: &Failure) -> Value {
    let Failure { promise, check, nodes, keys, time, story, shrink } = failure;
    json!({
        "promise": promise,
        "check": check,
        "nodes": nodes,
        "keys": keys,
        "from_s": time.map(|(from, _)| from.as_secs_f64()),
        "until_s": time.map(|(_, until)| until.as_secs_f64()),
        "shrink": shrink,
        "story": {
            "promise": story.promise,
            "witness": story.witness,
            "steps": story.steps,
            "cause": story.cause,
            "faults": story.faults,
        },
    })
}
