//! What a proxy needs of the other parameters, and what a sidecar leaves out.

use super::store::Config;

impl Config {
    /// The parameter that keeps the proxy from starting, and the reason.
    #[doc(hidden)]
    pub fn proxy_conflict(&self) -> Option<(&'static str, &'static str)> {
        let proxy = &self.proxy;
        let port = if proxy.port == 0 { "proxy-tls-port" } else { "proxy-port" };
        Some(match (proxy.is_enabled(), proxy.is_sidecar(), self.group.is_enabled()) {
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

    /// A sidecar has no data, no files and no data port. So it can share a configuration file with a server.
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
