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
use crate::config::ClientCertificates;

type Der<'a> = CertificateDer<'a>;
type Signed = Result<HandshakeSignatureValid, Error>;

/// The certificates of `tls-ca-cert-file` and `tls-ca-cert-dir`.
#[derive(Debug)]
pub(super) struct Trust {
    /// Those whose issuer is not among the others.
    trusted: Vec<Certificate>,
    /// Those of them that may issue others, each with its place in `trusted`.
    anchors: Vec<(usize, TrustAnchor<'static>)>,
    /// The other authorities. The limits of their issuers apply to them.
    intermediates: Vec<Der<'static>>,
    algorithms: WebPkiSupportedAlgorithms,
    of_clients: ClientCertificates,
}

impl Trust {
    /// Leaves out certificates that cannot be read. Collections of a system have some.
    pub fn new(
        all: &[Der<'static>],
        algorithms: WebPkiSupportedAlgorithms,
        of_clients: ClientCertificates,
    ) -> Trust {
        let all: Vec<_> =
            all.iter().filter_map(|bytes| Some((bytes, Certificate::parse(bytes).ok()?))).collect();
        let mut trust =
            Trust { trusted: vec![], anchors: vec![], intermediates: vec![], algorithms, of_clients };
        for (bytes, one) in &all {
            match all.iter().any(|(_, other)| other.stands_above(one, algorithms.all)) {
                true => trust.intermediates.extend(one.is_authority(0).then(|| (*bytes).clone())),
                false => trust.add(bytes, one.clone()),
            }
        }
        trust
    }

    fn add(&mut self, bytes: &Der<'_>, certificate: Certificate) {
        if certificate.is_root(0) && !certificate.has_unknown_limit() {
            let anchor = webpki::anchor_from_trusted_cert(bytes);
            self.anchors.extend(anchor.map(|anchor| (self.trusted.len(), anchor.to_owned())));
        }
        self.trusted.push(certificate);
    }

    pub fn is_empty(&self) -> bool {
        self.trusted.is_empty()
    }

    fn verify(
        &self,
        leaf: &Der<'_>,
        chain: &[Der<'_>],
        purpose: ObjectIdentifier,
        now: UnixTime,
    ) -> Result<(), CertificateError> {
        use webpki::Error::{
            CaUsedAsEndEntity, UnknownIssuer, UnsupportedCertVersion, UnsupportedCriticalExtension,
        };
        Certificate::parse(leaf)?.check_key_usage(purpose)?;
        let chain = [authorities(chain), self.intermediates.clone()].concat();
        let (algorithms, now) = (self.algorithms.all, Duration::from_secs(now.as_secs()));
        let check = Check { trusted: &self.trusted, algorithms, purpose, now };
        match self.ask_webpki(leaf, &chain, &check) {
            Err(
                UnsupportedCertVersion | CaUsedAsEndEntity | UnknownIssuer | UnsupportedCriticalExtension,
            ) => check.verify(leaf, &chain),
            other => other.map_err(reason),
        }
    }

    /// Of a root, webpki knows only name, key and name constraints. Its other limits are checked here.
    fn ask_webpki(&self, leaf: &Der<'_>, chain: &[Der<'_>], check: &Check<'_>) -> Result<(), webpki::Error> {
        let &Check { algorithms, purpose, now, .. } = check;
        let usage =
            if purpose == ID_KP_CLIENT_AUTH { KeyUsage::client_auth() } else { KeyUsage::server_auth() };
        let anchors: Vec<_> = self.anchors.iter().map(|(_, anchor)| anchor.clone()).collect();
        let check_root = |path: &VerifiedPath<'_>| {
            let below = path.intermediate_certificates().count();
            let fits = |root: &Certificate| {
                root.is_root(below) && root.serves(purpose) && root.check_time(now).is_ok()
            };
            let is_good = self
                .anchors
                .iter()
                .any(|(place, anchor)| anchor == path.anchor() && fits(&self.trusted[*place]));
            is_good.then_some(()).ok_or(webpki::Error::UnknownIssuer)
        };
        let (leaf, now) = (EndEntityCert::try_from(leaf)?, UnixTime::since_unix_epoch(now));
        leaf.verify_for_usage(algorithms, &anchors, chain, now, usage, None, Some(&check_root)).map(drop)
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

/// The certificates that may issue others. webpki does not look at what their keys are for.
fn authorities<'a>(chain: &[Der<'a>]) -> Vec<Der<'a>> {
    chain
        .iter()
        .filter(|bytes| Certificate::parse(bytes).is_ok_and(|one| one.is_authority(0)))
        .take(INTERMEDIATES_MAX)
        .cloned()
        .collect()
}

/// The reason decides which alert the other end gets.
fn reason(error: webpki::Error) -> CertificateError {
    match error {
        webpki::Error::CertExpired { .. } => CertificateError::Expired,
        webpki::Error::CertNotValidYet { .. } => CertificateError::NotValidYet,
        webpki::Error::RequiredEkuNotFoundContext(_) => CertificateError::InvalidPurpose,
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
        self.verify(leaf, chain, ID_KP_CLIENT_AUTH, now)?;
        Ok(ClientCertVerified::assertion())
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

impl ServerCertVerifier for Trust {
    fn verify_server_cert(
        &self,
        leaf: &Der<'_>,
        chain: &[Der<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.verify(leaf, chain, ID_KP_SERVER_AUTH, now)?;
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
