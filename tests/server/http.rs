//! `http-port`: health checks, metrics, the status, and who may see them.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;

use serde_json::{Value, json};

use crate::ports::free_port;
use crate::process::{Server, TestDir, ok};

/// A server, and its port for HTTP.
struct Web(Server, u16);

impl Web {
    fn start(options: &[&str]) -> Web {
        let port = free_port();
        let own = ["--http-port", &port.to_string(), "--repl-diskless-sync-delay", "0"];
        Web(Server::ours(&[&own, options].concat()), port)
    }

    fn following(primary: &Web) -> Web {
        let replica = Web::start(&["--replicaof", "127.0.0.1", &primary.0.port.to_string()]);
        replica.wait_for("/replica", "OK");
        replica
    }

    /// The status and the body of the response.
    fn send(&self, request: &[u8]) -> (u16, String) {
        let (mut stream, mut response) = (TcpStream::connect(("127.0.0.1", self.1)).unwrap(), String::new());
        stream.write_all(request).unwrap();
        stream.read_to_string(&mut response).unwrap();
        (response[9..12].parse().unwrap(), response.split_once("\r\n\r\n").unwrap().1.to_owned())
    }

    fn get_with(&self, path: &str, header: &str) -> (u16, String) {
        self.send(format!("GET {path} HTTP/1.1\r\n{header}\r\n\r\n").as_bytes())
    }

    fn get(&self, path: &str) -> (u16, String) {
        self.get_with(path, "Host: localhost")
    }

    /// The statuses of `/livez`, `/readyz`, `/primary` and `/replica`.
    fn health(&self) -> [u16; 4] {
        ["/livez", "/readyz", "/primary", "/replica"].map(|path| self.get(path).0)
    }

    fn wait_for(&self, path: &str, text: &str) {
        self.0.wait_until(text, |_| self.get(path).1.contains(text));
    }

    /// A field of INFO safety.
    fn figure(&self, name: &str) -> Option<f64> {
        let info = self.0.client().ask(&["INFO", "safety"]);
        let text = String::from_utf8_lossy(info.as_bytes().unwrap()).into_owned();
        text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')?.parse().ok())
    }

    fn last_failover(&self) -> Value {
        self.wait_for("/status.json", "\"trace_id\":\"");
        serde_json::from_str::<Value>(&self.get("/status.json").1).unwrap()["failovers"][0].take()
    }
}

#[test]
fn health_checks_follow_the_role_and_say_why() {
    let primary = Web::start(&[]);
    let replica = Web::following(&primary);
    assert_eq!((primary.health(), replica.health()), ([200, 200, 200, 503], [200, 200, 503, 200]));
    assert_eq!(
        ["0", "3600", "soon"].map(|lag| replica.get(&format!("/replica?max-lag={lag}")).0),
        [503, 200, 400]
    );
    primary.0.client().run(&["CONFIG SET min-replicas-to-write 2"]);
    assert_eq!(primary.get("/primary"), (503, "NOREPLICAS Not enough good replicas to write.\n".into()));
    primary.0.client().run(&["CONFIG SET min-replicas-to-write 0", "CLIENT PAUSE 600000 WRITE"]);
    assert_eq!(primary.get("/primary"), (503, "Writes wait: pause.\n".into()));
    assert_eq!(primary.figure("writes_delayed_pause"), Some(1.0));
    primary.0.kill();
    replica.wait_for("/replica", "The link to the primary is down.");
    assert_eq!(replica.health(), [200, 200, 503, 503]);
}

#[test]
fn a_replica_that_has_never_had_the_data_is_not_ready() {
    let locked = Server::ours(&[]);
    locked.client().run(&["CONFIG SET requirepass secret"]);
    for port in [locked.port, free_port()] {
        let replica = Web::start(&["--replicaof", "127.0.0.1", &port.to_string()]);
        replica.wait_for("/readyz", "MASTER");
        assert_eq!(replica.health(), [200, 503, 503, 503]);
    }
}

#[test]
fn what_a_failover_loses_was_at_risk_before_and_all_nodes_know_it_by_one_trace() {
    let old = Web::start(&[]);
    assert_eq!(old.figure("unreplicated_bytes"), None, "it has no replica");
    let new = Web::following(&old);
    old.0.client().run(&["SET kept 1", "WAIT 1 0"]);
    old.0.wait_until("nothing is at risk", |_| old.figure("unreplicated_bytes") == Some(0.0));
    assert_eq!(new.0.client().ask(&["REPLICAOF", "NO", "ONE"]), ok());
    old.0.client().run(&[&format!("SET lost {}", "x".repeat(1000))]);
    old.0.wait_until("the write is at risk", |_| old.figure("unreplicated_seconds") > Some(0.0));
    let at_risk = old.figure("unreplicated_bytes").unwrap();
    old.0.client().run(&[&format!("REPLICAOF 127.0.0.1 {}", new.0.port)]);
    let (of_old, of_new) = (old.last_failover(), new.last_failover());
    let lost = old.figure("last_failover_lost_bytes_max").unwrap();
    assert!((1000.0..1200.0).contains(&at_risk) && (1000.0..1200.0).contains(&lost), "{at_risk} {lost}");
    assert_eq!((&of_old["trace_id"], &of_old["to"]), (&of_new["trace_id"], &of_new["to"]));
    assert_eq!((&of_new["lost_bytes_max"], &of_new["result"]), (&Value::Null, &json!("done")));
}

