//! What one certificate says.

use std::time::Duration;

use rustls::CertificateError;
use rustls::pki_types::{CertificateDer, SignatureVerificationAlgorithm, SubjectPublicKeyInfoDer};
use x509_cert::certificate::{Profile, TbsCertificateInner, Version};
use x509_cert::der::asn1::BitStringRef;
use x509_cert::der::oid::db::{rfc4519, rfc5280};
use x509_cert::der::oid::{AssociatedOid, ObjectIdentifier};
use x509_cert::der::{Decode, Encode, EncodeValue, Tag};
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{
    BasicConstraints, CertificatePolicies, ExtendedKeyUsage, KeyUsage, SubjectAltName,
};
use x509_cert::serial_number::SerialNumber;

use super::der::{self, INTEGER, TRUE};
use super::lenient;
use super::uses::{self, Uses};
use seawall_config::CertificateUser;

/// The extension `nsCertType`. Its first bit is for clients, its second for servers.
const NETSCAPE_TYPE: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.16.840.1.113730.1.1");

const OCSP_NO_CHECK: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.3.6.1.5.5.7.48.1.5");
/// `proxyCertInfo` (RFC 3820). Redis refuses a certificate with it, critical or not.
const PROXY: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.3.6.1.5.5.7.1.14");

/// The extensions that may be critical. Like Redis, Seawall asks for no policy and for no revocation, so the
/// limits on these do not apply.
const KNOWN: [ObjectIdentifier; 12] = [
    OCSP_NO_CHECK,
    rfc5280::ID_CE_CRL_DISTRIBUTION_POINTS,
    BasicConstraints::OID,
    KeyUsage::OID,
    ExtendedKeyUsage::OID,
    SubjectAltName::OID,
    NETSCAPE_TYPE,
    rfc5280::ID_CE_NAME_CONSTRAINTS,
    CertificatePolicies::OID,
    rfc5280::ID_CE_POLICY_CONSTRAINTS,
    rfc5280::ID_CE_POLICY_MAPPINGS,
    rfc5280::ID_CE_INHIBIT_ANY_POLICY,
];

pub(super) type Algorithms = &'static [&'static dyn SignatureVerificationAlgorithm];

/// OpenSSL accepts serial numbers of more than 20 bytes.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct AnySerial;

impl Profile for AnySerial {
    fn check_serial_number(_: &SerialNumber<Self>) -> x509_cert::der::Result<()> {
        Ok(())
    }
}

/// An X.509 certificate of any version.
#[derive(Clone, Debug)]
pub struct Certificate {
    pub(super) bytes: CertificateDer<'static>,
    pub(super) fields: TbsCertificateInner<AnySerial>,
    /// What the CA file says about it.
    pub(super) uses: Uses,
    /// The fields in the bytes that the issuer has signed.
    pub(super) signed: Vec<u8>,
    signature: Vec<u8>,
    pub(super) public_key: SubjectPublicKeyInfoDer<'static>,
}

impl Certificate {
    /// Reads a certificate in DER.
    pub fn parse(bytes: &[u8]) -> Result<Certificate, CertificateError> {
        Self::decode(bytes).map_err(|_| CertificateError::BadEncoding)
    }

    fn decode(bytes: &[u8]) -> x509_cert::der::Result<Certificate> {
        let [signed, _, signature] = der::children(bytes)?[..] else {
            return Err(Tag::Sequence.value_error().into());
        };
        let fields = TbsCertificateInner::<AnySerial>::from_der(&lenient::readable(signed)?)?;
        Ok(Certificate {
            bytes: bytes.to_vec().into(),
            uses: Uses::default(),
            signed: signed.to_vec(),
            signature: BitStringRef::from_der(signature)?.raw_bytes().to_vec(),
            public_key: fields.subject_public_key_info().to_der()?.into(),
            fields,
        })
    }

