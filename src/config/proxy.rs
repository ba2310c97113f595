//! What a proxy needs of the other parameters, and what a sidecar leaves out.

use std::net::IpAddr;

use super::row::Row;
use super::store::Config;

/// The parameters that a sidecar obeys. One that ends in `-` stands for all that begin with it.
const OF_SIDECAR: [&str; 35] = [
    "always-show-logo",
    "bind",
    "bind-source-addr",
    "client-output-buffer-limit",
    "client-query-buffer-limit",
    "crash-log-enabled",
    "daemonize",
    "dir",
    "disable-thp",
    "hide-user-data-from-log",
    "http-",
    "hz",
    "ignore-warnings",
    "log-",
    "logfile",
    "loglevel",
    "masterauth",
    "masteruser",
    "max-new-tls-connections-per-cycle",
    "maxclients",
    "oom-score-adj",
    "oom-score-adj-values",
    "pidfile",
    "proc-title-template",
    "proto-max-bulk-len",
    "proxy-",
    "server_cpulist",
    "set-proc-title",
    "shutdown-",
    "supervised",
    "syslog-",
    "tcp-backlog",
    "tcp-keepalive",
    "timeout",
    "tls-",
];

/// The parameters that restrict clients, and that only the primary can enforce.
const RESTRICTIONS: [&str; 10] = [
    "aclfile",
    "audit-log",
    "auth-failure-delay",
    "auth-timeout",
    "databases",
    "maxmemory-clients",
    "min-replicas-to-write",
    "request-max-memory",
    "request-max-time",
    "requirepass",
];

pub(super) const BELONGS_TO_MEMBERS: &str = "A sidecar cannot enforce this line, since the primary checks the logins and \
    requests of its clients. Move it to the configuration of every member of the group";
pub(super) const ONLY_ROUTES: &str = "only tells a sidecar where to send the command, and hides it from no client. \
    Every member of the group needs this line too";
const OTHER_PORTS: &str =
    "has no effect at a sidecar, which takes clients only at 'proxy-port' and 'proxy-tls-port'";
const NO_EFFECT: &str = "has no effect at a sidecar. If it is meant for the group, move it to every member";

impl Config {
    /// The parameter that keeps the proxy from starting, and the reason.
    #[doc(hidden)]
    pub fn proxy_conflict(&self) -> Option<(&'static str, &'static str)> {
        let proxy = &self.proxy;
        let port = if proxy.port == 0 { "proxy-tls-port" } else { "proxy-port" };
        Some(match (proxy.is_enabled(), proxy.is_sidecar(), self.group.is_enabled()) {
            (_, false, _) if !proxy.group.is_empty() => {
                ("proxy-group", "Only a sidecar, which has 'proxy-to', takes 'proxy-group'")
            }
            (false, false, _) => return None,
            _ if self.sentinel.is_some() => (port, "A sentinel has no proxy"),
            (false, true, _) => ("proxy-to", "A sidecar needs 'proxy-port' or 'proxy-tls-port'"),
            (true, false, false) => {
                (port, "A proxy needs 'group', or 'proxy-to' with the members of a group")
            }
            (true, true, true) => {
                ("proxy-to", "A member of a group needs no 'proxy-to', which makes a sidecar")
            }
            _ if proxy.port == proxy.tls_port => (port, "proxy-port and proxy-tls-port are the same"),
            _ => return None,
        })
    }

    /// What a sidecar makes of a line for this parameter: nothing to say, a warning, or an error.
    pub(super) fn check_at_sidecar(&self, row: &Row) -> Result<Option<&'static str>, &'static str> {
        let value = self.show(row);
        let is_obeyed = |it: &&str| row.name == *it || it.ends_with('-') && row.name.starts_with(it);
        let is_off = matches!(&value[..], b"" | b"no" | b"0");
        match row.name {
            "protected-mode" if is_off || self.binds_only_loopback() => Ok(None),
            "protected-mode" => Err(BELONGS_TO_MEMBERS),
            name if RESTRICTIONS.contains(&name) && !is_off && value != row.default.as_bytes() => {
                Err(BELONGS_TO_MEMBERS)
            }
            // The sidecar does as the line says, or the log has another warning about it.
            _ if is_off || row.warning(&value).is_some() => Ok(None),
            "port" | "tls-port" | "unixsocket" => Ok(Some(OTHER_PORTS)),
            name if name != "tls-cluster" && OF_SIDECAR.iter().any(is_obeyed) => Ok(None),
            _ => Ok(Some(NO_EFFECT)),
        }
    }

    fn binds_only_loopback(&self) -> bool {
        let is_loopback = |it: &str| it == "localhost" || it.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
        self.bind.iter().all(|address| is_loopback(address.trim_start_matches('-')))
    }

    /// A sidecar has no data, no files and no data port.
    #[doc(hidden)]
    pub fn fit_for_sidecar(&mut self) {
        if self.proxy.is_sidecar() {
            (self.port, self.tls.port) = (0, 0);
            (self.appendonly, self.cluster.enabled, self.acl_shared) = (false, false, false);
            self.unixsocket.clear();
            self.replicaof.clear();
            self.save.0.clear();
        }
    }

    /// Whether some port takes clients with TLS.
    #[doc(hidden)]
    pub fn has_tls_port(&self) -> bool {
        self.tls.port != 0 || self.proxy.tls_port != 0
    }
}
