//! Accepts connections, and admits or refuses each request.
//!
//! A GET returns only static files. All else is a POST of JSON from the console's own origin, with a token in
//! a header. The console reads no cookies, so another site has nothing to forge a request with.

use std::io::{self, Read};
use std::net::{IpAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread::{Builder, JoinHandle};
use std::time::{Duration, Instant};

use serde::Deserialize;
use serde_json::{Value as Json, json};

use super::calls;
use super::client::problem::{Kind, Problem};
use super::client::{Client, Settings, lock, log};
use super::web::http::{Request, Response};
use super::web::known_logins::KnownLogins;
use super::web::login_delays::LoginDelays;
use super::web::sessions::Sessions;
use super::web::site::Site;
use super::web::socket::{Timed, discard_input};
use super::web::{files, token};

const THREADS: usize = 32;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
/// The pause after a failed accept, as when no file descriptor is left.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
const EXPIRY_PERIOD: Duration = Duration::from_secs(5);
const BODY_BYTES_MAX: u64 = 16 * 1024 * 1024;
const LOGIN_BYTES_MAX: u64 = 4 * 1024;
const READING_METHODS: [&str; 2] = ["GET", "HEAD"];

/// How a tab gets a session.
pub enum Admission {
    /// By a printed link. All tabs are the user of the command line.
    Link(Arc<Client>),
    /// By the server's AUTH. These settings lack the user and the password.
    Login(Box<Settings>),
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Credentials {
    token: String,
    user: String,
    password: String,
}

pub struct Server {
    site: Site,
    admission: Admission,
    sessions: Mutex<Sessions<Arc<Client>>>,
    delays: Mutex<LoginDelays>,
    known_logins: Mutex<KnownLogins>,
}

impl Server {
    pub fn new(site: Site, admission: Admission) -> Server {
        let sessions = Mutex::new(Sessions::new());
        Server { site, admission, sessions, delays: Mutex::default(), known_logins: Mutex::default() }
    }

    /// The token is in the fragment, which a browser sends to no server and no proxy.
    pub fn new_link(&self) -> Result<String, String> {
        if let Admission::Login(_) = self.admission {
            return Ok(self.site.url().into());
        }
        let token = token::random()?;
        lock(&self.sessions).add_link(&token);
        Ok(format!("{}#{token}", self.site.url()))
    }

    /// Each thread serves one connection at a time. Further ones wait in the listener's backlog.
    pub fn start(self: &Arc<Server>, listener: &TcpListener) -> io::Result<Vec<JoinHandle<()>>> {
        let start_thread = |_| {
            let (server, listener) = (self.clone(), listener.try_clone()?);
            Builder::new().spawn(move || server.accept_all(&listener))
        };
        let server = self.clone();
        Builder::new().spawn(move || server.expire_periodically())?;
        (0..THREADS).map(start_thread).collect()
    }

    /// Connections to the servers must also close when no call comes any more.
    fn expire_periodically(&self) {
        loop {
            std::thread::sleep(EXPIRY_PERIOD);
            let mut clients = lock(&self.sessions).all(Instant::now());
            if let Admission::Link(client) = &self.admission {
                clients = vec![client.clone()];
            }
            clients.iter().for_each(|it| it.expire(Instant::now()));
        }
    }

    fn accept_all(&self, listener: &TcpListener) {
        loop {
            match listener.accept() {
                Ok((socket, peer)) => self.serve(&socket, peer.ip()),
                Err(_) => std::thread::sleep(ACCEPT_PAUSE),
            }
        }
    }

    fn serve(&self, socket: &TcpStream, peer: IpAddr) {
        let mut input = Timed::new(socket, REQUEST_TIMEOUT);
        let Some(request) = Request::read(&mut input).transpose() else { return };
        let is_head = request.as_ref().is_ok_and(|it| it.method == "HEAD");
        let (Ok(response) | Err(response)) = request.and_then(|it| self.answer(&it, &mut input, peer));
        if response.write(&mut Timed::new(socket, RESPONSE_TIMEOUT), is_head).is_ok()
            && response.status != 200
        {
            discard_input(socket);
        }
    }

    fn answer(&self, request: &Request, input: &mut impl Read, peer: IpAddr) -> Result<Response, Response> {
        // Balancers check health by address, so any host is answered. The response tells nothing about the servers.
        if self.site.relative(&request.path) == Some("livez") {
            return check_method(request, &READING_METHODS).map(|()| Response::text("text/plain", "ok\n"));
        }
        if !self.site.is_host_of(request) {
            let why = "The console does not answer under this name. Behind a proxy or a tunnel it needs --public-url.";
            return Err(Response::refusal(403, why));
        }
        let path = self.site.relative(&request.path).ok_or_else(|| Response::redirect(self.site.url()))?;
        if let Some(name) = path.strip_prefix("api/") {
            check_method(request, &["POST"])?;
            return self.call(name, request, input, peer).map(|it| Response::json(&it));
        }
        check_method(request, &READING_METHODS)?;
        files::get(path).ok_or_else(|| Response::refusal(404, "There is no such file."))
    }

    fn call(
        &self,
        name: &str,
        request: &Request,
        input: &mut impl Read,
        peer: IpAddr,
    ) -> Result<Json, Response> {
        self.check_sender(request)?;
        match name {
            "mode" => request
                .read_body(input, LOGIN_BYTES_MAX)
                .map(|_| json!({ "login": matches!(self.admission, Admission::Login(_)) })),
            "login" => self.log_in(request, &request.read_body(input, LOGIN_BYTES_MAX)?, peer),
            _ => self.call_in_session(name, request, input),
        }
    }

    fn check_sender(&self, request: &Request) -> Result<(), Response> {
        if !self.site.is_origin_of(request) {
            let why =
                "The call does not come from the console's own page. Behind a proxy it needs --public-url.";
            return Err(Response::refusal(403, why));
        }
        match request.header("content-type").and_then(|it| it.split(';').next()) {
            Some("application/json") => Ok(()),
            _ => Err(Response::refusal(415, "A call has the Content-Type application/json.")),
        }
    }

    /// The body is read only after the token has been checked.
    fn call_in_session(
        &self,
        name: &str,
        request: &Request,
        input: &mut impl Read,
    ) -> Result<Json, Response> {
        let token = token::of(request);
        let client = lock(&self.sessions).find(token, !calls::is_polled(name), Instant::now());
        let client = client.ok_or_else(|| token::refusal(request, "The session has ended."))?;
        let body = request.read_body(input, BODY_BYTES_MAX)?;
        let result = if name == "logout" {
            Ok(json!({}))
        } else {
            self.check_no_repeat(name, request).and_then(|()| calls::run(&client, name, &body))
        };
        let is_revoked = result.as_ref().is_err_and(|it| it.kind == Kind::Login);
        if name == "logout" || is_revoked && matches!(self.admission, Admission::Login(_)) {
            lock(&self.sessions).close(token);
        }
        Ok(result.unwrap_or_else(|it| json!({ "error": it.text, "kind": it.kind })))
    }

    /// A browser or a proxy may send a request again if its connection breaks before the response.
    fn check_no_repeat(&self, name: &str, request: &Request) -> Result<(), Problem> {
        match request.header("idempotency-key").filter(|_| calls::may_write(name)) {
            Some(id) if !lock(&self.sessions).note_write(id) => {
                Err(Kind::Unavailable.because("the browser has lost its connection").after_write())
            }
            _ => Ok(()),
        }
    }

    fn log_in(&self, request: &Request, body: &[u8], peer: IpAddr) -> Result<Json, Response> {
        let given: Credentials =
            serde_json::from_slice(body).map_err(|_| Response::refusal(400, "This is no login."))?;
        let client = match &self.admission {
            Admission::Link(client) if lock(&self.sessions).take_link(&given.token) => client.clone(),
            Admission::Link(_) => {
                return Err(token::refusal(request, "This link has been used, or is not for this console."));
            }
            Admission::Login(settings) => Arc::new(self.check_password(settings, given, request, peer)?),
        };
        let token = token::random().map_err(|why| Response::refusal(500, why))?;
        lock(&self.sessions).open(&token, client, Instant::now());
        Ok(json!({ "token": token }))
    }

    fn check_password(
        &self,
        settings: &Settings,
        given: Credentials,
        request: &Request,
        peer: IpAddr,
    ) -> Result<Client, Response> {
        let visitor = self.site.visitor(request, peer);
        let client = Client::new(settings.as_user(given.user, given.password.clone()));
        lock(&self.delays).begin(visitor, client.user(), Instant::now()).map_err(too_early)?;
        if let Err(why) = self.check_login(&client, &given.password) {
            // The name stays out of the log, since people type their password there by mistake.
            log(&format!("a login from {visitor} has failed"));
            return Err(token::refusal(request, &why));
        }
        lock(&self.delays).on_success(visitor, client.user());
        log(&format!("{:?} has logged in from {visitor}", client.user()));
        Ok(client)
    }

    fn check_login(&self, client: &Client, password: &str) -> Result<(), String> {
        if lock(&self.known_logins).has(client.user(), password, Instant::now()) {
            return client.check_login(None);
        }
        let salt = token::random()?;
        client.check_login(Some(&token::random()?))?;
        lock(&self.known_logins).add(client.user(), password, salt, Instant::now());
        Ok(())
    }
}

fn check_method(request: &Request, allowed: &[&str]) -> Result<(), Response> {
    if allowed.contains(&request.method.as_str()) {
        return Ok(());
    }
    let refusal = Response::refusal(405, "Files take GET and HEAD, and calls take POST.");
    Err(refusal.with_header("Allow", &allowed.join(", ")))
}

fn too_early(time_left: Duration) -> Response {
    Response::refusal(
        429,
        format!("Too many logins have failed. Try again in {} s.", time_left.as_secs() + 1),
    )
}
