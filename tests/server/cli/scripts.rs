//! What scripts see: output and exit statuses.

use std::process::Command;

use super::{cli, client, fails, run, succeeds};
use crate::process::{Server, TestDir};

const REDIS_CLI: &str = "redis88-cli";

/// Arguments, input and output. They run in this order, on one server.
const CASES: &[(&str, &str, &str)] = &[
    ("-h localhost -t 100 PING", "", "PONG\n"),
    ("RPUSH l -h -- --help ''", "", "4\n"),
    ("LRANGE l 0 -1", "", "-h\n--\n--help\n\n"),
    ("-d , -D ; LRANGE l 0 1", "", "-h,--;"),
    ("--json --no-raw LRANGE l 0 1", "", "1) \"-h\"\n2) \"--\"\n"),
    ("GET", "", "ERR wrong number of arguments for 'get' command\n\n"),
    ("-x SET x", "a\0\r\n", "OK\n"),
    ("--csv MGET x none", "", "\"a\\x00\\r\\n\",NULL\n"),
    ("--json MGET x none", "", "[\"a\\u0000\\r\\n\",null]\n"),
    ("--quoted-json GET x", "", "\"a\\\\x00\\\\r\\\\n\"\n"),
    ("-X here HSET h here v", "f", "1\n"),
    ("--json HGETALL h", "", "{\"f\":\"v\"}\n"),
    ("--json -2 HGETALL h", "", "[\"f\",\"v\"]\n"),
    ("-3 HGETALL h", "", "f v\n"),
    ("--quoted-input ECHO '\"\\xff\"'", "", "\u{ff}\n"),
    ("-n 1 -n 2 -r 3 -i 0.01 INCR n", "", "1\n2\n3\n"),
    ("-n 2 --scan", "", "n\n"),
    ("--scan --pattern h* --count 1 --no-raw", "", "\"h\"\n"),
    ("--name me CLIENT GETNAME", "", "me\n"),
    ("--csv INFO cluster", "", "# Cluster\r\ncluster_enabled:0\r\n"),
    ("--csv --eval script k , a ,", "", "1,\"k\",\"a\",\",\"\n"),
    ("", "2 INCR n\r\n\nECHO \"a\nECHO 'a b'\nquit\nPING\n", "1\n2\nInvalid argument(s)\na b\n"),
    ("--csv", "UNSUBSCRIBE a b\nPING", "\"unsubscribe\",\"a\",0\n\"unsubscribe\",\"b\",0\n\"PONG\"\n"),
    ("-3", "CLIENT TRACKING on\nGET n\nDEL n\nPING\n", "OK\n2\n1\nPONG\n"),
];

fn check_cases(command: impl Fn(u16, &str) -> Command) {
    let (server, test_dir) = (Server::ours(&[]), TestDir::new("cli"));
    std::fs::write(test_dir.0.join("script"), "return {#KEYS, KEYS, ARGV}").unwrap();
    for (arguments, input, output) in CASES {
        succeeds(command(server.port, arguments).current_dir(&test_dir.0), input, output);
    }
}

fn redis_cli(port: u16, arguments: &str) -> Command {
    client(REDIS_CLI, &format!("-p {port} {arguments}"))
}

#[test]
fn options_and_formats_give_the_output_of_redis_cli() {
    check_cases(cli);
}

#[test]
fn what_cannot_be_done_ends_with_status_1_and_says_why() {
    let server = Server::ours(&[]);
    for (arguments, input, why) in [
        ("-e GET", "", "wrong number of arguments"),
        ("-e", "GET\nPING\n", ""),
        ("-n 99 SET a b", "", "SELECT 99 failed"),
        ("--pipe", "GET\r\n", "wrong number of arguments"),
        ("--pipe", "*1\r\n$x\r\n", "Protocol error"),
        ("--pipe --pipe-timeout 0.1", "*1\r\n$1000\r\n", "No replies"),
        ("--functions-rdb dump.rdb", "", "no --functions-rdb. Send"),
        ("--rdb /missing/dump.rdb", "", "Cannot write"),
        ("--stat --bigkeys", "", "cannot be used with"),
        ("--latency PING", "", "cannot be used with"),
        ("--keystats", "", "MEMORY BIGKEYS"),
        ("--cluster help", "", "no --cluster."),
        ("-i nan PING", "", "number of seconds"),
        ("-u http://:hunter2@localhost PING", "", "redis://"),
        ("redis://:hunter2@localhost PING", "", "-u"),
        ("SYNC", "", "seawall backup"),
    ] {
        fails(&mut cli(server.port, arguments), input, why);
    }
    succeeds(&mut cli(server.port, ""), "\u{feff}DBSIZE", "0\n");
}

/// Replies of each type, and requests that change nothing.
fn requests() -> String {
    let types = "string integer double null array set map verbatim true false push";
    let nested = "{1, {}, {map={}}, {set={}}, {map={[1]={1,{2,3}}}}, {map={a={1}}}, {map={a={map={b=1}}}}, \
                  {double=1e300}, {double=1/0}, {err='E x'}, {ok='y'}}";
    let typed = String::from_iter(types.split(' ').map(|name| format!("DEBUG PROTOCOL {name}\n")));
    let bytes = String::from_iter((0..=255).filter(|it| *it != b'"').map(|it| format!("\\x{it:02x}")));
    format!(
        "{typed}EVAL \"return {nested}\" 0\nECHO \"{bytes}\"\nCOMMAND INFO set\nCOMMAND DOCS get\nINFO cluster\nCLUSTER INFO\nNONE\nMULTI\nPING\nEXEC\n0 PING\n"
    )
}

#[test]
#[ignore = "needs redis88-cli and redis88-server"]
fn redis_cli_prints_the_same_and_ends_with_the_same_status() {
    check_cases(redis_cli);
    let test_dir = TestDir::new("cli");
    let server = Server::start("redis88-server", &test_dir.0, &[]);
    let compare = |arguments: &str, input: &str| {
        let [ours, theirs] = [cli, redis_cli].map(|command| run(&mut command(server.port, arguments), input));
        assert_eq!(ours, theirs, "{arguments}");
    };
    for format in ["--raw", "--no-raw", "--csv", "--json", "--quoted-json", "-d : -D !"] {
        ["-2", "-3"].iter().for_each(|protocol| compare(&format!("{format} {protocol}"), &requests()));
    }
    compare("-3 --no-raw --show-pushes yes", "CLIENT TRACKING on\nGET t\nSET t 1\nDEL t\n");
    for arguments in [
        "-e GET",
        "-a pw PING",
        "--user ann PING",
        "-r 0 PING",
        "QUIT",
        "SUBSCRIBE",
        "--pipe",
        "--eval /missing",
    ] {
        compare(arguments, "PING\r\nGET\r\n");
    }
    compare(&format!("-s {}/missing PING", test_dir.0.display()), "");
    server.client().run(&["CONFIG SET requirepass pw"]);
    for arguments in
        ["PING", "-e PING", "-a pw PING", "-a wrong PING", "--user default --pass pw --no-auth-warning PING"]
    {
        compare(arguments, "");
    }
}
