//! Sends requests to one host, reads its replies, and explains failures.
//!
//! A request's token and signature are secrets, and an error reply can repeat them. So only status and code of a reply are shown.

use std::fmt;
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use ureq::http::{Method, Request, Response, request::Builder};
use ureq::tls::{Certificate, PemItem, RootCerts, TlsConfig, parse_pem};
use ureq::{Agent, Proxy, ProxyProtocol};
use url::{Position, Url};

use super::settings::{Settings, is_word, read_text};
use super::{policy, proxy};
use crate::storage::terminal::shown;
use crate::tls::system_authorities;

/// What one request transfers, unless a file would need too many parts.
pub const PART_BYTES: u64 = 8 << 20;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const SILENCE_MAX: Duration = Duration::from_secs(60);
/// The longest time of one request. Amazon accepts a signature for as long.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(900);
const TRANSIENT_CODES: [&str; 6] = [
    "RequestTimeout",
    "BadDigest",
    "XAmzContentSHA256Mismatch",
    "IncompleteBody",
    "Throttling",
    "IDPCommunicationError",
];

pub type Reply = Response<Vec<u8>>;
pub type Outcome = Result<Reply, Failure>;

pub enum Failure {
    /// No complete reply has come.
    Network(String),
    /// `proxy` names a proxy that may have made the reply itself. `advice` replaces what status and code suggest.
    Refused { status: u16, code: String, proxy: Option<String>, advice: Option<String> },
    /// What no further attempt can mend.
    Other(String),
}

impl Failure {
    pub fn has_status(&self, wanted: u16) -> bool {
        matches!(self, Failure::Refused { status, .. } if *status == wanted)
    }

    pub fn is_transient(&self) -> bool {
        match self {
            Failure::Refused { status: 200 | 408 | 409 | 429 | 500 | 502..=504, .. } => true,
            Failure::Refused { code, .. } => TRANSIENT_CODES.contains(&&**code),
            _ => matches!(self, Failure::Network(_)),
        }
    }

    /// Gives advice to a denial that has named no demand.
    pub fn or_advice(mut self, text: impl FnOnce() -> String) -> Failure {
        if let Failure::Refused { status: 403, code, advice: advice @ None, .. } = &mut self
            && code == "AccessDenied"
        {
            *advice = Some(text());
        }
        self
    }

    /// Keeps the status of a service for credentials from being taken for that of the storage.
    pub fn of(self, service: &str) -> Failure {
        let why = match &self {
            Failure::Refused { status, code, proxy: None, .. } => format!("it answers {status} {code}"),
            _ => self.to_string(),
        };
        let why = format!("{service} gives no credentials: {}", why.trim_end());
        if self.is_transient() { Failure::Network(why) } else { Failure::Other(why) }
    }
}

impl From<String> for Failure {
    fn from(sentence: String) -> Failure {
        Failure::Other(sentence.trim_end_matches('.').into())
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Network(why) | Failure::Other(why) => formatter.write_str(why),
            Failure::Refused { status, proxy: Some(proxy), .. } => {
                write!(formatter, "{proxy} answers {status}, or passes that on. Check it, and NO_PROXY")
            }
            Failure::Refused { status, code, advice, .. } => {
                write!(formatter, "the storage answers {}", format!("{status} {code}").trim_end())?;
                advice.as_deref().or(remedy(*status, code)).map_or(Ok(()), |it| write!(formatter, ". {it}"))
            }
        }
    }
}

fn remedy(status: u16, code: &str) -> Option<&'static str> {
    Some(match (status, code) {
        (_, "NoSuchBucket") => "Create the bucket first",
        (_, "SecondLevelDomainForbidden") => "Use --s3-addressing-style virtual",
        (_, "InvalidStorageClass") => "It has no such --storage-class",
        (_, "InvalidObjectState") => {
            "The object's storage class is an archive. Let the storage restore it first"
        }
        _ if code.starts_with("KMS.") => {
            "Check that the KMS key exists in the bucket's region, and is enabled"
        }
        (300..=399, _) | (_, "AuthorizationHeaderMalformed") => "Check AWS_REGION and the endpoint",
        (401 | 403, _) | (_, "ExpiredToken") => {
            "Check the credentials, their rights, and this machine's clock"
        }
        (412, _) => "Another program has written there",
        _ => return None,
    })
}

pub struct Http {
    pub url: Url,
    agent: Agent,
}

impl Http {
    pub fn new(url: &Url, settings: &Settings) -> Result<Http, String> {
        Http::with_proxy(url, proxy::choose(url, settings)?, settings)
    }

    pub fn with_proxy(url: &Url, proxy: Option<Proxy>, settings: &Settings) -> Result<Http, String> {
        let has_tls = url.scheme() == "https" || proxy.iter().any(|it| it.protocol() == ProxyProtocol::Https);
        let trusted = if has_tls { authorities(settings)? } else { Vec::new() };
        Ok(Http { url: url.clone(), agent: agent(RootCerts::new_with_certs(&trusted), proxy) })
    }

