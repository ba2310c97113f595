//! What the node tells the engine about its certificates.

use std::time::Duration;

/// The certificates that new connections use.
#[derive(Debug, Default)]
pub struct TlsFigures {
    /// That of `tls-cert-file`.
    pub server: Option<CertificateFigures>,
    /// That of `tls-client-cert-file`.
    pub client: Option<CertificateFigures>,
    /// The trusted one that expires first.
    pub authority: Option<CertificateFigures>,
}

/// What INFO says about one certificate.
#[derive(Debug)]
pub struct CertificateFigures {
    /// In hexadecimal digits.
    pub serial_number: String,
    /// The time since 1970.
    pub expiry: Duration,
}