#[test]
fn a_replica_that_waits_for_its_snapshot_does_not_make_the_risk_zero() {
    let primary = Web::start(&["--repl-diskless-sync-delay", "3600"]);
    primary.0.client().run(&["SET a 1"]);
    let _replica = Web::start(&["--replicaof", "127.0.0.1", &primary.0.port.to_string()]);
    primary.wait_for("/metrics", "redis_connected_slaves 1");
    assert_eq!(primary.figure("unreplicated_bytes"), None);
}

#[test]
fn a_new_replica_is_no_failover() {
    let (primary, other) = (Web::start(&[]), Web::start(&[]));
    other.0.client().run(&[&format!("REPLICAOF 127.0.0.1 {}", primary.0.port)]);
    other.wait_for("/replica", "OK");
    assert_eq!(other.figure("failovers_total_done"), Some(0.0));
}

#[test]
fn metrics_have_the_exporters_names_and_keep_names_as_text() {
    let server = Web::start(&[]);
    server.0.client().run(&["SET a 1", "SET b 1 EX 1000"]);
    server.0.client().ask(&["EVAL", "return redis.error_reply('A\"B\\\\ oh')", "0"]);
    server.0.client().ask(&["EVAL", "return redis.error_reply('A\\1B oh')", "0"]);
    let metrics = server.get("/metrics").1;
    let wanted = [
        "redis_commands_total{cmd=\"set\"} 2",
        "redis_db_keys{db=\"db0\"} 2",
        "redis_db_keys_expiring{db=\"db0\"} 1",
        "redis_db_keys{db=\"db15\"} 0",
        "redis_rdb_last_bgsave_status 1",
        "redis_errors_total{err=\"A\\\"B\\\\\"} 1",
        r#"redis_errors_total{err="A\\x01B"} 1"#,
        "seawall_failovers_total{result=\"done\"} 0",
    ];
    wanted.iter().for_each(|line| assert!(metrics.lines().any(|it| it == *line), "{line}\n{metrics}"));
    assert!(!metrics.contains("seawall_last_failover") && !metrics.contains("redis_master_link_up"));
}

#[test]
fn without_a_password_only_known_hosts_are_served() {
    let server = Web::start(&["--http-hosts", "*.example"]);
    let hosts = ["127.0.0.1:1", "[::1]:1", "LOCALHOST", "a.example:80", "stranger.test", "127.0.0.1.test"];
    assert_eq!(
        hosts.map(|it| server.get_with("/", &format!("Host: {it}")).0),
        [200, 200, 200, 200, 403, 403]
    );
    assert_eq!(server.get_with("/readyz", "Host: stranger.test").0, 200);
}

#[test]
fn with_a_password_only_users_that_may_run_info_are_served() {
    let server = Web::start(&[]);
    let mut client = server.0.client();
    client.run(&["ACL SETUSER may on >a +info", "ACL SETUSER not on >a +get", "CONFIG SET requirepass a"]);
    // may:a, :a, not:a, may:b, and no Base64.
    let logins = ["bWF5OmE=", "OmE=", "bm90OmE=", "bWF5OmI=", "%%%"];
    let statuses = logins.map(|it| server.get_with("/metrics", &format!("Authorization: Basic {it}")).0);
    assert_eq!((statuses, server.get("/status.json").0), ([200, 200, 403, 401, 401], 401));
    assert_eq!(server.get("/healthz").0, 404);
    assert_eq!(client.ask(&["ACL", "LOG"]).as_values().unwrap().len(), 2);
    assert_eq!(server.health(), [200, 200, 200, 503]);
}

#[test]
fn requests_beyond_the_limits_are_refused_and_idle_connections_keep_nobody_out() {
    let server = Web::start(&[]);
    assert_eq!(server.get_with("/livez", &format!("Cookie: {}", "x".repeat(20_000))).0, 431);
    assert_eq!(server.send(b"POST / HTTP/1.1\r\nContent-Length: 8\r\n\r\nFLUSHALL").0, 405);
    assert_eq!(server.send(b"*1\r\n$4\r\nPING\r\n").0, 400);
    assert_eq!(
        (server.get("/../etc/passwd").0, server.send(b"HEAD / HTTP/1.0\r\n\r\n")),
        (404, (200, "".into()))
    );
    let mut idle: Vec<_> = (0..300).map(|_| TcpStream::connect(("127.0.0.1", server.1)).unwrap()).collect();
    assert_eq!(server.get("/livez").0, 200);
    assert_eq!(idle[0].read(&mut [0]).unwrap(), 0, "the oldest is closed");
}

