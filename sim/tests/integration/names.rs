//! Tests of host names: lookups by a node, changes by an operator, and replicas that follow a name.

use std::io::ErrorKind;
use std::net::SocketAddr;

use seawall_config::Config;
use seawall_engine::Engine;
use seawall_runtime::{File, OpenMode, Runtime};
use seawall_sim::client::Client;
use seawall_sim::deployment::{Deployment, address};
use seawall_sim::server::Process;
use seawall_sim::{NodeId, Simulation};

use crate::common::{R, kind, millis, run, seconds, timed};

fn machine(sim: &Simulation, name: &str, last: u8) -> NodeId {
    sim.add_node(name, [10, 0, 9, last], std::future::pending)
}

/// What a name leads to, in the form of the last parts of the addresses.
async fn look_up(name: &str) -> Result<Vec<u8>, ErrorKind> {
    let last = |address: SocketAddr| match address.ip() {
        std::net::IpAddr::V4(ip) => ip.octets()[3],
        std::net::IpAddr::V6(_) => panic!("no machine has {address}"),
    };
    match R::resolve(name.into(), 6379).await {
        Ok(found) => Ok(found.into_iter().map(last).collect()),
        Err(e) => Err(e.kind()),
    }
}

#[test]
fn names_lead_to_machines_until_an_operator_changes_them() {
    run(|sim| async move {
        let (one, two) = (machine(&sim, "one", 1), machine(&sim, "two", 2));
        assert_eq!((look_up("one").await, look_up("10.0.9.7").await), (Ok(vec![1]), Ok(vec![7])));
        assert_eq!(look_up("primary").await, Err(ErrorKind::NotFound));
        sim.change_name("primary", &[two, one]);
        assert_eq!(look_up("primary").await, Ok(vec![2, 1]));
        sim.change_name("primary", &[one]);
        assert_eq!(look_up("primary").await, Ok(vec![1]));
        sim.change_name("primary", &[]);
        assert_eq!(look_up("primary").await, Err(ErrorKind::NotFound));
    });
}

#[test]
fn lookups_take_time_fail_and_return_old_addresses() {
    let report = run(|sim| async move {
        let (one, two) = (machine(&sim, "one", 1), machine(&sim, "two", 2));
        sim.change_name("primary", &[one]);
        sim.change_lookups(|lookups| lookups.latency = millis(300)..millis(301));
        // The answer is that of the moment when the name server was asked.
        let asked = R::resolve("primary".into(), 6379);
        let (took, found) = timed(async {
            let mut asked = std::pin::pin!(asked);
            assert!(R::timeout(millis(100), asked.as_mut()).await.is_err());
            sim.change_name("primary", &[two]);
            asked.await
        })
        .await;
        assert_eq!(found.unwrap(), [SocketAddr::from(([10, 0, 9, 1], 6379))]);
        assert!((millis(299)..millis(305)).contains(&took), "{took:?}");

        sim.change_lookups(|lookups| lookups.cached = seconds(60));
        let mut found = Vec::new();
        for _ in 0..20 {
            found.push(look_up("primary").await);
        }
        assert!(found.contains(&Ok(vec![1])) && found.contains(&Ok(vec![2])), "{found:?}");
        R::sleep(seconds(60)).await;
        for _ in 0..20 {
            assert_eq!(look_up("primary").await, Ok(vec![2]));
        }

        sim.change_lookups(|lookups| lookups.failure = 1.0);
        assert_eq!(kind(R::resolve("primary".into(), 6379).await), Some(ErrorKind::Other));
        assert_eq!(look_up("10.0.9.1").await, Ok(vec![1]), "an address needs no lookup");
    });
    assert!(report.met("lookups failed") == 1 && report.met("lookups outdated") > 0);
}

/// Waits until the condition holds.
async fn until(what: &str, is_so: impl Fn() -> bool) {
    let waited = R::timeout(seconds(60), async {
        while !is_so() {
            R::sleep(millis(1)).await;
        }
    });
    assert!(waited.await.is_ok(), "{what}: not within a minute");
}

/// Whether two nodes have the same data, and the first follows the stream of some primary.
fn follows(deployment: &Deployment, node: usize, primary: usize) -> bool {
    deployment.look(node).is_some_and(|look| look.is_connected())
        && deployment.fingerprint(node) == deployment.fingerprint(primary)
}

async fn tell(node: usize, words: &[&str]) {
    let mut client = Client::connect(address(node), seconds(2)).await.expect("it serves");
    assert!(client.call(words).await.expect("it answers").is_ok(), "{words:?}");
}

