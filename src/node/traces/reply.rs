//! Reads a collector's reply, and says what becomes of the spans.

use std::io;
use std::time::Duration;

use chrono::DateTime;
use httparse::Status;
use seawall_runtime::Runtime;

use super::otlp;
use crate::peer::Connection;

/// The limit on the head, and on the body.
const BYTES_MAX: usize = 16 << 10;
const NOT_HTTP: &str = "it does not answer with HTTP/1.1. The port for gRPC, usually 4317, does not work";

pub(super) enum Outcome {
    /// With the number of spans that the collector has rejected.
    Taken(u64),
    /// They may be sent again, but not before this time has passed.
    Postponed(String, Duration),
    Refused(String),
}

pub(super) struct Head {
    status: u16,
    retry_after: Option<String>,
    body_bytes: Option<usize>,
    is_chunked: bool,
}

/// `None` if the reply is not HTTP.
pub(super) async fn head<R: Runtime>(connection: &mut Connection<R>) -> io::Result<Option<Head>> {
    loop {
        match parse_head(connection.bytes()) {
            Ok(Some((length, Head { status: 100..200, .. }))) => connection.pass(length),
            Ok(Some((length, head))) => {
                connection.pass(length);
                return Ok(Some(head));
            }
            Ok(None) if connection.bytes().len() < BYTES_MAX => _ = connection.fill().await?,
            _ => return Ok(None),
        }
    }
}

/// The head with its length, if it is complete.
fn parse_head(bytes: &[u8]) -> Result<Option<(usize, Head)>, httparse::Error> {
    let mut headers = [httparse::EMPTY_HEADER; 100];
    let mut response = httparse::Response::new(&mut headers);
    let Status::Complete(length) = response.parse(bytes)? else { return Ok(None) };
    let header = |name: &str| {
        let found = response.headers.iter().find(|header| header.name.eq_ignore_ascii_case(name))?;
        str::from_utf8(found.value).ok()
    };
    let head = Head {
        status: response.code.unwrap_or_default(),
        retry_after: header("retry-after").map(String::from),
        body_bytes: header("content-length").and_then(|it| it.parse().ok()),
        is_chunked: header("transfer-encoding").is_some_and(|it| it.eq_ignore_ascii_case("chunked")),
    };
    Ok(Some((length, head)))
}

/// OTLP allows a repetition only after the four statuses. A success stands even if its body does not arrive.
pub(super) async fn outcome<R: Runtime>(
    connection: &mut Connection<R>,
    head: Option<Head>,
    timeout: Duration,
) -> Outcome {
    let Some(head) = head else { return Outcome::Refused(NOT_HTTP.into()) };
    let why = format!("it answers with status {}", head.status);
    match head.status {
        200..300 => {
            let body = R::timeout(timeout, body(connection, &head)).await.unwrap_or_default();
            Outcome::Taken(otlp::rejected_spans(&body))
        }
        429 | 502..=504 => {
            let seconds = head.retry_after.and_then(|it| seconds_until(&it, R::wall_clock().seconds()));
            Outcome::Postponed(why, Duration::from_secs(seconds.unwrap_or(0)))
        }
        _ => Outcome::Refused(why),
    }
}

/// `Retry-After` has seconds or a date.
fn seconds_until(value: &str, now_seconds: i64) -> Option<u64> {
    let until_date = || (DateTime::parse_from_rfc2822(value).ok()?.timestamp() - now_seconds).try_into().ok();
    value.parse().ok().or_else(until_date)
}

/// A body without a length ends with the connection.
async fn body<R: Runtime>(connection: &mut Connection<R>, head: &Head) -> Vec<u8> {
    loop {
        let bytes = connection.bytes();
        let by_length = || Some(bytes.get(..head.body_bytes?)?.to_vec());
        if let Some(body) = if head.is_chunked { joined_chunks(bytes) } else { by_length() } {
            return body;
        }
        if bytes.len() >= BYTES_MAX || connection.fill().await.is_err() {
            return connection.bytes().to_vec();
        }
    }
}

/// `None` until the last chunk is there.
fn joined_chunks(mut rest: &[u8]) -> Option<Vec<u8>> {
    let mut body = Vec::new();
    loop {
        let Status::Complete((start, length)) = httparse::parse_chunk_size(rest).ok()? else { return None };
        if length == 0 {
            return Some(body);
        }
        let (chunk, after) = rest[start..].split_at_checked(length.try_into().ok()?)?;
        body.extend_from_slice(chunk);
        rest = after.strip_prefix(b"\r\n")?;
    }
}
