//! One request and one response of HTTP/1.1, within limits.

use std::io::{self, Read, Write};

use serde_json::{Value as Json, json};

/// Proxies that log users in send cookies of many kilobytes.
const HEAD_BYTES_MAX: usize = 64 * 1024;
const HEADERS_MAX: usize = 100;

/// Each response has these. A page loads nothing from elsewhere, and cannot turn a string into markup.
const COMMON_HEADERS: &str = "\
Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src 'self'; \
base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'\r\n\
X-Content-Type-Options: nosniff\r\n\
Cache-Control: no-store\r\n\
Referrer-Policy: no-referrer\r\n\
Cross-Origin-Resource-Policy: same-origin\r\n\
Cross-Origin-Opener-Policy: same-origin\r\n\
Connection: close\r\n";

/// A request whose body has not been read.
pub struct Request {
    pub method: String,
    /// Without the query.
    pub path: String,
    /// The names are in lower case.
    headers: Vec<(String, String)>,
    /// The part of the body that has arrived with the head.
    body_start: Vec<u8>,
}

impl Request {
    /// `None` if nothing has arrived: browsers open connections in advance, and probes only connect.
    pub fn read(input: &mut impl Read) -> Result<Option<Request>, Response> {
        let (mut head, mut length) = (vec![0; HEAD_BYTES_MAX], 0);
        while length < HEAD_BYTES_MAX {
            match input.read(&mut head[length..]) {
                Ok(count @ 1..) => length += count,
                _ if length == 0 => return Ok(None),
                _ => return Err(incomplete()),
            }
            if let Some(request) = Request::parse(&head[..length])? {
                return Ok(Some(request));
            }
        }
        Err(head_too_large())
    }

    fn parse(bytes: &[u8]) -> Result<Option<Request>, Response> {
        let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
        let mut parsed = httparse::Request::new(&mut headers);
        match parsed.parse(bytes) {
            Ok(httparse::Status::Complete(length)) => Ok(Some(Request::of(&parsed, &bytes[length..]))),
            Ok(httparse::Status::Partial) => Ok(None),
            Err(httparse::Error::TooManyHeaders) => Err(head_too_large()),
            Err(_) => Err(Response::refusal(400, "This is not a request of HTTP/1.1.")),
        }
    }

    fn of(parsed: &httparse::Request, body_start: &[u8]) -> Request {
        let pair = |it: &httparse::Header| (it.name.to_lowercase(), String::from_utf8_lossy(it.value).into());
        Request {
            method: parsed.method.unwrap_or_default().into(),
            path: parsed.path.and_then(|it| it.split('?').next()).unwrap_or_default().into(),
            headers: parsed.headers.iter().map(pair).collect(),
            body_start: body_start.into(),
        }
    }

    /// A header that is given twice counts as missing, since a proxy may have used the other one.
    pub fn header(&self, name: &str) -> Option<&str> {
        let mut values = self.values(name);
        values.next().filter(|_| values.next().is_none())
    }

    pub fn values(&self, name: &str) -> impl Iterator<Item = &str> {
        self.headers.iter().filter(move |it| it.0 == name).map(|it| it.1.as_str())
    }

    /// Memory grows with what arrives, not with the length that the request claims.
    pub fn read_body(&self, input: &mut impl Read, bytes_max: u64) -> Result<Vec<u8>, Response> {
        let (length, mut body) = (self.body_length()?, Vec::new());
        if length > bytes_max {
            return Err(Response::refusal(413, format!("This request may have at most {bytes_max} bytes.")));
        }
        match self.body_start.as_slice().chain(input).take(length).read_to_end(&mut body) {
            Ok(count) if count as u64 == length => Ok(body),
            _ => Err(incomplete()),
        }
    }

