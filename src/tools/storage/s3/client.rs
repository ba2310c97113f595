//! Signs and sends requests, and repeats those that may succeed later.
//!
//! A signed URL is a secret, and the text of an error reply can repeat it. So only status and code of a reply are shown.

use std::fmt;
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use rusty_s3::{Bucket, Credentials, Method, S3Action};
use ureq::Agent;
use ureq::http::{Request, Response};
use ureq::tls::{RootCerts, TlsConfig};

use super::settings::{Options, authorities};
use crate::storage::terminal::{note, shown};

/// What one request transfers, unless a file would need too many parts.
pub const PART_BYTES: u64 = 8 << 20;
const ATTEMPTS: u32 = 8;
/// It doubles with each attempt.
const FIRST_PAUSE: Duration = Duration::from_millis(250);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const SILENCE_MAX: Duration = Duration::from_secs(60);
/// The longest time of one request, and so of its signature.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(900);

pub type Reply = Response<Vec<u8>>;
pub type Headers<'a> = &'a [(&'static str, String)];

pub enum Failure {
    /// No complete reply has come.
    Network(String),
    /// An HTTP status, and the code in the reply.
    Refused(u16, String),
    /// What no further attempt can mend.
    Other(String),
}

impl Failure {
    pub fn has_status(&self, wanted: u16) -> bool {
        matches!(self, Failure::Refused(status, _) if *status == wanted)
    }

    fn is_transient(&self) -> bool {
        match self {
            Failure::Network(_) | Failure::Refused(200 | 408 | 409 | 429 | 500 | 502..=504, _) => true,
            Failure::Refused(_, code) => ["RequestTimeout", "BadDigest", "IncompleteBody"].contains(&&**code),
            Failure::Other(_) => false,
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Network(why) | Failure::Other(why) => formatter.write_str(why),
            Failure::Refused(status, code) => {
                let answer = format!("{status} {code}");
                write!(formatter, "the storage answers {}{}", answer.trim_end(), remedy(*status, code))
            }
        }
    }
}

fn remedy(status: u16, code: &str) -> &'static str {
    match (status, code) {
        (_, "NoSuchBucket") => ". Create the bucket first",
        (300..=399, _) | (_, "AuthorizationQueryParametersError") => ". Check AWS_REGION and the endpoint",
        (401 | 403, _) | (_, "ExpiredToken") => {
            ". Check the credentials, their rights, and this machine's clock"
        }
        (412, _) => ". Another program has written there",
        _ => "",
    }
}

pub struct Client {
    pub bucket: Bucket,
    pub credentials: Credentials,
    agent: Agent,
}

impl Client {
    pub fn new(bucket: &str, options: &Options) -> Result<Client, String> {
        let (bucket, credentials) = (options.bucket(bucket)?, options.credentials()?);
        let trusted = if bucket.base_url().scheme() == "https" { authorities()? } else { Vec::new() };
        Ok(Client { bucket, credentials, agent: agent(RootCerts::new_with_certs(&trusted)) })
    }

    pub fn send<'a>(
        &self,
        mut action: impl S3Action<'a>,
        headers: Headers<'_>,
        body: &[u8],
    ) -> Result<Reply, Failure> {
        for attempt in 0..ATTEMPTS - 1 {
            match self.send_once(&mut action, headers, body) {
                Err(why) if why.is_transient() => note(&format!("S3: {why}. Trying again.")),
                ended => return ended,
            }
            std::thread::sleep(FIRST_PAUSE * (1 << attempt));
        }
        self.send_once(&mut action, headers, body)
    }

    pub fn send_once<'a, A: S3Action<'a>>(
        &self,
        action: &mut A,
        headers: Headers<'_>,
        body: &[u8],
    ) -> Result<Reply, Failure> {
        let mut request = Request::builder().method(A::METHOD.to_str());
        for (name, value) in headers {
            action.headers_mut().insert(*name, value.clone());
            request = request.header(*name, value);
        }
        let request = request.uri(action.sign(REQUEST_TIMEOUT).as_str());
        let body = matches!(A::METHOD, Method::Put | Method::Post).then_some(body);
        judged(self.exchange(request, body).map_err(|e| self.unreached(e))?, body.is_some())
    }

    fn exchange(
        &self,
        request: ureq::http::request::Builder,
        body: Option<&[u8]>,
    ) -> Result<Reply, ureq::Error> {
        let mut reply = match body {
            Some(body) => self.agent.run(request.body(body)?)?,
            None => self.agent.run(request.body(())?)?,
        };
        let content = reply.body_mut().with_config().limit(PART_BYTES + 1).read_to_vec()?;
        Ok(reply.map(|_| content))
    }

    /// Errors of other kinds than these may quote the request.
    fn unreached(&self, error: ureq::Error) -> Failure {
        use ureq::Error::{ConnectionFailed, HostNotFound, Io, Rustls, Timeout};
        let about = |why: String| format!("{}: {}", self.bucket.base_url().authority(), shown(why));
        let of_tls = |why| Failure::Other(about(why) + ". AWS_CA_BUNDLE names the trusted authorities");
        match error {
            Rustls(e) => of_tls(e.to_string()),
            Io(e) if e.kind() == ErrorKind::InvalidData => of_tls(e.to_string()),
            Io(e) => Failure::Network(about(e.to_string())),
            Timeout(_) | HostNotFound | ConnectionFailed => Failure::Network(about(error.to_string())),
            _ => Failure::Network(about("there is no valid reply".into())),
        }
    }
}

fn agent(trusted: RootCerts) -> Agent {
    #[allow(deprecated, reason = "ring has no post-quantum key exchange, which the manual says")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    Agent::config_builder()
        .tls_config(
            TlsConfig::builder().root_certs(trusted).unversioned_rustls_crypto_provider(provider).build(),
        )
        .http_status_as_error(false)
        .max_redirects(0)
        .timeout_connect(Some(CONNECT_TIMEOUT))
        .timeout_per_read(Some(SILENCE_MAX))
        .timeout_per_write(Some(SILENCE_MAX))
        .timeout_global(Some(REQUEST_TIMEOUT))
        .build()
        .new_agent()
}

/// A write can fail after its status 200 was sent.
fn judged(reply: Reply, is_write: bool) -> Result<Reply, Failure> {
    if reply.status().is_success() && !(is_write && text(&reply).contains("<Error")) {
        return Ok(reply);
    }
    let code = text(&reply).split_once("<Code>").and_then(|(_, rest)| rest.split('<').next());
    let code = code.filter(|it| it.len() < 64 && it.chars().all(|letter| letter.is_ascii_alphanumeric()));
    Err(Failure::Refused(reply.status().as_u16(), code.unwrap_or_default().into()))
}

pub fn text(reply: &Reply) -> &str {
    str::from_utf8(reply.body()).unwrap_or_default()
}

pub fn header<'a>(reply: &'a Reply, name: &str) -> Option<&'a str> {
    reply.headers().get(name)?.to_str().ok()
}

pub fn not_s3() -> Failure {
    Failure::Other("the reply is not that of S3. Check the endpoint".into())
}
