//! Signs a request in its header `Authorization`, by version 4 of Amazon's signatures. Pure.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};
use hmac::{Hmac, KeyInit, Mac};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use sha2::{Digest, Sha256};
use ureq::http::Method;
use url::{Position, Url};

const ALGORITHM: &str = "AWS4-HMAC-SHA256";
/// A store encodes the request again to check it, so exactly these characters must be encoded.
const ENCODED_IN_QUERY: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
const ENCODED_IN_PATH: &AsciiSet = &ENCODED_IN_QUERY.remove(b'/');

/// Headers with names in lower case, or the parameters of a query. A signature needs them sorted.
pub type Pairs = BTreeMap<&'static str, String>;

#[derive(Clone, PartialEq)]
pub struct Credentials {
    key: String,
    secret: String,
    /// Empty unless the keys are temporary.
    token: String,
}

impl Credentials {
    pub fn new(key: impl Into<String>, secret: impl Into<String>, token: impl Into<String>) -> Credentials {
        Credentials { key: key.into(), secret: secret.into(), token: token.into() }
    }
}

/// The URL of an object in the form in which it is signed. The path of `bucket` ends with a slash.
pub fn object_url(bucket: &Url, key: &str, query: &Pairs) -> Url {
    let mut url = bucket.clone();
    url.set_path(&format!("{}{}", bucket.path(), utf8_percent_encode(key, ENCODED_IN_PATH)));
    let pairs =
        query.iter().map(|(name, value)| format!("{name}={}", utf8_percent_encode(value, ENCODED_IN_QUERY)));
    let query = Vec::from_iter(pairs).join("&");
    url.set_query((!query.is_empty()).then_some(&query));
    url
}

pub struct Signer<'a> {
    pub credentials: &'a Credentials,
    pub region: &'a str,
    pub now: DateTime<Utc>,
}

impl Signer<'_> {
    /// Returns the headers with the signature and all that it covers. `url` is one of [`object_url`].
    pub fn sign(&self, method: &Method, url: &Url, mut headers: Pairs, body: &[u8]) -> Pairs {
        let (time, body_hash) =
            (self.now.format("%Y%m%dT%H%M%SZ").to_string(), hex::encode(Sha256::digest(body)));
        headers.insert("host", url[Position::BeforeHost..Position::AfterPort].into());
        headers.insert("x-amz-content-sha256", body_hash.clone());
        headers.insert("x-amz-date", time.clone());
        if !self.credentials.token.is_empty() {
            headers.insert("x-amz-security-token", self.credentials.token.clone());
        }
        let names = Vec::from_iter(headers.keys().copied()).join(";");
        let lines = String::from_iter(headers.iter().map(|(name, value)| format!("{name}:{value}\n")));
        let (path, query) = (url.path(), url.query().unwrap_or_default());
        let request = format!("{method}\n{path}\n{query}\n{lines}\n{names}\n{body_hash}");
        let scope = format!("{}/{}/s3/aws4_request", self.now.format("%Y%m%d"), self.region);
        let text = format!("{ALGORITHM}\n{time}\n{scope}\n{}", hex::encode(Sha256::digest(request)));
        let (key, signature) = (&self.credentials.key, self.signature(&scope, &text));
        let value =
            format!("{ALGORITHM} Credential={key}/{scope}, SignedHeaders={names}, Signature={signature}");
        headers.insert("authorization", value);
        headers
    }

    /// Each part of the scope narrows the secret to a new key, and the last key signs the text.
    fn signature(&self, scope: &str, text: &str) -> String {
        let secret = format!("AWS4{}", self.credentials.secret).into_bytes();
        hex::encode(scope.split('/').chain([text]).fold(secret, |key, part| hmac(&key, part)))
    }
}

fn hmac(key: &[u8], text: &str) -> Vec<u8> {
    // HMAC takes a key of any length.
    let mac = Hmac::<Sha256>::new_from_slice(key);
    mac.map(|it| it.chain_update(text).finalize().into_bytes().to_vec()).unwrap_or_default()
}
