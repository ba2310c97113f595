//! Checks the chain of a certificate that OpenSSL accepts and webpki does not look at.
//!
//! Most instructions for Redis make such certificates: `openssl x509 -req` one of version 1, and
//! `openssl req -x509` one that is also an authority. The rules here are narrower than RFC 5280: only the
//! first valid issuer of each certificate is tried.

use std::sync::Arc;
use std::time::Duration;

use rustls::pki_types::CertificateDer;
use rustls::{CertificateError, OtherError};
use x509_cert::der::oid::ObjectIdentifier;

use super::certificate::{Algorithms, Certificate};
use super::names;

pub(super) const INTERMEDIATES_MAX: usize = 10;

/// What a chain is checked against.
pub(super) struct Check<'a> {
    pub trusted: &'a [Certificate],
    pub algorithms: Algorithms,
    pub purpose: ObjectIdentifier,
    pub now: Duration,
}

impl Check<'_> {
    pub fn verify(&self, leaf: &Certificate, others: &[CertificateDer<'_>]) -> Result<(), CertificateError> {
        self.check(leaf)?;
        if self.trusted.iter().any(|known| known.signed == leaf.signed) {
            return Ok(());
        }
        let mut unused: Vec<_> = others.iter().flat_map(|bytes| Certificate::parse(bytes)).collect();
        let (mut path, mut why) = (vec![leaf.clone()], CertificateError::UnknownIssuer);
        while path.len() <= INTERMEDIATES_MAX + 1 {
            let below = path.len() - 1;
            let mut fits = |issuer: &Certificate| {
                issuer.has_issued(&path[below], self.algorithms)
                    && self.check_issuer(issuer, &path).map_err(|reason| why = reason).is_ok()
            };
            if self.trusted.iter().any(|root| root.is_root(below) && fits(root)) {
                return Ok(());
            }
            let Some(at) = unused.iter().position(|one| one.is_authority(below) && fits(one)) else { break };
            path.push(unused.remove(at));
        }
        Err(why)
    }

    /// Checks an authority, and its limits on the names of the certificates below it.
    pub fn check_issuer(&self, issuer: &Certificate, below: &[Certificate]) -> Result<(), CertificateError> {
        self.check(issuer)?;
        let violation =
            || CertificateError::Other(OtherError(Arc::new(webpki::Error::NameConstraintViolation)));
        names::allows(issuer, below).then_some(()).ok_or_else(violation)
    }

    pub fn check(&self, certificate: &Certificate) -> Result<(), CertificateError> {
        certificate.check_time(self.now)?;
        certificate.check_extensions(self.purpose)
    }
}

/// The authorities above a certificate, its issuer first. OpenSSL sends these if the certificate's file has
/// no others.
pub(super) fn issuers(
    leaf: &Certificate,
    authorities: &[Certificate],
    algorithms: Algorithms,
    now: Duration,
) -> Vec<CertificateDer<'static>> {
    let (mut found, mut last) = (Vec::new(), leaf);
    while !last.has_issued(last, algorithms) && found.len() <= INTERMEDIATES_MAX {
        let is_new = |one: &Certificate| one.bytes != leaf.bytes && !found.contains(&one.bytes);
        let named =
            authorities.iter().filter(|one| one.fields.subject() == last.fields.issuer() && is_new(one));
        // The name alone decides if the signature is of a kind that only the peer can check.
        let rank = |one: &&Certificate| (one.has_issued(last, algorithms), one.check_time(now).is_ok());
        let Some(issuer) = named.rev().max_by_key(rank) else { break };
        found.push(issuer.bytes.clone());
        last = issuer;
    }
    found
}
