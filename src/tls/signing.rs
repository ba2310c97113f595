//! Makes the key that signs for a certificate.

use std::sync::Arc;

use rustls::crypto::ring::sign::any_supported_type;
use rustls::pki_types::PrivateKeyDer;
use rustls::sign::SigningKey;
use x509_cert::der::oid::ObjectIdentifier;
use x509_cert::der::oid::db::rfc5912::{ID_EC_PUBLIC_KEY, SECP_256_R_1, SECP_384_R_1};

use super::certificate::Certificate;
use super::der::{OCTET_STRING, SEQUENCE, children, content, encode};

/// Why a key cannot be used.
pub(super) enum Unusable {
    Unsupported,
    OfOtherCertificate,
    /// The certificate has only one coordinate of the public key, and ring needs both.
    CompressedPoint,
}

pub(super) fn key_for(leaf: &Certificate, key: &PrivateKeyDer<'_>) -> Result<Arc<dyn SigningKey>, Unusable> {
    let plain = any_supported_type(key).ok();
    if let Some(signing) =
        plain.as_ref().filter(|it| it.public_key().is_none_or(|own| own == leaf.public_key))
    {
        return Ok(signing.clone());
    }
    let public = &leaf.fields.subject_public_key_info();
    let point = public.subject_public_key.raw_bytes();
    if let Some(signing) = with_public_part(key, point).and_then(|whole| any_supported_type(&whole).ok()) {
        return Ok(signing);
    }
    let curve = public.algorithm.parameters.as_ref().and_then(|it| it.decode_as::<ObjectIdentifier>().ok());
    let has_known_curve =
        public.algorithm.oid == ID_EC_PUBLIC_KEY && matches!(curve, Some(SECP_256_R_1 | SECP_384_R_1));
    Err(match point {
        [2 | 3, ..] if has_known_curve => Unusable::CompressedPoint,
        _ if plain.is_some() || has_known_curve && secret_number(key).is_some() => {
            Unusable::OfOtherCertificate
        }
        _ => Unusable::Unsupported,
    })
}

/// The key in the one form of SEC 1 that ring reads: with the uncompressed public point, and without
/// parameters. Java leaves the point out. ring checks that it belongs to the secret number, on P-256 or
/// P-384.
fn with_public_part(key: &PrivateKeyDer<'_>, point: &[u8]) -> Option<PrivateKeyDer<'static>> {
    let number = secret_number(key)?;
    let digits = &number[number.iter().position(|byte| *byte != 0)?..];
    let padding = vec![0; (point.len() / 2).checked_sub(digits.len())?];
    let secret = encode(OCTET_STRING, &[&padding, digits].concat()).ok()?;
    let public = encode(0xa1, &encode(0x03, &[&[0], point].concat()).ok()?).ok()?;
    let version = vec![2, 1, 1];
    Some(PrivateKeyDer::Sec1(encode(SEQUENCE, &[version, secret, public].concat()).ok()?.into()))
}

/// The secret of an EC key (RFC 5915).
fn secret_number<'a>(key: &'a PrivateKeyDer<'_>) -> Option<&'a [u8]> {
    let sec1 = match key {
        PrivateKeyDer::Sec1(_) => key.secret_der(),
        PrivateKeyDer::Pkcs8(_) => content(children(key.secret_der()).ok()?.get(2)?).ok()?,
        _ => return None,
    };
    let secret = *children(sec1).ok()?.get(1)?;
    content(secret).ok().filter(|_| secret.starts_with(&[OCTET_STRING]))
}
