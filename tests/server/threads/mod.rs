//! Real servers whose connections are served by I/O threads. The simulator tries the orders of hand-overs; these tests
//! add real threads, event loops and sockets. `ci/races` runs them under ThreadSanitizer.

mod growing;
mod resizing;
#[allow(dead_code, reason = "other tests use the rest")]
use crate::process::{Client, OURS, Server, TestDir};
use seawall::protocol::client::Value;

const CLIENTS: i64 = 8;
const ROUNDS: i64 = 300;

fn start(directory: &TestDir, more: &[&str]) -> Server {
    let options = ["--io-threads", "4", "--io-threads-always-active", "yes", "--save", ""];
    Server::start(OURS, &directory.0, &[&options, more].concat())
}

/// Runs clients side by side, and checks that I/O threads have served them.
fn side_by_side(server: &Server, work: impl Fn(&mut Client, &str) + Sync) {
    std::thread::scope(|scope| {
        for (number, work) in (0..CLIENTS).zip(std::iter::repeat(&work)) {
            scope.spawn(move || work(&mut server.client(), &format!("key{number}")));
        }
    });
    assert_ne!(server.client().info("io_threaded_reads_processed"), "0");
}

fn count_up(server: &Server) {
    side_by_side(server, |client, _| (0..ROUNDS).for_each(|_| client.run(&["INCR count"])));
}

fn has_whole_count(client: &mut Client) -> bool {
    client.ask(&["GET", "count"]) == Value::Bulk((CLIENTS * ROUNDS).to_string().into())
}

#[test]
fn requests_run_once_and_in_order_while_connections_move() {
    let (directory, large) = (TestDir::new("moving"), "x".repeat(300_000));
    let others = [
        vec!["PING"],
        vec!["TIME"],
        vec!["SET", "large", &large],
        vec!["GET", "large"],
        vec!["BLPOP", "none", "0.001"],
    ];
    side_by_side(&start(&directory, &[]), |client, key| {
        for (round, other) in (0..ROUNDS / 3).zip(others.iter().cycle()) {
            client.send_all(&[vec!["INCR", key], other.clone(), vec!["INCR", key]]);
            let [before, between, after] = [(); 3].map(|()| client.receive());
            assert!(!matches!(between, Value::Error(_)), "{between:?}");
            assert_eq!([before, after], [1, 2].map(|step| Value::Integer(2 * round + step)));
        }
    });
}

#[test]
fn info_shows_the_limit_and_the_threads_in_use() {
    let directory = TestDir::new("info");
    for threads in ["1", "3"] {
        let server = start(&directory, &["--io-threads", threads]);
        // The program that `ci/threaded` makes adds a later line.
        let given = server.client().ask(&["CONFIG", "GET", "io-threads"]);
        let shown = ["io_threads_max", "io_threads_in_use"].map(|field| server.client().info(field));
        let as_reply =
            |count: String| Value::Array(vec![Value::Bulk("io-threads".into()), Value::Bulk(count.into())]);
        assert_eq!(shown.map(as_reply), [given.clone(), given]);
    }
}

#[test]
fn all_subscribers_get_all_messages_in_one_order() {
    let directory = TestDir::new("messages");
    let server = start(&directory, &[]);
    let mut subscribers = [(); 4].map(|()| server.client());
    subscribers.iter_mut().for_each(|subscriber| subscriber.run(&["SUBSCRIBE news"]));
    side_by_side(&server, |client, key| {
        (0..ROUNDS).for_each(|round| client.run(&[&format!("PUBLISH news {key}-{round}")]))
    });
    let seen =
        subscribers.map(|mut client| (0..CLIENTS * ROUNDS).map(|_| client.receive()).collect::<Vec<_>>());
    assert!(seen[0].iter().all(|message| matches!(message, Value::Array(_))));
    assert!(seen.iter().all(|messages| *messages == seen[0]));
}

#[test]
fn a_subscriber_that_does_not_read_is_closed_at_its_limit() {
    let (directory, message) = (TestDir::new("deaf"), "x".repeat(20_000));
    let server = start(&directory, &["--client-output-buffer-limit", "pubsub 1mb 0 0"]);
    let [mut deaf, mut publisher] = [(); 2].map(|()| server.client());
    deaf.run(&["SUBSCRIBE news"]);
    assert!((0..5000).any(|_| publisher.ask(&["PUBLISH", "news", &message]) == Value::Integer(0)));
    assert_eq!(publisher.info("client_output_buffer_limit_disconnections"), "1");
}

