//! What each path answers, and to whom.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use seawall_engine::Engine;
use seawall_engine::access::HttpRefusal;
use seawall_engine::metrics::Metrics;
use seawall_runtime::{Address, Monotonic, Now, Runtime};

use super::request::Request;
use super::response::{ALLOW, Response};
use super::status;
use crate::clock::now;
use crate::shared::Shared;

/// A body is built at most once in this time.
const FRESH: Duration = Duration::from_secs(1);
const CHALLENGE: &str = "WWW-Authenticate: Basic realm=\"Seawall\", charset=\"UTF-8\"\r\n";
const PATHS: &str = "There are /, /metrics, /status.json, /livez, /readyz, /primary, /replica and /proxy.";
const UNKNOWN_HOST: &str = "This node has no password, and does not know this host name. Use its IP address, or add the name to http-hosts.";

/// The last body of a path, and when it was built.
type Cache = RefCell<Option<(Monotonic, Bytes)>>;

/// What not everybody may read.
enum Page {
    /// A part of the status page: its type and its text.
    File(&'static str, &'static str),
    Status,
    Metrics,
}

impl Page {
    fn at(path: &str) -> Option<Page> {
        Some(match path {
            "/" => Page::File("text/html", include_str!("page/index.html")),
            "/status.js" => Page::File("text/javascript", include_str!("page/status.js")),
            "/status.css" => Page::File("text/css", include_str!("page/status.css")),
            "/status.json" => Page::Status,
            "/metrics" => Page::Metrics,
            _ => return None,
        })
    }
}

pub(super) struct Routes<R: Runtime> {
    shared: Rc<Shared<R>>,
    metrics: Metrics,
    last_metrics: Cache,
    last_status: Cache,
}

impl<R: Runtime> Routes<R> {
    pub fn new(shared: Rc<Shared<R>>) -> Routes<R> {
        let metrics = Metrics::new(shared.engine.borrow().config.sentinel.is_some());
        Routes { shared, metrics, last_metrics: Cache::default(), last_status: Cache::default() }
    }

    /// `addresses` are those of the client and of this end.
    pub async fn answer(&self, request: &Request, addresses: (Address, Address)) -> Response {
        self.shared.wait_while_frozen().await;
        if let Some(verdict) = health(&self.shared.engine.borrow(), request, R::now()) {
            // HAProxy asks with OPTIONS, and goes by the status.
            return verdict.with(if request.is_options { ALLOW } else { "" });
        }
        if request.is_options && (request.path == "*" || Page::at(&request.path).is_some()) {
            return Response::line(200, "OK").with(ALLOW);
        }
        // Before the login, or a probe with a mistyped path would seem to need a password.
        let Some(page) = Page::at(&request.path) else { return Response::line(404, PATHS) };
        match self.check_access(request, addresses).await {
            Ok(()) => self.page(page),
            Err(refusal) => refusal,
        }
    }

    async fn check_access(&self, request: &Request, addresses: (Address, Address)) -> Result<(), Response> {
        if self.shared.engine.borrow().accounts.is_open() {
            let is_known = request.has_known_host(&self.shared.engine.borrow().config.http.hosts);
            return if is_known { Ok(()) } else { Err(Response::line(403, UNKNOWN_HOST)) };
        }
        let challenge = || Response::line(401, "Log in as a user that may run INFO.").with(CHALLENGE);
        let (name, password) = request.credentials().ok_or_else(challenge)?;
        let verdict =
            self.shared.engine.borrow_mut().check_http_user(addresses, (&name, &password), now::<R>());
        if let Err(HttpRefusal::WrongPassword(delay)) = verdict {
            R::sleep(delay).await;
            return Err(challenge());
        }
        verdict.map_err(|_| Response::line(403, "This user may not run INFO."))
    }

    fn page(&self, page: Page) -> Response {
        match page {
            Page::File(content_type, text) => Response::ok(content_type, text),
            Page::Status => Response::ok("application/json", self.cached(&self.last_status, status::json)),
            Page::Metrics => {
                let body = self.cached(&self.last_metrics, |engine, now| self.metrics.render(engine, now));
                Response::ok("text/plain; version=0.0.4", body)
            }
        }
    }

    fn cached(&self, cache: &Cache, build: impl FnOnce(&Engine, Now) -> String) -> Bytes {
        let (mut cache, at) = (cache.borrow_mut(), now::<R>());
        cache.take_if(|(built_at, _)| at.mono - *built_at >= FRESH);
        let (_, body) = cache.get_or_insert_with(|| {
            let mut engine = self.shared.engine.borrow_mut();
            engine.observe(at);
            (at.mono, build(&engine, at).into())
        });
        body.clone()
    }
}

/// The answer to a health check. These need no password: probes and load balancers have none.
fn health(engine: &Engine, request: &Request, now: Monotonic) -> Option<Response> {
    let verdict = match request.path.as_str() {
        "/livez" => Ok(()),
        "/readyz" => engine.check_ready(now),
        "/primary" => engine.check_primary(now),
        "/proxy" => engine.check_proxy(),
        "/replica" => match request.lag_max() {
            Ok(lag_max) => engine.check_replica(lag_max, now),
            Err(refusal) => return Some(refusal),
        },
        _ => return None,
    };
    Some(verdict.map_or_else(|why| Response::line(503, &why), |()| Response::line(200, "OK")))
}