#[test]
fn a_replica_finds_its_primary_wherever_the_name_leads() {
    run(|sim| async move {
        let config = "save \"\"\nrepl-diskless-sync-delay 0".to_owned();
        let by_name = format!("{config}\nreplicaof primary 6379");
        let nodes = [(config.clone(), None), (config, Some(0)), (by_name, None)];
        let deployment = Deployment::start(&sim, None, &nodes);
        let link_error = || {
            let error = |engine: &Engine| engine.replication.upstream.as_ref()?.failure.clone();
            deployment.inspect(2, error).flatten().unwrap_or_default()
        };
        until("the name is not found", || link_error().ends_with("entity not found")).await;
        tell(0, &["SET", "key", "first"]).await;
        // The first machine refuses connections, because nothing listens there.
        let idle = machine(&sim, "idle", 1);
        sim.change_name("primary", &[idle, deployment.id(0)]);
        until("both replicas follow", || follows(&deployment, 1, 0) && follows(&deployment, 2, 0)).await;
        sim.crash(deployment.id(0));
        until("the link is lost", || link_error().ends_with("refused")).await;
        tell(1, &["REPLICAOF", "NO", "ONE"]).await;
        tell(1, &["SET", "key", "second"]).await;
        sim.change_name("primary", &[deployment.id(1)]);
        until("the replica follows the name", || follows(&deployment, 2, 1)).await;
    });
}

#[test]
fn a_slow_name_server_and_an_address_that_never_answers_only_delay_a_replica() {
    run(|sim| async move {
        let config = "save \"\"\nrepl-diskless-sync-delay 0\nrepl-timeout 4".to_owned();
        let by_name = format!("{config}\nreplicaof primary 6379");
        let deployment = Deployment::start(&sim, None, &[(config, None), (by_name, None)]);
        let gone = machine(&sim, "gone", 1);
        sim.power_loss(gone);
        sim.change_name("primary", &[gone, deployment.id(0)]);
        sim.change_lookups(|lookups| lookups.latency = seconds(5)..seconds(6));
        until("the replica follows", || follows(&deployment, 1, 0)).await;
    });
}

#[test]
fn a_link_is_back_soon_after_a_partition_has_healed() {
    run(|sim| async move {
        let config = "save \"\"\nrepl-diskless-sync-delay 0".to_owned();
        let deployment = Deployment::start(&sim, None, &[(config.clone(), None), (config, Some(0))]);
        let [one, other] = [0, 1].map(|node| deployment.id(node));
        until("the replica follows", || follows(&deployment, 1, 0)).await;
        sim.partition(&[one], &[other]);
        sim.reset_connections(one, other);
        // Long enough for the system to wait half a minute between two attempts of its own.
        R::sleep(seconds(58)).await;
        sim.heal();
        let (took, ()) = timed(until("the link is back", || follows(&deployment, 1, 0))).await;
        assert!(took < seconds(5), "{took:?}");
    });
}

/// Starts a sentinel that knows the primary by its name.
fn start_sentinel(sim: &Simulation) -> (NodeId, Process) {
    let (text, file) = ("sentinel resolve-hostnames yes\nsentinel monitor main primary 6379 1\n", "/s.conf");
    let text = format!("{text}sentinel down-after-milliseconds main 3000");
    let process = Process::default();
    let running = process.clone();
    let id = sim.add_node("sentinel", [10, 0, 9, 9], move || {
        let (process, text) = (process.clone(), text.clone());
        async move {
            R::open(file.as_ref(), OpenMode::ReadWrite)
                .and_then(|file| file.append(text.as_bytes()))
                .unwrap();
            let mut config = Config::of_sentinel();
            config.load(file, text.as_bytes(), &mut |_| Err(String::new())).unwrap();
            process.run_with_file(None, config, file, |_| ()).await;
        }
    });
    (id, running)
}

#[test]
fn a_slow_name_server_makes_no_primary_look_down_and_delays_no_failover() {
    run(|sim| async move {
        let config = "save \"\"\nrepl-diskless-sync-delay 0".to_owned();
        let deployment = Deployment::start(&sim, None, &[(config.clone(), None), (config, Some(0))]);
        sim.change_name("primary", &[deployment.id(0)]);
        let (id, process) = start_sentinel(&sim);
        let look = |what: fn(&Engine) -> bool| process.inspect(what).unwrap_or_default();
        let is_down = |engine: &Engine| {
            let group = engine.sentinel.as_ref().and_then(|sentinel| sentinel.group("main"));
            group.is_some_and(|group| group.primary().down_since().is_some())
        };
        R::sleep(seconds(20)).await;
        sim.change_lookups(|lookups| lookups.latency = seconds(5)..seconds(6));
        sim.reset_connections(id, deployment.id(0));
        for _ in 0..100 {
            R::sleep(millis(100)).await;
            assert!(!look(is_down));
        }
        sim.crash(deployment.id(0));
        R::sleep(seconds(4)).await;
        let has_switched = |engine: &Engine| {
            let sentinel = engine.sentinel.as_ref();
            sentinel.is_some_and(|sentinel| {
                sentinel.tilt().total() == 0
                    && sentinel
                        .group("main")
                        .is_some_and(|group| group.primary().address().host == "10.0.0.2")
            })
        };
        assert!(look(has_switched));
    });
}