    /// The serial number, as `openssl x509 -serial` shows it.
    pub fn serial_number(&self) -> String {
        match self.fields.serial_number().as_bytes() {
            [0, digits @ ..] if !digits.is_empty() => hex::encode_upper(digits),
            digits => hex::encode_upper(digits),
        }
    }

    /// The Unix time at which it expires.
    pub fn expiry(&self) -> Duration {
        self.fields.validity().not_after.to_unix_duration()
    }

    /// The texts in one of its fields.
    pub fn names(&self, field: CertificateUser) -> Vec<Vec<u8>> {
        match field {
            CertificateUser::Off => Vec::new(),
            CertificateUser::CommonName => self.common_name().into_iter().collect(),
            CertificateUser::Uri => self.uris().collect(),
        }
    }

    fn common_name(&self) -> Option<Vec<u8>> {
        let mut parts = self.fields.subject().iter();
        parts.find(|part| part.oid == rfc4519::COMMON_NAME).map(|part| part.value.value().to_vec())
    }

    fn uris(&self) -> impl Iterator<Item = Vec<u8>> {
        self.fields.filter_extensions::<SubjectAltName>().flatten().flat_map(|(_, names)| names.0).filter_map(
            |name| match name {
                GeneralName::UniformResourceIdentifier(uri) => Some(uri.as_bytes().to_vec()),
                _ => None,
            },
        )
    }

    /// Checks that it is valid at this Unix time.
    pub fn check_time(&self, now: Duration) -> Result<(), CertificateError> {
        match self.fields.validity() {
            times if now < times.not_before.to_unix_duration() => Err(CertificateError::NotValidYet),
            times if now > times.not_after.to_unix_duration() => Err(CertificateError::Expired),
            _ => Ok(()),
        }
    }

    /// Checks that no extension forbids this use, or sets a limit that is not looked at here.
    pub(super) fn check_extensions(&self, purpose: ObjectIdentifier) -> Result<(), CertificateError> {
        if self.has_unknown_limit() {
            return Err(CertificateError::UnhandledCriticalExtension);
        }
        if self.serves(purpose) { Ok(()) } else { Err(CertificateError::InvalidPurpose) }
    }

    /// The encoded values of the extensions with this OID.
    fn extensions(&self, id: ObjectIdentifier) -> impl Iterator<Item = &[u8]> {
        let all = self.fields.extensions().into_iter().flatten();
        all.filter(move |one| one.extn_id == id).map(|one| one.extn_value.as_bytes())
    }

    fn has_extension(&self, id: ObjectIdentifier) -> bool {
        self.extensions(id).next().is_some()
    }

    pub(super) fn has_unknown_limit(&self) -> bool {
        self.fields
            .extensions()
            .into_iter()
            .flatten()
            .any(|one| one.critical && !KNOWN.contains(&one.extn_id))
            || self.has_extension(PROXY)
    }

    /// Whether another certificate of the CA file counts only through this one. If its signature is of a kind
    /// that cannot be checked, it counts by itself, unless that would lose a limit on names or uses.
    pub(super) fn stands_above(
        &self,
        other: &Certificate,
        algorithms: Algorithms,
        purpose: ObjectIdentifier,
    ) -> bool {
        if other.fields.issuer() != self.fields.subject() || other.public_key == self.public_key {
            return false;
        }
        let has_limits = [rfc5280::ID_CE_NAME_CONSTRAINTS, ExtendedKeyUsage::OID]
            .into_iter()
            .any(|id| self.has_extension(id))
            || self.is_rejected(purpose);
        self.has_issued(other, algorithms) || !other.is_self_issued() && (has_limits || !self.is_root(1))
    }

