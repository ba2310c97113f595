//! Rewrites the fields of a certificate that OpenSSL reads and `x509-cert` does not. Signatures are checked
//! on the original bytes.

use x509_cert::der::oid::ObjectIdentifier;
use x509_cert::der::{Decode, Result};

use super::der::{SEQUENCE, TRUE, children, encode};

const EXTENSIONS: u8 = 0xa3;
const YEAR_1970: &[u8] = b"\x17\x0d700101000000Z";

/// A date before 1970 becomes 1970. An extension whose OID cannot be represented is left out, unless it is
/// critical: such a certificate stays unreadable.
pub(super) fn readable(signed: &[u8]) -> Result<Vec<u8>> {
    let fields = children(signed)?;
    // The validity follows the version (which may be missing), the serial number, the algorithm and the
    // issuer.
    let validity = 3 + usize::from(fields.first().is_some_and(|field| field.starts_with(&[0xa0])));
    let rewritten = fields.iter().enumerate().map(|(at, field)| match field {
        _ if at == validity => since_1970(field),
        [EXTENSIONS, ..] => readable_extensions(field),
        _ => Ok(field.to_vec()),
    });
    encode(SEQUENCE, &rewritten.collect::<Result<Vec<_>>>()?.concat())
}

fn since_1970(validity: &[u8]) -> Result<Vec<u8>> {
    let times = children(validity)?.into_iter().map(|time| match time {
        // UTCTime has two digits for the years from 1950 to 2049. GeneralizedTime has four.
        [0x17, _, b'5' | b'6', ..] => YEAR_1970,
        [0x18, _, digits @ ..] if digits < b"1970".as_slice() => YEAR_1970,
        _ => time,
    });
    encode(SEQUENCE, &times.collect::<Vec<_>>().concat())
}

fn readable_extensions(field: &[u8]) -> Result<Vec<u8>> {
    let is_ignored = |extension: &[u8]| match children(extension).as_deref() {
        Ok([id, second, ..]) => <ObjectIdentifier>::from_der(id).is_err() && *second != TRUE,
        _ => false,
    };
    let mut all = children(super::der::content(field)?)?;
    all.retain(|extension| !is_ignored(extension));
    encode(EXTENSIONS, &encode(SEQUENCE, &all.concat())?)
}
