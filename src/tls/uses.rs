//! OpenSSL's trust settings, which follow the certificate in a TRUSTED CERTIFICATE
//! (`openssl x509 -addreject`).

use x509_cert::der::Result;
use x509_cert::der::oid::ObjectIdentifier;

use super::der::{SEQUENCE, children, content};

/// `anyExtendedKeyUsage`.
const ANY_USE: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.5.29.37.0");
const REJECTED: u8 = 0xa0;

/// The uses for which the operator trusts or rejects a certificate, as the bytes of their OIDs.
#[derive(Clone, Debug, Default)]
pub(super) struct Uses {
    trusted: Option<Vec<Vec<u8>>>,
    rejected: Vec<Vec<u8>>,
}

impl Uses {
    pub fn parse(settings: &[u8]) -> Result<Uses> {
        let mut uses = Uses::default();
        for field in children(settings)? {
            match field {
                [SEQUENCE, ..] => uses.trusted = Some(identifiers(field)?),
                [REJECTED, ..] => uses.rejected = identifiers(field)?,
                _ => {}
            }
        }
        Ok(uses)
    }

    /// Whether it is trusted for this purpose, if the settings say so. Trust for other uses only is a
    /// rejection.
    pub fn verdict(&self, purpose: ObjectIdentifier) -> Option<bool> {
        let is_in =
            |all: &Vec<Vec<u8>>| all.iter().any(|id| id == purpose.as_bytes() || id == ANY_USE.as_bytes());
        if is_in(&self.rejected) { Some(false) } else { self.trusted.as_ref().map(is_in) }
    }
}

/// The OIDs in a list, as bytes, since `ObjectIdentifier` cannot represent all.
pub(super) fn identifiers(list: &[u8]) -> Result<Vec<Vec<u8>>> {
    children(list)?.into_iter().map(|id| Ok(content(id)?.to_vec())).collect()
}
