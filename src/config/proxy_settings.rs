//! The typed fields of the parameters of the proxy.

/// The parameters of the proxy. Fields have the names of redis.conf without `proxy-`.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct ProxySettings {
    /// The port for clients without TLS; 0 for none.
    pub port: u16,
    /// The port for clients with TLS; 0 for none.
    pub tls_port: u16,
    /// The data ports of some members. Only a sidecar has any.
    pub to: Vec<String>,
    /// The name or ID of the group that a sidecar serves, or the ID of its cluster. Empty for any.
    pub group: String,
    /// How long a request waits for a primary.
    pub timeout_ms: u64,
}

impl ProxySettings {
    /// Whether this process runs a proxy.
    pub fn is_enabled(&self) -> bool {
        self.port != 0 || self.tls_port != 0
    }

    /// Whether it runs nothing else.
    pub fn is_sidecar(&self) -> bool {
        !self.to.is_empty()
    }
}
