//! A sidecar obeys a line, or says that it does not.
use seawall::config::Config;

use super::support::load;

const SIDECAR: &str = "proxy-port 6379\nproxy-to 10.0.0.1:6379\n";

fn warnings(lines: &str) -> Vec<String> {
    let warnings = load(&mut Config::default(), format!("{SIDECAR}{lines}").as_bytes()).expect(lines);
    warnings.iter().map(ToString::to_string).collect()
}

#[test]
fn a_restriction_that_only_members_can_enforce_stops_the_start() {
    for line in [
        "requirepass secret",
        "user default off",
        "user app on >secret +get",
        "aclfile users.acl",
        "rename-command FLUSHALL \"\"",
        "protected-mode yes",
        "maxmemory-clients 1mb",
        "databases 1",
    ] {
        let error = load(&mut Config::default(), format!("{SIDECAR}{line}").as_bytes()).expect_err(line);
        assert_eq!(error.place.line, 3, "{line}");
        assert!(error.reason.contains("Move it to the configuration of every member"), "{error}");
        assert!(!error.to_string().contains("secret"), "{error}");
    }
}

#[test]
fn every_other_line_without_effect_gets_one_warning() {
    for line in [
        "unixsocket /run/seawall.sock",
        "port 6379",
        "appendonly yes",
        "appendfsync always",
        "replicaof 10.0.0.1 6379",
        "maxmemory 1gb",
        "rename-command FLUSHALL WIPE",
    ] {
        let warnings = warnings(line);
        assert!(
            matches!(&warnings[..], [one] if one.contains(line) && one.contains("sidecar")),
            "{warnings:?}"
        );
    }
}

#[test]
fn lines_that_hold_get_no_warning() {
    let lines = "bind 127.0.0.1 -::1\nprotected-mode yes\nmasteruser sidecar\nmasterauth secret\nmaxclients 100\n\
        timeout 60\nhttp-port 9121\nloglevel warning\nport 0\nsave \"\"\nrequirepass \"\"";
    assert_eq!(warnings(lines), [""; 0]);
}