    /// Returns a reply of any status.
    pub fn send(&self, method: &Method, url: &Url, headers: &[(&str, &str)], body: &[u8]) -> Outcome {
        let request = Request::builder().method(method).uri(url.as_str());
        let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        let body = matches!(*method, Method::PUT | Method::POST).then_some(body);
        self.exchange(request, body).map_err(|e| self.unreached(e))
    }

    fn exchange(&self, request: Builder, body: Option<&[u8]>) -> Result<Reply, ureq::Error> {
        let mut reply = match body {
            Some(body) => self.agent.run(request.body(body)?)?,
            None => self.agent.run(request.body(())?)?,
        };
        let content = reply.body_mut().with_config().limit(PART_BYTES + 1).read_to_vec()?;
        Ok(reply.map(|_| content))
    }

    /// Turns a refusal into a failure. A write can fail after its status 200 was sent.
    pub fn check(&self, method: &Method, reply: Reply) -> Outcome {
        if reply.status().is_success() && (method == Method::GET || !text(&reply).contains("<Error")) {
            return Ok(reply);
        }
        let code = error_field(&reply, "Code").unwrap_or_default().to_owned();
        let proxy = self.proxy_name().filter(|_| code.is_empty() && self.url.scheme() == "http");
        let advice =
            policy::demand_in(&code, error_text(&reply, "Message").unwrap_or_default()).map(String::from);
        Err(Failure::Refused { status: reply.status().as_u16(), code, proxy, advice })
    }

    fn proxy_name(&self) -> Option<String> {
        self.agent.config().proxy().map(|it| format!("the proxy {}:{}", it.host(), it.port()))
    }

    /// Errors of other kinds than these may quote the request.
    fn unreached(&self, error: ureq::Error) -> Failure {
        use ureq::Error::{ConnectProxyFailed, ConnectionFailed, HostNotFound, Io, Rustls, Timeout};
        let host = &self.url[Position::BeforeHost..Position::AfterPort];
        let route = self.proxy_name().map_or(host.into(), |proxy| format!("{host} through {proxy}"));
        let about = |why: String| format!("{route}: {}", shown(why));
        let of_tls = |why| Failure::Other(about(why) + ". AWS_CA_BUNDLE names the trusted authorities");
        match error {
            Rustls(e) => of_tls(e.to_string()),
            Io(e) if e.kind() == ErrorKind::InvalidData => of_tls(e.to_string()),
            Io(e) => Failure::Network(about(e.to_string())),
            ConnectProxyFailed(why) if why.contains("403") || why.contains("407") => {
                Failure::Other(about(why))
            }
            ConnectProxyFailed(why) => Failure::Network(about(why)),
            ureq::Error::Http(_) => Failure::Other(about("a token or the URL has invalid characters".into())),
            Timeout(_) | HostNotFound | ConnectionFailed => Failure::Network(about(error.to_string())),
            _ => Failure::Network(about("there is no valid reply".into())),
        }
    }
}

fn agent(trusted: RootCerts, proxy: Option<Proxy>) -> Agent {
    #[allow(deprecated, reason = "ring has no post-quantum key exchange, which the manual says")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    Agent::config_builder()
        .tls_config(
            TlsConfig::builder().root_certs(trusted).unversioned_rustls_crypto_provider(provider).build(),
        )
        .proxy(proxy)
        .http_status_as_error(false)
        .max_redirects(0)
        .timeout_connect(Some(CONNECT_TIMEOUT))
        .timeout_per_read(Some(SILENCE_MAX))
        .timeout_per_write(Some(SILENCE_MAX))
        .timeout_global(Some(REQUEST_TIMEOUT))
        .build()
        .new_agent()
}

fn authorities(settings: &Settings) -> Result<Vec<Certificate<'static>>, String> {
    let path = settings.variable("AWS_CA_BUNDLE").map(Into::into).or_else(|| system_authorities().ok());
    let path = path.ok_or("This system has no trusted authorities. Name a file of them in AWS_CA_BUNDLE.")?;
    let certificate = |item| if let PemItem::Certificate(one) = item { Some(one) } else { None };
    let text = read_text(&path)?;
    let all = Vec::from_iter(parse_pem(text.as_bytes()).map_while(Result::ok).filter_map(certificate));
    if all.is_empty() { Err(format!("{} has no certificate in PEM form.", shown(&path))) } else { Ok(all) }
}

/// A field of an error, if it is safe to show.
pub fn error_field<'a>(reply: &'a Reply, name: &str) -> Option<&'a str> {
    error_text(reply, name).filter(|it| it.len() < 64 && is_word(it, "-."))
}

/// An error that quotes the request may not be valid XML.
fn error_text<'a>(reply: &'a Reply, name: &str) -> Option<&'a str> {
    text(reply).split_once(&format!("<{name}>"))?.1.split('<').next()
}

/// The texts of all elements of this name. Namespaces do not count, since stores differ in them.
pub fn xml_fields(reply: &Reply, name: &str) -> Vec<String> {
    let document = roxmltree::Document::parse(text(reply).trim_start());
    let elements = document.iter().flat_map(|it| it.descendants()).filter(|it| it.tag_name().name() == name);
    elements.map(|it| it.text().unwrap_or_default().into()).collect()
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
