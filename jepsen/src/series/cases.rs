//! The runs of the series. Each changes the built-in scenario `group` or `strong-cluster`.

/// The workloads that check the order of operations. Each meets every mix of faults.
pub const ORDERED: [&str; 3] = ["append", "register", "counter"];
/// The other workloads. They meet the scenario's own faults.
pub const OTHERS: [&str; 6] = ["set", "queue", "stream", "expiry", "lock", "jobs"];

/// Names and kinds of faults. Each kind is in effect half of the time, so with more in one run a group would
/// seldom have a majority.
const MIXES: [(&str, &str); 7] = [
    ("network", "partition,slow,lossy,thin"),
    ("primary", "partition primary,pause primary,clock"),
    ("processes", "kill primary,restart,failover"),
    ("power", "power-loss all,slow-disk"),
    ("disks", "full-disk,sync-errors primary,power-loss"),
    ("rot", "rot,partition"),
    ("members", "wipe primary,leave,partition"),
];

const FOLLOWER_READS: &[&str] = &["--own-node", "--set", "group-replica-reads yes", "--nemesis", "partition"];
const REPLICATION: &[&str] = &[
    "--topology",
    "replicated",
    "--down-after-ms",
    "1500",
    "--lose-nothing",
    "--nemesis",
    "partition primary",
];

/// With its fence, a cluster loses so few writes that a run may lose none.
const BUS: &[&str] = &[
    "--topology",
    "cluster",
    "--set",
    "cluster-no-lease yes",
    "--lose-nothing",
    "--nemesis",
    "partition primary",
    "--every",
    "8",
    "--clients",
    "9",
    "--in-flight",
    "32",
];

/// Names, workloads and options of the runs that must break the promise.
const CONTROLS: [(&str, &str, &[&str]); 3] = [
    ("control-follower-reads", "register", FOLLOWER_READS),
    ("control-follower-reads", "counter", FOLLOWER_READS),
    ("control-replication", "append", REPLICATION),
];

/// One run.
#[derive(Clone, Debug)]
pub struct Case {
    /// The name of its directory, such as `append-5-network`.
    pub name: String,
    pub workload: &'static str,
    pub arguments: Vec<&'static str>,
}

impl Case {
    fn new(workload: &'static str, nodes: &'static str, faults: &str, options: &[&'static str]) -> Case {
        let arguments = [&["group", "--workload", workload, "--nodes", nodes], options].concat();
        Case { name: format!("{workload}-{nodes}-{faults}"), workload, arguments }
    }

    /// Whether it must break the promise.
    pub fn is_control(&self) -> bool {
        self.name.contains("control")
    }
}

/// All runs, in the order in which they get their seeds.
pub fn all() -> Vec<Case> {
    let sizes =
        |workload, name, options: &[_]| ["3", "5"].map(|nodes| Case::new(workload, nodes, name, options));
    let mixes = |workload| MIXES.map(|(name, kinds)| sizes(workload, name, &["--nemesis", kinds]));
    let ordered = ORDERED.into_iter().flat_map(mixes).flatten();
    // A single lock is granted too seldom for a verdict.
    let keys = |workload| if workload == "lock" { &["--keys", "8"][..] } else { &[] };
    let others = OTHERS.into_iter().flat_map(|workload| sizes(workload, "mixed", keys(workload)));
    let controls = CONTROLS.map(|(name, workload, options)| Case::new(workload, "3", name, options));
    ordered.chain(others).chain(controls).collect()
}

/// The runs of a strong cluster. Slots move all the time in each.
pub fn of_cluster() -> Vec<Case> {
    let case = |workload, faults, options: &[_]| {
        let arguments = [&["strong-cluster", "--workload", workload], options].concat();
        Case { name: format!("{workload}-cluster-{faults}"), workload, arguments }
    };
    // After all have lost power, two groups must serve again before a slot can move.
    let every = |name| if name == "power" { "8" } else { "4" };
    let mixes =
        MIXES.map(|(name, kinds)| case("append", name, &["--nemesis", kinds, "--every", every(name)]));
    let workloads = ORDERED.into_iter().chain(OTHERS).map(|workload| case(workload, "mixed", &[]));
    mixes.into_iter().chain(workloads).chain([case("append", "control-bus", BUS)]).collect()
}

/// The same runs with clients of a sidecar. In their control, clients hide a slow answer by sending the request again.
pub fn through_proxy(all: Vec<Case>) -> Vec<Case> {
    const RESEND: &[&str] =
        &["--proxy", "resend", "--patience-ms", "200", "--nemesis", "pause replica,slow,kill primary"];
    let proxied = |case: Case| Case { arguments: [&case.arguments[..], &["--proxy"]].concat(), ..case };
    let cases = all.into_iter().filter(|case| !case.is_control()).map(proxied);
    cases.chain([Case::new("counter", "3", "control-resend", RESEND)]).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use clap::Parser;
    use seawall_scenario::recipes::expand;

    use super::*;
    use crate::options::Options;

    #[test]
    fn each_run_has_its_own_name_and_valid_options() {
        let all = || [all(), of_cluster()].concat();
        for Case { name, arguments, .. } in [all(), through_proxy(all())].concat() {
            let words = expand(arguments.into_iter().map(str::to_owned).collect(), |_| None);
            assert_eq!(
                Options::parse_from([name.clone()].into_iter().chain(words)).check(),
                Ok(()),
                "{name}"
            );
        }
        assert_eq!(all().into_iter().map(|case| case.name).collect::<BTreeSet<_>>().len(), all().len());
    }
}
