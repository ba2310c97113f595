//! The configuration files of nodes. `seawall_scenario::conf` has read the user's files, and has left only lines
//! that the harness can work with. Servers take the last line of a parameter.

/// A node's redis.conf, with these lines at its end.
pub fn server(lines: &[String]) -> String {
    let places =
        ["port 6379", "bind * -::*", "protected-mode no", "daemonize no", "supervised no", "logfile \"\""];
    // By default each full resync waits five seconds for more replicas.
    file(&[&places[..], &["repl-diskless-sync-delay 0"]].concat(), lines)
}

/// A node's sentinel.conf, with these lines at its end.
pub fn sentinel(lines: &[String]) -> String {
    file(&["port 26379", "protected-mode no"], lines)
}

fn file(first: &[&str], lines: &[String]) -> String {
    first.iter().copied().chain(lines.iter().map(String::as_str)).map(|line| format!("{line}\n")).collect()
}