    /// Checks the limits on a client's or server's own key that webpki ignores. The script that comes with
    /// Redis uses Netscape's to make certificates only for clients or only for servers.
    pub(super) fn check_key_usage(&self, purpose: ObjectIdentifier) -> Result<(), CertificateError> {
        let is_client = purpose == rfc5280::ID_KP_CLIENT_AUTH;
        let has_kind = |bits: BitStringRef<'_>| bits.bits().nth(usize::from(!is_client)) == Some(true);
        let mut kinds =
            self.fields.extensions().into_iter().flatten().filter(|one| one.extn_id == NETSCAPE_TYPE);
        let fits = kinds.all(|kind| BitStringRef::from_der(kind.extn_value.as_bytes()).is_ok_and(has_kind))
            && self.all(|key: KeyUsage| {
                key.digital_signature() || key.key_agreement() || !is_client && key.key_encipherment()
            });
        if fits { Ok(()) } else { Err(CertificateError::InvalidPurpose) }
    }

    /// Whether an extension is missing, or is readable and passes the test.
    pub(super) fn all<'a, T: Decode<'a> + AssociatedOid>(&'a self, test: impl Fn(T) -> bool) -> bool {
        self.fields.filter_extensions::<T>().all(|found| found.is_ok_and(|(_, extension)| test(extension)))
    }

    /// Whether it may issue certificates, with this number of other authorities below it.
    pub(super) fn is_authority(&self, below: usize) -> bool {
        self.authorities_below_max().is_some_and(|most| below <= most)
            && self.all(|usage: KeyUsage| usage.key_cert_sign())
    }

    /// `None` if it is no authority. `BasicConstraints` does not read a path length above 255.
    fn authorities_below_max(&self) -> Option<usize> {
        let [limits] = self.extensions(BasicConstraints::OID).collect::<Vec<_>>()[..] else { return None };
        match der::children(limits).ok()?[..] {
            [TRUE] => Some(usize::MAX),
            [TRUE, length @ [INTEGER, ..]] => u64::from_der(length).ok()?.try_into().ok(),
            _ => None,
        }
    }

    /// Whether it may issue certificates if the operator trusts it. Old roots do not say that they are
    /// authorities.
    pub(super) fn is_root(&self, below: usize) -> bool {
        let signs =
            matches!(self.fields.get_extension::<KeyUsage>(), Ok(Some((_, usage))) if usage.key_cert_sign());
        let is_old =
            self.fields.version() == Version::V1 || signs && !self.has_extension(BasicConstraints::OID);
        self.is_authority(below) || is_old && self.is_self_issued()
    }

    pub(super) fn is_self_issued(&self) -> bool {
        self.fields.subject() == self.fields.issuer()
    }

    pub(super) fn is_rejected(&self, purpose: ObjectIdentifier) -> bool {
        self.uses.verdict(purpose) == Some(false)
    }

    /// As in OpenSSL, trust settings override the extended key usage.
    fn serves(&self, purpose: ObjectIdentifier) -> bool {
        let has_it =
            |list| uses::identifiers(list).is_ok_and(|all| all.iter().any(|id| id == purpose.as_bytes()));
        self.uses.verdict(purpose).unwrap_or_else(|| self.extensions(ExtendedKeyUsage::OID).all(has_it))
    }

    pub(super) fn has_issued(&self, other: &Certificate, algorithms: Algorithms) -> bool {
        let mut named = Vec::new();
        let is_named = other.fields.issuer() == self.fields.subject()
            && other.fields.signature().encode_value(&mut named).is_ok();
        let mut fitting =
            algorithms.iter().filter(|algorithm| algorithm.signature_alg_id().as_ref() == named);
        is_named && fitting.any(|algorithm| self.has_signed(&other.signed, &other.signature, *algorithm))
    }

    pub(super) fn has_signed(
        &self,
        message: &[u8],
        signature: &[u8],
        algorithm: &dyn SignatureVerificationAlgorithm,
    ) -> bool {
        let key = webpki::RawPublicKeyEntity::try_from(&self.public_key);
        key.and_then(|key| key.verify_signature(algorithm, message, signature)).is_ok()
    }
}
