//! The doctor at a group whose members have proxy ports.

use std::process::Command;

use serde_json::json;

use super::{SOUND, wait_for};
use crate::ports::free_port;
use crate::process::{OURS, Server, TestDir};

fn member(port: u16, ports: &[u16], proxy_port: u16) -> Server {
    let list = String::from_iter(ports.iter().map(|port| format!(" 127.0.0.1:{port}")));
    let (test_dir, mut command) = (TestDir::new("doctor"), Command::new(OURS));
    let own = format!("--port {port} --group-sentinel-port {} --proxy-port {proxy_port}", free_port());
    command.args(SOUND).args(["--bind", "127.0.0.1", "--appendonly", "yes", "--group-timeout", "20000"]);
    command.args(format!("{own} --group main{list}").split(' '));
    Server::of(command.current_dir(&test_dir.0), port).unwrap().owning(test_dir)
}

#[test]
fn a_group_is_found_from_a_proxy_port_and_a_member_without_one_is_named() {
    let (ports, proxy_ports) = ([(); 3].map(|()| free_port()), [free_port(), free_port(), 0]);
    let _members = [0, 1, 2].map(|at| member(ports[at], &ports, proxy_ports[at]));
    for port in [ports[0], proxy_ports[1]] {
        let report = wait_for(port, "", 3, &["proxy-missing"]);
        assert_eq!(report["findings"][0]["nodes"], json!([format!("127.0.0.1:{}", ports[2])]));
        assert_eq!(json!([report["kind"], report["proxies"][0]["registered"]]), json!(["group", 2]));
        let primary = report["shards"][0]["primary"].as_str().unwrap();
        assert!(ports.iter().any(|port| primary == format!("127.0.0.1:{port}")), "{report:#}");
    }
}