    fn body_length(&self) -> Result<u64, Response> {
        let is_number = |text: &&str| !text.is_empty() && text.bytes().all(|it| it.is_ascii_digit());
        match (self.header("content-length").filter(is_number), self.values("transfer-encoding").next()) {
            (Some(digits), None) => Ok(digits.parse().unwrap_or(u64::MAX)),
            _ => Err(Response::refusal(411, "A call needs one Content-Length, and no Transfer-Encoding.")),
        }
    }
}

fn incomplete() -> Response {
    Response::refusal(408, "The request has not arrived whole in time.")
}

fn head_too_large() -> Response {
    Response::refusal(
        431,
        format!("A request may have {HEADERS_MAX} headers, with {HEAD_BYTES_MAX} bytes in all."),
    )
}

pub struct Response {
    pub status: u16,
    /// The headers that differ between responses, without the last line end.
    headers: String,
    body: Vec<u8>,
}

impl Response {
    pub fn text(content_type: &str, text: impl Into<Vec<u8>>) -> Response {
        Response {
            status: 200,
            headers: format!("Content-Type: {content_type}; charset=utf-8"),
            body: text.into(),
        }
    }

    pub fn json(value: &Json) -> Response {
        Response::text("application/json", value.to_string())
    }

    pub fn refusal(status: u16, why: impl Into<String>) -> Response {
        Response { status, ..Response::json(&json!({ "error": why.into() })) }
    }

    /// `url` must not come from the request.
    pub fn redirect(url: &str) -> Response {
        Response { status: 307, headers: format!("Location: {url}"), body: Vec::new() }
    }

    pub fn with_header(self, name: &str, value: &str) -> Response {
        Response { headers: format!("{}\r\n{name}: {value}", self.headers), ..self }
    }

    /// The response to HEAD has no body, but states the length that it would have.
    pub fn write(&self, output: &mut impl Write, is_for_head: bool) -> io::Result<()> {
        let (Response { status, headers, body }, length) = (self, self.body.len());
        let head =
            format!("HTTP/1.1 {status} \r\n{headers}\r\nContent-Length: {length}\r\n{COMMON_HEADERS}\r\n");
        output
            .write_all(head.as_bytes())
            .and_then(|()| output.write_all(if is_for_head { &[] } else { body }))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const BODY_BYTES_MAX: u64 = 16;

    fn body_of(mut input: impl Read) -> Result<Vec<u8>, u16> {
        let request = Request::read(&mut input).map_err(|it| it.status)?.ok_or(0_u16)?;
        request.read_body(&mut input, BODY_BYTES_MAX).map_err(|it| it.status)
    }

    #[test]
    fn each_limit_admits_its_value_and_refuses_the_next() {
        let status = |headers: &str, length: u64| {
            let head = format!("POST / HTTP/1.1\r\n{headers}Content-Length: {length}\r\n\r\n");
            body_of(head.as_bytes().chain(io::repeat(b'x'))).err()
        };
        let fixed = "POST / HTTP/1.1\r\na: \r\nContent-Length: 0\r\n\r\n".len();
        let padded = |bytes: usize| format!("a: {}\r\n", "x".repeat(bytes - fixed));
        assert_eq!([65536, 65537].map(|bytes| status(&padded(bytes), 0)), [None, Some(431)]);
        assert_eq!([99, 100].map(|count| status(&"a: b\r\n".repeat(count), 0)), [None, Some(431)]);
        assert_eq!([16, 17].map(|length| status("", length)), [None, Some(413)]);
        assert_eq!(status("Content-Length: 1\r\n", 1), Some(411));
        assert_eq!(status("Transfer-Encoding: chunked\r\n", 1), Some(411));
    }

    proptest! {
        #[test]
        fn a_damaged_request_has_one_outcome_however_it_arrives(
            changes in prop::collection::vec((0..50_usize, any::<u8>()), 0..3),
            split in 1..50_usize,
        ) {
            let mut bytes = b"POST /api HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}".to_vec();
            changes.into_iter().for_each(|(at, byte)| bytes[at] = byte);
            prop_assert_eq!(body_of(bytes[..split].chain(&bytes[split..])), body_of(&bytes[..]));
        }
    }
}
