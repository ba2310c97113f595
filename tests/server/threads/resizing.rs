//! CONFIG SET of `io-threads`, and INFO threads.

use std::sync::atomic::{AtomicBool, Ordering};

use seawall::protocol::client::Value;

use super::{CLIENTS, ROUNDS, count_up, has_whole_count, side_by_side, start};
use crate::process::{Client, OURS, Server, TestDir};

/// The I/O threads that the process has.
fn running_threads(server: &Server) -> usize {
    let tasks = std::fs::read_dir(format!("/proc/{}/task", server.process_id())).unwrap().flatten();
    let names = tasks.flat_map(|task| std::fs::read_to_string(task.path().join("comm")));
    names.filter(|name| name.starts_with("io_thd_")).count()
}

fn set_threads(server: &Server, threads: usize) {
    let mut client = server.client();
    client.run(&[&format!("CONFIG SET io-threads {threads}")]);
    assert_eq!(client.info("io_threads_in_use"), threads.to_string());
    server.wait_until("the threads have started or ended", |_| running_threads(server) == threads - 1);
}

/// Clients, reads and writes of each thread.
fn thread_figures(text: &str) -> Vec<Vec<u64>> {
    let lines = text.lines().filter(|line| line.starts_with("io_thread_"));
    lines.map(|line| line.split([',', '=']).flat_map(str::parse).collect()).collect()
}

fn info_text(client: &mut Client) -> String {
    String::from_utf8(client.ask(&["INFO"]).as_bytes().unwrap().to_vec()).unwrap()
}

#[test]
fn threads_start_and_end_under_load_with_a_subscriber_and_a_replica() {
    let directories = ["resized", "resized-replica"].map(TestDir::new);
    let primary = start(&directories[0], &["--repl-diskless-sync-delay", "0", "--io-threads", "1"]);
    let replica = start(&directories[1], &["--replicaof", "127.0.0.1", &primary.port.to_string()]);
    replica.wait_until("the link is up", |client| client.info("master_link_status") == "up");
    let (mut subscriber, is_done) = (primary.client(), AtomicBool::new(false));
    subscriber.run(&["SUBSCRIBE news"]);
    std::thread::scope(|scope| {
        let resizer = scope.spawn(|| {
            [4, 2, 3, 1].into_iter().for_each(|threads| resize_with_replica(&primary, threads));
        });
        scope.spawn(|| side_by_side(&primary, |client, key| count_until(client, key, &is_done)));
        let mut publisher = primary.client();
        for round in (0..).map(|round| round.to_string()).take_while(|_| !resizer.is_finished()) {
            publisher.run(&[&format!("PUBLISH news {round}")]);
            assert!(
                matches!(subscriber.receive(), Value::Array(parts) if parts[2] == Value::Bulk(round.into()))
            );
        }
        is_done.store(true, Ordering::Relaxed);
    });
    let digest = primary.client().ask(&["DEBUG", "DIGEST"]);
    replica.wait_until("it has all writes", |client| client.ask(&["DEBUG", "DIGEST"]) == digest);
    assert_eq!(["sync_full", "sync_partial_ok"].map(|field| primary.client().info(field)), ["1", "0"]);
}

/// At the most threads, the load goes on for a while.
fn resize_with_replica(server: &Server, threads: usize) {
    set_threads(server, threads);
    if threads == 4 {
        server.client().ask(&["WAIT", "2", "300"]);
    }
}

fn count_until(client: &mut Client, key: &str, is_done: &AtomicBool) {
    for count in (1..).take_while(|_| !is_done.load(Ordering::Relaxed)) {
        assert_eq!(client.ask(&["INCR", key]), Value::Integer(count));
    }
}

#[test]
fn config_rewrite_keeps_the_threads() {
    let directory = TestDir::new("rewritten");
    std::fs::write(directory.0.join("conf"), "save ''\n").unwrap();
    let server = Server::start(OURS, &directory.0, &["conf"]);
    server.client().run(&["CONFIG SET io-threads 3 io-threads-always-active yes", "CONFIG REWRITE"]);
    count_up(&server);
    assert!(has_whole_count(&mut server.client()));
    let text = std::fs::read_to_string(directory.0.join("conf")).unwrap();
    assert!(text.contains("\nio-threads 3\n") && text.contains("\nio-threads-always-active yes\n"), "{text}");
}

#[test]
fn info_divides_clients_reads_and_writes_among_the_threads() {
    let directory = TestDir::new("divided");
    let server = start(&directory, &[]);
    let (mut watcher, mut lent) = (server.client(), [(); 3].map(|()| server.client()));
    count_up(&server);
    lent.iter_mut().for_each(|client| client.run(&["PING", "PING"]));
    let text = info_text(&mut watcher);
    let threads = thread_figures(&text);
    let sum = |threads: &[Vec<u64>], at: usize| threads.iter().map(|figures| figures[at]).sum::<u64>();
    for (at, field) in
        ["connected_clients", "total_reads_processed", "total_writes_processed"].iter().enumerate()
    {
        assert!(text.contains(&format!("\n{field}:{}\r", sum(&threads, at))), "{field}: {text}");
    }
    assert!(threads.len() == 4 && threads.iter().all(|figures| figures[1] > 0), "{text}");
    assert!(sum(&threads[1..], 0) >= 3 && sum(&threads[1..], 1) > (CLIENTS * ROUNDS) as u64 / 2, "{text}");
    watcher.run(&["CONFIG RESETSTAT"]);
    assert_eq!(sum(&thread_figures(&info_text(&mut watcher))[1..], 1), 0);
}
