//! What a collector of traces receives, and what the server does with its replies.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::process::Command;
use std::time::{Duration, Instant};

use crate::ports::free_port;
use crate::process::{OURS, Server, TestDir};

const OK: &str = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";

/// A server and its collector.
struct Traced {
    server: Server,
    collector: TcpListener,
    test_dir: TestDir,
}

impl Traced {
    /// `URL` stands for the collector, in the file and in the variables.
    fn start(file: &str, variables: &[(&str, &str)]) -> Traced {
        let (collector, test_dir, port) =
            (TcpListener::bind("127.0.0.1:0").unwrap(), TestDir::new("traces"), free_port());
        collector.set_nonblocking(true).unwrap();
        let filled = |text: &str| text.replace("URL", &format!("http://{}", collector.local_addr().unwrap()));
        let text = format!("bind 127.0.0.1\nport {port}\ntrace-slower-than -1\n{}", filled(file));
        std::fs::write(test_dir.0.join("a.conf"), text).unwrap();
        let mut command = Command::new(std::env::var("SEAWALL_TEST_PROGRAM").unwrap_or(OURS.into()));
        command
            .env_clear()
            .envs(variables.iter().map(|(name, value)| (format!("OTEL_{name}"), filled(value))));
        let server = Server::of(command.arg("a.conf").current_dir(&test_dir.0), port).unwrap();
        server.wait_until("it serves", |client| client.ask(&["PING"]).as_error().is_none());
        Traced { server, collector, test_dir }
    }

    /// Makes new spans, waits for the next request, answers it, and returns it.
    fn answer(&self, reply: &str) -> String {
        let parent = format!("CLIENT TRACEPARENT 00-{}-{}-01", "1".repeat(32), "2".repeat(16));
        self.server.client().run(&[&parent, "GET a"]);
        let mut accepted = None;
        self.server.wait_until("spans are sent", |_| {
            accepted = self.collector.accept().ok();
            accepted.is_some()
        });
        let (mut stream, _) = accepted.unwrap();
        let request = read_request(&stream);
        stream.write_all(reply.as_bytes()).unwrap();
        request
    }

    fn dropped(&self) -> u64 {
        let info = self.server.client().ask(&["INFO", "safety"]);
        let text = String::from_utf8_lossy(info.as_bytes().unwrap());
        text.lines().find_map(|line| line.strip_prefix("spans_dropped_total:")?.parse().ok()).unwrap()
    }

    fn wait_for_log(&self, text: &str) {
        self.server.wait_until(text, |_| self.server.log().contains(text));
    }
}

fn read_request(stream: &TcpStream) -> String {
    stream.set_nonblocking(false).unwrap();
    let (mut reader, mut head) = (BufReader::new(stream), String::new());
    while reader.read_line(&mut head).unwrap() > 2 {}
    let mut body =
        vec![0; head.lines().find_map(|it| it.strip_prefix("Content-Length: ")?.parse().ok()).unwrap()];
    reader.read_exact(&mut body).unwrap();
    head + &String::from_utf8_lossy(&body)
}

#[test]
fn spans_are_sent_again_after_a_passing_failure() {
    let traced = Traced::start("otlp-endpoint URL", &[]);
    for (failure, seconds) in
        [("HTTP/1.1 503 No\r\n\r\n", 1), ("", 1), ("HTTP/1.1 429 No\r\nRetry-After: 3\r\n\r\n", 3)]
    {
        let began = Instant::now();
        assert_eq!(traced.answer(failure), traced.answer(OK), "{failure}");
        assert!(began.elapsed() >= Duration::from_secs(seconds));
    }
    assert_eq!(traced.dropped(), 0);
    assert_ne!(traced.answer("HTTP/1.1 400 No\r\n\r\n"), traced.answer(OK));
    assert!(traced.dropped() > 0);
}

#[test]
fn rejected_spans_are_counted() {
    let traced = Traced::start("otlp-endpoint URL", &[]);
    // Each body is `partial_success { rejected_spans: 1 }`.
    for rest in [
        "Content-Length: 4\r\n\r\n\x0a\x02\x08\x01",
        "Transfer-Encoding: chunked\r\n\r\n1\r\n\x0a\r\n3\r\n\x02\x08\x01\r\n0\r\n\r\n",
        "\r\n\x0a\x02\x08\x01",
    ] {
        traced.answer(&format!("HTTP/1.1 200 OK\r\n{rest}"));
    }
    traced.answer(OK);
    assert_eq!(traced.dropped(), 3);
}

#[test]
fn the_environment_names_collector_headers_and_service_and_stays_out_of_the_file() {
    let variables = [
        ("EXPORTER_OTLP_ENDPOINT", "URL/base/"),
        ("EXPORTER_OTLP_HEADERS", "Authorization=Basic%20hunter2==, host=outvoted"),
        ("RESOURCE_ATTRIBUTES", "service.name=outvoted,team=a%2Cb"),
        ("SERVICE_NAME", "sessions"),
    ];
    let traced = Traced::start("", &variables);
    let request = traced.answer(OK);
    let of_head = ["POST /base/v1/traces ", "\nAuthorization: Basic hunter2==\r", "\nUser-Agent: Seawall/"];
    let of_body = ["service.name\x12\x0a\x0a\x08sessions", "team\x12\x05\x0a\x03a,b", "\x0a\x07seawall\x12"];
    assert!(
        of_head.iter().chain(&of_body).all(|it| request.contains(it)) && !request.contains("outvoted"),
        "{request:?}"
    );
    traced.server.client().run(&["CONFIG REWRITE"]);
    let file = std::fs::read_to_string(traced.test_dir.0.join("a.conf")).unwrap();
    assert!(!file.contains("otlp") && !traced.server.log().contains("hunter2"), "{file}");
}

#[test]
fn a_variable_that_cannot_be_used_is_a_warning_and_no_secret_goes_elsewhere() {
    for variables in [
        [("EXPORTER_OTLP_ENDPOINT", "https://127.0.0.1:1"), ("EXPORTER_OTLP_HEADERS", "key=hunter2")],
        [("EXPORTER_OTLP_ENDPOINT", "URL"), ("EXPORTER_OTLP_PROTOCOL", "grpc")],
        [("EXPORTER_OTLP_TRACES_ENDPOINT", "hunter2"), ("SERVICE_NAME", "")],
        [("EXPORTER_OTLP_HEADERS", "key=a%0D%0Ahunter2"), ("RESOURCE_ATTRIBUTES", "hunter2")],
    ] {
        let traced = Traced::start("otlp-endpoint URL/own", &variables);
        traced.wait_for_log(&format!("{} is ignored", variables[0].0));
        let request = traced.answer(OK);
        assert!(request.starts_with("POST /own ") && !(request + &traced.server.log()).contains("hunter2"));
    }
}

#[test]
fn the_collector_of_the_environment_can_be_turned_off() {
    for (file, variable) in [
        ("otlp-endpoint \"\"", ("SDK_DISABLED", "false")),
        ("", ("SDK_DISABLED", "TRUE")),
        ("", ("TRACES_EXPORTER", "none")),
    ] {
        Traced::start(file, &[("EXPORTER_OTLP_ENDPOINT", "URL"), variable])
            .wait_for_log("without 'otlp-endpoint'");
    }
}
