//! The typed fields of the parameters of HTTP and traces.

use super::values::Secret;

/// The parameters of the HTTP listener. Fields have the names of redis.conf without `http-`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct HttpSettings {
    /// The TCP port; 0 for none.
    pub port: u16,
    /// The addresses to listen on, written as for `bind`.
    pub bind: Vec<String>,
    /// Whether the port speaks HTTPS.
    pub tls: bool,
    /// Patterns of the names that `Host` may have while there is no password.
    pub hosts: Vec<String>,
}

/// The parameters of traces.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TraceSettings {
    /// `otlp-endpoint`; empty for none.
    pub endpoint: String,
    /// Requests that take this long get a span; -1 for none.
    pub slower_than_us: i64,
    /// Whether the spans of requests name keys.
    pub shows_keys: bool,
}

/// What OpenTelemetry's variables say. They are no parameters, so that no rewrite copies them into a file.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TraceEnvironment {
    /// The collector while `otlp-endpoint` is not given; empty for none.
    pub endpoint: String,
    /// Lines of an HTTP request, with their ends.
    pub headers: Secret,
    /// If the variables name a collector, only its host gets the headers.
    pub headers_host: Option<String>,
    /// Attributes of the resource. Of two with one name the later counts.
    pub resource: Vec<(String, String)>,
}

/// A collector of traces, as `otlp-endpoint` names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint<'a> {
    /// The host with its port, as it was given.
    pub authority: &'a str,
    /// A host name or IP address, without brackets.
    pub host: &'a str,
    /// The TCP port.
    pub port: u16,
    /// The path to which spans are posted.
    pub path: &'a str,
}

const OTLP_PORT: u16 = 4318;
const OTLP_PATH: &str = "/v1/traces";

impl<'a> Endpoint<'a> {
    /// Reads `http://HOST[:PORT][/PATH]`. The error is a message for the operator.
    pub fn parse(url: &'a str) -> Result<Endpoint<'a>, String> {
        if url.starts_with("https://") {
            return Err("https is not supported. Name a collector nearby, which forwards the spans".into());
        }
        let is_plain = url.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'@');
        let endpoint = url.strip_prefix("http://").filter(|_| is_plain).and_then(Endpoint::split);
        endpoint.ok_or_else(|| "it must have the form http://HOST:PORT, with or without a path".into())
    }

    fn split(text: &'a str) -> Option<Endpoint<'a>> {
        let (authority, path) = text.split_at(text.find('/').unwrap_or(text.len()));
        let (host, port) = match authority.rsplit_once(':').filter(|_| !authority.ends_with(']')) {
            Some((host, port)) => (host, port.parse().ok().filter(|port| *port != 0)?),
            None => (authority, OTLP_PORT),
        };
        let host = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
        let path = if path.len() > 1 { path } else { OTLP_PATH };
        (!host.is_empty()).then_some(Endpoint { authority, host, port, path })
    }
}

pub(super) fn otlp_endpoint(value: &[u8]) -> Result<(), String> {
    if value.is_empty() { Ok(()) } else { Endpoint::parse(&String::from_utf8_lossy(value)).map(drop) }
}
