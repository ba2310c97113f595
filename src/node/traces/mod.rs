//! Sends spans to the collector that `otlp-endpoint` names, by OTLP over HTTP.
//!
//! One request is under way at a time, and is repeated as OTLP asks: failovers happen when the network fails. Its
//! spans count for the limit of the queue. So a slow collector costs spans, which are counted, but neither memory nor
//! the time of clients.

mod otlp;
mod reply;

use std::cell::Cell;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_config::{Endpoint, TraceEnvironment};
use seawall_engine::SEAWALL_VERSION;
use seawall_engine::observation::spans::Span;
use seawall_runtime::{Monotonic, Runtime};
use tracing::{info, warn};

use super::peer::{Connection, Peer};
use super::shared::Shared;
use reply::Outcome;

/// Spans are sent at most once in this time.
const PERIOD: Duration = Duration::from_secs(1);
/// The limit on one attempt.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The pause between attempts doubles up to this.
const BACKOFF_MAX: Duration = Duration::from_secs(16);
/// A request is given up after this time, so that it cannot block the later ones for ever.
const RETRY_TIME_MAX: Duration = Duration::from_secs(15 * 60);

/// The state of sending.
#[derive(Default)]
pub(super) struct Exporter {
    state: Rc<State>,
}

#[derive(Default)]
struct State {
    /// When spans may be sent again.
    due: Cell<Monotonic>,
    /// What the log has said of spans since the last success.
    warning: Cell<Option<&'static str>>,
}

impl State {
    /// Writes a line whenever the kind of outcome changes.
    fn log(&self, outcome: &Outcome) {
        let problem = match outcome {
            Outcome::Taken(0) => None,
            Outcome::Taken(_) => Some(("are dropped", "it rejects some of them")),
            Outcome::Refused(why) => Some(("are dropped", why.as_str())),
            Outcome::Postponed(why, _) => Some(("wait", why.as_str())),
        };
        match (problem, self.warning.replace(problem.map(|it| it.0))) {
            (Some((what, why)), said) if said != Some(what) => {
                warn!("Spans {what}, since they cannot be sent to otlp-endpoint: {why}");
            }
            (None, Some(_)) => info!("Spans are sent to otlp-endpoint again."),
            _ => {}
        }
    }
}

impl Exporter {
    /// The periodic work.
    pub fn tick<R: Runtime>(&self, shared: &Rc<Shared<R>>, now: Monotonic) {
        let spans = &mut shared.engine.borrow_mut().observation.spans;
        if !spans.is_empty() && now >= self.state.due.get() {
            self.state.due.set(Monotonic(u64::MAX));
            let batch = spans.take();
            spans.in_flight = batch.len();
            R::spawn(export(shared.clone(), self.state.clone(), batch));
        }
    }
}

async fn export<R: Runtime>(shared: Rc<Shared<R>>, state: Rc<State>, spans: Vec<Span>) {
    let (began, count) = (R::now(), spans.len() as u64);
    let dropped = match encode(&shared, spans).await {
        Ok(body) => deliver(&shared, &state, &body).await.map_or(count, |rejected| rejected.min(count)),
        Err(_) => count,
    };
    let spans = &mut shared.engine.borrow_mut().observation.spans;
    (spans.in_flight, spans.dropped) = (0, spans.dropped + dropped);
    state.due.set(began + PERIOD);
}

async fn encode<R: Runtime>(shared: &Shared<R>, spans: Vec<Span>) -> io::Result<Vec<u8>> {
    let instance = shared.engine.borrow().instance_name();
    let resource = shared.engine.borrow().config.trace_environment.resource.clone();
    R::blocking(move || otlp::encode(&instance, &resource, spans)).await
}

/// The number of spans that the collector has rejected. `None` if it has not taken the request.
async fn deliver<R: Runtime>(shared: &Shared<R>, state: &State, body: &[u8]) -> Option<u64> {
    let (end, mut backoff) = (R::now() + RETRY_TIME_MAX, PERIOD);
    while R::now() < end {
        let url = shared.engine.borrow().config.trace_endpoint().to_owned();
        let outcome = attempt(shared, &Endpoint::parse(&url).ok()?, body).await;
        state.log(&outcome);
        match outcome {
            Outcome::Taken(rejected) => return Some(rejected),
            Outcome::Refused(_) => return None,
            Outcome::Postponed(_, wanted) => pause(shared, &url, wanted.clamp(backoff, RETRY_TIME_MAX)).await,
        }
        backoff = BACKOFF_MAX.min(backoff * 2);
    }
    None
}

/// It ends early if another collector is named.
async fn pause<R: Runtime>(shared: &Shared<R>, url: &str, time: Duration) {
    let end = R::now() + time;
    while R::now() < end && shared.engine.borrow().config.trace_endpoint() == url {
        R::sleep(PERIOD).await;
    }
}

async fn attempt<R: Runtime>(shared: &Shared<R>, endpoint: &Endpoint<'_>, body: &[u8]) -> Outcome {
    match R::timeout(TIMEOUT, post(shared, endpoint, body)).await.flatten() {
        Ok((head, mut connection)) => reply::outcome(&mut connection, head, TIMEOUT).await,
        Err(e) => Outcome::Postponed(e.to_string(), Duration::ZERO),
    }
}

async fn post<R: Runtime>(
    shared: &Shared<R>,
    endpoint: &Endpoint<'_>,
    body: &[u8],
) -> io::Result<(Option<reply::Head>, Connection<R>)> {
    let request = request(endpoint, &shared.engine.borrow().config.trace_environment, body);
    let (host, port, dialler) = (endpoint.host.to_owned(), endpoint.port, shared.tls.dialler(false));
    let collector = Peer { host, port, source: String::new(), known: None, timeout: TIMEOUT, dialler };
    let mut connection = collector.connect::<R>().await?;
    connection.send(&request).await?;
    Ok((reply::head(&mut connection).await?, connection))
}

fn request(
    Endpoint { authority, host, path, .. }: &Endpoint,
    environment: &TraceEnvironment,
    body: &[u8],
) -> Vec<u8> {
    let head = format!(
        "POST {path} HTTP/1.1\r\nHost: {authority}\r\nUser-Agent: Seawall/{SEAWALL_VERSION}\r\n\
         Content-Type: application/x-protobuf\r\nContent-Length: {}\r\nConnection: close\r\n",
        body.len()
    );
    let is_meant = environment.headers_host.as_ref().is_none_or(|meant| meant == host);
    [head.as_bytes(), if is_meant { &environment.headers.0 } else { &[] }, b"\r\n", body].concat()
}
