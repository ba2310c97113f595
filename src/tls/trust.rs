//! Decides whether the certificate of a client or server is trusted.
//!
//! As in Redis, the host name of another server is not compared: nodes find each other by IP address.

use std::sync::Arc;
use std::time::Duration;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{CertificateDer, ServerName, TrustAnchor, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, OtherError, SignatureScheme,
};
use webpki::{EndEntityCert, KeyUsage, VerifiedPath};
use x509_cert::der::oid::ObjectIdentifier;
use x509_cert::der::oid::db::rfc5280::{ID_KP_CLIENT_AUTH, ID_KP_SERVER_AUTH};

use super::certificate::Certificate;
use super::chain::{Check, INTERMEDIATES_MAX};
use super::server_name::as_sent;
use seawall_config::ClientCertificates;

type Der<'a> = CertificateDer<'a>;
type Signed = Result<HandshakeSignatureValid, Error>;

/// The certificates of `tls-ca-cert-file` and `tls-ca-cert-dir`, for one purpose: to judge clients, or
/// servers.
#[derive(Debug)]
pub(super) struct Trust {
    purpose: ObjectIdentifier,
    /// Those that their trust settings reject. No chain may have their keys, whatever copy a peer sends.
    rejected: Vec<Certificate>,
    /// Those whose issuer is not among the others, and those that their trust settings name for this purpose.
    trusted: Vec<Certificate>,
    /// Those of them that may issue others, each with its place in `trusted`.
    anchors: Vec<(usize, TrustAnchor<'static>)>,
    /// The other authorities. The limits of their issuers apply to them.
    intermediates: Vec<Der<'static>>,
    algorithms: WebPkiSupportedAlgorithms,
    of_clients: ClientCertificates,
}

impl Trust {
    /// Judges the certificates of those that connect to this node.
    pub fn of_clients(
        all: &[Certificate],
        algorithms: WebPkiSupportedAlgorithms,
        needed: ClientCertificates,
    ) -> Trust {
        Trust { of_clients: needed, ..Trust::new(all, algorithms, ID_KP_CLIENT_AUTH) }
    }

    /// Judges the certificates of the servers to which this node connects.
    pub fn of_servers(all: &[Certificate], algorithms: WebPkiSupportedAlgorithms) -> Trust {
        Trust::new(all, algorithms, ID_KP_SERVER_AUTH)
    }

    fn new(all: &[Certificate], algorithms: WebPkiSupportedAlgorithms, purpose: ObjectIdentifier) -> Trust {
        let rejected = all.iter().filter(|one| one.is_rejected(purpose)).cloned().collect();
        let (trusted, anchors, intermediates) = Default::default();
        let of_clients = ClientCertificates::Yes;
        let mut trust = Trust { purpose, rejected, trusted, anchors, intermediates, algorithms, of_clients };
        for one in all {
            let has_issuer = || all.iter().any(|other| other.stands_above(one, algorithms.all, purpose));
            match one.uses.verdict(purpose) {
                _ if trust.rejects(one) => {}
                None if has_issuer() => {
                    trust.intermediates.extend(one.is_authority(0).then(|| one.bytes.clone()))
                }
                _ => trust.add(one),
            }
        }
        trust
    }

    fn add(&mut self, certificate: &Certificate) {
        if certificate.is_root(0) && !certificate.has_unknown_limit() {
            let anchor = webpki::anchor_from_trusted_cert(&certificate.bytes);
            self.anchors.extend(anchor.map(|anchor| (self.trusted.len(), anchor.to_owned())));
        }
        self.trusted.push(certificate.clone());
    }

    fn rejects(&self, one: &Certificate) -> bool {
        self.rejected
            .iter()
            .any(|it| it.public_key == one.public_key && it.fields.subject() == one.fields.subject())
    }

    fn verify(&self, leaf: &Der<'_>, chain: &[Der<'_>], now: UnixTime) -> Result<(), CertificateError> {
        let (leaf, purpose) = (Certificate::parse(leaf)?, self.purpose);
        let (algorithms, now) = (self.algorithms.all, Duration::from_secs(now.as_secs()));
        let check = Check { trusted: &self.trusted, algorithms, purpose, now };
        leaf.check_key_usage(purpose)?;
        check.check(&leaf)?;
        let chain = [self.authorities(chain), self.intermediates.clone()].concat();
        match self.ask_webpki(&leaf, &chain, &check) {
            Err(error) if is_stricter_than_openssl(&error) => check.verify(&leaf, &chain),
            other => other.map_err(reason),
        }
    }

