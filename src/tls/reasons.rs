//! Why a handshake has failed, in an operator's words. rustls and webpki show the names of their types.

use rustls::{CertificateError, Error, InvalidMessage, PeerIncompatible};

/// The cause of an error of TLS, with the remedy where there is a usual one.
pub fn explain(error: &Error) -> String {
    let text = match error {
        Error::InvalidCertificate(why) => {
            return format!("its certificate is refused: {}", of_certificate(why));
        }
        Error::NoCertificatesPresented => "it has sent no certificate. Give it one, or see tls-auth-clients",
        Error::InvalidMessage(InvalidMessage::InvalidContentType) => "it does not use TLS",
        Error::PeerIncompatible(PeerIncompatible::NoCipherSuitesInCommon) => {
            "no cipher suite in common. See tls-ciphers and tls-ciphersuites; CBC and DHE are not supported"
        }
        Error::PeerIncompatible(PeerIncompatible::NoKxGroupsInCommon) => {
            "no group for the key exchange in common. See tls-groups"
        }
        other => return in_words(&other.to_string()),
    };
    text.to_owned()
}

pub(super) fn of_certificate(why: &CertificateError) -> String {
    let text = match why {
        CertificateError::BadEncoding => "it cannot be decoded. 'openssl x509 -text' shows what it holds",
        CertificateError::Expired => "it has expired",
        CertificateError::NotValidYet => "it is not valid yet",
        CertificateError::UnknownIssuer => {
            "no valid chain leads to an authority that tls-ca-cert-file or tls-ca-cert-dir trusts for this use. \
             Try 'openssl verify -purpose sslclient' (or sslserver); signatures with SHA-1, SHA-224, P-521, or \
             ECDSA and SHA-512 are not supported"
        }
        CertificateError::InvalidPurpose => "its key usage or its trust settings do not allow this use",
        CertificateError::UnhandledCriticalExtension => {
            "it has an unknown critical extension, or is a proxy certificate"
        }
        CertificateError::Other(other) => return in_words(&other.to_string()),
        other => return in_words(&other.to_string()),
    };
    text.to_owned()
}

/// Turns each name like `BadRecordMac` into words, and leaves out the fields of a structure.
fn in_words(text: &str) -> String {
    let text = text.split(['{', '(']).next().unwrap_or(text).trim_end();
    let words = text.split(' ').map(|word| match word.chars().any(|letter| letter.is_ascii_lowercase()) {
        true => split_at_capitals(word),
        false => word.to_owned(),
    });
    words.collect::<Vec<_>>().join(" ")
}

fn split_at_capitals(name: &str) -> String {
    let (mut words, mut follows_capital) = (String::new(), true);
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && !follows_capital {
            words.push(' ');
        }
        follows_capital = letter.is_ascii_uppercase();
        words.push(letter.to_ascii_lowercase());
    }
    words
}
