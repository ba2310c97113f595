//! The typed fields of the parameters of TLS.

use super::values::{CertificateUser, ClientCertificates, Secret};

/// The parameters of TLS. Fields have the names of redis.conf without `tls-`. `tls-cluster` is one of
/// Cluster's.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TlsSettings {
    /// The port for clients with TLS; 0 for none.
    pub port: u16,
    /// A replica reaches its primary with TLS, and a sentinel all servers and sentinels.
    pub replication: bool,
    /// What this node shows to its clients.
    pub server: KeyFiles,
    /// What it shows to other servers, if that differs.
    pub client: KeyFiles,
    /// A file with the trusted authorities.
    pub ca_cert_file: String,
    /// A directory with such files.
    pub ca_cert_dir: String,
    /// Whether clients need a certificate.
    pub auth_clients: ClientCertificates,
    /// The field of a client's certificate that names its user.
    pub auth_clients_user: CertificateUser,
    /// The versions of TLS; empty for all.
    pub protocols: String,
    /// The cipher suites of TLS 1.2, in OpenSSL's notation; empty for all.
    pub ciphers: String,
    /// The cipher suites of TLS 1.3; empty for all.
    pub ciphersuites: String,
    /// The groups for the key exchange, in OpenSSL's notation; empty for all.
    pub groups: String,
    /// The order of the cipher suites here decides, not the client's.
    pub prefer_server_ciphers: bool,
    /// Clients may resume sessions.
    pub session_caching: bool,
    /// The number of sessions that are kept; 0 for no limit.
    pub session_cache_size: usize,
    /// How long a session can be resumed.
    pub session_cache_timeout_seconds: u32,
    /// How often the files are read again; 0 for never.
    pub auto_reload_interval_seconds: u32,
}

/// A certificate with its key.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct KeyFiles {
    /// The file with the certificate, followed by those of intermediate authorities.
    pub cert_file: String,
    /// The file with the private key.
    pub key_file: String,
    /// The password of the key, if it is encrypted.
    pub key_file_pass: Secret,
}
