//! The first part of the report: whether a write would succeed, and what failures would lose.

use serde_json::{Value, json};

use super::report;
use super::sound::{Model, cluster, group, replicas, sentinel, sentinels, single};
use crate::doctor::probe;
use crate::doctor::survey::Probe;

fn json_of(model: &Model) -> Value {
    serde_json::from_str(&report(model).json()).unwrap()
}

/// As in `restart=2 failover=unreplicated`: each case with its seconds, or else its extent.
fn lost(model: &Model, failure: &str) -> String {
    let case = |it: &Value| format!("{}={}", it["case"], it.get("seconds").unwrap_or(&it["loses"]));
    let cases = Vec::from_iter(json_of(model)["losses"][failure].as_array().unwrap().iter().map(case));
    cases.join(" ").replace('"', "")
}

fn with_aof(model: Model, policy: &str) -> Model {
    model.everywhere("aof_enabled:0", "aof_enabled:1").everywhere("everysec", policy)
}

#[test]
fn a_write_is_said_to_succeed_only_on_evidence() {
    let untried = || replicas().probed(Probe::Untried);
    for (answer, model) in [
        ("yes", sentinel()),
        ("yes", untried().saying(0, "paused_actions:none")),
        ("yes", untried().with(0, "[tls]", "[safety]\naccepts_writes:1\n[tls]")),
        ("unknown", untried()),
        ("unknown", untried().saying(0, "paused_actions:none").denying("CONFIG GET")),
        ("unknown", replicas().silent(0)),
        ("unknown", sentinel().refusing(0)),
        ("no", replicas().silent(0).with(1, "link_status:up", "link_status:down")),
        ("no", group().with(0, "group_state:primary", "group_state:electing")),
        ("no", cluster().everywhere("0-5460", "1-5460")),
        ("no", cluster().with(1, "state:ok", "state:fail")),
    ] {
        assert_eq!(json_of(&model)["write"]["answer"], answer, "{}", report(&model).text());
    }
}

#[test]
fn the_report_begins_with_the_shard_that_refuses_writes() {
    let model = cluster().saying(1, "loading:1");
    let text = report(&model).text();
    assert!(
        text.starts_with("A write would FAIL now, for some keys:\n  - 10.0.0.2:6379: Writes fail"),
        "{text}"
    );
    assert_eq!(json_of(&model)["write"]["shards"][1]["nodes"], json!(["10.0.0.1:6379", "10.0.0.3:6379"]));
}

#[test]
fn the_probe_has_a_key_of_a_slot_that_is_not_moving() {
    let survey = cluster().everywhere("0-5460", "7-8 [7->-id2]").survey();
    assert_eq!(seawall_base::hash_slot::hash_slot(probe::key_at(&survey.at(0)).unwrap().as_bytes()), 8);
}

#[test]
fn a_restart_loses_what_the_files_lack() {
    let saving = |points: &str| single().with(0, "save=3600 1", &format!("save={points}"));
    for (model, crash, power_loss) in [
        (saving("3600 1 300 100 900 1"), "900", "900"),
        (saving("60 10000"), "unbounded", "unbounded"),
        (saving(""), "everything", "everything"),
        (saving("").saying(0, "rdb_saves:1"), "unbounded", "unbounded"),
        (single().with(0, "status:ok", "status:err"), "unbounded", "unbounded"),
        (single().denying("CONFIG GET"), "unknown", "unknown"),
        (with_aof(single(), "always"), "nothing", "nothing"),
        (with_aof(single(), "always").with(0, "rewrite=no", "rewrite=yes"), "nothing", "unbounded"),
        (
            with_aof(single(), "always").saying(0, "aof_rewrite_in_progress:1\naof_base_size:0"),
            "3600",
            "3600",
        ),
        (with_aof(single(), "always").denying("CONFIG GET"), "unknown", "unknown"),
        (with_aof(single(), "everysec"), "2", "2"),
        (with_aof(single(), "no"), "nothing", "unbounded"),
    ] {
        let expected = [crash, power_loss].map(|it| format!("restart={it}"));
        assert_eq!([lost(&model, "crash"), lost(&model, "power_loss")], expected);
    }
}

#[test]
fn a_failover_loses_writes_whatever_the_primary_syncs_except_in_a_group() {
    let synced = || with_aof(sentinel(), "always");
    assert_eq!(lost(&synced(), "crash"), "restart=nothing failover=unreplicated");
    assert_eq!(lost(&synced().behind(1), "crash"), "restart=nothing failover=unbounded");
    assert_eq!(
        lost(&synced().with(1, "aof_enabled:1", "aof_enabled:0"), "power_loss"),
        "restart=nothing failover=3600"
    );
    assert_eq!(lost(&synced().silent(0), "crash"), "any=unknown");
    assert_eq!(["crash", "power_loss", "partition"].map(|it| lost(&group(), it)), ["any=nothing"; 3]);
}

#[test]
fn a_partition_loses_writes_until_something_stops_them() {
    for (model, expected) in [
        (single(), "any=nothing"),
        (replicas(), "failover=unbounded"),
        (sentinel(), "failover=unbounded"),
        (sentinel().with(1, "priority:100", "priority:0"), "any=nothing"),
        (sentinel().needing(1), "failover=11"),
        (sentinel().needing(1).everywhere("max-lag=10", "max-lag=0"), "failover=unbounded"),
        (sentinel().with_second_replica().needing(1), "failover=11 with-replicas=unbounded"),
        (sentinel().of_seawall(), "fenced=3 failover=unbounded"),
        (sentinel().of_seawall().with(4, "seawall_version", "other"), "failover=unbounded"),
        (sentinel().of_seawall().with(4, "quorum=2", "quorum=2 fence=no"), "failover=unbounded"),
        (sentinel().of_seawall().watched_by("&* +@all -client|pause"), "failover=unbounded"),
        (sentinels(2).of_seawall(), "failover=unbounded"),
        (cluster(), "failover=15"),
        (cluster().needing(1), "failover=11"),
        (cluster().of_seawall(), "fenced=1 failover=15"),
        (cluster().denying("CONFIG GET"), "failover=unknown"),
    ] {
        assert_eq!(lost(&model, "partition"), expected, "{}", report(&model).text());
    }
}
