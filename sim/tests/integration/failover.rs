//! Tests of FAILOVER with faults at its most critical moments.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_runtime::Runtime;
use seawall_sim::client::Client;
use seawall_sim::deployment::{Deployment, address};
use seawall_sim::runtime::SimRuntime;
use seawall_sim::{Options, Simulation};

const PATIENCE: Duration = Duration::from_secs(2);

/// Waits until the condition holds. Checks it often.
async fn until(what: &str, is_so: impl Fn() -> bool) {
    let deadline = SimRuntime::now() + Duration::from_secs(60);
    while !is_so() {
        assert!(SimRuntime::now() < deadline, "{what}: not within a minute");
        SimRuntime::sleep(Duration::from_micros(50)).await;
    }
}

/// The reply to the old primary's handover is lost, so it asks the new primary again. That says that it is
/// already a primary, and the old one has to follow it like any other replica.
#[test]
fn an_old_primary_follows_although_the_answer_to_its_handover_was_lost() {
    let report = Simulation::run(1, Options::default(), |sim| async move {
        let config = "repl-diskless-sync-delay 0".to_owned();
        let deployment = Deployment::start(&sim, None, &[(config.clone(), None), (config, Some(0))]);
        let is_in_order = |primary: usize| {
            let [first, second] = [primary, 1 - primary].map(|node| deployment.look(node));
            let (Some(first), Some(second)) = (first, second) else { return false };
            first.upstream.is_none() && second.is_connected() && second.offset == first.offset
        };
        until("the replica follows", || is_in_order(0)).await;
        let mut client = Client::connect(address(0), PATIENCE).await.expect("the primary serves");
        client.call(&["FAILOVER"]).await.expect("it answers");
        until("the replica takes over", || deployment.look(1).is_some_and(|look| look.upstream.is_none()))
            .await;
        assert!(sim.reset_connections(deployment.id(0), deployment.id(1)) > 0);
        let is_waiting = |node| deployment.inspect(node, |engine| engine.replication.failover.is_under_way());
        assert_eq!(is_waiting(0), Some(true), "the answer was on its way");
        let mut client = Client::connect(address(1), PATIENCE).await.expect("the new primary serves");
        client.call(&["SET", "key", "value"]).await.expect("it answers");
        until("the old primary follows", || is_in_order(1)).await;
        assert_eq!(deployment.fingerprint(0), deployment.fingerprint(1));
    });
    report.finished();
}

/// As in Redis, REPLICAOF is refused during a failover. It has to be aborted first.
#[test]
fn nobody_is_given_another_primary_while_he_hands_over() {
    let report = Simulation::run(1, Options::default(), |sim| async move {
        let config = "repl-diskless-sync-delay 0".to_owned();
        let deployment = Deployment::start(&sim, None, &[(config.clone(), None), (config, Some(0))]);
        let follows = || deployment.look(1).is_some_and(|look| look.is_connected() && look.is_settled);
        until("the replica follows", follows).await;
        let mut client = Client::connect(address(0), PATIENCE).await.expect("the primary serves");
        sim.pause(deployment.id(1));
        client.call(&["SET", "key", "value"]).await.expect("it answers");
        let mut replies = Vec::new();
        for words in [
            &["FAILOVER"][..],
            &["REPLICAOF", "NO", "ONE"],
            &["FAILOVER", "ABORT"],
            &["REPLICAOF", "NO", "ONE"],
        ] {
            replies.push(client.call(words).await.expect("it answers"));
        }
        let refused = b"ERR REPLICAOF not allowed while failing over.".to_vec();
        let done = Value::Simple(b"OK".to_vec());
        assert_eq!(replies, [done.clone(), Value::Error(refused), done.clone(), done]);
    });
    report.finished();
}