#[test]
fn the_timeout_closes_idle_clients_but_no_subscriber() {
    let directory = TestDir::new("timeout");
    let server = start(&directory, &[]);
    let mut subscriber = server.client();
    subscriber.run(&["SUBSCRIBE news", "PING"]);
    // After the second one, the periodic work has seen the subscriber for a whole second.
    for _ in 0..2 {
        let mut idle = server.client();
        idle.run(&["CONFIG SET timeout 1"]);
        assert!(matches!(idle.receive(), Value::Error(text) if text.ends_with(b"Ok(0)")));
    }
    subscriber.run(&["PING"]);
}

#[test]
fn time_passes_between_the_requests_of_a_batch() {
    let directory = TestDir::new("clock");
    for server in ["1", "4"].map(|threads| start(&directory, &["--io-threads", threads])) {
        let mut client = server.client();
        client.run(&["SETRANGE text 5000 x"]);
        // 25 million steps take more than a millisecond.
        client.send_all(&[
            vec!["SET", "lock", "1", "PX", "100000"],
            vec!["LCS", "text", "text", "LEN"],
            vec!["PTTL", "lock"],
        ]);
        assert!(matches!(
            [(); 3].map(|()| client.receive()),
            [_, Value::Integer(5001), Value::Integer(..100_000)]
        ));
    }
}

#[test]
fn replies_before_an_endless_script_leave_while_it_runs() {
    let directory = TestDir::new("script");
    let server = start(&directory, &[]);
    let mut client = server.client();
    client.run(&["PING"]);
    client.send_all(&[vec!["INCR", "count"], vec!["EVAL", "while true do end", "0"]]);
    assert_eq!(client.receive(), Value::Integer(1));
}

#[test]
fn a_huge_reply_closes_its_client_at_either_limit() {
    for limit in [["--client-output-buffer-limit", "normal 5mb 0 0"], ["--maxmemory-clients", "5mb"]] {
        let directory = TestDir::new("huge");
        let server = start(&directory, &limit);
        let mut client = server.client();
        client.run(&[&format!("SADD set {}", "x".repeat(10_000))]);
        assert!(matches!(client.ask(&["SRANDMEMBER", "set", "-1000"]), Value::Error(_)), "{limit:?}");
    }
}

#[test]
fn acknowledged_writes_survive_a_kill() {
    for fsync in ["no", "always"] {
        let (directory, options) = (TestDir::new(fsync), ["--appendonly", "yes", "--appendfsync", fsync]);
        let server = start(&directory, &options);
        count_up(&server);
        server.kill();
        assert!(has_whole_count(&mut start(&directory, &options).client()), "{fsync}");
    }
}

#[test]
fn a_replica_has_everything_after_a_shutdown() {
    let directories = ["primary", "replica"].map(TestDir::new);
    let mut primary =
        start(&directories[0], &["--repl-diskless-sync-delay", "0", "--shutdown-timeout", "100"]);
    let replica = start(&directories[1], &["--replicaof", "127.0.0.1", &primary.port.to_string()]);
    replica.wait_until("the link is up", |client| client.info("master_link_status") == "up");
    count_up(&primary);
    primary.client().ask(&["SHUTDOWN"]);
    assert!(primary.ended().success());
    assert!(has_whole_count(&mut replica.client()));
}

#[test]
fn a_prompt_subscriber_stays_while_its_connection_moves() {
    let (directory, message) = (TestDir::new("prompt"), "x".repeat(100_000));
    let server = start(&directory, &["--client-output-buffer-limit", "pubsub 256kb 0 0"]);
    let [mut subscriber, mut publisher] = [(); 2].map(|()| server.client());
    subscriber.run(&["SUBSCRIBE news"]);
    for _ in 0..400 {
        subscriber.run(&["PING", "PING"]);
        publisher.send_all(&vec![vec!["PUBLISH", "news", &message]; 3]);
        (0..3).for_each(|_| assert_eq!(publisher.receive(), Value::Integer(1)));
        (0..3).for_each(|_| assert!(matches!(subscriber.receive(), Value::Array(_))));
    }
}

#[test]
fn client_list_shows_the_sockets_of_lent_connections() {
    let directory = TestDir::new("descriptors");
    let server = start(&directory, &[]);
    let mut clients = [(); 3].map(|()| server.client());
    clients.iter_mut().for_each(|client| client.run(&["CLIENT SETNAME listed", "PING", "PING"]));
    let list = server.client().ask(&["CLIENT", "LIST"]);
    let lines =
        str::from_utf8(list.as_bytes().unwrap()).unwrap().lines().filter(|line| line.contains("=listed"));
    let numbers = lines.filter_map(|line| line.split(' ').find_map(|field| field.strip_prefix("fd=")));
    let opened = |number| std::fs::read_link(format!("/proc/{}/fd/{number}", server.process_id())).unwrap();
    let sockets: std::collections::BTreeSet<_> = numbers.map(opened).collect();
    assert_eq!(sockets.iter().filter(|name| name.to_string_lossy().starts_with("socket:")).count(), 3);
}