    /// The certificates that may issue others. webpki does not look at what their keys are for.
    fn authorities<'a>(&self, chain: &[Der<'a>]) -> Vec<Der<'a>> {
        let may_issue = |one: Certificate| one.is_authority(0) && !self.rejects(&one);
        let all = chain.iter().filter(|bytes| Certificate::parse(bytes).is_ok_and(may_issue));
        all.take(INTERMEDIATES_MAX).cloned().collect()
    }

    fn ask_webpki(
        &self,
        leaf: &Certificate,
        chain: &[Der<'_>],
        check: &Check<'_>,
    ) -> Result<(), webpki::Error> {
        let &Check { algorithms, purpose, now, .. } = check;
        let usage =
            if purpose == ID_KP_CLIENT_AUTH { KeyUsage::client_auth() } else { KeyUsage::server_auth() };
        let anchors: Vec<_> = self.anchors.iter().map(|(_, anchor)| anchor.clone()).collect();
        let check_path =
            |path: &VerifiedPath<'_>| self.check_path(leaf, path, check).ok_or(webpki::Error::UnknownIssuer);
        let (end, now) = (EndEntityCert::try_from(&leaf.bytes)?, UnixTime::since_unix_epoch(now));
        end.verify_for_usage(algorithms, &anchors, chain, now, usage, None, Some(&check_path)).map(drop)
    }

    /// Checks what webpki does not: the limits of the root, and the constraints on names in subjects.
    fn check_path(&self, leaf: &Certificate, path: &VerifiedPath<'_>, check: &Check<'_>) -> Option<()> {
        let mut below = vec![leaf.clone()];
        for intermediate in path.intermediate_certificates() {
            let issuer = Certificate::parse(&intermediate.der()).ok()?;
            check.check_issuer(&issuer, &below).ok()?;
            below.push(issuer);
        }
        let fits =
            |root: &Certificate| root.is_root(below.len() - 1) && check.check_issuer(root, &below).is_ok();
        let mut roots = self.anchors.iter().filter(|(_, anchor)| anchor == path.anchor());
        roots.any(|(place, _)| fits(&self.trusted[*place])).then_some(())
    }

    /// rustls's own check of a signature does not read certificates of version 1.
    fn verify_tls12(&self, message: &[u8], leaf: &Der<'_>, signed: &DigitallySignedStruct) -> Signed {
        let leaf = Certificate::parse(leaf)?;
        let of_scheme = self.algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signed.scheme);
        match of_scheme
            .flat_map(|(_, all)| *all)
            .any(|one| leaf.has_signed(message, signed.signature(), *one))
        {
            true => Ok(HandshakeSignatureValid::assertion()),
            false => Err(CertificateError::BadSignature.into()),
        }
    }

    fn verify_tls13(&self, message: &[u8], leaf: &Der<'_>, signed: &DigitallySignedStruct) -> Signed {
        verify_tls13_signature_with_raw_key(
            message,
            &Certificate::parse(leaf)?.public_key,
            signed,
            &self.algorithms,
        )
    }
}

/// Whether OpenSSL may accept a chain that webpki refuses with this error.
fn is_stricter_than_openssl(error: &webpki::Error) -> bool {
    use webpki::Error::*;
    matches!(
        error,
        UnsupportedCertVersion
            | CaUsedAsEndEntity
            | UnknownIssuer
            | UnsupportedCriticalExtension
            | BadDer
            | BadDerTime
            | MaximumPathDepthExceeded
            | NameConstraintViolation
            | UnsupportedNameType
            | RequiredEkuNotFoundContext(_)
    )
}

/// The reason decides which alert the other end gets.
fn reason(error: webpki::Error) -> CertificateError {
    match error {
        webpki::Error::CertExpired { .. } => CertificateError::Expired,
        webpki::Error::CertNotValidYet { .. } => CertificateError::NotValidYet,
        webpki::Error::UnsupportedSignatureAlgorithmContext(_)
        | webpki::Error::UnsupportedSignatureAlgorithmForPublicKeyContext(_) => {
            CertificateError::UnknownIssuer
        }
        other => CertificateError::Other(OtherError(Arc::new(other))),
    }
}

impl ClientCertVerifier for Trust {
    fn offer_client_auth(&self) -> bool {
        self.of_clients != ClientCertificates::No
    }

    fn client_auth_mandatory(&self) -> bool {
        self.of_clients == ClientCertificates::Yes
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        leaf: &Der<'_>,
        chain: &[Der<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.verify(leaf, chain, now)?;
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &Der<'_>,
        signed: &DigitallySignedStruct,
    ) -> Signed {
        self.verify_tls12(&as_sent(message), leaf, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &Der<'_>,
        signed: &DigitallySignedStruct,
    ) -> Signed {
        self.verify_tls13(message, leaf, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

impl ServerCertVerifier for Trust {
    fn verify_server_cert(
        &self,
        leaf: &Der<'_>,
        chain: &[Der<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.verify(leaf, chain, now)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &Der<'_>,
        signed: &DigitallySignedStruct,
    ) -> Signed {
        self.verify_tls12(message, leaf, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &Der<'_>,
        signed: &DigitallySignedStruct,
    ) -> Signed {
        self.verify_tls13(message, leaf, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
