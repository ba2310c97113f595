//! HTTP responses.

use bytes::Bytes;
use chrono::DateTime;
use seawall_runtime::UnixTime;

pub(super) const ALLOW: &str = "Allow: GET, HEAD, OPTIONS\r\n";

/// The page runs only its own script, and only in a window of its own.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src 'self'; \
    base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

#[derive(Debug)]
pub(super) struct Response {
    status: u16,
    content_type: &'static str,
    /// Further headers, each with its line end.
    headers: &'static str,
    body: Bytes,
}

impl Response {
    pub fn ok(content_type: &'static str, body: impl Into<Bytes>) -> Response {
        Response { status: 200, content_type, headers: "", body: body.into() }
    }

    /// One line of text, whatever the text has.
    pub fn line(status: u16, text: &str) -> Response {
        let body = text.trim_end().replace(char::is_control, " ") + "\n";
        Response { status, ..Response::ok("text/plain", body) }
    }

    pub fn with(self, headers: &'static str) -> Response {
        Response { headers, ..self }
    }

    pub fn encode(&self, has_body: bool, now: UnixTime) -> Vec<u8> {
        let Response { status, content_type, headers, body } = self;
        let date =
            DateTime::from_timestamp(now.seconds(), 0).unwrap_or_default().format("%a, %d %b %Y %T GMT");
        let head = format!(
            "HTTP/1.1 {status} {}\r\nContent-Type: {content_type}; charset=utf-8\r\nContent-Length: {}\r\n{headers}\
             Date: {date}\r\nCache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\nReferrer-Policy: no-referrer\r\n\
             Content-Security-Policy: {POLICY}\r\nConnection: close\r\n\r\n",
            reason(*status),
            body.len()
        );
        [head.as_bytes(), if has_body { body } else { &[] }].concat()
    }
}

fn reason(status: u16) -> &'static str {
    match status {
        200 => "OK",
        400 => "Bad Request",
        401 => "Unauthorized",
        403 => "Forbidden",
        404 => "Not Found",
        405 => "Method Not Allowed",
        431 => "Request Header Fields Too Large",
        _ => "Service Unavailable",
    }
}
