//! No bytes that a client sends without knowing the server's answer complete a handshake, or cause a panic.
//!
//! In TLS 1.2 the client's certificates are not encrypted, so the checks of certificates are reached too.
#![no_main]

use std::path::Path;
use std::sync::LazyLock;

use libfuzzer_sys::fuzz_target;
use rustls::ServerConnection;
use seawall::config::Config;
use seawall::runtime::UnixTime;
use seawall::tls::{Clock, Context, Files, Material};

static CONTEXT: LazyLock<Context> = LazyLock::new(|| {
    let mut config = Config::default();
    let lines = b"tls-port 1\ntls-cert-file node\ntls-key-file node\ntls-ca-cert-file authority";
    config.load("redis.conf", lines, &mut |_| Ok(Vec::new())).unwrap();
    let material = Material::read(&config, Files { read, list: |_| Ok(Vec::new()) }).unwrap().unwrap();
    Context::new(&material, Clock(|| UnixTime(1_900_000_000_000_000))).unwrap()
});

fn read(path: &Path) -> std::io::Result<Vec<u8>> {
    Ok(match path.ends_with("node") {
        true => include_bytes!("../../data/tls/node.pem").into(),
        false => include_bytes!("../../data/tls/authority.pem").into(),
    })
}

fuzz_target!(|bytes: &[u8]| {
    let (mut session, mut rest) = (ServerConnection::new(CONTEXT.server.clone()).unwrap(), bytes);
    while matches!(session.read_tls(&mut rest), Ok(1..)) && session.process_new_packets().is_ok() {
        assert!(session.is_handshaking());
    }
});
