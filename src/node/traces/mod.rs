//! Sends spans to the collector that `otlp-endpoint` names, by OTLP over HTTP.
//!
//! One request is under way at a time, and none is repeated. So a slow collector costs spans, which are counted, but
//! neither memory nor the time of clients.

mod otlp;

use std::cell::Cell;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_config::Endpoint;
use seawall_engine::observation::spans::Span;
use seawall_runtime::{Monotonic, Runtime};
use tracing::{info, warn};

use super::peer::{Connection, Peer};
use super::shared::Shared;

/// Spans are sent at most once in this time.
const PERIOD: Duration = Duration::from_secs(1);
/// The limit on sending them.
const PATIENCE: Duration = Duration::from_secs(5);
const RESPONSE_BYTES_MAX: usize = 16 << 10;

/// The state of sending.
#[derive(Default)]
pub(super) struct Exporter {
    state: Rc<State>,
}

#[derive(Default)]
struct State {
    /// When spans may be sent again.
    due: Cell<Monotonic>,
    /// Whether the log has told of a failure since the last success.
    has_warned: Cell<bool>,
}

impl Exporter {
    /// The periodic work.
    pub fn tick<R: Runtime>(&self, shared: &Rc<Shared<R>>, now: Monotonic) {
        let spans = &mut shared.engine.borrow_mut().observation.spans;
        if !spans.is_empty() && now >= self.state.due.get() {
            self.state.due.set(Monotonic(u64::MAX));
            R::spawn(export(shared.clone(), self.state.clone(), spans.take()));
        }
    }
}

async fn export<R: Runtime>(shared: Rc<Shared<R>>, state: Rc<State>, spans: Vec<Span>) {
    let (began, count) = (R::now(), spans.len() as u64);
    let sent = R::timeout(PATIENCE, post(&shared, spans)).await.flatten();
    match (&sent, state.has_warned.replace(sent.is_err())) {
        (Err(e), false) => warn!("Spans are dropped, since they cannot be sent to otlp-endpoint: {e}"),
        (Ok(()), true) => info!("Spans are sent to otlp-endpoint again."),
        _ => {}
    }
    shared.engine.borrow_mut().observation.spans.dropped += if sent.is_ok() { 0 } else { count };
    state.due.set(began + PERIOD);
}

async fn post<R: Runtime>(shared: &Shared<R>, spans: Vec<Span>) -> io::Result<()> {
    let url = shared.engine.borrow().config.trace.endpoint.clone();
    let Ok(Endpoint { authority, host, port, path }) = Endpoint::parse(&url) else { return Ok(()) };
    let instance = shared.engine.borrow().instance_name();
    let body = R::blocking(move || otlp::encode(&instance, spans)).await?;
    let head = format!(
        "POST {path} HTTP/1.1\r\nHost: {authority}\r\nContent-Type: application/x-protobuf\r\n\
         Content-Length: {}\r\nConnection: close\r\n\r\n",
        body.len()
    );
    let (host, dialler) = (host.to_owned(), shared.tls.dialler(false));
    let collector = Peer { host, port, source: String::new(), known: None, timeout: PATIENCE, dialler };
    let mut connection = collector.connect::<R>().await?;
    connection.send(&[head.as_bytes(), &body].concat()).await?;
    read_status(&mut connection).await
}

async fn read_status<R: Runtime>(connection: &mut Connection<R>) -> io::Result<()> {
    while connection.bytes().len() < RESPONSE_BYTES_MAX {
        connection.fill().await?;
        let mut headers = [httparse::EMPTY_HEADER; 100];
        let mut response = httparse::Response::new(&mut headers);
        match (response.parse(connection.bytes()), response.code) {
            (Err(_), _) => break,
            (Ok(status), Some(200..300)) if status.is_complete() => return Ok(()),
            (Ok(status), Some(code)) if status.is_complete() => {
                return Err(io::Error::other(format!("it answers with status {code}")));
            }
            _ => {}
        }
    }
    Err(io::Error::other("it does not answer with HTTP/1.1. The port for gRPC, usually 4317, does not work"))
}
