//! What one certificate says.

use std::time::Duration;

use rustls::CertificateError;
use rustls::pki_types::{SignatureVerificationAlgorithm, SubjectPublicKeyInfoDer};
use x509_cert::certificate::{CertificateInner, Profile, TbsCertificateInner, Version};
use x509_cert::der::asn1::BitStringRef;
use x509_cert::der::oid::db::{rfc4519, rfc5280};
use x509_cert::der::oid::{AssociatedOid, ObjectIdentifier};
use x509_cert::der::{AnyRef, Decode, Encode, EncodeValue, Reader, SliceReader};
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{
    BasicConstraints, CertificatePolicies, ExtendedKeyUsage, KeyUsage, SubjectAltName,
};
use x509_cert::serial_number::SerialNumber;

use crate::config::CertificateUser;

/// The extension `nsCertType`. Its first bit is for clients, its second for servers.
const NETSCAPE_TYPE: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.16.840.1.113730.1.1");

/// The extensions that may be critical. Like Redis, Seawall asks for no policy, so the limits on policies do not apply.
const KNOWN: [ObjectIdentifier; 10] = [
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
#[derive(Clone, PartialEq, Eq, Debug)]
struct AnySerial;

impl Profile for AnySerial {
    fn check_serial_number(_: &SerialNumber<Self>) -> x509_cert::der::Result<()> {
        Ok(())
    }
}

/// An X.509 certificate of any version.
#[derive(Clone, Debug)]
pub struct Certificate {
    fields: TbsCertificateInner<AnySerial>,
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
        let CertificateInner::<AnySerial> { tbs_certificate: fields, signature, .. } =
            Decode::from_der(bytes)?;
        let signed = SliceReader::new(AnyRef::from_der(bytes)?.value())?.tlv_bytes()?.to_vec();
        let public_key = fields.subject_public_key_info.to_der()?.into();
        Ok(Certificate { fields, signed, signature: signature.raw_bytes().to_vec(), public_key })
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
        let mut parts = self.fields.subject.0.iter().flat_map(|part| part.0.iter());
        parts.find(|part| part.oid == rfc4519::COMMON_NAME).map(|part| part.value.value().to_vec())
    }

    fn uris(&self) -> impl Iterator<Item = Vec<u8>> {
        self.fields.filter::<SubjectAltName>().flatten().flat_map(|(_, names)| names.0).filter_map(|name| {
            match name {
                GeneralName::UniformResourceIdentifier(uri) => Some(uri.as_bytes().to_vec()),
                _ => None,
            }
        })
    }

    /// Checks that it is valid at this Unix time.
    pub fn check_time(&self, now: Duration) -> Result<(), CertificateError> {
        match self.fields.validity {
            times if now < times.not_before.to_unix_duration() => Err(CertificateError::NotValidYet),
            times if now > times.not_after.to_unix_duration() => Err(CertificateError::Expired),
            _ => Ok(()),
        }
    }

    /// Checks that no extension forbids this use, or sets a limit that is not looked at here.
    pub(super) fn check_extensions(&self, purpose: ObjectIdentifier) -> Result<(), CertificateError> {
        if self.has_unknown_limit() || self.has_extension(rfc5280::ID_CE_NAME_CONSTRAINTS) {
            return Err(CertificateError::UnhandledCriticalExtension);
        }
        if self.serves(purpose) { Ok(()) } else { Err(CertificateError::InvalidPurpose) }
    }

    fn has_extension(&self, id: ObjectIdentifier) -> bool {
        self.fields.extensions.iter().flatten().any(|one| one.extn_id == id)
    }

    pub(super) fn has_unknown_limit(&self) -> bool {
        self.fields.extensions.iter().flatten().any(|one| one.critical && !KNOWN.contains(&one.extn_id))
    }

    /// Whether another certificate of the CA file counts only through this one. If its signature is of a kind that cannot be
    /// checked, it counts by itself, unless that would lose a limit on names or uses.
    pub(super) fn stands_above(&self, other: &Certificate, algorithms: Algorithms) -> bool {
        if other.fields.issuer != self.fields.subject || other.public_key == self.public_key {
            return false;
        }
        let has_limits = [rfc5280::ID_CE_NAME_CONSTRAINTS, ExtendedKeyUsage::OID]
            .into_iter()
            .any(|id| self.has_extension(id));
        self.has_issued(other, algorithms) || !other.is_self_issued() && (has_limits || !self.is_root(1))
    }

    /// Checks the limits on a client's or server's own key that webpki ignores. The script that comes with Redis uses
    /// Netscape's to make certificates only for clients or only for servers.
    pub(super) fn check_key_usage(&self, purpose: ObjectIdentifier) -> Result<(), CertificateError> {
        let is_client = purpose == rfc5280::ID_KP_CLIENT_AUTH;
        let has_kind = |bits: BitStringRef<'_>| bits.bits().nth(usize::from(!is_client)) == Some(true);
        let mut kinds = self.fields.extensions.iter().flatten().filter(|one| one.extn_id == NETSCAPE_TYPE);
        let fits = kinds.all(|kind| BitStringRef::from_der(kind.extn_value.as_bytes()).is_ok_and(has_kind))
            && self.all(|key: KeyUsage| {
                key.digital_signature() || key.key_agreement() || !is_client && key.key_encipherment()
            });
        if fits { Ok(()) } else { Err(CertificateError::InvalidPurpose) }
    }

    /// Whether an extension is missing, or is readable and passes the test.
    fn all<'a, T: Decode<'a> + AssociatedOid>(&'a self, test: impl Fn(T) -> bool) -> bool {
        self.fields.filter::<T>().all(|found| found.is_ok_and(|(_, extension)| test(extension)))
    }

    /// Whether it may issue certificates, with this number of other authorities below it.
    pub(super) fn is_authority(&self, below: usize) -> bool {
        let Ok(Some((_, limits))) = self.fields.get::<BasicConstraints>() else { return false };
        let has_room = limits.path_len_constraint.is_none_or(|most| below <= most.into());
        limits.ca && has_room && self.all(|usage: KeyUsage| usage.key_cert_sign())
    }

    /// Whether it may issue certificates if the operator trusts it. Old roots do not say that they are authorities.
    pub(super) fn is_root(&self, below: usize) -> bool {
        let signs = matches!(self.fields.get::<KeyUsage>(), Ok(Some((_, usage))) if usage.key_cert_sign());
        let is_old = self.fields.version == Version::V1 || signs && self.all(|_: BasicConstraints| false);
        self.is_authority(below) || is_old && self.is_self_issued()
    }

    fn is_self_issued(&self) -> bool {
        self.fields.subject == self.fields.issuer
    }

    pub(super) fn serves(&self, purpose: ObjectIdentifier) -> bool {
        self.all(|usage: ExtendedKeyUsage| usage.0.contains(&purpose))
    }

    pub(super) fn has_issued(&self, other: &Certificate, algorithms: Algorithms) -> bool {
        let mut named = Vec::new();
        let is_named = other.fields.issuer == self.fields.subject
            && other.fields.signature.encode_value(&mut named).is_ok();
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
