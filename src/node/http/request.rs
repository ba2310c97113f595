//! What matters of an HTTP request.

use std::net::IpAddr;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use seawall_base::text::pattern::{Case, matches};

use super::response::{ALLOW, Response};

const HEADERS_MAX: usize = 100;

/// A GET, a HEAD or an OPTIONS.
#[derive(Debug)]
pub(super) struct Request {
    pub path: String,
    /// False for HEAD.
    pub wants_body: bool,
    pub is_options: bool,
    query: String,
    host: Option<String>,
    authorization: Option<String>,
}

impl Request {
    /// `Ok(None)` if more bytes are needed.
    pub fn parse(bytes: &[u8]) -> Result<Option<Request>, Response> {
        let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
        let mut parsed = httparse::Request::new(&mut headers);
        match parsed.parse(bytes) {
            Ok(status) if status.is_partial() => Ok(None),
            Ok(_) => Request::of(&parsed).map(Some),
            Err(httparse::Error::TooManyHeaders) => {
                Err(Response::line(431, &format!("A request may have {HEADERS_MAX} headers.")))
            }
            Err(e) => Err(Response::line(400, &format!("This is not HTTP: {e}."))),
        }
    }

    fn of(parsed: &httparse::Request<'_, '_>) -> Result<Request, Response> {
        if !matches!(parsed.method, Some("GET" | "HEAD" | "OPTIONS")) {
            return Err(Response::line(405, "Only GET, HEAD and OPTIONS exist.").with(ALLOW));
        }
        let header = |name: &str| {
            let found = parsed.headers.iter().find(|header| header.name.eq_ignore_ascii_case(name));
            found.map(|header| String::from_utf8_lossy(header.value).into_owned())
        };
        let (authority, target) = split_authority(parsed.path.unwrap_or_default());
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        Ok(Request {
            path: if path.is_empty() { "/" } else { path }.to_owned(),
            query: query.to_owned(),
            wants_body: parsed.method != Some("HEAD"),
            is_options: parsed.method == Some("OPTIONS"),
            host: authority.map(String::from).or_else(|| header("host")),
            authorization: header("authorization"),
        })
    }

    /// The parameter `max-lag`. One that is mistyped must not pass for none.
    pub fn lag_max(&self) -> Result<Option<Duration>, Response> {
        let seconds = self.query.strip_prefix("max-lag=").and_then(|text| text.parse().ok());
        match seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok()) {
            None if !self.query.is_empty() => {
                Err(Response::line(400, "The only parameter is max-lag=SECONDS."))
            }
            limit => Ok(limit),
        }
    }

    /// The user's name and password of Basic authentication. No name means the default user.
    pub fn credentials(&self) -> Option<(Vec<u8>, Vec<u8>)> {
        let (scheme, encoded) = self.authorization.as_ref()?.split_once(' ')?;
        let both = STANDARD.decode(encoded.trim()).ok().filter(|_| scheme.eq_ignore_ascii_case("basic"))?;
        let (name, password) = both.split_at(memchr::memchr(b':', &both)?);
        Some((if name.is_empty() { b"default".to_vec() } else { name.to_vec() }, password[1..].to_vec()))
    }

    /// Whether `Host` cannot be a stranger's name. A page of that stranger could let the name lead here, and read the
    /// answers as its own. Browsers always send the header.
    pub fn has_known_host(&self, patterns: &[String]) -> bool {
        let Some(host) = self.host.as_deref().map(without_port) else { return true };
        let is_listed = |pattern: &String| matches(pattern.as_bytes(), host.as_bytes(), Case::Ignored);
        host.parse::<IpAddr>().is_ok()
            || host.eq_ignore_ascii_case("localhost")
            || patterns.iter().any(is_listed)
    }
}

/// A target may be a whole URL. Its authority then counts instead of `Host`.
fn split_authority(target: &str) -> (Option<&str>, &str) {
    let is_http = |scheme: &str| ["http", "https"].iter().any(|it| it.eq_ignore_ascii_case(scheme));
    let Some((_, rest)) = target.split_once("://").filter(|it| is_http(it.0)) else { return (None, target) };
    let (authority, path) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
    (authority.rsplit('@').next(), path)
}

fn without_port(host: &str) -> &str {
    match host.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((address, _)) => address,
        None => host.split(':').next().unwrap_or(host).trim_end_matches('.'),
    }
}
