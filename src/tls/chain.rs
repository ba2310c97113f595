//! Checks the chain of a certificate that OpenSSL accepts and webpki does not look at.
//!
//! Most instructions for Redis make such certificates: `openssl x509 -req` one of version 1, and `openssl req -x509` one
//! that is also an authority. The rules here are narrower than RFC 5280: only the first valid issuer of each certificate is
//! tried, and the chain must not have name constraints.

use std::time::Duration;

use rustls::CertificateError;
use rustls::pki_types::CertificateDer;
use x509_cert::der::oid::ObjectIdentifier;

use super::certificate::{Algorithms, Certificate};

pub(super) const INTERMEDIATES_MAX: usize = 6;

/// What a chain is checked against.
pub(super) struct Check<'a> {
    pub trusted: &'a [Certificate],
    pub algorithms: Algorithms,
    pub purpose: ObjectIdentifier,
    pub now: Duration,
}

impl Check<'_> {
    pub fn verify(&self, leaf: &[u8], intermediates: &[CertificateDer<'_>]) -> Result<(), CertificateError> {
        let mut last = self.read(leaf)?;
        if self.trusted.iter().any(|known| known.signed == last.signed) {
            return Ok(());
        }
        for below in 0..=INTERMEDIATES_MAX {
            if self.has_trusted_issuer(&last, below) {
                return Ok(());
            }
            let mut valid = intermediates.iter().flat_map(|bytes| self.read(bytes));
            let issuer =
                valid.find(|issuer| issuer.is_authority(below) && issuer.has_issued(&last, self.algorithms));
            last = issuer.ok_or(CertificateError::UnknownIssuer)?;
        }
        Err(CertificateError::UnknownIssuer)
    }

    fn has_trusted_issuer(&self, certificate: &Certificate, below: usize) -> bool {
        let mut issuers = self.trusted.iter().filter(|known| known.has_issued(certificate, self.algorithms));
        issuers.any(|issuer| issuer.is_root(below) && self.check(issuer).is_ok())
    }

    fn read(&self, bytes: &[u8]) -> Result<Certificate, CertificateError> {
        let certificate = Certificate::parse(bytes)?;
        self.check(&certificate).map(|()| certificate)
    }

    fn check(&self, certificate: &Certificate) -> Result<(), CertificateError> {
        certificate.check_time(self.now)?;
        certificate.check_extensions(self.purpose)
    }
}