#[test]
fn options_and_whole_urls_are_answered_as_get_is() {
    let server = Web::start(&[]);
    let options = |path| server.send(format!("OPTIONS {path} HTTP/1.0\r\n\r\n").as_bytes());
    assert_eq!(["/primary", "/replica", "*", "/other"].map(|it| options(it).0), [200, 503, 200, 404]);
    assert_eq!(options("/metrics").1, "OK\n", "it needs no login, so it shows nothing");
    let urls = ["http://a.test/readyz", "HTTP://[::1]:1", "http://a.test/replica?x", "http://a.test/metrics"];
    assert_eq!(urls.map(|url| server.get(url).0), [200, 200, 400, 403]);
}

fn response(mut stream: &TcpStream, request: &str) -> String {
    stream.write_all(request.as_bytes()).unwrap();
    std::io::read_to_string(stream).unwrap()
}

#[test]
fn each_response_has_a_date() {
    let server = Web::start(&[]);
    for request in ["GET /livez HTTP/1.1\r\n\r\n", "PUT / HTTP/1.1\r\n\r\n"] {
        let text = response(&TcpStream::connect(("127.0.0.1", server.1)).unwrap(), request);
        let date = text.lines().find_map(|line| line.strip_prefix("Date: ")).expect("a date");
        assert_eq!(
            date.replace(char::is_numeric, "0").replace(char::is_alphabetic, "a"),
            "aaa, 00 aaa 0000 00:00:00 aaa"
        );
    }
}

#[test]
fn health_checks_that_all_connect_first_are_all_answered() {
    let server = Web::start(&[]);
    let checks = Vec::from_iter((0..100).map(|_| TcpStream::connect(("127.0.0.1", server.1)).unwrap()));
    for check in checks.iter().rev() {
        assert!(response(check, "GET /readyz HTTP/1.1\r\n\r\n").starts_with("HTTP/1.1 200"));
    }
}

#[test]
fn the_status_has_the_error_that_a_write_gets() {
    for change in [
        "maxmemory 4mb",
        "maxmemory 4mb maxmemory-policy volatile-lru",
        "maxmemory 4mb maxmemory-policy allkeys-lru",
        "maxmemory 1 maxmemory-policy allkeys-lru",
        "min-replicas-to-write 1",
    ] {
        let server = Web::start(&[]);
        server.0.client().run(&["SETRANGE large 5000000 x", &format!("CONFIG SET {change}")]);
        let reply = server.0.client().ask(&["SET", "a", "1"]);
        let status: Value = serde_json::from_str(&server.get("/status.json").1).unwrap();
        assert_eq!(status["health"]["write"].as_str().map(str::as_bytes), reply.as_error(), "{change}");
    }
}

/// HAProxy with the file of the manual, in front of these servers.
fn haproxy(servers: [&Web; 2]) -> Server {
    let (test_dir, port) = (TestDir::new("haproxy"), free_port());
    let example =
        include_str!("../../docs/monitoring.md").split("```").find(|it| it.contains("# haproxy.cfg"));
    let mut text = example.unwrap().replace("bind :6379", &format!("bind 127.0.0.1:{port}"));
    for (Web(server, http), host) in servers.into_iter().zip(1..) {
        let own = format!("127.0.0.1:{} check port {http}", server.port);
        text = text.replace(&format!("10.0.0.{host}:6379 check port 9121"), &own);
    }
    assert!(!text.contains("10.0.0.") && text.contains("bind 127.0.0.1"), "all addresses are the test's");
    std::fs::write(test_dir.0.join("haproxy.cfg"), text).unwrap();
    let mut command = Command::new("haproxy");
    command.env("PATH", std::env::var("PATH").unwrap() + ":/usr/sbin").args(["-db", "-f", "haproxy.cfg"]);
    Server::of(command.current_dir(&test_dir.0), port).expect("haproxy").owning(test_dir)
}

#[test]
#[ignore = "needs HAProxy: ci/test servers"]
fn haproxy_of_the_manual_follows_a_failover() {
    let old = Web::start(&[]);
    let new = Web::following(&old);
    let proxy = haproxy([&old, &new]);
    let leads_to = |primary: &Web, replica: &str| {
        proxy.wait_until("the replica is out", |_| proxy.log().contains(&format!("{replica} is DOWN")));
        proxy.wait_until("a write succeeds", |client| client.ask(&["SET", "a", "1"]) == ok());
        (0..4).for_each(|_| assert_eq!(proxy.client().info("tcp_port"), primary.0.port.to_string()));
    };
    leads_to(&old, "second");
    old.0.client().run(&["WAIT 1 0", "FAILOVER"]);
    leads_to(&new, "first");
}
